import { appendFileSync, existsSync, readdirSync, renameSync, rmSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { makeFolder } from '../record/files.ts';
import { codebook, TABLES } from '../tables/all.ts';
import { BYTE_ORDER_MARK, forExcel, lineOf } from '../tables/table.ts';

/** Identifies the variant of a run in `runs.csv`. */
export interface RunLabel {
  readonly name: string;
  /** The values of `--set` by path, as they were typed. */
  readonly settings: Readonly<Record<string, string>>;
}

/** One run's CSV lines for each table, in the order of TABLES. */
export interface LabelledRows {
  readonly label: RunLabel;
  readonly rows: readonly string[];
}

export interface TableOptions {
  /** Write a byte order mark, semicolons and decimal commas. */
  readonly excel?: boolean;
}

const CODEBOOK = 'columns.csv';
const FILES = TABLES.map(({ name }) => `${name}.csv`);

/** Prefix of the folder that holds unfinished tables. The writer's process id follows it. */
const STAGING = '.unfinished-tables-';

/** Returns a file that `writeTables` would replace although Watershed did not write it, or null. */
export function findForeignTable(folder: string): string | null {
  if (existsSync(join(folder, CODEBOOK))) return null;
  return FILES.map((file) => join(folder, file)).find(existsSync) ?? null;
}

/**
 * Writes the tables, holding one run in memory at a time. Existing tables are replaced only after all new ones are complete.
 * @param paths the `--set` paths that get a column in `runs.csv`
 */
export function writeTables(
  folder: string,
  paths: readonly string[],
  runs: Iterable<LabelledRows>,
  { excel = false }: TableOptions = {},
): void {
  makeFolder(folder);
  removeAbandoned(folder);
  const staging = join(folder, `${STAGING}${process.pid}`);
  const encode = (csv: string): string => (excel ? forExcel(csv) : csv);
  const create = (file: string, csv: string): void =>
    writeFileSync(join(staging, file), `${excel ? BYTE_ORDER_MARK : ''}${encode(csv)}`);
  try {
    makeFolder(staging);
    create(CODEBOOK, codebook(paths));
    const labelColumns = [...paths.map((path) => `set.${path}`), 'variant'];
    TABLES.forEach(({ header }, i) =>
      create(FILES[i], lineOf(i === 0 ? [...header, ...labelColumns] : header)),
    );
    for (const { label, rows } of runs) {
      const [run, ...others] = rows;
      const labelCells = lineOf([...paths.map((path) => label.settings[path] ?? null), label.name]);
      for (const [i, csv] of [`${run.slice(0, -1)},${labelCells}`, ...others].entries())
        if (csv !== '') appendFileSync(join(staging, FILES[i]), encode(csv));
    }
    publish(staging, folder);
  } finally {
    rmSync(staging, { recursive: true, force: true });
  }
}

/**
 * Removes all old tables before moving in any new table, so that a failure cannot leave a mix. `runs.csv` is removed
 * first and moved in last, so its presence shows that the set is complete.
 */
function publish(staging: string, folder: string): void {
  for (const file of FILES) rmSync(join(folder, file), { force: true });
  for (const file of [CODEBOOK, ...FILES.toReversed()]) renameSync(join(staging, file), join(folder, file));
}

function removeAbandoned(folder: string): void {
  for (const name of readdirSync(folder).filter((one) => one.startsWith(STAGING))) {
    try {
      process.kill(Number(name.slice(STAGING.length)), 0);
    } catch (error) {
      if ((error as NodeJS.ErrnoException).code === 'ESRCH')
        rmSync(join(folder, name), { recursive: true, force: true });
    }
  }
}
