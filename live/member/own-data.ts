/** The Account tab's card for downloading all of a member's data, and for deleting all their files. */
import { isTemporary } from '../client/file-batch.ts';
import { deleteLibrary, listLibrary, type Gap } from '../client/pod-library.ts';
import { Takeout } from '../portability/takeout.ts';
import { Conversations } from './conversations.ts';
import {
  action,
  button,
  card,
  download,
  note,
  paged,
  paragraph,
  problem,
  stack,
  type Child,
  type Show,
} from './elements.ts';
import { FOLDER, type Session } from './session.ts';
import { withBatchProgress } from './transfers.ts';
import { counted, describeError } from './wording.ts';

let isBusy = false;

export function showOwnData(session: Session): HTMLElement {
  return card(
    'Your data',
    paragraph(
      'The download has your files and their sharing, your account, payments, usage and API key list, and the chats in this browser. It is not encrypted.',
    ),
    action('Download all my data', (show) => runAlone(() => downloadAll(session, show))),
    action('Delete all my files', (show) => runAlone(() => deleteAll(session, show)), 'danger'),
  );
}

/** A deletion must not overtake the download. */
async function runAlone(act: () => Promise<Child>): Promise<Child> {
  if (isBusy) throw new Error('Wait until the download or deletion has finished.');
  isBusy = true;
  return act().finally(() => (isBusy = false));
}

async function downloadAll({ client, owner }: Session, show: Show): Promise<Child> {
  const { ZipParts } = await import('../portability/zip-parts.ts');
  const stem = `watershed-data-${owner.id.slice(0, 8)}`;
  let parts = 0;
  const target = new ZipParts((part, isLast) => {
    parts++;
    download(isLast && parts === 1 ? `${stem}.zip` : `${stem}-part-${parts}.zip`, part);
  });
  const source = {
    client,
    owner,
    folder: FOLDER,
    readAgent: () => Promise.reject(new Error('Its results need the command watershed takeout.')),
    readChats: () => new Conversations(owner.id).list(),
  };
  return withBatchProgress(show, async (options) => {
    const takeout = new Takeout(source, target, options);
    const { files, emptyPods, isComplete } = await takeout.saveAll();
    await target.close();
    return stack(
      isComplete
        ? paragraph(`The download is complete, with ${counted(files, 'file')}.`, 'good')
        : showGaps(`The download is incomplete. It has ${counted(files, 'file')}.`, takeout.gaps),
      emptyPods > 0 && note(`No contents are stored for ${counted(emptyPods, 'unfinished upload')}.`),
      note(
        parts === 1
          ? `Look for ${stem}.zip in your downloads.`
          : `Check that your downloads have all ${parts} parts of ${stem}. If not, allow this site to download several files, and try again.`,
      ),
    );
  });
}

async function deleteAll({ owner, records }: Session, show: Show): Promise<Child> {
  const library = await listLibrary(owner, records);
  const count = library.pods.filter(({ policy }) => policy !== null).length;
  const question = `Delete your ${counted(count, 'file')} everywhere? This cannot be undone, so download your data first. Your account and chats stay.`;
  if (count > 0 && !confirm(question)) return false;
  const { deleted, certificates, gaps } = await withBatchProgress(show, (options) =>
    deleteLibrary(owner, records, library, options),
  );
  const summary = `Deleted ${counted(deleted, 'file')}.`;
  const save = (): Child => download('deletion-certificates.json', JSON.stringify(certificates, null, 1));
  return stack(
    gaps.length === 0
      ? paragraph(`${summary} The deletion is complete.`, 'good')
      : showGaps(`${summary} The deletion is incomplete.`, gaps),
    deleted > 0 &&
      note('Encrypted files become unreadable in backups once each computer has made its next backup.'),
    certificates.length > 0 && button('Save certificates', save),
  );
}

function showGaps(summary: string, gaps: readonly Gap[]): HTMLElement {
  return stack(
    problem(gaps.some(({ error }) => isTemporary(error)) ? `${summary} Try again later.` : summary),
    paged(gaps, ({ path, error }) => note(`${path}: ${describeError(error)}`)),
  );
}
