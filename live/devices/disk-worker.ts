/** Entry point of the thread that disk-thread.ts starts. Its operations are the same blocking functions that commands call. */
import { parentPort } from 'node:worker_threads';
import { createFile, makeFolderDurably, removeFile, writeAt, writeDurably } from '../base/durable-file.ts';
import { writeContentFile } from './content-files.ts';
import { trimJournals } from './journal-ring.ts';
import { eraseKeyFiles, storeKeyFile } from './key-files.ts';
import { clearLoss, noteLoss } from './loss.ts';
import {
  appendLine,
  checkLog,
  discardRewrite,
  finishRewrite,
  startRewrite,
  writePiece,
} from './record-file.ts';
import { isDiskFull } from './reserve.ts';
import { repairFiles, updateSpares, writeWithSpare } from './spare-files.ts';
import { loadLmdb } from './usage-database.ts';
import { closeUsage, noteUsageCommit, writeUsage } from './usage-writer.ts';

const OPERATIONS = {
  appendLine,
  checkLog,
  clearLoss,
  closeUsage,
  createFile,
  discardRewrite,
  eraseKeyFiles,
  finishRewrite,
  isDiskFull,
  makeFolderDurably,
  noteLoss,
  noteUsageCommit,
  removeFile,
  repairFiles,
  startRewrite,
  storeKeyFile,
  trimJournals,
  updateSpares,
  writeAt,
  writeContentFile,
  writeDurably,
  writePiece,
  writeUsage,
  writeWithSpare,
};

export type DiskOperations = typeof OPERATIONS;

export interface DiskRequest {
  readonly name: keyof DiskOperations;
  readonly args: readonly unknown[];
}

export interface DiskReply {
  readonly result?: unknown;
  readonly error?: Readonly<Record<'name' | 'message' | 'stack' | 'code', string | undefined>>;
}

function perform({ name: operation, args }: DiskRequest): DiskReply {
  try {
    return { result: Reflect.apply(OPERATIONS[operation], undefined, args) };
  } catch (error) {
    const { name, message, stack, code } = error as NodeJS.ErrnoException;
    return { error: { name, message, stack, code } };
  }
}

try {
  // By the first usage record, an upgrade may have replaced the package.
  loadLmdb();
} catch {
  // The first write of a usage record reports this.
}
parentPort!.on('message', (request: DiskRequest) => parentPort!.postMessage(perform(request)));
