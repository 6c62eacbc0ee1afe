import { join } from 'node:path';
import type { RunExecutor } from './batches.ts';
import { buildIdOf } from './build.ts';
import type { StoredRun } from './stored-run.ts';
import { RunStore } from './run-store.ts';
import { checkPrecision, MIN_SEEDS, nextCheck, type Precision, type WidthTarget } from './precision.ts';
import { compactResultOf, type CompactResult, type VariantResults } from './results.ts';
import type { LabelledTables } from './table-writer.ts';
import { findOriginals, keyOfVariant, StudyError, withSeed, type Seeds, type Variant } from './variant.ts';
import { findTraceUse } from './variation.ts';

export interface Progress {
  readonly done: number;
  /** With a width target, this grows whenever a check finds the intervals too wide. */
  readonly total: number;
  /** The latest check of the width target, if there is one. */
  readonly precision: Precision | null;
}

/** The figures of every run stay in memory, at about 1 kB a run. */
const MAX_RUNS = 1_000_000;

/** Throws StudyError if a study of this size is too large. */
export function checkSize(variants: number, { from, to }: Seeds, target?: WidthTarget): void {
  if (variants * Math.max(to - from + 1, target?.maxSeeds ?? 0) > MAX_RUNS)
    throw new StudyError(
      `a study has at most 1,000,000 runs (variants × seeds); use fewer ${target === undefined ? 'seeds or values' : 'values, or a lower cap on the seeds'}`,
    );
}

/**
 * Runs each variant with each seed. Every finished run is stored in `parts/` at once, so an interrupted study can resume.
 * Variants with the same scenario, such as repeated rows of a design, share their runs.
 */
export class Study {
  /** The version of Watershed and a hash of its code. Parts that another build stored are not reused. */
  readonly build = buildIdOf();
  readonly folder: string;
  readonly variants: readonly Variant[];
  private readonly firstSeed: number;
  private readonly target: WidthTarget | undefined;
  private readonly store: RunStore;
  private readonly originals: readonly number[];
  private readonly distinct: readonly number[];
  /** Results by variant and seed, up to the last seed that the study may need. Empty for a repeated variant. */
  private readonly figures: (CompactResult | null)[][];
  /** The number of seeds in the study so far. Runs with later seeds are stored, but do not count yet. */
  private seedCount: number;
  private done = 0;
  private precision: Precision | null = null;

  /** With a target, `seeds` are the first seeds, and the study adds more. Throws StudyError. */
  constructor(folder: string, variants: readonly Variant[], seeds: Seeds, target?: WidthTarget) {
    checkSize(variants.length, seeds, target);
    if (target !== undefined && findTraceUse(variants) === 'resampled')
      throw new StudyError(
        'more seeds hardly narrow the intervals of a resampled trace; drop the target width, and replay a longer part of the trace',
      );
    this.folder = folder;
    this.variants = variants;
    this.firstSeed = seeds.from;
    this.target = target;
    this.store = new RunStore(join(folder, 'parts'), this.build);
    this.seedCount = Math.max(seeds.to - seeds.from + 1, target === undefined ? 0 : MIN_SEEDS);
    const length = target?.maxSeeds ?? this.seedCount;
    if (length < this.seedCount)
      throw new StudyError(
        `the study starts with ${this.seedCount} seeds, but its cap is ${length}; raise the cap`,
      );
    this.originals = findOriginals(variants);
    this.distinct = [...new Set(this.originals)];
    this.figures = this.originals.map((original, i) =>
      original === i ? Array.from({ length }, () => null) : [],
    );
  }

  get seeds(): Seeds {
    return { from: this.firstSeed, to: this.firstSeed + this.seedCount - 1 };
  }

  /** Remains valid after `run` has thrown, as does `results`. */
  get progress(): Progress {
    return { done: this.done, total: this.distinct.length * this.seedCount, precision: this.precision };
  }

  /** Results by variant, then by seed. Table rows stay on disk. */
  get results(): VariantResults[] {
    return this.originals.map((_, i) => this.resultsOf(i));
  }

  resultsOf(variant: number): VariantResults {
    return this.figures[this.originals[variant]].slice(0, this.seedCount);
  }

  async run(
    makeParts: RunExecutor,
    onProgress: (progress: Progress) => void,
    shouldStop: () => boolean,
  ): Promise<void> {
    this.store.open();
    const missing: (readonly [variant: number, at: number])[] = [];
    // Order the runs seed by seed, so that a partial study still compares all variants.
    for (const at of this.figures[0].keys())
      for (const variant of this.distinct) {
        const stored = this.store.find(this.keyOf(variant, at));
        if (stored === null) missing.push([variant, at]);
        else this.record(variant, at, stored);
      }
    this.checkTarget();
    onProgress(this.progress);
    const isPrecise = (): boolean => this.precision?.isReached === true;
    if (isPrecise()) return;
    await makeParts(
      {
        length: missing.length,
        at: (i) => withSeed(this.variants[missing[i][0]], this.firstSeed + missing[i][1]),
      },
      (i, part) => {
        this.add(...missing[i], part);
        this.checkTarget();
        onProgress(this.progress);
      },
      () => isPrecise() || shouldStop(),
      this.store.folder,
    );
  }

  /** Reads the tables of all finished runs, ordered by variant and seed, so the order does not depend on where they ran. */
  *readTables(): Generator<LabelledTables> {
    for (const variant of this.distinct)
      for (const [at, run] of this.resultsOf(variant).entries())
        if (run !== null)
          yield { label: this.variants[variant], tables: this.store.readTables(this.keyOf(variant, at)) };
  }

  private add(variant: number, at: number, part: StoredRun): void {
    let figures = compactResultOf(part);
    try {
      figures = this.store.add(this.keyOf(variant, at), figures, part.tables);
    } finally {
      // The result counts towards the means even if it cannot be stored.
      this.record(variant, at, figures);
    }
  }

  private record(variant: number, at: number, figures: CompactResult): void {
    this.figures[variant][at] = figures;
    if (at < this.seedCount) this.done++;
  }

  /** Checks the width whenever all runs of the current seeds are finished, and adds seeds if it is too large. */
  private checkTarget(): void {
    const { target } = this;
    while (
      target !== undefined &&
      this.done === this.progress.total &&
      this.precision?.seeds !== this.seedCount
    ) {
      this.precision = checkPrecision(this.variants, this.results, target);
      if (this.precision.isReached) return;
      const before = this.seedCount;
      this.seedCount = nextCheck(before, target.maxSeeds);
      for (const variant of this.distinct)
        this.done += this.figures[variant].slice(before, this.seedCount).filter(Boolean).length;
    }
  }

  private keyOf(variant: number, at: number): string {
    return `${keyOfVariant(this.variants[variant])}-${this.firstSeed + at}`;
  }
}
