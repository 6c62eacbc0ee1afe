import { fileURLToPath } from 'node:url';
import { expect } from 'chai';
import { POD_DELETED } from '../../../../core/schema/kinds.ts';
import { Lineage } from '../../../../sim/checks/lineage.ts';
import { loadScenario } from '../../../../sim/run/load.ts';
import { simulate } from '../../../../sim/run/simulate.ts';
import { DeletionCertificatesCheck } from '../../../../sim/invariants/pods/policy/deletion-certificates.ts';
import { envelopeOf } from '../../../support/rig.ts';
import { hasCopy } from '../../../../sim/invariants/support/stored-data.ts';

describe('deletions after a pod host was removed', () => {
  it('deletion-true accepts qualified certificates, and detects one that excludes too few or too many hosts', () => {
    const path = fileURLToPath(new URL('../../../fuzz/host-removed.yaml', import.meta.url));
    const simulation = simulate(loadScenario(path), { isChecking: true });
    expect(simulation.verdict()).to.deep.equal({ verdict: 'pass', reasons: [] });
    const { world, checker } = simulation;
    expect(checker.invariants.find(({ name }) => name === 'deletion-true')!.checked).to.be.above(0);
    const [member, removed] = ['france/pods-1', 'france/pods-4'].map((name) =>
      world.machines.find(({ spec }) => spec.name === name)!,
    );
    const pod = world.podOwners.pods.find(
      ({ deletedUs, requests }) =>
        deletedUs < Infinity &&
        requests.some(({ content }) => content !== null && hasCopy(world, removed, content.hash)),
    )!;
    const violationsFor = (missing: number[]): string => {
      const check = new DeletionCertificatesCheck(new Lineage());
      const body = { pod: pod.id, isCertified: false, missing, signature: 'signed' };
      check.onSent(world, envelopeOf(POD_DELETED, member.peer, 0, body));
      return check.breaches.map(({ what }) => what).join();
    };
    expect(violationsFor([removed.peer])).to.equal('');
    expect(violationsFor([])).to.match(/is stored on france\/pods-4/);
    expect(violationsFor([removed.peer, member.peer])).to.match(/pods-1, which was never removed/);
  });
});
