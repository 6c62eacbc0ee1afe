/** Reminds a node's owner of a restore until they acknowledge it, because members must hear of it. */
import { existsSync, rmSync } from 'node:fs';
import { join } from 'node:path';
import { isResetLine } from '../../migrations/nodes/restore-notes.ts';
import { syncFolder, writeDurably } from '../base/durable-file.ts';
import { readIfThere } from '../devices/damaged-reads.ts';
import { RESTORES_FILE } from '../devices/folder-origin.ts';
import { shellWord, type Note } from '../ops/problem.ts';

const DATE = /^\d{4}-\d\d-\d\dT\d\d:\d\d:\d\d\.\d{3}Z$/;
const UNKNOWN_DATE = 'an unknown date';

/** @param createdMs undefined if a salvage has lost the archive's date */
export function describeArchiveDate(createdMs: number | undefined): string {
  return createdMs === undefined ? UNKNOWN_DATE : new Date(createdMs).toISOString();
}

export function noteRestore(folder: string, createdMs: number | undefined): void {
  const lines = [...readLines(folder), describeArchiveDate(createdMs)];
  writeDurably(join(folder, RESTORES_FILE), `${lines.join('\n')}\n`, 0o600);
}

export function listRestoreNotes(folder: string): Note[] {
  const restores = readLines(folder);
  if (restores.length === 0) return [];
  return [
    {
      code: 'restored',
      message: `The node was restored from a backup of ${restores.join(', and then from one of ')}. Unless another node kept them, later files are missing, and so are the accounts of members who joined by invitation since then.`,
      remedy: `Tell the members. Then remove this note: watershed node acknowledge-restore ${shellWord(folder)}`,
    },
  ];
}

/** Returns false if there was no note. */
export function clearRestoreNote(folder: string): boolean {
  const path = join(folder, RESTORES_FILE);
  if (!existsSync(path)) return false;
  rmSync(path);
  syncFolder(folder);
  return true;
}

function readLines(folder: string): string[] {
  const lines = readIfThere(join(folder, RESTORES_FILE))?.toString().trim().split(/\r?\n/) ?? [];
  return [
    ...new Set(
      lines.filter((line) => !isResetLine(line)).map((line) => (DATE.test(line) ? line : UNKNOWN_DATE)),
    ),
  ];
}
