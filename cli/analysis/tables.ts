import { appendFileSync, existsSync, renameSync, statSync, writeFileSync, readFileSync } from 'node:fs';
import { join } from 'node:path';
import { hashScenario } from '../../sim/scenario/hash.ts';
import type { ResolvedScenario } from '../../sim/scenario/resolved.ts';
import { RowSpool } from '../../sim/study/row-spool.ts';
import { executeRun, type StoredRun } from '../../sim/study/stored-run.ts';
import { graphmlOf } from '../../sim/tables/graphml.ts';
import { nameRun, type RunRecord } from '../../sim/tables/record.ts';
import { TIMELINE_START, timelineEnd, timelineOfBatch } from '../../sim/tables/timeline.ts';
import { measuresTable, warningsTable } from '../../sim/study/result-tables.ts';
import { compactResultOf, type VariantResults } from '../../sim/study/results.ts';
import {
  checkFolder,
  stagingOf,
  writeTables,
  type LabelledTables,
  type TableOptions,
} from '../../sim/study/table-writer.ts';
import { loadForCli, USAGE } from '../terminal/load-scenario.ts';
import { printError, printLine } from '../terminal/lines.ts';
import { clearProgressLine, showRunProgress } from '../terminal/progress-line.ts';
import { readSummary } from '../terminal/run-folder.ts';
import { reportFailure } from '../experiments/study.ts';
import { extensionsOf } from '../../sim/extensions/registry.ts';
import { StudyError } from '../../sim/study/variant.ts';
import { counted } from '../../formats/quantity-text.ts';

export interface TablesOptions extends TableOptions {
  readonly out?: string;
}

const LONG_RUN_MS = 60_000;
const PROGRESS_MS = 250;

/** A run folder or a scenario file from the command line. */
interface Source {
  readonly name: string;
  readonly scenario: ResolvedScenario;
  readonly summary: ReturnType<typeof readSummary>;
}

/** `watershed tables RUN…`: exports runs or scenarios. It simulates them again, because a run folder lacks some of the data. */
export function writeRunTables(names: readonly string[], options: TablesOptions): number {
  const byRun = new Map<string, Source>();
  for (const name of names) {
    const isFolder = existsSync(name) && statSync(name).isDirectory();
    const scenario = loadForCli(isFolder ? join(name, 'scenario.json') : name);
    if (scenario === null) return USAGE;
    // Fail before anything is written if an extension is missing.
    extensionsOf(scenario);
    const summary = isFolder ? readSummary(name) : null;
    const hash = hashScenario(scenario);
    const run = nameRun(scenario, hash, summary?.simulatedUs);
    const earlier = byRun.get(run);
    if (earlier === undefined) byRun.set(run, { name, scenario, summary });
    else printError(`${name} is the same run as ${earlier.name}, and is written only once`);
  }
  const sources = [...byRun.values()];
  const isOwn = names.length === 1 && sources[0].summary !== null;
  const folder = options.out ?? (isOwn ? join(names[0], 'tables') : join('runs', 'tables'));
  const labels = sources.map(({ name }) => ({ name, settings: {} }));
  const results: VariantResults[] = [];
  try {
    checkFolder(folder);
    const runs = simulateEach(sources, folder, results);
    const summaries = () => [measuresTable(labels, results), warningsTable(labels, results)];
    writeTables(folder, { labels, runs, summaries }, options);
  } catch (error) {
    return reportFailure(error);
  }
  printLine(`${counted(sources.length, 'run')} written to ${folder}/`);
  const timelines = sources.some(({ scenario }) => scenario.aggregate === undefined)
    ? '.timeline.json in Perfetto, and '
    : '';
  printLine(`columns.csv describes each column. Open ${timelines}.graphml in Gephi.`);
  return 0;
}

/** Simulates one source at a time, writes its timeline and graph, adds its metrics to `results`, and yields its rows. */
function* simulateEach(
  sources: readonly Source[],
  folder: string,
  results: VariantResults[],
): Generator<LabelledTables> {
  const spool = new RowSpool(join(stagingOf(folder), 'rows'));
  const timeline = join(stagingOf(folder), 'timeline');
  for (const { name, scenario, summary } of sources) {
    if (summary !== null && summary.wallMs > LONG_RUN_MS)
      printError(`simulating ${name} again; the recorded run took ${Math.round(summary.wallMs / 1_000)} s`);
    const part =
      scenario.aggregate === undefined
        ? simulateWithTimeline(scenario, summary?.simulatedUs, spool, timeline)
        : executeRun(scenario, summary?.simulatedUs);
    const { run, digest } = part;
    if (summary !== null && summary.digest !== digest) {
      const cause = `${name} was recorded by Watershed ${summary.version}, and this build simulates it differently`;
      const runsFile = join(folder, 'runs.csv');
      if (existsSync(runsFile) && readFileSync(runsFile, 'utf8').includes(summary.digest))
        throw new StudyError(
          `${cause}. ${folder} has the recorded run's tables; name another folder with --out`,
        );
      printError(`${cause}; the tables show the new result`);
    }
    if (scenario.aggregate === undefined) renameSync(timeline, join(folder, `${run}.timeline.json`));
    writeFileSync(join(folder, `${run}.graphml`), graphmlOf(scenario));
    for (const { type, text } of part.warnings ?? [])
      if (scenario.notes?.includes(text) !== true) printError(`${type}: ${name}: ${text}`);
    results.push([compactResultOf(part)]);
    yield { label: { name, settings: {} }, tables: part.tables };
  }
}

function simulateWithTimeline(
  scenario: ResolvedScenario,
  untilUs: number | undefined,
  spool: RowSpool,
  path: string,
): StoredRun {
  const startMs = performance.now();
  let shownMs = startMs;
  let record!: RunRecord;
  writeFileSync(path, TIMELINE_START);
  const part = executeRun(scenario, untilUs, spool, {
    onBatch: (batch) => {
      record = batch;
      appendFileSync(path, timelineOfBatch(batch));
    },
    onSecond: (world) => {
      if (performance.now() - shownMs < PROGRESS_MS) return;
      shownMs = performance.now();
      showRunProgress(world, shownMs - startMs);
    },
  });
  clearProgressLine();
  appendFileSync(path, timelineEnd(record));
  return part;
}
