/** The details of one file, which open below its row. */
import type { AccountStanding } from '../client/account-standing.ts';
import { splitPath } from '../client/file-paths.ts';
import type { LibraryPod } from '../client/pod-library.ts';
import type { PodOwner } from '../client/pod-owner.ts';
import { recordOf } from '../client/pod-records.ts';
import type { StoredFile } from '../client/pod-responses.ts';
import {
  action,
  button,
  card,
  download,
  element,
  field,
  fileButton,
  fold,
  list,
  note,
  paragraph,
  problem,
  stack,
  type Child,
  type Show,
} from './elements.ts';
import { deleteSelection } from './file-deletion.ts';
import { WARNINGS } from './file-states.ts';
import { isNameless } from './file-tree.ts';
import type { Session } from './session.ts';
import { downloadVersions, showReaders, showSharing } from './sharing.ts';
import { findSharingBan } from './standing.ts';
import type { Tasks } from './tasks.ts';
import { transfer } from './transfers.ts';
import { finishUpload, renameFile, replaceFile, type NamedPod } from './uploads.ts';
import { describeRegion, formatDate } from './wording.ts';
import { formatBytes } from '../../formats/quantity-text.ts';

export interface FilesTab {
  readonly session: Session;
  readonly tasks: Tasks;
  readonly standing: AccountStanding | null;
}

export function showDetails(tab: FilesTab, listed: LibraryPod): HTMLElement {
  const { session, tasks, standing } = tab;
  const { owner } = session;
  const { number, file, state } = listed;
  const { name, folder } = splitPath(listed.path);
  const pod = { ...recordOf(name, listed.policy!, true), folder };
  const ban = findSharingBan(standing, number);
  const warning = WARNINGS.has(state) && problem(WARNINGS.get(state)!.text);
  const erase = element(
    'button',
    { className: 'danger', onclick: () => deleteSelection(session, tasks, { numbers: [number] }) },
    'Delete',
  );
  const finish = ([chosen]: File[]): void =>
    runWrite(tab, number, (show) => finishUpload(session, pod, chosen, show));
  if (listed.contents !== undefined || state === 'expired')
    return card(
      isNameless(listed) ? 'A file without a name' : name,
      warning,
      state !== 'expired' && fileButton('Finish upload', finish),
      erase,
    );
  return card(
    name,
    isNameless(listed) && note('This file was stored without a name. You can name it under “More”.'),
    folder !== '' && note(`In ${folder}`),
    file !== undefined && note(describeFile(file)),
    warning,
    standing?.blocks.some((block) => block.number === number) === true && problem(ban),
    element(
      'div',
      { className: 'buttons' },
      button('Download', () => downloadFile(tab, listed)),
      erase,
    ),
    element(
      'div',
      {},
      fold('Where it is', () => showPlaces(owner, number)),
      fold('Who used it', () => showReaders(owner, number)),
      fold('Sharing', () => showSharing(session, pod, ban)),
      fold('More', () => showTools(tab, pod)),
    ),
  );
}

export function downloadFile({ session, tasks }: FilesTab, { number, path, state }: LibraryPod): void {
  const requireIntact = async (): Promise<void> => {
    await session.files.tryRefresh([number]);
    const pod = session.files.find(number);
    if (pod?.state === 'damaged' && pod.versions.length === 1) throw new Error(WARNINGS.get('damaged')!.text);
  };
  tasks.run('read', async (show) => {
    // Reading a damaged file would wait a minute for a repair.
    if (state === 'damaged') await requireIntact();
    try {
      const found = await transfer(show, (options) => session.owner.open(number, options));
      return await downloadVersions(splitPath(path).name, found, show);
    } catch (error) {
      // A host may find damage only when it reads the file.
      await requireIntact();
      throw error;
    }
  });
}

function runWrite({ session, tasks }: FilesTab, number: number, write: (show: Show) => Promise<Child>): void {
  tasks.run('write', async (show) => {
    const result = await write(show);
    await session.files.tryRefresh([number]);
    return result;
  });
}

function describeFile({ type, sizeBytes, modifiedMs }: StoredFile): string {
  const changed = modifiedMs !== undefined && `last changed ${formatDate(modifiedMs * 1_000)}`;
  return [formatBytes(sizeBytes), type, changed].filter(Boolean).join(', ');
}

function showTools(tab: FilesTab, pod: NamedPod): HTMLElement {
  const { session, tasks } = tab;
  const { name, number } = pod;
  const input = element('input', { value: name, required: true });
  const rename = (): void => runWrite(tab, number, (show) => renameFile(session, pod, input.value, show));
  const replace = ([file]: File[]): void =>
    runWrite(tab, number, (show) => replaceFile(session, pod, file, show));
  const exportArchive = async (show: Show): Promise<Child> => {
    // The RDF libraries are large, so they are loaded on demand.
    const { packPod } = await import('./pod-archive.ts');
    return download(
      `${name}.pod.zip`,
      await transfer(show, (options) => packPod(session.owner, number, options)),
    );
  };
  return stack(
    action('Rename', rename, '', field('File name', input)),
    fileButton('Replace contents', replace),
    button('Export for another service', () => tasks.run('read', exportArchive)),
  );
}

async function showPlaces(owner: PodOwner, number: number): Promise<Child> {
  const places = (await owner.where(number)).flatMap(
    ({ host, isSilent, region, sizes, isOpen, isQuarantined, isDamaged }) => {
      if (isSilent) return [`${host} does not answer, and may have a copy`];
      const size = formatBytes(sizes.reduce((sum, one) => sum + one, 0));
      const state = `${isOpen ? 'not encrypted' : 'encrypted'}${isQuarantined ? ', unavailable for now' : ''}${isDamaged ? ', damaged' : ''}`;
      return sizes.length === 0 ? [] : [`${describeRegion(region)}, on ${host}: ${size}, ${state}`];
    },
  );
  return (
    list(places) || paragraph('No contents are stored. To upload them, use “Replace contents” under “More”.')
  );
}
