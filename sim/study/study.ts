import { existsSync, readFileSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { gunzipSync, gzipSync } from 'node:zlib';
import { makeFolder } from '../record/files.ts';
import type { ResolvedScenario } from '../scenario/resolved.ts';
import { codebook, TABLES } from '../tables/all.ts';
import { lineOf } from '../tables/table.ts';
import { nameBuild } from './build.ts';
import { keyOfPart, type Part } from './part.ts';

/** One of the things that a study compares. */
export interface Variant {
  /** In words, as `clusters.leeds.nodes.gateway=1`. */
  readonly name: string;
  /** What was set, by path, as it was typed. */
  readonly settings: Readonly<Record<string, string>>;
  readonly scenario: ResolvedScenario;
  /** The scenario under a seed, where that changes more than the number: a `swarm` draws its faults by it. */
  readonly under?: (seed: number) => ResolvedScenario;
}

export interface Seeds {
  readonly from: number;
  readonly to: number;
}

/** Makes parts of scenarios, each once, in any order. Ends early, with what is begun, when `shouldStop` says so. */
export type MakeParts = (
  scenarios: readonly ResolvedScenario[],
  onPart: (i: number, part: Part) => void,
  shouldStop: () => boolean,
) => Promise<void>;

export interface Progress {
  readonly done: number;
  readonly total: number;
  /** By variant, then by seed; null: not yet. */
  readonly parts: readonly (readonly (Part | null)[])[];
}

/**
 * Runs each variant with each seed, and keeps what came of a run in `parts/` of the folder as soon as it is there: the same study goes
 * on where it was stopped.
 */
export async function runStudy(
  folder: string,
  variants: readonly Variant[],
  seeds: Seeds,
  makeParts: MakeParts,
  onProgress: (progress: Progress) => void,
  shouldStop: () => boolean,
): Promise<Progress> {
  makeFolder(join(folder, 'parts'));
  const build = nameBuild();
  const pathOf = (scenario: ResolvedScenario): string =>
    join(folder, 'parts', `${keyOfPart(scenario, build)}.json.gz`);
  const count = seeds.to - seeds.from + 1;
  const parts: (Part | null)[][] = variants.map(() => Array.from({ length: count }, () => null));
  const missing: { readonly variant: number; readonly at: number; readonly scenario: ResolvedScenario }[] =
    [];
  // Seed by seed, so that whatever is known at any time compares all variants.
  for (let at = 0; at < count; at++)
    for (const [variant, { scenario, under }] of variants.entries()) {
      const seeded = under?.(seeds.from + at) ?? { ...scenario, seed: seeds.from + at };
      parts[variant][at] = readPart(pathOf(seeded));
      if (parts[variant][at] === null) missing.push({ variant, at, scenario: seeded });
    }
  const progress = (): Progress => {
    const done = parts.flat().filter((part) => part !== null).length;
    return { done, total: variants.length * count, parts };
  };
  onProgress(progress());
  await makeParts(
    missing.map(({ scenario }) => scenario),
    (i, part) => {
      const { variant, at, scenario } = missing[i];
      parts[variant][at] = part;
      writeFileSync(pathOf(scenario), gzipSync(JSON.stringify(part)));
      onProgress(progress());
    },
    shouldStop,
  );
  return progress();
}

function readPart(path: string): Part | null {
  if (!existsSync(path)) return null;
  try {
    return JSON.parse(gunzipSync(readFileSync(path)).toString()) as Part;
  } catch {
    // It was being written when the study was stopped.
    return null;
  }
}

/** A file in the folder that `writeTables` would replace though it has not written it; null: there is none. */
export function findForeignTable(folder: string): string | null {
  if (existsSync(join(folder, 'columns.csv'))) return null;
  return TABLES.map(({ name }) => join(folder, `${name}.csv`)).find(existsSync) ?? null;
}

/** Writes the tables of all runs that there are, in the order of variants and seeds: the same bytes wherever they ran. */
export function writeTables(folder: string, variants: readonly Variant[], { parts }: Progress): void {
  makeFolder(folder);
  const paths = [...new Set(variants.flatMap(({ settings }) => Object.keys(settings)))];
  TABLES.forEach(({ name, header }, table) => {
    const set = name === 'runs' ? paths.map((path) => `set.${path}`) : [];
    let text = lineOf([...header, ...set]);
    parts.forEach((ofVariant, i) => {
      const values = paths.map((path) => variants[i].settings[path] ?? null);
      for (const part of ofVariant) {
        if (part === null) continue;
        const rows = part.rows[table];
        text += set.length === 0 ? rows : `${rows.slice(0, -1)},${lineOf(values)}`;
      }
    });
    writeFileSync(join(folder, `${name}.csv`), text);
  });
  writeFileSync(join(folder, 'columns.csv'), codebook(paths));
}
