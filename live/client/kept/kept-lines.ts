/**
 * A file of documents in an operator's key folder, one per line. A torn line is skipped, and the next comparison with a
 * node replaces it. The file is rewritten only to drop documents.
 */
import { appendFileSync } from 'node:fs';
import { dirname } from 'node:path';
import { syncFile, syncFolder, writeDurably } from '../../base/durable-file.ts';
import { formatJsonLines, parseJsonLines } from '../../base/json-lines.ts';
import type { NamedEntry } from '../../base/name-sums.ts';
import { changeKeptFile, FILE_MODE, keptFileOf, readKeptFile } from './kept-folder.ts';

const HASH = /^[0-9a-f]{64}$/;

export class KeptLines {
  private readonly path: string;

  constructor(folder: string, genesis: string, file: string) {
    this.path = keptFileOf(folder, genesis, file);
  }

  /** Returns the documents as JSON, by hash. */
  read(): Map<string, unknown> {
    const lines = parseJsonLines(readKeptFile(this.path) ?? '');
    return new Map(
      lines.flatMap(({ name, entry }) => (HASH.test(String(name)) ? [[String(name), entry]] : [])),
    );
  }

  add(entries: readonly NamedEntry[]): void {
    if (entries.length === 0) return;
    changeKeptFile(this.path, () => {
      appendFileSync(this.path, formatJsonLines(entries), { mode: FILE_MODE });
      syncFile(this.path);
      syncFolder(dirname(this.path));
    });
  }

  drop(names: ReadonlySet<string>): void {
    if (names.size === 0) return;
    changeKeptFile(this.path, () => {
      const left = [...this.read()].flatMap(([name, entry]) => (names.has(name) ? [] : [{ name, entry }]));
      writeDurably(this.path, formatJsonLines(left), FILE_MODE);
    });
  }
}
