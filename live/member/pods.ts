/** The Files tab. Each uploaded file is one pod. */
import { readStanding, type AccountStanding } from '../client/account-standing.ts';
import type { PodDeletionState, PodOwner } from '../client/pod-owner.ts';
import type { StoredFile } from '../client/pod-responses.ts';
import {
  action,
  card,
  download,
  element,
  field,
  fileAction,
  fold,
  list,
  loaded,
  note,
  paged,
  paragraph,
  problem,
  row,
  screen,
  stack,
  type Child,
  type Show,
} from './elements.ts';
import { listEntries, showEntries, type FileEntry } from './file-list.ts';
import type { Session } from './session.ts';
import { downloadVersions, sharedFileForm, showReaders, showSharing } from './sharing.ts';
import { findSharingBan } from './standing.ts';
import { transfer } from './transfers.ts';
import { finishUpload, renameFile, replaceFile, uploadForm, type NamedPod } from './uploads.ts';
import { describeRegion, formatDate, formatSize } from './wording.ts';

const NO_CONTENTS = {
  none: 'This upload has not finished, so the file is not stored. Choose the file again to finish it.',
  unknown: 'Either this upload has not finished, or the computers that store the file do not answer.',
};

export function showPods(session: Session): HTMLElement {
  const pods = loaded(() => listPods(session));
  return screen(
    'Your files',
    loaded(() => uploadForm(session, pods.reload)),
    pods,
    fold('Open a file shared with you', () => sharedFileForm(session.owner)),
  );
}

async function listPods(session: Session): Promise<HTMLElement> {
  const erased = new Set<number>();
  const [known, standing] = await Promise.all([
    session.owner.pods({ onErased: (number) => erased.add(number) }),
    // The top of the page reports a failure.
    readStanding(session.client.calls).catch(() => null),
  ]);
  for (const { number } of known) erased.delete(number);
  const living = listEntries(session, known).filter(({ pod }) => !erased.has(pod.number));
  const deleted = known.filter(({ policy }) => policy === null).map(({ number }) => number);
  const { records } = session;
  const nameOf = (number: number): string =>
    records.pods.find((pod) => pod.number === number)?.name ?? `pod-${number}`;
  const showDeleted = (number: number): HTMLElement =>
    fold(nameOf(number), async (reload) => showCertificate(await remove(session, number), reload));
  return stack(
    living.length === 0 && paragraph('You have no files here.'),
    showEntries(living, (entry) => showPod(session, entry, standing)),
    erased.size > 0 &&
      card(
        'Erased by operators',
        paged([...erased], (number) => paragraph(nameOf(number))),
      ),
    deleted.length > 0 && card('Deleted files', paged(deleted, showDeleted)),
  );
}

/** @param result the outcome of the write that led to this card */
function showPod(
  session: Session,
  entry: FileEntry,
  standing: AccountStanding | null,
  result: Child = false,
): HTMLElement {
  const { owner } = session;
  const { file, contents } = entry.listed;
  const pod = { ...entry.pod, name: file?.name ?? entry.pod.name, folder: file?.folder ?? '' };
  const { name, number } = pod;
  const isUnnamed = name === `pod-${number}`;
  const ban = findSharingBan(standing, number);
  const erase = async (): Promise<void> => {
    if (!confirm(`Delete ${name} everywhere? This cannot be undone.`)) return;
    let first: PodDeletionState | null = await remove(session, number);
    const certificate = loaded(async (reload) => {
      const state = first ?? (await remove(session, number));
      first = null;
      return showCertificate(state, reload);
    });
    box.replaceWith(card(name, certificate));
  };
  const onWritten = async (told: Child): Promise<Child> => {
    // The write has succeeded, even if its details cannot be shown yet.
    const found = told && (await owner.look(number).catch(() => undefined));
    const stored = found && found.versions[0]?.file;
    if (!stored) return told;
    entry.listed = { file: stored };
    box.replaceWith(showPod(session, entry, standing, told));
    return false;
  };
  const finish = (chosen: File, show: Show): Promise<Child> =>
    finishUpload(session, pod, chosen, show).then(onWritten);
  const box: HTMLElement =
    contents !== undefined
      ? card(
          isUnnamed ? 'A file without a name' : name,
          problem(NO_CONTENTS[contents]),
          (isUnnamed || name.includes('/')) &&
            note('If it belongs to a folder, upload that folder again instead.'),
          fileAction('Finish upload', finish),
          action('Delete', erase, 'danger'),
        )
      : card(
          name,
          isUnnamed && note('This file was stored without a name. You can name it under “More”.'),
          pod.folder !== '' && note(`In ${pod.folder}`),
          file !== undefined && note(describeFile(file)),
          standing?.blocks.some((block) => block.number === number) === true && problem(ban),
          result,
          action('Download', async (show) => downloadVersions(name, await owner.open(number), show)),
          element(
            'div',
            {},
            fold('Where it is', () => showPlaces(owner, number)),
            fold('Who used it', () => showReaders(owner, number)),
            fold('Sharing', () => showSharing(owner, pod, ban)),
            fold('More', () =>
              stack(...listTools(session, pod, onWritten), action('Delete', erase, 'danger')),
            ),
          ),
        );
  return box;
}

function describeFile({ type, sizeBytes, modifiedMs }: StoredFile): string {
  const changed = modifiedMs !== undefined && `last changed ${formatDate(modifiedMs * 1_000)}`;
  return [formatSize(sizeBytes), type, changed].filter(Boolean).join(', ');
}

function listTools(
  session: Session,
  pod: NamedPod,
  onWritten: (told: Child) => Promise<Child>,
): HTMLElement[] {
  const { name, number } = pod;
  const input = element('input', { value: name, required: true });
  const rename = (show: Show): Promise<Child> => renameFile(session, pod, input.value, show).then(onWritten);
  const exportArchive = async (show: Show): Promise<Child> => {
    // The RDF libraries are large, so they are loaded on demand.
    const { packPod } = await import('./pod-archive.ts');
    return download(
      `${name}.pod.zip`,
      await transfer(show, (options) => packPod(session.owner, number, options)),
    );
  };
  return [
    action('Rename', rename, '', field('File name', input)),
    fileAction('Replace contents', (file, show) => replaceFile(session, pod, file, show).then(onWritten)),
    action('Export for another service', exportArchive),
  ];
}

async function showPlaces(owner: PodOwner, number: number): Promise<Child> {
  const places = (await owner.where(number)).flatMap(
    ({ host, isSilent, region, sizes, isOpen, isQuarantined, isDamaged }) => {
      if (isSilent) return [`${host} does not answer, and may have a copy`];
      const size = formatSize(sizes.reduce((sum, one) => sum + one, 0));
      const state = `${isOpen ? 'not encrypted' : 'encrypted'}${isQuarantined ? ', unavailable for now' : ''}${isDamaged ? ', damaged' : ''}`;
      return sizes.length === 0 ? [] : [`${describeRegion(region)}, on ${host}: ${size}, ${state}`];
    },
  );
  return (
    list(places) || paragraph('No contents are stored. To upload them, use “Replace contents” under “More”.')
  );
}

/** Deletes a pod. Hosts return the certificate only in reply to a deletion, so this also fetches it again. */
async function remove(session: Session, number: number): Promise<PodDeletionState> {
  const state = await session.owner.remove(number);
  if (state.isCertified || state.isQualified) session.records.update(number, { goneWallUs: state.atWallUs });
  return state;
}

function showCertificate(state: PodDeletionState, reload: () => void): HTMLElement {
  const missing = state.missing.join(', ');
  if (!state.isCertified && !state.isQualified)
    return stack(
      paragraph(`The deletion has begun. The certificate is waiting for ${missing}.`),
      action('Check again', reload),
    );
  return stack(
    element('h3', {}, 'Deletion certificate'),
    state.isCertified
      ? paragraph(
          'Every computer that stores files has confirmed the deletion. Your browser has checked the signature.',
          'good',
        )
      : problem(
          `The file is deleted, but these computers left the service and may still have a copy: ${missing}.`,
        ),
    paragraph(
      'The certificate does not cover backups. The file becomes unreadable in them once each computer has made its next backup.',
    ),
    row('Certified by', state.by),
    row('Date', formatDate(state.atWallUs)),
    action('Save certificate', () => download('deletion-certificate.json', JSON.stringify(state, null, 1))),
  );
}
