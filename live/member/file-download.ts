/** Downloads a selection of files and folders as ZIP files. */
import { transferFiles, type FileOutcome } from '../client/file-batch.ts';
import { watchForDamage } from '../client/file-check.ts';
import { splitPath } from '../client/file-paths.ts';
import { gapsOf, selectFrom, temporaryGap, type Gap, type LibraryPod } from '../client/pod-library.ts';
import { versionsWithPrefix } from '../client/pod-owner.ts';
import type { TransferOptions } from '../client/pod-responses.ts';
import { assignPaths } from '../portability/takeout-paths.ts';
import { download, note, paged, paragraph, stack, type Child, type Show } from './elements.ts';
import { showGaps, WARNINGS } from './file-states.ts';
import { selectionOf, type Row } from './file-tree.ts';
import type { Session } from './session.ts';
import { withBatchProgress } from './transfers.ts';
import { counted } from '../../formats/quantity-text.ts';

/** Starts a series of ZIP files. `close` saves the last one, and returns a note on where to find them. */
export async function openZip(stem: string) {
  const { ZipParts } = await import('../portability/zip-parts.ts');
  let parts = 0;
  let suffix = '';
  const target = new ZipParts((part, isLast) => {
    parts++;
    download(isLast && parts === 1 ? `${stem}${suffix}.zip` : `${stem}-part-${parts}${suffix}.zip`, part);
  });
  const close = async (isComplete: boolean): Promise<Child> => {
    suffix = isComplete ? '' : '-incomplete';
    await target.close();
    return note(
      parts === 1
        ? `Look for ${stem}${suffix}.zip in your downloads.`
        : `Check that your downloads have all ${parts} parts of ${stem}. If not, allow this site to download several files, and try again.`,
    );
  };
  return { target, close };
}

/** Paths in the ZIP file are relative to `folder`. */
export async function downloadRows(
  { owner, files }: Session,
  rows: readonly Row[],
  folder: string,
  show: Show,
): Promise<Child> {
  const selection = selectionOf(rows);
  if (selection.folders.length > 0) await files.refresh();
  const part = selectFrom(files.library, selection);
  const depth = folder === '' ? 0 : folder.split('/').length;
  const pods = part.pods
    .filter(({ number, policy }) => policy !== null || selection.numbers.includes(number))
    .map((pod) => ({ ...pod, path: pod.path.split('/').slice(depth).join('/') || pod.path }));
  if (pods.length + part.gaps.length === 0)
    throw new Error('These files are no longer here. Another device has deleted or moved them.');
  const paths = assignPaths(pods);
  const zip = await openZip(rows.length === 1 ? rows[0].name : splitPath(folder).name || 'files');
  const stale: string[] = [];
  const save = async (
    { number, path, state }: LibraryPod,
    options: TransferOptions,
  ): Promise<FileOutcome> => {
    if (state === 'damaged' || state === 'empty' || state === 'expired')
      throw new Error(WARNINGS.get(state)!.text);
    const found = await owner.open(number, options);
    const versions = versionsWithPrefix(found, '');
    if (versions.length !== 1) throw new Error(`It has ${versions.length} versions. Download it on its own.`);
    await zip.target.save(paths.get(number)!, versions[0].download(options), versions[0].file?.modifiedMs);
    if (found.mayBeStale) stale.push(path);
    return 'copied';
  };
  const saveWatched: typeof save = (pod, options) =>
    watchForDamage(owner, pod.number, options, (watched) => save(pod, watched));
  const result = await withBatchProgress(show, (options) => transferFiles(pods, saveWatched, options));
  const gaps = [
    ...part.gaps,
    ...gapsOf(result),
    ...stale.map((path) => temporaryGap(path, 'it is saved, but may not be the latest version')),
  ];
  const saved = new Set(result.copied);
  return stack(
    describeDownload(result.copied.length, gaps),
    saved.size > 0 && (await zip.close(gaps.length === 0)),
    paged(
      pods.filter(
        ({ number, path }) => saved.has(path) && paths.get(number)!.normalize() !== path.normalize(),
      ),
      ({ number, path }) => note(`${path} is saved as ${paths.get(number)}, so that every disk can hold it.`),
    ),
  );
}

export function describeDownload(count: number, gaps: readonly Gap[]): HTMLElement {
  return gaps.length === 0
    ? paragraph(`The download is complete, with ${counted(count, 'file')}.`, 'good')
    : showGaps(`The download is incomplete. It has ${counted(count, 'file')}.`, gaps);
}
