/**
 * Stores finished runs in append-only logs, one log per command. A file per run would cost more than a short run itself.
 *
 * A record's body holds a run's compressed CSV rows, except those that a long run wrote to a `RowSpool`. Metric and column
 * definitions are stored once per log, in a layout record.
 */
import { randomUUID } from 'node:crypto';
import { readdirSync } from 'node:fs';
import { basename, join } from 'node:path';
import { deflateRawSync, inflateRawSync } from 'node:zlib';
import { makeFolder } from '../record/files.ts';
import type { Metric } from './metric.ts';
import type { RunTable, SpooledRows } from './run-table.ts';
import type { CompactResult } from './results.ts';
import { appendRecord, PartLost, readRecord, withFile } from './log-records.ts';
import { isIntact } from './row-spool.ts';

interface Layout {
  readonly metrics: readonly Metric[];
  readonly tables: readonly Omit<RunTable, 'csv' | 'spooled'>[];
}

interface RunEntry extends Omit<CompactResult, 'metrics' | 'numbers'> {
  readonly key: string;
  /** The position of the run's layout among the layouts of its log. */
  readonly layout: number;
  readonly numbers: readonly (number | null)[];
  readonly spooled: Spooled;
}

interface StoredRun {
  readonly figures: CompactResult;
  readonly layout: Layout;
  readonly path: string;
  readonly offset: number;
}

/** By table name. The paths are relative to the store, so that a study can be moved. */
type Spooled = Readonly<Record<string, SpooledRows>>;

export class RunStore {
  readonly folder: string;
  private readonly build: string;
  private readonly path: string;
  private readonly runs = new Map<string, StoredRun>();
  /** The layouts in this store's own log, by their JSON text. */
  private readonly layouts = new Map<string, { readonly layout: Layout; readonly index: number }>();
  private size = 0;

  constructor(folder: string, build: string) {
    this.folder = folder;
    this.build = build;
    this.path = join(folder, `${build}.${randomUUID()}.log`);
  }

  /** Indexes the logs of this build. Each log is read up to its first damaged or incomplete record. */
  open(): void {
    makeFolder(this.folder);
    for (const name of readdirSync(this.folder))
      if (name.startsWith(`${this.build}.`))
        withFile(join(this.folder, name), (file, path) => this.scan(file, path));
  }

  find(key: string): CompactResult | null {
    return this.runs.get(key)?.figures ?? null;
  }

  /** Appends a run, and returns its figures with a shared list of metrics. */
  add(key: string, { metrics, ...figures }: CompactResult, tables: readonly RunTable[]): CompactResult {
    const own = { metrics, tables: tables.map(({ csv: _, spooled: _spooled, ...definition }) => definition) };
    const text = JSON.stringify(own);
    if (!this.layouts.has(text)) {
      this.append(text, Buffer.alloc(0));
      this.layouts.set(text, { layout: own, index: this.layouts.size });
    }
    const { layout, index } = this.layouts.get(text)!;
    const offset = this.size;
    const body = deflateRawSync(JSON.stringify(tables.map(({ csv }) => csv)), { level: 1 });
    const spooled: Record<string, SpooledRows> = {};
    for (const { name, spooled: rows } of tables)
      if (rows !== undefined) spooled[name] = { ...rows, path: basename(rows.path) };
    this.append(JSON.stringify({ ...figures, key, layout: index, spooled } satisfies RunEntry), body);
    this.runs.set(key, { figures: { ...figures, metrics: layout.metrics }, layout, path: this.path, offset });
    return this.find(key)!;
  }

  /** Reads a run's tables from disk. Throws PartLost. */
  readTables(key: string): RunTable[] {
    const { figures, layout, path, offset } = this.runs.get(key)!;
    const record = withFile(path, (file) => readRecord(file, offset));
    if (record === null) throw new PartLost(`run ${figures.run} in ${path} is missing or damaged`);
    const rows = JSON.parse(inflateRawSync(record.body).toString()) as string[];
    const { spooled } = JSON.parse(record.json.toString()) as RunEntry;
    return layout.tables.map((table, i) => ({
      ...table,
      csv: rows[i],
      ...(table.name in spooled && { spooled: this.locate(spooled[table.name]) }),
    }));
  }

  private locate(rows: SpooledRows): SpooledRows {
    return { ...rows, path: join(this.folder, rows.path) };
  }

  private scan(file: number, path: string): void {
    const layouts: Layout[] = [];
    for (let offset = 0, record; (record = readRecord(file, offset)) !== null; offset += record.size) {
      const entry = JSON.parse(record.json.toString()) as Layout | RunEntry;
      if ('metrics' in entry) layouts.push(entry);
      else {
        const { key, layout: index, numbers, spooled, ...rest } = entry;
        if (!Object.values(spooled).every((rows) => isIntact(this.locate(rows)))) continue;
        const layout = layouts[index];
        const figures = { ...rest, metrics: layout.metrics, numbers: numbers.map((one) => one ?? NaN) };
        this.runs.set(key, { figures, layout, path, offset });
      }
    }
  }

  private append(text: string, body: Buffer): void {
    this.size += appendRecord(this.path, text, body);
  }
}
