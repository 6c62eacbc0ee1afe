import { expect } from 'chai';
import type { Envelope } from '../../../../core/kernel/envelope.ts';
import { LEAVE, LEFT } from '../../../../core/schema/kinds.ts';
import { because, type Reason } from '../../../../core/wording/reason.ts';
import { Lineage } from '../../../../sim/checks/lineage.ts';
import { HandoverCheck } from '../../../../sim/invariants/membership/handover.ts';
import type { World } from '../../../../sim/world/world.ts';

/** Lets the first of some nodes leave, given the keys on their disks. */
function violationsOf(disks: string[][], remaining: Reason[] | null): string[] {
  const machines = disks.map((keys, i) => ({
    ...{ spec: { name: `node-${i}` }, cluster: 0, lives: 1, isUp: true, adversary: null, diskLostUs: -1 },
    ...{ node: { membership: {}, affiliation: null }, platter: { records: new Set(keys) } },
  }));
  const world = {
    machines,
    nowUs: 1,
    scenario: { faults: [] },
    faults: { disruptions: [] },
  } as unknown as World;
  const check = new HandoverCheck(new Lineage());
  check.onHandled(world, { kind: LEAVE, to: 0 } as Envelope);
  check.onSent(world, { kind: LEFT, from: 0, body: { remaining } } as Envelope);
  return check.breaches.map(({ what }) => what);
}

describe('state-handed-over', () => {
  it('detects a node that leaves with a record that it does not report', () => {
    expect(violationsOf([['usage/1', 'ledger/1'], []], [because('unmoved-ledger')])).to.deep.equal([
      'node-0 has left with the only copy of usage/1, without reporting it',
    ]);
  });

  it('accepts records that another member stores, and the node’s private ones', () => {
    expect(violationsOf([['usage/1', 'api-keys/own'], ['usage/1']], null)).to.deep.equal([]);
  });
});
