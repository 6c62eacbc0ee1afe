import { readIdentity } from '../../live/base/identity.ts';
import { clearRestoreNote } from '../../live/host/restore-note.ts';
import { printLine } from '../terminal/lines.ts';

/** `watershed node acknowledge-restore`. Throws KeyError if the folder is not a node's. */
export function acknowledgeRestore(folder: string): void {
  readIdentity(folder);
  printLine(
    clearRestoreNote(folder)
      ? 'The status no longer mentions the restore or reset.'
      : 'Nothing changed, because this node has no restore or reset to acknowledge.',
  );
}
