/** Uploads several files or a folder, as `watershed pod upload-folder` does. */
import { sourceOf } from '../base/byte-source.ts';
import { summariseBatch, transferFiles, type BatchResult } from '../client/file-batch.ts';
import { cleanPath } from '../client/file-paths.ts';
import { FolderUpload, type LocalFile, type UploadPlan } from '../client/folder-upload.ts';
import { listLibrary } from '../client/pod-library.ts';
import type { PodRecords } from '../client/pod-records.ts';
import type { PodOwner } from '../client/pod-owner.ts';
import { button, note, paged, paragraph, problem, stack, type Child, type Show } from './elements.ts';
import { withBatchProgress } from './transfers.ts';
import { counted, describeError, formatSize } from './wording.ts';

interface Batch extends UploadPlan {
  readonly owner: PodOwner;
  readonly records: PodRecords;
  readonly maxFileBytes: number;
  readonly onChange: () => void;
}

export function uploadBatch(batch: Batch, chosen: readonly File[], show: Show): Promise<Child> {
  const files = chosen.map((file): LocalFile => ({
    path: file.webkitRelativePath || file.name,
    sizeBytes: file.size,
    type: file.type,
    modifiedMs: file.lastModified,
    open: () =>
      file.size > batch.maxFileBytes
        ? Promise.reject(new Error(`it is larger than the limit of ${formatSize(batch.maxFileBytes)}`))
        : Promise.resolve(sourceOf(file)),
  }));
  return storeFiles(batch, files, show);
}

function storeFiles(batch: Batch, files: readonly LocalFile[], show: Show): Promise<HTMLElement> {
  return withBatchProgress(show, async (progress) => {
    const upload = new FolderUpload(batch.owner, await listLibrary(batch.owner, batch.records), batch);
    const result = await transferFiles(files, (file, options) => upload.store(file, options), progress);
    const different = new Set(result.different);
    return stack(
      ...describeResult(result, upload),
      different.size > 0 &&
        offerReplacement(
          batch,
          files.filter(({ path }) => different.delete(path)),
        ),
    );
  }).finally(batch.onChange);
}

function describeResult(result: BatchResult, { fragileCount, otherPolicyCount }: FolderUpload): Child[] {
  const { copied, failed, different, stoppedBy } = result;
  const isComplete = stoppedBy === null && failed.length + different.length === 0;
  return [
    paragraph(`${summariseBatch(result, 'uploaded')}.`, isComplete ? 'good' : ''),
    stoppedBy !== null && problem(`${describeError(stoppedBy)} To continue, choose the same files again.`),
    fragileCount > 0 &&
      note(`Only one computer has ${counted(fragileCount, 'file')} so far, so keep your own copy.`),
    otherPolicyCount > 0 &&
      note(`Your earlier storage choices still apply to ${counted(otherPolicyCount, 'file')}.`),
    paged(failed, ({ path, error }) => paragraph(`${path}: ${describeError(error)}`, 'problem')),
    paged(
      copied.filter((path) => cleanPath(path) !== path),
      (path) => note(`${path} is stored as ${cleanPath(path)}.`),
    ),
  ];
}

function offerReplacement(batch: Batch, files: readonly LocalFile[]): HTMLElement {
  const label = `Replace ${counted(files.length, 'stored file')}`;
  const show: Show = (content) => box.replaceChildren(content);
  const replace = (): void => {
    if (confirm(`${label}? This cannot be undone.`))
      void storeFiles({ ...batch, shouldReplace: true, isForced: true }, files, show)
        .catch(problem)
        .then(show);
  };
  const box = stack(
    paragraph('These files were not uploaded, because different files are stored under their names:'),
    paged(files, ({ path }) => note(path)),
    button(label, replace),
  );
  return box;
}
