/** Remembers a restore or a majority reset until an operator acknowledges it, because the node cannot know which entries it has lost. */
import { existsSync, rmSync } from 'node:fs';
import { join } from 'node:path';
import { syncFolder, writeDurably } from '../base/durable-file.ts';
import { readIfThere } from '../devices/damaged-reads.ts';
import { shellWord, type Note } from '../ops/problem.ts';

/** One line per restore, with the archive's date. Backups include it, so a second restore does not hide the first. */
const RESTORES_FILE = 'restores.txt';
const DATE = /^\d{4}-\d\d-\d\dT\d\d:\d\d:\d\d\.\d{3}Z$/;
/** Precedes the date in the line for a reset. */
const RESET = 'reset ';
const UNKNOWN_DATE = 'an unknown date';

export const UNDONE_ENTRIES =
  'including locks, blocks, closures, refunds and payments. A stolen key that was locked since then works again, and refunded money is credit again. Cancelled erasure notices return, so cancel them again.';
export const LOST_ENTRIES = `Ledger entries that only the lost hosts stored, such as those made since an outage of this node began, are undone, ${UNDONE_ENTRIES}`;

/** @param createdMs undefined if a salvage has lost the archive's date */
export function describeArchiveDate(createdMs: number | undefined): string {
  return createdMs === undefined ? UNKNOWN_DATE : new Date(createdMs).toISOString();
}

export function noteRestore(folder: string, createdMs: number | undefined): void {
  addLine(folder, describeArchiveDate(createdMs));
}

export function noteReset(folder: string): void {
  addLine(folder, RESET + new Date().toISOString());
}

export function listRestoreNotes(folder: string): Note[] {
  const lines = readLines(folder);
  const restores = lines.filter((line) => !line.startsWith(RESET));
  const resets = lines.filter((line) => line.startsWith(RESET)).map((line) => line.slice(RESET.length));
  const remedy = `Check \`watershed ledger accounts\`, enter the missing entries again, locks first, and tell the members. Do not pay out a refund twice. Then remove this note: watershed node acknowledge-restore ${shellWord(folder)}`;
  const notes: Note[] = [];
  if (restores.length > 0)
    notes.push({
      code: 'restored',
      message: `The node was restored from a backup of ${restores.join(', and then from one of ')}. Unless another node kept them, all ledger entries between backup and restore are undone, ${UNDONE_ENTRIES} Later deletions are undone too, unless another node or a newer key file recorded them.`,
      remedy,
    });
  if (resets.length > 0)
    notes.push({
      code: 'majority-reset',
      message: `The majority was reset at ${resets.join(' and ')}. ${LOST_ENTRIES}`,
      remedy,
    });
  return notes;
}

/** Returns false if there was no note. */
export function clearRestoreNote(folder: string): boolean {
  const path = join(folder, RESTORES_FILE);
  if (!existsSync(path)) return false;
  rmSync(path);
  syncFolder(folder);
  return true;
}

function addLine(folder: string, line: string): void {
  writeDurably(join(folder, RESTORES_FILE), `${[...readLines(folder), line].join('\n')}\n`, 0o600);
}

function readLines(folder: string): string[] {
  const lines = readIfThere(join(folder, RESTORES_FILE))?.toString().trim().split(/\r?\n/) ?? [];
  return [...new Set(lines.map((line) => (DATE.test(line.replace(RESET, '')) ? line : UNKNOWN_DATE)))];
}
