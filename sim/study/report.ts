/** The report of a study, which `--json` prints and `runStudy` returns. */
import { VERSION } from '../../core/node/version.ts';
import { checksOf, type Checks } from '../checks/suspensions.ts';
import type { Analysis, VariantAnalysis } from './analysis.ts';
import { countChangedDecisions, type ChangedDecisions } from './decision-hashes.ts';
import type { Metric } from './metric.ts';
import type { RunResult } from './stored-run.ts';
import type { Precision } from './precision.ts';
import { nameAnalysedColumns } from './result-tables.ts';
import type { Sizing } from './sizing.ts';
import { ALPHA } from './statistics.ts';
import type { Study } from './study.ts';
import { groupByDemand } from './totals.ts';
import type { RunLabel, Seeds } from './variant.ts';
import { countWarnings, type VariantWarning } from './warnings.ts';
import { reportFastMode, type FastReport } from '../base/fast-mode.ts';
import { reportPieces } from '../base/stream-pieces.ts';

/** The state of a study after its runs. */
export type StudyOutcome = Pick<Study, 'build' | 'variants' | 'seeds' | 'progress' | 'results'>;

export interface VariantReport extends RunLabel {
  readonly checks: Checks;
  /** Present if the variant ran in fast mode. */
  readonly fast?: FastReport;
  /** The interval between stream pieces. Present if it is longer than in a live chat, as it is by default for traces. */
  readonly pieceUs?: number;
  /** Variants share this number if their scenarios set the same amount of demand. Absent if the study did not record it. */
  readonly demandGroup?: number;
  readonly runs: readonly Pick<
    RunResult,
    'run' | 'seed' | 'digest' | 'verdict' | 'violations' | 'missedRevenues'
  >[];
  /** The warnings of its runs. Absent if the study did not record them. */
  readonly warnings?: readonly VariantWarning[];
  /** Set if a run has a warning of type `invalid`. The differences that involve the variant are then null. */
  readonly isInvalid?: true;
  readonly measures: VariantAnalysis['measures'];
  /** The name of the baseline. It is absent, as is `differences`, if the variant has no baseline. */
  readonly base?: string;
  readonly differences?: VariantAnalysis['differences'];
  /** Present if some seed gives other decisions or winners than in the baseline. */
  readonly changedDecisions?: ChangedDecisions;
}

export interface StudyReport {
  readonly version: string;
  /** The version and a hash of the simulator's code. */
  readonly build: string;
  readonly seeds: Seeds;
  /** The number of finished runs. It is less than `total` if the study was interrupted. */
  readonly done: number;
  readonly total: number;
  /** `column` is the metric's column in `measures.csv`. */
  readonly metrics: readonly (Metric & { readonly column: string })[];
  /** The family of tests: `count` differences in these metrics. */
  readonly comparisons: {
    readonly correction: 'holm';
    readonly alpha: number;
    readonly count: number;
    readonly metrics: readonly string[];
  };
  /** The last check of the width target, if there was one. */
  readonly precision?: Precision;
  /** Notes about unreliable intervals. Each variant has the `warnings` of its runs. */
  readonly warnings?: readonly string[];
  /** Notes on the variation that the intervals include or omit. */
  readonly caveats?: readonly string[];
  /** Present if the runs replay traces. With a `fixed` one, no difference is significant. */
  readonly traces?: 'fixed' | 'resampled';
  /** Says where the incomes behind the metrics of the poorest and richest come from. Present for aggregate runs with people. */
  readonly incomes?: string;
  /** The smallest fleet that meets the objective. Present if the study has one, and varies a number of compute nodes. */
  readonly sizing?: Sizing;
  readonly variants: readonly VariantReport[];
}

export function reportStudy(study: StudyOutcome, analysis: Analysis): StudyReport {
  const { build, variants, seeds, results } = study;
  const { done, total, precision } = study.progress;
  const demandGroups = groupByDemand(variants);
  const labels = variants.map((variant, i) => ({
    ...variant,
    demandGroup: demandGroups[i],
    checks: checksOf(variant.scenario),
    ...reportFastMode(variant.scenario),
    ...reportPieces(variant.scenario),
  }));
  return {
    version: VERSION,
    build,
    seeds,
    done,
    total,
    ...(precision === null ? {} : { precision }),
    ...reportResults(labels, results, analysis),
  };
}

const MAX_INCOME_SOURCES = 3;

/** Returns an empty string if no run records the source of its incomes. */
function describeIncomeSources(results: StudyOutcome['results']): string {
  const sources = [...new Set(results.flatMap((runs) => runs.flatMap((one) => one?.incomes ?? [])))];
  if (sources.length <= 1) return sources.join('');
  const more = sources.length > MAX_INCOME_SOURCES ? ' Further variants have other mixes.' : '';
  return `The source of the incomes differs between the variants. In turn: ${sources.slice(0, MAX_INCOME_SOURCES).join(' ')}${more}`;
}

export function reportResults(
  variants: readonly (RunLabel & Pick<VariantReport, 'checks' | 'fast' | 'demandGroup'>)[],
  results: StudyOutcome['results'],
  analysis: Analysis,
): Pick<
  StudyReport,
  'metrics' | 'comparisons' | 'warnings' | 'caveats' | 'traces' | 'incomes' | 'sizing' | 'variants'
> {
  const columns = nameAnalysedColumns(results, analysis.metrics);
  const tested = analysis.selected.length > 0 ? analysis.selected : analysis.metrics;
  const incomes = describeIncomeSources(results);
  return {
    metrics: analysis.metrics.map((metric) => ({ ...metric, column: columns.get(metric.name)! })),
    comparisons: {
      correction: 'holm',
      alpha: ALPHA,
      count: analysis.familySize,
      metrics: tested.map(({ name }) => name),
    },
    warnings: analysis.warnings,
    caveats: analysis.caveats,
    ...(analysis.traces && { traces: analysis.traces }),
    ...(incomes && { incomes }),
    ...(analysis.sizing && { sizing: analysis.sizing }),
    variants: variants.map(({ name, settings, designRow, checks, fast, demandGroup }, i) => {
      const { base, isInvalid, measures, differences } = analysis.variants[i];
      const isCompared = !isInvalid && !analysis.variants[base].isInvalid;
      const changedDecisions = isCompared && countChangedDecisions(results[base], results[i]);
      return {
        name,
        settings,
        ...(designRow === undefined ? {} : { designRow }),
        checks,
        ...(fast === undefined ? {} : { fast }),
        ...(demandGroup === undefined ? {} : { demandGroup }),
        runs: results[i]
          .filter((one) => one !== null)
          .map(({ run, seed, digest, verdict, violations, missedRevenues }) => ({
            run,
            seed,
            digest,
            verdict,
            ...(violations !== undefined && { violations }),
            ...(missedRevenues && { missedRevenues }),
          })),
        warnings: countWarnings(results[i]),
        ...(isInvalid && { isInvalid }),
        measures,
        ...(base === i ? {} : { base: variants[base].name, differences }),
        ...(changedDecisions && { changedDecisions }),
      };
    }),
  };
}
