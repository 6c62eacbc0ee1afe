/** Deletes files and folders after asking, and shows the certificates. */
import {
  countLiving,
  deleteLibrary,
  selectFrom,
  type Library,
  type LibraryDeletion,
  type Selection,
} from '../client/pod-library.ts';
import type { PodDeletionState } from '../client/pod-owner.ts';
import { keepDeletedNames } from './deleted-names.ts';
import {
  action,
  button,
  download,
  element,
  note,
  paragraph,
  problem,
  row,
  stack,
  type Child,
  type Show,
} from './elements.ts';
import { showGaps } from './file-states.ts';
import type { Session } from './session.ts';
import type { Tasks } from './tasks.ts';
import { withBatchProgress } from './transfers.ts';
import { formatDate } from './wording.ts';
import { formatBytes, counted } from '../../formats/quantity-text.ts';

/** Lists the selection again first, so that the question covers other devices' changes. */
export function deleteSelection(
  session: Session,
  tasks: Tasks,
  { folders = [], numbers = [] }: Selection,
): void {
  tasks.run('delete', async (show) => {
    await session.files.refresh(folders.length > 0 ? undefined : numbers);
    const part = selectFrom(session.files.library, { folders, numbers });
    if (countLiving(part) > 0 && !confirm(questionFor(part, folders))) return false;
    const result = await deletePart(session, part, show);
    // Deleted pods have no paths, so only their numbers can select them again.
    const repeat = (): void =>
      deleteSelection(session, tasks, {
        folders,
        numbers: [...numbers, ...part.pods.map(({ number }) => number)],
      });
    if (result.gaps.length > 0) return stack(describeDeletion(result), button('Check again', repeat));
    if (part.pods.length > 1 || result.certificates.length === 0) return describeDeletion(result);
    const { name, ...certificate } = result.certificates[0];
    return stack(element('h2', {}, `Deleted ${name}`), showCertificate(certificate, repeat));
  });
}

function questionFor(part: Library, folders: readonly string[]): string {
  const living = part.pods.filter(({ policy }) => policy !== null);
  const size = formatBytes(part.usedBytes);
  const files = `${counted(living.length, 'file')} (${size})`;
  const named = folders.length === 1 ? `the folder ${folders[0]}` : counted(folders.length, 'folder');
  let subject = living.length === 1 ? `${living[0].path} (${size})` : files;
  if (folders.length > 0)
    subject = part.selection?.numbers?.length
      ? `${files}, including ${named},`
      : `${named} with its ${files}`;
  const warning = part.gaps.length > 0 ? ' The list is incomplete, so some files or copies may remain.' : '';
  return `Delete ${subject} everywhere? This cannot be undone.${warning}`;
}

/** Spares any upload that has finished since the list was shown. */
export async function deleteUnfinished(
  session: Session,
  shown: readonly number[],
  show: Show,
): Promise<Child> {
  if (
    !confirm(
      `Delete ${counted(shown.length, 'unfinished upload')}? Wait if another device is still uploading.`,
    )
  )
    return false;
  await session.files.refresh(shown);
  const part = selectFrom(session.files.library, { numbers: shown });
  const pods = part.pods.filter(({ contents }) => contents === 'none');
  return describeDeletion(await deletePart(session, { ...part, pods }, show));
}

async function deletePart(
  { owner, records, files }: Session,
  part: Library,
  show: Show,
): Promise<LibraryDeletion> {
  keepDeletedNames(part.pods);
  const result = await withBatchProgress(show, (options) => deleteLibrary(owner, records, part, options));
  await (result.gaps.length === 0 ? files.markDeleted(part.pods) : files.tryRefresh());
  return result;
}

export function describeDeletion({ deleted, certificates, gaps, formerHosts }: LibraryDeletion): HTMLElement {
  const summary = deleted > 0 ? `Deleted ${counted(deleted, 'file')}. ` : '';
  const scope = formerHosts.length > 0 ? ' on every current computer' : '';
  const save = (): Child => download('deletion-certificates.json', JSON.stringify(certificates, null, 1));
  return stack(
    gaps.length === 0
      ? paragraph(`${summary}The deletion is complete${scope}.`, 'good')
      : showGaps(`${summary}The deletion is incomplete.`, gaps),
    formerHosts.length > 0 &&
      problem(`These computers left the service and may still have a copy: ${formerHosts.join(', ')}.`),
    deleted > 0 &&
      note('Encrypted files become unreadable in backups once each computer has made its next backup.'),
    certificates.length > 0 && button('Save certificates', save),
  );
}

/** Deletes a pod. Hosts return the certificate only in reply to a deletion, so this also fetches it again. */
export async function deletePod(session: Session, number: number): Promise<PodDeletionState> {
  const state = await session.owner.remove(number);
  if (state.isCertified || state.isQualified) session.records.markDeleted(new Map([[number, state]]));
  return state;
}

export function showCertificate(state: PodDeletionState, reload: () => void): HTMLElement {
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
