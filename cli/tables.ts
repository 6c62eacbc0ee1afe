import { existsSync, statSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { makeFolder } from '../sim/record/files.ts';
import { hashScenario } from '../sim/scenario/hash.ts';
import { partOf } from '../sim/study/part.ts';
import { graphmlOf } from '../sim/tables/graphml.ts';
import { RunRecord } from '../sim/tables/record.ts';
import { timelineOf } from '../sim/tables/timeline.ts';
import { writeTables, type Variant } from '../sim/study/study.ts';
import { loadForCli, USAGE } from './errors.ts';
import { complain, counted, say } from './lines.ts';
import { readSummary } from './run-place.ts';
import { isFreeForTables } from './study.ts';

/** `watershed tables RUN…`: tables of runs, or of scenarios, for other people's tools. They are run again: files of a run do not tell it all. */
export function writeRunTables(runs: readonly string[], options: { readonly out?: string }): number {
  const variants: Variant[] = [];
  const untils: (number | undefined)[] = [];
  const digests: (string | undefined)[] = [];
  for (const run of runs) {
    const isFolder = existsSync(run) && statSync(run).isDirectory();
    const scenario = loadForCli(isFolder ? join(run, 'scenario.json') : run);
    if (scenario === null) return USAGE;
    const summary = isFolder ? readSummary(run) : null;
    variants.push({ name: run, settings: {}, scenario });
    untils.push(summary?.simulatedUs);
    digests.push(summary?.digest);
  }
  const isOwn = runs.length === 1 && untils[0] !== undefined;
  const folder = options.out ?? (isOwn ? join(runs[0], 'tables') : join('runs', 'tables'));
  if (!isFreeForTables(folder)) return USAGE;
  makeFolder(folder);
  const parts = variants.map(({ name, scenario }, i) => {
    const record = new RunRecord(scenario, hashScenario(scenario), untils[i]);
    const part = partOf(record);
    writeFileSync(join(folder, `${part.run}.timeline.json`), timelineOf(record));
    writeFileSync(join(folder, `${part.run}.graphml`), graphmlOf(scenario));
    if (digests[i] !== undefined && digests[i] !== part.digest)
      complain(
        `${name} was made by another version, and comes to something else now: the tables are of that`,
      );
    return [part];
  });
  writeTables(folder, variants, { done: parts.length, total: parts.length, parts });
  say(`${counted(runs.length, 'run')} written to ${folder}/`);
  say('columns.csv says what each column means; Perfetto opens .timeline.json, and Gephi .graphml');
  return 0;
}
