import { existsSync, statSync, writeFileSync, readFileSync } from 'node:fs';
import { join } from 'node:path';
import { hashScenario } from '../../sim/scenario/hash.ts';
import type { ResolvedScenario } from '../../sim/scenario/resolved.ts';
import { storedRunOf, executeRun } from '../../sim/study/stored-run.ts';
import { graphmlOf } from '../../sim/tables/graphml.ts';
import { nameRun, RunRecord } from '../../sim/tables/record.ts';
import { timelineOf } from '../../sim/tables/timeline.ts';
import { measuresTable } from '../../sim/study/result-tables.ts';
import { compactResultOf, type VariantResults } from '../../sim/study/results.ts';
import {
  checkFolder,
  writeTables,
  type LabelledTables,
  type TableOptions,
} from '../../sim/study/table-writer.ts';
import { loadForCli, USAGE } from '../terminal/load-scenario.ts';
import { printError, counted, printLine } from '../terminal/lines.ts';
import { readSummary } from '../terminal/run-folder.ts';
import { reportFailure } from '../experiments/study.ts';
import { extensionsOf } from '../../sim/extensions/registry.ts';
import { StudyError } from '../../sim/study/variant.ts';

export interface TablesOptions extends TableOptions {
  readonly out?: string;
}

/** A run folder or a scenario file from the command line. */
interface Source {
  readonly name: string;
  readonly scenario: ResolvedScenario;
  readonly hash: string;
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
    if (earlier === undefined) byRun.set(run, { name, scenario, hash, summary });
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
    writeTables(folder, { labels, runs, summaries: () => [measuresTable(labels, results)] }, options);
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
  for (const { name, scenario, hash, summary } of sources) {
    const untilUs = summary?.simulatedUs;
    const record = scenario.aggregate === undefined ? new RunRecord(scenario, hash, untilUs) : null;
    const part = record === null ? executeRun(scenario, untilUs) : storedRunOf(record);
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
    if (record !== null) writeFileSync(join(folder, `${run}.timeline.json`), timelineOf(record));
    writeFileSync(join(folder, `${run}.graphml`), graphmlOf(scenario));
    results.push([compactResultOf(part)]);
    yield { label: { name, settings: {} }, tables: part.tables };
  }
}
