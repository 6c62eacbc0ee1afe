import { expect } from 'chai';
import type { Appointment } from '../../../../core/governance/documents/documents.ts';
import { documentOf } from '../../../../core/governance/log/archive.ts';
import { Lineage } from '../../../../sim/checks/lineage.ts';
import { decisionsOf } from '../../../../sim/invariants/governance/decision-logs.ts';
import { DocumentPersistenceCheck } from '../../../../sim/invariants/governance/document-persistence.ts';
import { simulate } from '../../../../sim/run/simulate.ts';
import type { World } from '../../../../sim/world/world.ts';
import { DECISIONS } from '../../support/governance-scenario.ts';
import { load } from '../../support/scenario-text.ts';

describe('documents-kept, when a node drops a validator appointment during a fork', () => {
  let world: World;
  before(() => ({ world } = simulate(load(DECISIONS))));

  /**
   * The first node drops version 2 of the first operator's appointment between two ticks. At the second tick, the node
   * `holder` has a suspended entry that records the given version for the operator of `seat`. Returns the violations.
   */
  function dropAppointment({ version = 2, seat = 0, holder = 0, isOldFork = false }): string[] {
    const { chain, open, decisions } = decisionsOf(world.machines[0]!)!.archive;
    const holderOpen = decisionsOf(world.machines[holder]!)!.archive.open;
    const appointment = { operator: chain.electorate[0]!.operator, version: 2 } as Appointment;
    const appointments = [{ operator: chain.electorate[seat]!.operator, version } as Appointment];
    const { entry, votes } = decisions[0]!;
    const suspended = documentOf({ decision: { entry: { ...entry, proposal: null, appointments }, votes } });
    const invariant = new DocumentPersistenceCheck(new Lineage());
    open.set('appointment', documentOf({ appointment }));
    if (isOldFork) holderOpen.set('suspended', suspended);
    invariant.onTick(world);
    open.delete('appointment');
    holderOpen.set('suspended', suspended);
    invariant.onTick(world);
    holderOpen.delete('suspended');
    return invariant.breaches.map(({ what }) => what);
  }

  it('accepts the drop if an entry that was just rolled back recorded the appointment', () => {
    expect(dropAppointment({ version: 2 })).to.deep.equal([]);
  });

  it('accepts the drop if an entry that was just rolled back recorded a later appointment', () => {
    expect(dropAppointment({ version: 3 })).to.deep.equal([]);
  });

  for (const [condition, options] of [
    ['recorded an earlier appointment', { version: 1 }],
    ["recorded another operator's appointment", { seat: 1 }],
    ['was rolled back on another node', { holder: 1 }],
    ['was already suspended at the last tick', { isOldFork: true }],
  ] as const)
    it(`reports the drop if the entry ${condition}`, () => {
      expect(dropAppointment(options).join()).to.include('had a validator appointment');
    });
});
