import { simulateAggregate } from '../aggregate/simulation.ts';
import type { Warning } from '../base/warnings.ts';
import { countViolations } from '../base/violations.ts';
import { hashScenario } from '../scenario/hash.ts';
import type { ResolvedScenario } from '../scenario/resolved.ts';
import { TABLES } from '../tables/all.ts';
import { RunRecord, type RecordListener } from '../tables/record.ts';
import { storedAggregateRun } from './aggregate-run.ts';
import { hashDecisions, type DecisionHashes } from './decision-hashes.ts';
import { measureRun } from './measures.ts';
import type { Measurement } from './metric.ts';
import { withoutPartialMonth } from './partial-month.ts';
import { RowSpool } from './row-spool.ts';
import type { RunTable } from './run-table.ts';

export interface RunResult {
  readonly run: string;
  readonly seed: number;
  readonly digest: string;
  readonly verdict: string;
  /** The number of failed checks of invariants, if the verdict is `violated`. It is 0 if only an expectation was missed. */
  readonly violations?: number;
  /** The verdict's first reason, or an empty string. */
  readonly reason: string;
  /** The scenario's notes and the run's warnings. */
  readonly warnings?: readonly Warning[];
  readonly measurements: readonly Measurement[];
  /** Absent if the run had no votes. */
  readonly decided?: DecisionHashes;
  /** A sentence that says where the incomes come from. Present if an aggregate run has people. */
  readonly incomes?: string;
  /** Present if a tariff missed equal revenue. */
  readonly missedRevenues?: readonly MissedRevenue[];
}

/** A tariff for which no price yields the revenue of the tariff in force. */
interface MissedRevenue {
  readonly tariff: string;
  /** The monthly revenue of the tariff in force, and that at the closest price. */
  readonly target: number;
  readonly revenue: number;
}

/** One run as a study stores it on disk. It is plain data. */
export interface StoredRun extends RunResult {
  /** The run's rows of each table. One of the tables must be `runs`. */
  readonly tables: readonly RunTable[];
}

/** Simulates a run. `listener.onBatch` also receives the last batch. */
export function executeRun(
  scenario: ResolvedScenario,
  untilUs?: number,
  spool = new RowSpool(),
  listener: RecordListener = {},
): StoredRun {
  if (scenario.aggregate !== undefined) {
    const result = simulateAggregate(scenario, untilUs);
    return {
      ...storedAggregateRun(scenario, result),
      warnings: [...listNotes(scenario), ...(result.typedWarnings ?? [])],
    };
  }
  const record = new RunRecord(scenario, hashScenario(scenario), untilUs, {
    ...listener,
    onBatch: (batch) => {
      for (const { name, rows, isBatched } of TABLES) if (isBatched) spool.add(name, rows(batch));
      listener.onBatch?.(batch);
    },
  });
  listener.onBatch?.(record);
  return storedRunOf(record, spool);
}

function listNotes({ notes = [], excerptNotes = [] }: ResolvedScenario): Warning[] {
  return notes.map((text) =>
    excerptNotes.includes(text)
      ? { type: 'result', kind: 'partial-trace', text }
      : { type: 'note', kind: 'scenario', text },
  );
}

export function storedRunOf(record: RunRecord, spool = new RowSpool()): StoredRun {
  const { summary, run } = record;
  const { scenario } = record.world;
  const decided = hashDecisions(
    (summary.decisions ?? [])
      .filter(({ isPlannedVote, outcome }) => isPlannedVote && outcome !== 'extended')
      .map((one) => ({ ...one, body: one.cluster })),
  );
  return {
    run,
    seed: scenario.seed,
    digest: summary.digest,
    verdict: summary.verdict,
    ...(summary.verdict === 'violated' && { violations: countViolations(summary)! }),
    reason: summary.reasons[0] ?? '',
    warnings: [...listNotes(scenario), ...(summary.typedWarnings ?? [])],
    measurements: withoutPartialMonth(scenario, measureRun(summary)),
    ...(decided && { decided }),
    tables: TABLES.map(({ name, rows }) => spool.finish(name, rows(record))),
  };
}
