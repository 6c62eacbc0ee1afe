import { simulateAggregate } from '../aggregate/simulation.ts';
import { hashScenario } from '../scenario/hash.ts';
import type { ResolvedScenario } from '../scenario/resolved.ts';
import { RunRecord } from '../tables/record.ts';
import { storedAggregateRun } from './aggregate-run.ts';
import { measureRun } from './measures.ts';
import type { Measurement } from './metric.ts';
import { builtInTables, type RunTable } from './run-table.ts';

export interface RunResult {
  readonly run: string;
  readonly seed: number;
  readonly digest: string;
  readonly verdict: string;
  /** The verdict's first reason, or an empty string. */
  readonly reason: string;
  readonly measurements: readonly Measurement[];
}

/** One run as a study stores it on disk. It is plain data, and does not depend on the machine that produced it. */
export interface StoredRun extends RunResult {
  /** The run's rows of each table. One of the tables must be `runs`. */
  readonly tables: readonly RunTable[];
}

export function executeRun(scenario: ResolvedScenario, untilUs?: number): StoredRun {
  if (scenario.aggregate !== undefined)
    return storedAggregateRun(scenario, simulateAggregate(scenario, untilUs));
  return storedRunOf(new RunRecord(scenario, hashScenario(scenario), untilUs));
}

export function storedRunOf(record: RunRecord): StoredRun {
  const { summary, run } = record;
  const { scenario } = record.world;
  return {
    run,
    seed: scenario.seed,
    digest: summary.digest,
    verdict: summary.verdict,
    reason: summary.reasons[0] ?? '',
    measurements: measureRun(summary),
    tables: builtInTables(record),
  };
}
