import type { RunMetrics } from '../record/figures.ts';
import { quantileOfSorted } from '../../core/kernel/quantile.ts';

/** The metrics of one fuzz campaign. Later campaigns are compared with it as a whole, because single runs vary too much. */
export interface Baseline {
  /** A hash that changes if the fault schedules change (see `campaignFingerprint`). */
  readonly print: string;
  readonly seeds: number;
  /** For each metric, a flat list of four pairs: a bound (see `boundsOf`) and the number of runs beyond that bound. */
  readonly figures: Readonly<Record<string, readonly number[]>>;
}

/** Relative margin around the median and the outer deciles, so that small changes are not reported. */
const MARGIN = 0.25;

/** The significance threshold: six standard errors, squared. It is high because many metrics are compared. */
const MIN_Z_SQUARED = 36;

export const MIN_BASELINE_RUNS = 50;

/** A metric that is unusually high or low in significantly more runs than in the baseline. */
export interface Deviation {
  readonly name: string;
  readonly isMore: boolean;
  readonly bound: number;
  readonly runs: number;
  /** The number of unusual runs that the baseline predicts. */
  readonly expected: number;
  /** The lowest seed among the unusual runs. */
  readonly seed: number;
  readonly errors: number;
}

/** Returns the bounds above the 90th percentile, above the median, below the median and below the 10th percentile. */
function boundsOf(sorted: readonly number[]): number[] {
  const at = (share: number): number => quantileOfSorted(sorted, share)!;
  return [
    Math.floor(at(0.9) * (1 + MARGIN)),
    Math.floor(at(0.5) * (1 + MARGIN)),
    Math.ceil(at(0.5) * (1 - MARGIN)),
    Math.ceil(at(0.1) * (1 - MARGIN)),
  ];
}

function isBeyond(value: number, bound: number, place: number): boolean {
  return place < 2 ? value > bound : value < bound;
}

/** Collects the metrics of a campaign, to save them as a baseline or compare them with one. */
export class MetricsRecorder {
  private readonly runs = new Map<number, RunMetrics>();

  add(seed: number, figures: RunMetrics): void {
    this.runs.set(seed, figures);
  }

  keep(print: string): Baseline {
    const runs = [...this.runs.values()];
    const names = [...new Set(runs.flatMap((figures) => Object.keys(figures)))].sort(inOrder);
    const figures = Object.fromEntries(
      names.map((name) => {
        const values = runs.map((run) => run[name] ?? 0);
        const bounds = boundsOf(values.toSorted((left, right) => left - right));
        const counts = bounds.map((bound, i) => values.filter((value) => isBeyond(value, bound, i)).length);
        return [name, bounds.flatMap((bound, i) => [bound, counts[i]])];
      }),
    );
    return { print, seeds: runs.length, figures };
  }

  /** Returns the metrics that deviate from the baseline, most significant first. */
  compare({ seeds, figures }: Baseline): Deviation[] {
    if (this.runs.size < MIN_BASELINE_RUNS) return [];
    const order = [...this.runs.keys()].sort((left, right) => left - right);
    const names = new Set(Object.keys(figures));
    for (const run of this.runs.values()) for (const name of Object.keys(run)) names.add(name);
    const found: Deviation[] = [];
    for (const name of names) {
      // A metric that the baseline lacks was 0 in all its runs.
      const kept = figures[name] ?? [0, 0, 0, 0, 0, 0, 0, 0];
      let mostSignificant: Deviation | null = null;
      for (let place = 0; place < 4; place++) {
        const bound = kept[2 * place];
        const usually = kept[2 * place + 1];
        const beyond = order.filter((seed) => isBeyond(this.runs.get(seed)![name] ?? 0, bound, place));
        const errors = squaredZScore(beyond.length, order.length, usually, seeds);
        if (errors < MIN_Z_SQUARED || errors <= (mostSignificant?.errors ?? 0)) continue;
        const expected = Math.round((usually * order.length) / seeds);
        mostSignificant = {
          name,
          isMore: place < 2,
          bound,
          runs: beyond.length,
          expected,
          seed: beyond[0],
          errors,
        };
      }
      if (mostSignificant !== null) found.push(mostSignificant);
    }
    return found.sort((left, right) => right.errors - left.errors || inOrder(left.name, right.name));
  }
}

function inOrder(left: string, right: string): number {
  return left < right ? -1 : 1;
}

/** Returns the squared z-score by which the first proportion exceeds the second, or 0 if it does not. */
function squaredZScore(some: number, of: number, others: number, ofOthers: number): number {
  const share = (some + others) / (of + ofOthers);
  if (share === 0 || share === 1) return 0;
  const above = Math.max(0, some / of - others / ofOthers);
  return (above * above) / (share * (1 - share) * (1 / of + 1 / ofOthers));
}
