/** The Files tab. Each uploaded file is one pod. */
import { readStanding } from '../client/account-standing.ts';
import type { Library, LibraryPod } from '../client/pod-library.ts';
import { uploadForm } from './batch-upload.ts';
import { readDeletedNames } from './deleted-names.ts';
import {
  button,
  card,
  element,
  fold,
  loaded,
  paged,
  paragraph,
  problem,
  screen,
  stack,
  type Child,
} from './elements.ts';
import { deletePod, deleteSelection, deleteUnfinished, showCertificate } from './file-deletion.ts';
import { downloadFile, showDetails, type FilesTab } from './file-details.ts';
import { downloadRows } from './file-download.ts';
import { FileList } from './file-list.ts';
import { isFolder, isNameless, selectionOf } from './file-tree.ts';
import type { Session } from './session.ts';
import { sharedFileForm } from './sharing.ts';
import type { Tasks } from './tasks.ts';
import { describeError, formatDate } from './wording.ts';
import { counted, formatNumber } from '../../formats/quantity-text.ts';

export function showPods(session: Session, tasks: Tasks): HTMLElement {
  const progress = paragraph('', 'note listed');
  session.files.onListed = (count) => (progress.textContent = `Listed ${formatNumber(count)} so far…`);
  session.files.onChange = () => progress.replaceChildren();
  const content = loaded(async () => {
    const [standing] = await Promise.all([
      // The top of the page reports a failure.
      readStanding(session.client.calls).catch(() => null),
      session.files.refresh([]),
    ]);
    return showLibrary({ session, tasks, standing }, progress);
  });
  const box = screen(
    'Your files',
    progress,
    content,
    fold('Open a file shared with you', () => sharedFileForm(session.owner)),
    tasks.box,
  );
  box.classList.add('drive');
  return box;
}

function showLibrary(tab: FilesTab, progress: HTMLElement): HTMLElement {
  const { session, tasks } = tab;
  const { files } = session;
  const list = new FileList({
    download: (rows, folder) =>
      rows.length === 1 && !isFolder(rows[0])
        ? downloadFile(tab, rows[0].pods[0])
        : tasks.run('read', (show) => downloadRows(session, rows, folder, show)),
    remove: (rows) => deleteSelection(session, tasks, selectionOf(rows)),
    refresh: () => tasks.run('read', () => files.tryRefresh().then(() => false)),
    showDetails: (pod) => showDetails(tab, pod),
  });
  const above = stack();
  const below = stack();
  files.onChange = () => {
    progress.replaceChildren();
    above.replaceChildren(
      ...[...listWarnings(tab), showUnfinished(tab), listShared(files.library)].filter(
        (one) => one !== false,
      ),
    );
    list.show(files.library);
    below.replaceChildren(...listRemoved(session).filter((one) => one !== false));
  };
  files.onChange();
  return stack(
    loaded(() => uploadForm(session, tasks, () => list.folder)),
    above,
    list.box,
    below,
  );
}

function listWarnings({ session, tasks }: FilesTab): Child[] {
  const { failure, library } = session.files;
  const { pods, gaps, silentHosts } = library;
  const hidden = pods.filter((pod) => pod.contents === 'unknown' && isNameless(pod)).length;
  const unlisted = gaps.filter(({ number }) => number !== undefined);
  const forget = async (number: number, path: string): Promise<Child> => {
    if (!confirm(`Delete ${path} everywhere? This cannot be undone.`)) return false;
    await deletePod(session, number);
    await session.files.tryRefresh();
    return loaded(async (reload) => showCertificate(await deletePod(session, number), reload));
  };
  return [
    ...session.notices.map((text) => problem(`${text[0].toUpperCase()}${text.slice(1)}.`)),
    failure !== null && problem(`This list may be out of date. ${describeError(failure)}`),
    silentHosts.length > 0 &&
      problem(
        `This list may be incomplete, because there is no answer from ${silentHosts.join(', ')}. ${hidden > 0 ? `${counted(hidden, 'file')} cannot be shown. ` : ''}Refresh it later.`,
      ),
    unlisted.length > 0 &&
      fold(counted(unlisted.length, 'missing file'), () =>
        stack(
          paragraph('This browser knows these files, but no computer here lists them. Tell your operator.'),
          paged(unlisted, ({ number, path }) =>
            button(`Delete ${path}`, () => tasks.run('delete', () => forget(number!, path))),
          ),
        ),
      ),
  ];
}

/** A name is stored with the contents, so pods without contents share one line. */
function showUnfinished(tab: FilesTab): Child {
  const { session, tasks } = tab;
  const pods = session.files.library.pods.filter((pod) => pod.contents === 'none' && isNameless(pod));
  if (pods.length === 0) return false;
  const numbers = pods.map(({ number }) => number);
  const noun = pods.some(({ state }) => state === 'expired')
    ? 'unfinished or expired upload'
    : 'unfinished upload';
  const onclick = (): void => tasks.run('delete', (show) => deleteUnfinished(session, numbers, show));
  return fold(counted(pods.length, noun), () =>
    stack(
      paragraph('These files are not stored. To continue, upload the same files or folder again.'),
      element('button', { className: 'danger', onclick }, `Delete ${counted(pods.length, noun)}`),
      paged(pods, (pod) =>
        fold(`Begun on ${formatDate(pod.policy!.terms.sinceWallUs)}`, () => showDetails(tab, pod)),
      ),
    ),
  );
}

function listShared({ pods }: Library): Child {
  const shared = pods.filter(({ isShared }) => isShared);
  return (
    shared.length > 0 &&
    fold(counted(shared.length, 'shared file'), () => paged(shared, ({ path }) => paragraph(path)))
  );
}

function listRemoved(session: Session): Child[] {
  const { records, files } = session;
  const erased = new Set(files.library.erased);
  for (const { number } of files.library.pods) erased.delete(number);
  const deletedNames = readDeletedNames();
  const deleted = files.library.pods
    .filter(({ policy }) => policy === null)
    .map((pod) => ({ ...pod, path: deletedNames.get(pod.number) ?? pod.path }))
    .sort((left, right) => Number(isNameless(left)) - Number(isNameless(right)));
  const names = new Map(records.pods.map((pod) => [pod.number, records.nameOf(pod)]));
  const showDeleted = (pod: LibraryPod): HTMLElement =>
    fold(
      isNameless(pod) ? `A file whose name this browser does not know (${pod.path})` : pod.path,
      async (reload) => showCertificate(await deletePod(session, pod.number), reload),
    );
  return [
    erased.size > 0 &&
      card(
        'Erased by operators',
        paged([...erased], (number) => paragraph(names.get(number) ?? `pod-${number}`)),
      ),
    deleted.length > 0 &&
      fold('Certificates of deleted files', () =>
        stack(element('h2', {}, 'Deleted files'), paged(deleted, showDeleted)),
      ),
  ];
}
