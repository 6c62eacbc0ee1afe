import { expect } from 'chai';
import { recordOf } from '../../../../core/schema/disk-records.ts';
import { POD_CONSENTED } from '../../../../core/schema/kinds.ts';
import { ReadResultsCheck } from '../../../../sim/invariants/pods/access/read-results.ts';
import { policiesOn } from '../../../../sim/invariants/support/stored-data.ts';
import { simulate } from '../../../../sim/run/simulate.ts';
import { testEnvelope } from '../../../support/test-envelope.ts';
import { podScenario } from '../../support/pod-scenario.ts';

describe('pod-read-results', () => {
  it('demands that a reader is told of its standing authorisation, unless that is void', () => {
    const { world, checker } = simulate(podScenario());
    const [, host] = world.machines;
    const [pod, { owner: reader }] = world.podOwners.pods;
    const stored = policiesOn(host, pod.id)!;
    const terms = { proposer: reader, delegate: null, wallUs: 1, untilWallUs: 2 ** 50 };
    const consentLog = { ...stored.consentLog, patterns: [{ terms, authorised: 'signed' }] as never };
    host.disk.records.set(`pod-law/${pod.id}`, recordOf({ podMetadata: { ...stored, consentLog } }));
    const omit = (): number => {
      const invariant = new ReadResultsCheck(checker.lineage);
      const body = { pod: pod.id, consentLog: stored.consentLog, receipts: [], taken: [] };
      invariant.onSent(
        world,
        testEnvelope({ kind: POD_CONSENTED, from: host.index, to: 0, origin: reader, body }),
      );
      return invariant.violated;
    };
    expect(omit()).to.equal(1);
    world.faults.salvages.push({ machine: host.index, atUs: world.nowUs, wallUs: 2 });
    expect(omit()).to.equal(0);
  });
});
