import { join } from 'node:path';
import { lockFolder } from '../../live/base/folder-lock.ts';
import { LiveIds, readIdentity } from '../../live/base/identity.ts';
import { originOf } from '../../live/devices/folder-origin.ts';
import { RecordLog } from '../../live/devices/record-log.ts';
import { checkStoredFormat, RECORDS_FILE } from '../../live/devices/stored-format.ts';
import { confirm } from '../terminal/confirm.ts';
import { printError, printLine } from '../terminal/lines.ts';

const DESCRIPTION = [
  'Confirm only if the node was stopped before its folder was copied, and has not run since, here or elsewhere.',
  'Otherwise the copy may lack locks and revocations, and they would be undone without notice.',
];

/** `watershed node confirm-move`. Returns the exit code. Throws KeyError if the folder is not a node's. */
export async function confirmMove(folder: string, isConfirmed: boolean): Promise<number> {
  readIdentity(folder);
  checkStoredFormat(folder);
  let release: () => void;
  try {
    release = lockFolder(folder);
  } catch (error) {
    printError(`${(error as Error).message}; confirm a move before the node starts in its new place`);
    return 1;
  }
  try {
    const log = new RecordLog(join(folder, RECORDS_FILE), new LiveIds([]));
    if (!log.isPutBack) {
      printLine('Nothing changed, because the node already accepts this folder as its own.');
      return 0;
    }
    if (originOf(folder, log) === 'restored' || log.loss !== null) {
      printError(
        `${folder} is a restored backup or a damaged copy, so it may lack records; copy the original folder again`,
      );
      return 1;
    }
    if (!(await confirm({ description: DESCRIPTION, yes: isConfirmed, needsYes: true, canAsk: false }))) {
      printLine('Nothing has changed yet. To go ahead, run this command with --yes.');
      return 1;
    }
    log.acceptPlace();
    printLine(
      'The node will start as after a restart. Delete the original folder, so that it cannot run too.',
    );
    return 0;
  } finally {
    release();
  }
}
