import { expect } from 'chai';
import { LEAVE, LEFT, STORE } from '../../../../core/schema/kinds.ts';
import { because, type Reason } from '../../../../core/wording/reason.ts';
import { Lineage } from '../../../../sim/checks/lineage.ts';
import { HandoverCheck } from '../../../../sim/invariants/membership/handover.ts';
import type { World } from '../../../../sim/world/world.ts';
import type { TestEnvelope } from '../../../support/test-envelope.ts';
import { createModelWorld, FIRST, SECOND } from '../models/model-stage.ts';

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
    scenario: { faults: [], models: [] },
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

/** Lets a holder of model `m` leave. The only other holder erases its copy before the order or after it. */
function modelViolationsOf(erasure: 'never' | 'before' | 'after', remaining: Reason[] | null): string[] {
  const world = createModelWorld();
  const check = new HandoverCheck(new Lineage());
  const key = `model/held/${world.library!.versionOf('m', 1).id}/0`;
  const erase = (): void => {
    const writes = [{ key, record: null }];
    check.onSent(world, { kind: STORE, from: SECOND, body: { writes } } as TestEnvelope);
    world.machines[SECOND].disk.records.delete(key);
  };
  const operator = world.identities.find('operator 1 of france');
  if (erasure === 'before') erase();
  check.onHandled(world, { kind: LEAVE, from: operator, to: FIRST } as TestEnvelope);
  world.events++;
  if (erasure === 'after') erase();
  check.onSent(world, { kind: LEFT, from: FIRST, body: { remaining } } as TestEnvelope);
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

  it('detects a node that leaves with the only copy of a model, unless it reports it', () => {
    expect(modelViolationsOf('before', null)).to.deep.equal([
      'france/first has left with the only copy of version 1 of m, without reporting it',
    ]);
    expect(modelViolationsOf('before', [because('unmoved-model', 'm', 1)])).to.deep.equal([]);
  });

  it('accepts a model that another member had during the handover', () => {
    expect(modelViolationsOf('never', null)).to.deep.equal([]);
    expect(modelViolationsOf('after', null)).to.deep.equal([]);
  });

  it('accepts records that another member stores, and the node’s private ones', () => {
    expect(violationsOf([['usage/1', 'api-keys/own'], ['usage/1']], null)).to.deep.equal([]);
  });
});
