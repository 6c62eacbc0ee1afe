import { expect } from 'chai';
import type { InvariantName } from '../../../sim/invariants/all.ts';
import type { MaliciousRole } from '../../../sim/scenario/adversaries/resolved-adversaries.ts';
import type { ResolvedPods } from '../../../sim/scenario/pods/resolved-pods.ts';
import { simulate } from '../../../sim/run/simulate.ts';
import { HOME, podScenario } from '../support/pod-scenario.ts';
import { canRead, hasKey } from '../../../sim/invariants/support/stored-data.ts';

const OK = 0;

/** Runs the pod scenario with one malicious host. */
function withAdversary(
  as: MaliciousRole,
  node: string,
  pods: Partial<ResolvedPods> = {},
  suspends: readonly InvariantName[] = [],
) {
  const region = as === 'region-lying-host' ? 'eu/fr' : '';
  const adversaries = [{ node, as, fromUs: 0, untilUs: null, sharePpm: 1_000_000, region }];
  const expectations = { okAtLeastPpm: 0, sometimes: [], never: [], suspends };
  const { world, checker } = simulate(podScenario(pods, { malice: adversaries, expectations }));
  return { world, ...checker.verdict(world, true) };
}

describe('adversaries among pod hosts', () => {
  for (const encryptionRequired of [false, true])
    it(`a keeping-holder violates deletion-true by keeping its ${encryptionRequired ? 'replica and key' : 'replica'}`, () => {
      const pods = {
        policies: [{ ...HOME, encryptionRequired }],
        deletesPpm: 150_000,
        people: 4,
        meanGapUs: 500_000,
      };
      const { world, verdict, reasons } = withAdversary('keeping-holder', 'france/host-2', pods);
      expect(world.adversaries[0].affected).to.be.greaterThan(0);
      const certified = world.podOwners.pods.filter(({ certifiedUs }) => certifiedUs < Infinity);
      expect(certified).to.have.length.greaterThan(0);
      const holders = world.machines.filter((machine) =>
        certified.some(({ requests }) =>
          requests.some((one) => one.act === 'write' && canRead(world, [machine], one)),
        ),
      );
      expect(holders.map(({ spec }) => spec.name)).to.deep.equal(['france/host-2']);
      const keyed = world.machines.filter((machine) => certified.some((pod) => hasKey(machine, pod)));
      expect(keyed.map(({ spec }) => spec.name)).to.deep.equal(encryptionRequired ? ['france/host-2'] : []);
      // No read succeeds after the deletion is certified.
      for (const { requests, certifiedUs } of certified)
        for (const { act, code, askedUs } of requests)
          if (act === 'read' && askedUs > certifiedUs) expect(code).not.to.equal(OK);
      expect(verdict).to.equal('violated');
      expect(reasons.join()).to.match(/deletion-true/);
      expect(reasons.join()).not.to.match(/pods-at-home|writes-survive|access-consented|sealed-pods/);
      const declared = withAdversary('keeping-holder', 'france/host-2', pods, ['deletion-true']);
      expect(declared.verdict, declared.reasons.join()).to.equal('pass');
    });

  it('a region-lying-host receives only pods allowed in its claimed region, and violates pods-at-home', () => {
    const { world, verdict, reasons } = withAdversary('region-lying-host', 'france/abroad');
    expect(world.adversaries[0].affected).to.be.greaterThan(0);
    expect(verdict).to.equal('violated');
    expect(reasons.join()).to.match(/pods-at-home.*france\/abroad in americas\/us-east/s);
    const declared = withAdversary('region-lying-host', 'france/abroad', {}, ['pods-at-home']);
    expect(declared.verdict, declared.reasons.join()).to.equal('pass');
    // The host receives no pod that is forbidden in its claimed region.
    const elsewhere = { homeRegion: 'americas/us-east' };
    const { world: other } = withAdversary('region-lying-host', 'france/abroad', elsewhere, ['pods-at-home']);
    expect(other.machines.find(({ spec }) => spec.name === 'france/abroad')!.disk.contents.size).to.equal(0);
  });
});
