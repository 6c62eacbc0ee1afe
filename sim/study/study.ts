import { readFileSync, renameSync, rmSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { gunzipSync, gzipSync } from 'node:zlib';
import { makeFolder } from '../record/files.ts';
import { hashScenario } from '../scenario/hash.ts';
import type { ResolvedScenario } from '../scenario/resolved.ts';
import { nameBuild } from './build.ts';
import { keyOfPart, type Part, type RunResult } from './part.ts';
import { writeTables, type LabelledPart, type RunLabel, type TableOptions } from './table-writer.ts';

/** One of the scenarios that a study compares. Its name is a file or its settings, e.g. `clusters.leeds.nodes.gateway=1`. */
export interface Variant extends RunLabel {
  readonly scenario: ResolvedScenario;
  /** Resolves the scenario for a seed. This is needed for a scenario with `swarm`, whose faults depend on the seed. */
  readonly under?: (seed: number) => ResolvedScenario;
}

export interface Seeds {
  readonly from: number;
  readonly to: number;
}

/** A list of scenarios, such as an array. Other implementations may resolve each scenario on demand. */
interface ScenarioList {
  readonly length: number;
  at(i: number): ResolvedScenario | undefined;
}

/** Runs each scenario once, in any order. When `shouldStop` returns true, it finishes the runs in progress and returns. */
export type MakeParts = (
  scenarios: ScenarioList,
  onPart: (i: number, part: Part) => void,
  shouldStop: () => boolean,
) => Promise<void>;

export interface Progress {
  readonly done: number;
  readonly total: number;
  /** Results by variant, then by seed; null if the run has not finished. Table rows stay on disk. */
  readonly parts: readonly (readonly (RunResult | null)[])[];
}

/** A finished run is no longer readable in `parts/`. */
export class PartLost extends Error {
  override readonly name = 'PartLost';
}

/** Returns two variants that resolve to the same scenario and would therefore share their run names, or null. */
export function findEqualVariants(variants: readonly Variant[], seed: number): [Variant, Variant] | null {
  const byHash = new Map<string, Variant>();
  for (const variant of variants) {
    const hash = hashScenario(withSeed(variant, seed));
    const earlier = byHash.get(hash);
    if (earlier !== undefined) return [earlier, variant];
    byHash.set(hash, variant);
  }
  return null;
}

function withSeed({ scenario, under }: Variant, seed: number): ResolvedScenario {
  return under?.(seed) ?? { ...scenario, seed };
}

/** Runs each variant with each seed. Every finished run is stored in `parts/` at once, so an interrupted study can resume. */
export class Study {
  /** The version of Watershed and a hash of its code. Parts that another build stored are not reused. */
  readonly build = nameBuild();
  private readonly folder: string;
  private readonly variants: readonly Variant[];
  private readonly seeds: Seeds;
  private readonly results: (RunResult | null)[][];
  /** File names in `parts/` without the extension, by variant and seed. */
  private readonly keys: string[][];
  private done = 0;

  constructor(folder: string, variants: readonly Variant[], seeds: Seeds) {
    this.folder = folder;
    this.variants = variants;
    this.seeds = seeds;
    const length = seeds.to - seeds.from + 1;
    this.results = variants.map(() => Array.from({ length }, () => null));
    this.keys = variants.map(() => []);
  }

  /** Remains valid after `run` has thrown. */
  get progress(): Progress {
    return { done: this.done, total: this.variants.length * this.results[0].length, parts: this.results };
  }

  async run(
    makeParts: MakeParts,
    onProgress: (progress: Progress) => void,
    shouldStop: () => boolean,
  ): Promise<void> {
    makeFolder(join(this.folder, 'parts'));
    const scenarioAt = (variant: number, at: number): ResolvedScenario =>
      withSeed(this.variants[variant], this.seeds.from + at);
    const missing: (readonly [variant: number, at: number])[] = [];
    // Order the runs seed by seed, so that a partial study still compares all variants.
    for (const at of this.results[0].keys())
      for (const variant of this.variants.keys()) {
        this.keys[variant][at] = keyOfPart(scenarioAt(variant, at), this.build);
        const stored = readPart(this.pathOf(variant, at));
        if (stored === null) missing.push([variant, at]);
        else this.record(variant, at, stored);
      }
    onProgress(this.progress);
    await makeParts(
      { length: missing.length, at: (i) => scenarioAt(...missing[i]) },
      (i, part) => {
        // The result counts towards the means even if it cannot be stored.
        this.record(...missing[i], part);
        storePart(this.pathOf(...missing[i]), part);
        onProgress(this.progress);
      },
      shouldStop,
    );
  }

  /** Writes the tables of all finished runs, ordered by variant and seed, so the bytes do not depend on where the runs took place. */
  writeTables(options: TableOptions = {}, onWritten: (count: number) => void = () => undefined): void {
    const paths = [...new Set(this.variants.flatMap(({ settings }) => Object.keys(settings)))];
    writeTables(this.folder, paths, this.readRows(onWritten), options);
  }

  private *readRows(onWritten: (count: number) => void): Generator<LabelledPart> {
    let count = 0;
    for (const [variant, label] of this.variants.entries())
      for (const [at, result] of this.results[variant].entries()) {
        if (result === null) continue;
        const path = this.pathOf(variant, at);
        const part = readPart(path);
        if (part === null) throw new PartLost(`${path} is missing or damaged`);
        yield { label, part };
        onWritten(++count);
      }
  }

  private record(
    variant: number,
    at: number,
    { run, seed, digest, verdict, reason, measurements }: Part,
  ): void {
    this.results[variant][at] = { run, seed, digest, verdict, reason, measurements };
    this.done++;
  }

  private pathOf(variant: number, at: number): string {
    return join(this.folder, 'parts', `${this.keys[variant][at]}.json.gz`);
  }
}

/** Writes and renames, because another study in the same folder may be reading this part. */
function storePart(path: string, part: Part): void {
  const temporary = `${path}.${process.pid}`;
  try {
    writeFileSync(temporary, gzipSync(JSON.stringify(part)));
    renameSync(temporary, path);
  } finally {
    rmSync(temporary, { force: true });
  }
}

/** Returns null if the part is absent or damaged. */
function readPart(path: string): Part | null {
  try {
    return JSON.parse(gunzipSync(readFileSync(path)).toString()) as Part;
  } catch {
    return null;
  }
}
