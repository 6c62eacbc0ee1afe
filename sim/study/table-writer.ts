import { appendFileSync, existsSync, readdirSync, renameSync, rmSync } from 'node:fs';
import { join } from 'node:path';
import { makeFolder } from '../record/files.ts';
import { TABLES } from '../tables/all.ts';
import { BYTE_ORDER_MARK, forExcel, lineOf } from '../tables/table.ts';
import type { Part } from './part.ts';
import type { ColumnInfo, PartTable } from './part-table.ts';

/** Identifies the variant of a run in `runs.csv`. */
export interface RunLabel {
  readonly name: string;
  /** The values of `--set` by path, as they were typed. */
  readonly settings: Readonly<Record<string, string>>;
}

export interface LabelledPart {
  readonly label: RunLabel;
  readonly part: Pick<Part, 'run' | 'seed' | 'verdict' | 'measurements' | 'tables'>;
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
  runs: Iterable<LabelledPart>,
  { excel = false }: TableOptions = {},
): void {
  makeFolder(folder);
  removeAbandoned(folder);
  const staging = join(folder, `${STAGING}${process.pid}`);
  try {
    makeFolder(staging);
    const tables = new StagedTables(staging, excel, labelColumns(paths));
    for (const { label, part } of runs) {
      const labelCells = lineOf([...paths.map((path) => label.settings[path] ?? null), label.name]);
      for (const table of part.tables)
        tables.add(
          table.name === 'runs' ? { ...table, csv: `${table.csv.slice(0, -1)},${labelCells}` } : table,
        );
    }
    publish(staging, folder, tables.finish());
  } finally {
    rmSync(staging, { recursive: true, force: true });
  }
}

function labelColumns(paths: readonly string[]): ColumnInfo[] {
  return [
    ...paths.map((path): ColumnInfo => ({
      name: `set.${path}`,
      type: 'text',
      meaning: `The value of ${path}`,
    })),
    { name: 'variant', type: 'text', meaning: 'The file or the settings that the run belongs to' },
  ];
}

/** Appends rows to the CSV files in a folder. A file is created when the first run brings its table. */
class StagedTables {
  private readonly folder: string;
  private readonly isExcel: boolean;
  private readonly labels: readonly ColumnInfo[];
  /** File names by table name and column names. */
  private readonly files = new Map<string, string>();
  private codebook = lineOf(['table', 'column', 'type', 'unit', 'meaning', 'empty_means']);

  constructor(folder: string, isExcel: boolean, labels: readonly ColumnInfo[]) {
    this.folder = folder;
    this.isExcel = isExcel;
    this.labels = labels;
    this.add({ name: 'runs', csv: '' });
  }

  add(table: PartTable): void {
    const key = `${table.name} ${table.columns?.map(({ name }) => name).join() ?? ''}`;
    if (!this.files.has(key)) this.files.set(key, this.create(table));
    if (table.csv !== '') this.append(this.files.get(key)!, table.csv);
  }

  /** Writes the codebook, and returns the names of the other files, with `runs.csv` first. */
  finish(): string[] {
    this.append(CODEBOOK, this.codebook, true);
    return [...this.files.values()];
  }

  private create({ name, columns = builtInColumns(name) }: PartTable): string {
    // Message-level and aggregate runs in one study may bring different tables of the same name.
    const taken = [CODEBOOK, ...this.files.values()];
    let unique = name;
    for (let i = 2; taken.includes(`${unique}.csv`); i++) unique = `${name}_${i}`;
    const all = name === 'runs' ? [...columns, ...this.labels] : columns;
    for (const { name: column, type, unit = '', meaning, empty = '' } of all)
      this.codebook += lineOf([unique, column, type, unit, meaning, empty]);
    this.append(`${unique}.csv`, lineOf(all.map((column) => column.name)), true);
    return `${unique}.csv`;
  }

  private append(file: string, csv: string, isFirst = false): void {
    const text = this.isExcel ? `${isFirst ? BYTE_ORDER_MARK : ''}${forExcel(csv)}` : csv;
    appendFileSync(join(this.folder, file), text);
  }
}

function builtInColumns(table: string): ColumnInfo[] {
  return TABLES.find(({ name }) => name === table)!.columns.map(
    ([, name, type, unit, meaning, empty]) => ({ name, type, unit, meaning, empty }) as ColumnInfo,
  );
}

/**
 * Removes all old tables before moving in any new table, so that a failure cannot leave a mix. `runs.csv` is removed
 * first and moved in last, so its presence shows that the set is complete.
 */
function publish(staging: string, folder: string, files: readonly string[]): void {
  for (const file of new Set([...FILES, ...files])) rmSync(join(folder, file), { force: true });
  for (const file of [CODEBOOK, ...files.toReversed()]) renameSync(join(staging, file), join(folder, file));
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
