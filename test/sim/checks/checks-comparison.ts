import { expect } from 'chai';
import { withChecks } from '../../../sim/checks/suspensions.ts';
import type { ResolvedScenario } from '../../../sim/scenario/resolved.ts';
import { storedRunOf } from '../../../sim/study/stored-run.ts';
import { RunRecord } from '../../../sim/tables/record.ts';

/** Asserts that a run has the same summary, metrics and tables whether or not the internal checks run. */
export function expectSameResults(scenario: ResolvedScenario): void {
  const [all, fewer] = (['all', 'guarantees'] as const).map((checks) => {
    // Both runs get the same hash, because each table row contains it.
    const record = new RunRecord(withChecks(scenario, checks), '0'.repeat(64));
    const { summary } = record;
    const part = storedRunOf(record);
    const guarantees = Object.entries(summary.invariants).filter(([, { tier }]) => tier === 'guarantee');
    return {
      ...part,
      tables: part.tables.filter(({ name }) => name !== 'runs'),
      summary: { ...summary, checks: null, wallMs: null, eventsPerSecond: null, invariants: guarantees },
    };
  });
  expect(all.measurements).not.to.deep.equal([]);
  expect(fewer).to.deep.equal(all);
}
