import { appendFileSync, existsSync, readdirSync, readFileSync, renameSync, rmSync } from 'node:fs';
import { join } from 'node:path';
import { makeFolder } from '../record/files.ts';
import { TABLES } from '../tables/all.ts';
import { BYTE_ORDER_MARK, forExcel, lineOf } from '../../formats/csv-writer.ts';
import { readChunks } from './row-spool.ts';
import type { ColumnInfo, RunTable } from './run-table.ts';
import { LabelColumns, type StudyTable } from './result-tables.ts';
import { StudyError, type RunLabel } from './variant.ts';

export interface LabelledTables {
  readonly label: RunLabel;
  readonly tables: readonly RunTable[];
}

export interface TableOptions {
  /** Write a byte order mark, semicolons and decimal commas. */
  readonly excel?: boolean;
}

export interface TableContents {
  readonly labels: readonly RunLabel[];
  readonly runs: Iterable<LabelledTables>;
  /** Returns the tables that span all runs. It is called after `runs` has been read. */
  readonly summaries?: () => readonly StudyTable[];
  /** The text of `study.json`, in pieces. */
  readonly manifest?: Iterable<string>;
}

const CODEBOOK = 'columns.csv';
export const MANIFEST = 'study.json';
const SUMMARIES = ['measures', 'estimates', 'differences', 'warnings'];

/** Prefix of the folder that holds unfinished tables. The writer's process id follows it. */
const STAGING = '.unfinished-tables-';

/** Text is collected up to about this many characters per file before it is written. */
const BUFFER = 1 << 16;

/** Returns the files that Watershed wrote to a folder earlier, according to the codebook there. */
function listOwnFiles(folder: string): string[] {
  if (!existsSync(join(folder, CODEBOOK))) return [];
  const codebook = readFileSync(join(folder, CODEBOOK), 'utf8');
  if (!/^\uFEFF?table[,;]column[,;]type[,;]unit[,;]meaning/.test(codebook)) return [];
  const names = new Set(codebook.match(/(?<=\n)[\w-]+(?=[,;])/g));
  const files = [...new Set(['runs', ...names])].map((name) => `${name}.csv`);
  return names.has('estimates') ? [...files, MANIFEST] : files;
}

/** Throws StudyError if one of these files exists although Watershed did not write it. The default is the usual files. */
export function checkFolder(
  folder: string,
  files = [...TABLES.map(({ name }) => name), ...SUMMARIES].map((name) => `${name}.csv`).concat(MANIFEST),
): void {
  const own = listOwnFiles(folder);
  const foreign = [...files, ...(own.length === 0 ? [CODEBOOK] : [])].find(
    (file) => !own.includes(file) && existsSync(join(folder, file)),
  );
  if (foreign !== undefined)
    throw new StudyError(
      `${join(folder, foreign)}: a table would replace this file; name another folder with --out`,
    );
}

/** Returns the temporary folder that exists while `writeTables` runs. */
export function stagingOf(folder: string): string {
  return join(folder, `${STAGING}${process.pid}`);
}

/** Writes the tables, one run at a time. Existing tables are replaced only after all new ones are complete. */
export function writeTables(
  folder: string,
  contents: TableContents,
  { excel = false }: TableOptions = {},
): void {
  makeFolder(folder);
  removeAbandoned(folder);
  const staging = stagingOf(folder);
  try {
    rmSync(staging, { recursive: true, force: true });
    makeFolder(staging);
    const labels = new LabelColumns(contents.labels);
    const staged = new StagedFiles(staging, excel);
    const runs = staged.createTable('runs', [...builtInColumns('runs'), ...labels.columns]);
    for (const { label, tables } of contents.runs)
      for (const table of tables)
        if (table.name !== 'runs')
          for (const csv of readChunks(table)) staged.append(staged.fileOf(table), csv);
        else staged.append(runs, `${table.csv.slice(0, -1)},${lineOf(labels.cellsOf(label))}`);
    for (const { name, columns, rows } of contents.summaries?.() ?? []) {
      const file = staged.createTable(name, columns);
      for (const row of rows) staged.append(file, lineOf(row));
    }
    for (const text of contents.manifest ?? []) staged.append(MANIFEST, text);
    publish(staging, folder, staged.finish());
  } finally {
    rmSync(staging, { recursive: true, force: true });
  }
}

/** Buffers appends to the files in a folder, and keeps the codebook of its tables. */
class StagedFiles {
  private readonly folder: string;
  private readonly isExcel: boolean;
  /** The text that is not yet written, by file name. */
  private readonly pending = new Map<string, string>();
  /** File names by table name and column names. */
  private readonly tableFiles = new Map<string, string>();

  constructor(folder: string, isExcel: boolean) {
    this.folder = folder;
    this.isExcel = isExcel;
    this.append(CODEBOOK, lineOf(['table', 'column', 'type', 'unit', 'meaning', 'empty_means']));
  }

  /** Starts a table and returns its file name. */
  createTable(name: string, columns: readonly ColumnInfo[]): string {
    for (const { name: column, type, unit = '', meaning, empty = '' } of columns)
      this.append(CODEBOOK, lineOf([name, column, type, unit, meaning, empty]));
    this.append(`${name}.csv`, lineOf(columns.map((column) => column.name)));
    return `${name}.csv`;
  }

  /** Returns the file for a run's table, and creates it if this run is the first to bring that table. */
  fileOf({ name, columns }: RunTable): string {
    const key = `${name} ${columns?.map((column) => column.name).join() ?? ''}`;
    if (!this.tableFiles.has(key)) {
      // Runs of different kinds in one study may bring different tables of the same name.
      let unique = name;
      for (let i = 2; this.pending.has(`${unique}.csv`) || SUMMARIES.includes(unique); i++)
        unique = `${name}_${i}`;
      this.tableFiles.set(key, this.createTable(unique, columns ?? builtInColumns(name)));
    }
    return this.tableFiles.get(key)!;
  }

  append(file: string, text: string): void {
    const isForExcel = this.isExcel && file !== MANIFEST;
    const before = this.pending.get(file) ?? (isForExcel ? BYTE_ORDER_MARK : '');
    this.pending.set(file, before + (isForExcel ? forExcel(text) : text));
    if (before.length + text.length > BUFFER) this.flush(file);
  }

  /** Writes the remaining text, and returns the file names, starting with the codebook and `runs.csv`. */
  finish(): string[] {
    const files = [...this.pending.keys()];
    for (const file of files) this.flush(file);
    return files;
  }

  private flush(file: string): void {
    appendFileSync(join(this.folder, file), this.pending.get(file)!);
    this.pending.set(file, '');
  }
}

function builtInColumns(table: string): readonly ColumnInfo[] {
  return TABLES.find(({ name }) => name === table)!.columns;
}

/**
 * Removes all old tables before moving in any new table, so that a failure cannot leave a mix. `runs.csv` is removed
 * first and moved in last, so its presence shows that the set is complete.
 */
function publish(staging: string, folder: string, [codebook, ...files]: readonly string[]): void {
  checkFolder(folder, files);
  for (const file of listOwnFiles(folder)) rmSync(join(folder, file), { force: true });
  for (const file of [codebook, ...files.toReversed()]) renameSync(join(staging, file), join(folder, file));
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
