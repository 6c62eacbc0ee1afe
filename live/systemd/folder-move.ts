/**
 * Moves a stopped node's folder, also to another file system, so that it starts as after a restart. At no time do both
 * places hold a folder that could run, and repeating an interrupted move completes it.
 */
import { existsSync, renameSync, rmSync } from 'node:fs';
import { dirname, join } from 'node:path';
import { syncFolder } from '../base/durable-file.ts';
import { lockFolder } from '../base/folder-lock.ts';
import { LiveIds } from '../base/identity.ts';
import { RecordLog } from '../devices/record-log.ts';
import { RECORDS_FILE } from '../devices/stored-format.ts';
import { run } from './system.ts';

export function moveFolder(from: string, to: string): void {
  settleMove(from, to);
  if (!existsSync(from)) return;
  const release = lockFolder(from);
  try {
    if (!tryRename(from, to)) copyAndRetire(from, to);
  } finally {
    release();
    settleMove(from, to);
  }
  rmSync(join(to, 'lock'), { force: true });
  for (const path of [from, to]) syncFolder(dirname(path));
}

/** Completes a move whose original has been retired, and discards the copy of any other. */
export function settleMove(from: string, to: string): void {
  if (existsSync(retiredOf(from)) && existsSync(partialOf(to))) {
    renameSync(partialOf(to), to);
    syncFolder(dirname(to));
  }
  for (const path of [partialOf(to), retiredOf(from)]) rmSync(path, { recursive: true, force: true });
}

function tryRename(from: string, to: string): boolean {
  try {
    renameSync(from, to);
    return true;
  } catch (error) {
    if ((error as NodeJS.ErrnoException).code === 'EXDEV') return false;
    throw error;
  }
}

function copyAndRetire(from: string, to: string): void {
  const partial = partialOf(to);
  run(['cp', '--archive', '--no-target-directory', from, partial]);
  // A folder that was already a restored backup or an unconfirmed copy must stay one.
  if (existsSync(join(from, RECORDS_FILE)) && !openLog(from).isPutBack) openLog(partial).acceptPlace();
  run(['sync', '--file-system', partial]);
  renameSync(from, retiredOf(from));
  syncFolder(dirname(from));
}

function openLog(folder: string): RecordLog {
  return new RecordLog(join(folder, RECORDS_FILE), new LiveIds([]));
}

function partialOf(folder: string): string {
  return `${folder}.watershed-partial`;
}

function retiredOf(folder: string): string {
  return `${folder}.watershed-moved`;
}
