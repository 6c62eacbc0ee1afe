/** The Account tab's card for downloading all of a member's data, and for deleting all their files. */
import { countLiving, deleteLibrary, listLibrary } from '../client/pod-library.ts';
import { Takeout } from '../portability/takeout.ts';
import { Conversations } from './conversations.ts';
import { keepDeletedNames } from './deleted-names.ts';
import { action, card, note, paragraph, stack, type Child, type Show } from './elements.ts';
import { describeDeletion } from './file-deletion.ts';
import { describeDownload, openZip } from './file-download.ts';
import { FOLDER, type Session } from './session.ts';
import { isTransferring, withBatchProgress } from './transfers.ts';
import { formatBytes, counted } from '../../formats/quantity-text.ts';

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
  if (isBusy || isTransferring())
    throw new Error('Wait until the running transfer or deletion has finished.');
  isBusy = true;
  return act().finally(() => (isBusy = false));
}

async function downloadAll({ client, owner }: Session, show: Show): Promise<Child> {
  const zip = await openZip(`watershed-data-${owner.id.slice(0, 8)}`);
  const source = {
    client,
    owner,
    folder: FOLDER,
    readAgent: () => Promise.reject(new Error('Its results need the command watershed takeout.')),
    readChats: () => new Conversations(owner.id).list(),
  };
  return withBatchProgress(show, async (options) => {
    const takeout = new Takeout(source, zip.target, options);
    const { files, emptyPods } = await takeout.saveAll();
    return stack(
      describeDownload(files, takeout.gaps),
      emptyPods > 0 && note(`No contents are stored for ${counted(emptyPods, 'unfinished upload')}.`),
      await zip.close(takeout.gaps.length === 0),
    );
  });
}

async function deleteAll({ owner, records, files }: Session, show: Show): Promise<Child> {
  const library = await listLibrary(owner, records);
  const count = countLiving(library);
  const question = `Delete your ${counted(count, 'file')} (${formatBytes(library.usedBytes)}) everywhere? This cannot be undone, so download your data first. Your account and chats stay.`;
  const earlier = `You have no files. Confirm ${counted(library.pods.length, 'earlier deletion')} with every computer?`;
  if (library.pods.length > 0 && !confirm(count > 0 ? question : earlier)) return false;
  keepDeletedNames(library.pods);
  const deletion = withBatchProgress(show, (options) => deleteLibrary(owner, records, library, options));
  return describeDeletion(await deletion.finally(() => void files.tryRefresh()));
}
