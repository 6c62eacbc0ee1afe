import type { Figures } from '../record/figures.ts';

/**
 * What is usual for a scenario under its storms, as a campaign has once found it. A later campaign is compared with it as a whole: a
 * single run may be anything, hundreds are not.
 */
export interface Usual {
  /** Tells whether the storms are still the same: see `stormFingerprint`. */
  readonly print: string;
  readonly seeds: number;
  /** Of each figure the bounds, and in how many runs it was beyond each: see `boundsOf`. */
  readonly figures: Readonly<Record<string, readonly number[]>>;
}

/** How far beyond the middle and the tenths a figure has to be to count, so that small changes are no findings. */
const MARGIN = 0.25;

/** Six standard errors apart, squared: the shares of two campaigns are not so by chance, however many figures there are. */
const SURELY = 36;

/** Fewer runs say too little. */
export const LEAST_RUNS = 50;

/** A figure of which clearly more runs than usual lie beyond a bound. */
export interface Unusual {
  readonly name: string;
  readonly isMore: boolean;
  readonly bound: number;
  readonly runs: number;
  /** How many there would be if all were as usual. */
  readonly expected: number;
  /** The first seed of those. */
  readonly seed: number;
  readonly errors: number;
}

/** Above the upper tenth, above the middle, below the middle, below the lower tenth. */
function boundsOf(sorted: readonly number[]): number[] {
  const at = (share: number): number =>
    sorted[Math.min(sorted.length - 1, Math.floor(share * sorted.length))];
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

/** Gathers the figures of a campaign: to be kept, or to be compared with what was kept. */
export class FigureBook {
  private readonly runs = new Map<number, Figures>();

  add(seed: number, figures: Figures): void {
    this.runs.set(seed, figures);
  }

  /** What a later campaign is to be compared with. */
  keep(print: string): Usual {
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

  /** What is not as usual, the surest first. */
  compare({ seeds, figures }: Usual): Unusual[] {
    if (this.runs.size < LEAST_RUNS) return [];
    const order = [...this.runs.keys()].sort((left, right) => left - right);
    const names = new Set(Object.keys(figures));
    for (const run of this.runs.values()) for (const name of Object.keys(run)) names.add(name);
    const found: Unusual[] = [];
    for (const name of names) {
      // What was never seen before is usually not there.
      const kept = figures[name] ?? [0, 0, 0, 0, 0, 0, 0, 0];
      let surest: Unusual | null = null;
      for (let place = 0; place < 4; place++) {
        const [bound, usually] = [kept[2 * place], kept[2 * place + 1]];
        const beyond = order.filter((seed) => isBeyond(this.runs.get(seed)![name] ?? 0, bound, place));
        const errors = apart(beyond.length, order.length, usually, seeds);
        if (errors < SURELY || errors <= (surest?.errors ?? 0)) continue;
        const expected = Math.round((usually * order.length) / seeds);
        surest = { name, isMore: place < 2, bound, runs: beyond.length, expected, seed: beyond[0], errors };
      }
      if (surest !== null) found.push(surest);
    }
    return found.sort((left, right) => right.errors - left.errors || inOrder(left.name, right.name));
  }
}

function inOrder(left: string, right: string): number {
  return left < right ? -1 : 1;
}

/** By how many standard errors the first share is above the second, squared. */
function apart(some: number, of: number, others: number, ofOthers: number): number {
  const share = (some + others) / (of + ofOthers);
  if (share === 0 || share === 1) return 0;
  const above = Math.max(0, some / of - others / ofOthers);
  return (above * above) / (share * (1 - share) * (1 / of + 1 / ofOthers));
}
