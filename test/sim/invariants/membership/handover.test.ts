import { expect } from 'chai';
import { LEAVE, LEFT } from '../../../../core/schema/kinds.ts';
import { because, type Reason } from '../../../../core/wording/reason.ts';
import { Lineage } from '../../../../sim/checks/lineage.ts';
import { HandoverCheck } from '../../../../sim/invariants/membership/handover.ts';
import type { World } from '../../../../sim/world/world.ts';
import type { TestEnvelope } from '../../../support/test-envelope.ts';

/** Lets the first nodes leave together, given the keys on all disks and each leaver's report. */
function violationsOf(disks: string[][], ...reports: (Reason[] | null)[]): string[] {
  const machines = disks.map((keys, i) => ({
    spec: { name: `node-${i}` },
    cluster: 0,
    startCount: 1,
    isUp: true,
    adversary: null,
    diskLostUs: -1,
    lossKinds: [],
    disk: { records: new Set(keys) },
  }));
  const world = {
    machines,
    nowUs: 1,
    events: 0,
    operators: { holds: () => true },
    scenario: { faults: [] },
    faults: { disruptions: [] },
  } as unknown as World;
  const check = new HandoverCheck(new Lineage());
  for (const to of reports.keys()) check.onHandled(world, { kind: LEAVE, to } as TestEnvelope);
  world.events++;
  reports.forEach((remaining, from) =>
    check.onSent(world, { kind: LEFT, from, body: { remaining } } as TestEnvelope),
  );
  return check.breaches.map(({ what }) => what);
}

describe('state-handed-over', () => {
  it('detects a node that leaves with a record that it does not report', () => {
    expect(violationsOf([['usage/1', 'ledger/1'], []], [because('unmoved-ledger')])).to.deep.equal([
      'node-0 has left with the only copy of usage/1, without reporting it',
    ]);
  });

  it('detects two nodes that leave with both copies, unless one reports them', () => {
    const disks = [['usage/1'], ['usage/1'], []];
    expect(violationsOf(disks, null, null)).to.have.length(1);
    expect(violationsOf(disks, [because('unmoved-usage')], null)).to.deep.equal([]);
  });

  it('accepts records that another member stores, and the node’s private ones', () => {
    expect(violationsOf([['usage/1', 'api-keys/own'], ['usage/1']], null)).to.deep.equal([]);
  });
});
