/** Reads a study of release 0.1.0. It has no study.json: runs.csv lists its runs, and parts/ has each run's metrics. */
import { groups, max, min } from 'd3-array';
import { readdirSync, readFileSync } from 'node:fs';
import { join } from 'node:path';
import { gunzipSync } from 'node:zlib';
import { analyse } from '../../sim/study/analysis.ts';
import { LATENCY_NAMES } from '../../sim/study/measures.ts';
import { count, mean, type Measurement, type Measures } from '../../sim/study/metric.ts';
import type { RunResult } from '../../sim/study/stored-run.ts';
import { reportResults } from '../../sim/study/report.ts';
import { compactResultOf, numberOf, type CompactResult } from '../../sim/study/results.ts';
import { ViewError } from '../../viz/data/view.ts';
import type { StudyData } from '../../viz/figures/study-data.ts';
import { readRows, textIn, type CsvRow } from '../../viz/study/csv-rows.ts';
import type { Renames } from '../../viz/study/labels.ts';
import { rounded } from '../../viz/study/monthly-lines.ts';
import { describeResults, describeSize, type Limits } from '../../viz/study/study-reader.ts';

const RELEASE = '0.1.0';
const REMEDY = `restore the folder, or repeat the study's command with Watershed ${RELEASE}`;
const NOTE =
  `Watershed ${RELEASE} ran this study. The values of the runs are the stored ones. ` +
  'The intervals and tests were computed from them now, and may differ from those that it printed.';

interface StoredPart extends Omit<RunResult, 'measurements'> {
  readonly measures: Measures;
}

/** @throws ViewError if the folder is incomplete, or from another release */
export async function readEarlierStudy(folder: string, limits: Limits, renames: Renames): Promise<StudyData> {
  const rows: CsvRow[] = [];
  await readRows(join(folder, 'runs.csv'), (row) => rows.push(row) > 0);
  if (rows[0]?.['version'] !== RELEASE)
    throw new ViewError(
      `${folder} has no study.json; repeat the study's command, which reuses the stored runs`,
    );
  const parts = readParts(join(folder, 'parts'));
  const runOf = (row: CsvRow): CompactResult => {
    const part = parts.get(`${textIn(row['run'])} ${row['digest']}`);
    if (part !== undefined) return part;
    throw new ViewError(`${join(folder, 'parts')}: the run ${row['run']} is missing or damaged; ${REMEDY}`);
  };
  const byVariant = splitVariants(rows);
  const seeds = [...new Set(rows.map(seedOf))].sort((a, b) => a - b);
  const results = byVariant.map((own) => {
    const bySeed = new Map(own.map((row) => [seedOf(row), runOf(row)]));
    return seeds.map((seed) => bySeed.get(seed) ?? null);
  });
  const names = byVariant.map(([row]) => nameOf(row));
  const variants = byVariant.map(([row], i) => ({
    name: names.indexOf(names[i]) === names.lastIndexOf(names[i]) ? names[i] : `${names[i]} (${i + 1})`,
    settings: Object.fromEntries(settingsOf(row)),
    checks: 'all' as const,
  }));
  const report = {
    version: RELEASE,
    build: RELEASE,
    seeds: { from: min(seeds)!, to: max(seeds)! },
    done: rows.length,
    total: variants.length * seeds.length,
    ...reportResults(variants, results, analyse(variants, results)),
  };
  const valuesOf = (run: CompactResult): (number | null)[] =>
    report.metrics.map((metric) => numberOf(run, metric, 'value')).map((one) => one && rounded(one));
  const values = new Map(rows.map(runOf).map((run) => [run.run, valuesOf(run)]));
  return {
    ...(await describeResults(folder, report, () => Promise.resolve(values), limits, renames)),
    command: null,
    extensions: [],
    notes: [NOTE],
    currency: '',
    scenarios: groups(rows, (row) => textIn(row['scenario'])).map(([name, [row]]) => ({
      name,
      about: '',
      size: describeSize(Number(row['clusters']), Number(row['nodes']), Number(row['planned_us'])),
    })),
    missingScenarios:
      `This study stores neither its scenarios nor its command. To reproduce a run, use Watershed ${RELEASE} ` +
      "with the original scenario file and the run's seed and settings.",
  };
}

function seedOf(row: CsvRow): number {
  return Number(row['seed']);
}

function settingsOf(row: CsvRow): [path: string, value: string][] {
  return Object.entries(row)
    .filter(([column, cell]) => column.startsWith('set.') && cell !== '')
    .map(([column, cell]) => [column.slice('set.'.length), textIn(cell)]);
}

function nameOf(row: CsvRow): string {
  const settings = settingsOf(row).map((pair) => pair.join('='));
  return settings.join(' ') || textIn(row['scenario']);
}

/** The rows are ordered by variant and seed. Compared files may share a name, so a repeated seed also starts a variant. */
function splitVariants(rows: readonly CsvRow[]): CsvRow[][] {
  const variants: CsvRow[][] = [];
  for (const [i, row] of rows.entries()) {
    if (i === 0 || nameOf(row) !== nameOf(rows[i - 1]) || seedOf(row) <= seedOf(rows[i - 1]))
      variants.push([]);
    variants.at(-1)!.push(row);
  }
  return variants;
}

/** Returns the stored runs by id and digest, as runs.csv spells them. */
function readParts(folder: string): Map<string, CompactResult> {
  const parts = new Map<string, CompactResult>();
  for (const name of readdirSync(folder).filter((one) => one.endsWith('.json.gz')))
    try {
      const part = JSON.parse(gunzipSync(readFileSync(join(folder, name))).toString()) as StoredPart;
      const measurements = Object.entries(part.measures).map(measurementOf);
      parts.set(`${part.run} x${part.digest}`, compactResultOf({ ...part, measurements }));
    } catch {
      // The folder may hold runs of other studies. The caller reports a damaged run only if this study needs it.
    }
  return parts;
}

/** A metric's name ends with its unit, and counts have none. */
function measurementOf([name, value]: [string, number | null]): Measurement {
  const rank = Object.entries(LATENCY_NAMES).find(([, one]) => one === name)?.[0];
  if (rank !== undefined)
    return mean(name, value, { unit: 's', range: [0, null], label: `latency ${rank}, s` });
  if (name.endsWith('costs covered, %')) return mean(name, value, { unit: '%' });
  if (name.endsWith(', % of income')) return mean(name, value, { unit: '%', range: [0, null] });
  if (!name.endsWith(', %')) return count(name, value ?? 0);
  return { metric: { name, kind: 'proportion', range: [0, 100], unit: '%', meaning: '' }, value };
}
