/**
 * Stores finished runs in append-only logs, one log per command. A file per run would cost more than a short run itself.
 *
 * A record has a 12-byte header (a CRC-32 of the rest, then two lengths), a JSON part and a compressed body. The body
 * holds a run's CSV rows. Metric and column definitions are stored once per log, in a layout record.
 */
import { randomUUID } from 'node:crypto';
import { appendFileSync, closeSync, fstatSync, openSync, readdirSync, readSync } from 'node:fs';
import { join } from 'node:path';
import { crc32, deflateRawSync, inflateRawSync } from 'node:zlib';
import { makeFolder } from '../record/files.ts';
import type { Metric } from './metric.ts';
import type { RunTable } from './run-table.ts';
import type { CompactResult } from './results.ts';

/** A finished run is no longer readable in `parts/`. */
export class PartLost extends Error {
  override readonly name = 'PartLost';
}

interface Layout {
  readonly metrics: readonly Metric[];
  readonly tables: readonly Omit<RunTable, 'csv'>[];
}

interface RunEntry extends Omit<CompactResult, 'metrics' | 'numbers'> {
  readonly key: string;
  /** The position of the run's layout among the layouts of its log. */
  readonly layout: number;
  readonly numbers: readonly (number | null)[];
}

interface StoredRun {
  readonly figures: CompactResult;
  readonly layout: Layout;
  readonly path: string;
  readonly offset: number;
}

const HEADER_BYTES = 12;

export class RunStore {
  private readonly folder: string;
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
    const own = { metrics, tables: tables.map(({ csv: _, ...definition }) => definition) };
    const text = JSON.stringify(own);
    if (!this.layouts.has(text)) {
      this.append(text, Buffer.alloc(0));
      this.layouts.set(text, { layout: own, index: this.layouts.size });
    }
    const { layout, index } = this.layouts.get(text)!;
    const offset = this.size;
    const body = deflateRawSync(JSON.stringify(tables.map(({ csv }) => csv)), { level: 1 });
    this.append(JSON.stringify({ ...figures, key, layout: index } satisfies RunEntry), body);
    this.runs.set(key, { figures: { ...figures, metrics: layout.metrics }, layout, path: this.path, offset });
    return this.find(key)!;
  }

  /** Reads a run's tables from disk. Throws PartLost. */
  readTables(key: string): RunTable[] {
    const { figures, layout, path, offset } = this.runs.get(key)!;
    const record = withFile(path, (file) => readRecord(file, offset));
    if (record === null) throw new PartLost(`run ${figures.run} in ${path} is missing or damaged`);
    const rows = JSON.parse(inflateRawSync(record.body).toString()) as string[];
    return layout.tables.map((table, i) => ({ ...table, csv: rows[i] }));
  }

  private scan(file: number, path: string): void {
    const layouts: Layout[] = [];
    for (let offset = 0, record; (record = readRecord(file, offset)) !== null; offset += record.size) {
      const entry = JSON.parse(record.json.toString()) as Layout | RunEntry;
      if ('metrics' in entry) layouts.push(entry);
      else {
        const { key, layout: index, numbers, ...rest } = entry;
        const layout = layouts[index];
        const figures = { ...rest, metrics: layout.metrics, numbers: numbers.map((one) => one ?? NaN) };
        this.runs.set(key, { figures, layout, path, offset });
      }
    }
  }

  private append(text: string, body: Buffer): void {
    const json = Buffer.from(text);
    const record = Buffer.concat([Buffer.alloc(HEADER_BYTES), json, body]);
    record.writeUInt32LE(json.length, 4);
    record.writeUInt32LE(body.length, 8);
    record.writeUInt32LE(crc32(record.subarray(4)), 0);
    appendFileSync(this.path, record);
    this.size += record.length;
  }
}

/** Returns null if the file no longer exists. */
function withFile<T>(path: string, use: (file: number, path: string) => T): T | null {
  let file: number;
  try {
    file = openSync(path, 'r');
  } catch (error) {
    if ((error as NodeJS.ErrnoException).code === 'ENOENT') return null;
    throw error;
  }
  try {
    return use(file, path);
  } finally {
    closeSync(file);
  }
}

/** Returns null if there is no intact record at this offset. */
function readRecord(file: number, offset: number): { json: Buffer; body: Buffer; size: number } | null {
  const header = Buffer.alloc(HEADER_BYTES);
  readSync(file, header, 0, HEADER_BYTES, offset);
  const bodyAt = HEADER_BYTES + header.readUInt32LE(4);
  const size = bodyAt + header.readUInt32LE(8);
  if (size > Math.min(2 ** 30, fstatSync(file).size - offset)) return null;
  const record = Buffer.allocUnsafe(size);
  if (readSync(file, record, 0, size, offset) < size) return null;
  if (crc32(record.subarray(4)) !== header.readUInt32LE(0)) return null;
  return { json: record.subarray(HEADER_BYTES, bodyAt), body: record.subarray(bodyAt), size };
}
