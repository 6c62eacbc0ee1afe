import { deflateRawSync, inflateRawSync } from 'node:zlib';
import { appendRecord, PartLost, readRecord, withFile } from './log-records.ts';
import type { RunTable, SpooledRows } from './run-table.ts';

const CHUNK_CHARACTERS = 1 << 18;

/** Collects the rows of tables during a run. It moves them to a file in compressed chunks, so short runs create no file. */
export class RowSpool {
  private readonly path: string | null;
  private readonly tables = new Map<string, { csv: string; readonly offsets: number[] }>();
  private size = 0;

  /** `path` must not exist yet. Without it, all rows stay in memory. */
  constructor(path: string | null = null) {
    this.path = path;
  }

  add(name: string, csv: string): void {
    const table = this.tables.get(name) ?? { csv: '', offsets: [] };
    this.tables.set(name, table);
    table.csv += csv;
    if (this.path === null || table.csv.length < CHUNK_CHARACTERS) return;
    table.offsets.push(this.size);
    this.size += appendRecord(this.path, JSON.stringify(name), deflateRawSync(table.csv, { level: 1 }));
    table.csv = '';
  }

  /** Returns a table that ends with `lastRows`. The spool can then collect that table for another run. */
  finish(name: string, lastRows: string): RunTable {
    const { csv = '', offsets = [] } = this.tables.get(name) ?? {};
    this.tables.delete(name);
    return {
      name,
      csv: csv + lastRows,
      ...(offsets.length > 0 && { spooled: { path: this.path!, offsets } }),
    };
  }
}

/** Yields all rows of a table, in chunks of whole lines. Throws PartLost. */
export function* readChunks({ csv, spooled }: RunTable): Generator<string> {
  const { path = '', offsets = [] } = spooled ?? {};
  for (const offset of offsets) {
    const record = withFile(path, (file) => readRecord(file, offset));
    if (record === null) throw new PartLost(`${path} is missing or damaged`);
    yield inflateRawSync(record.body).toString();
  }
  yield csv;
}

export function isIntact({ path, offsets }: SpooledRows): boolean {
  return withFile(path, (file) => offsets.every((offset) => readRecord(file, offset) !== null)) === true;
}
