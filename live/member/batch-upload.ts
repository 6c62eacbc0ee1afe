/** Uploads files and folders, as `watershed pod upload-folder` does. */
import { withHome, type DataLocationPolicy } from '../../core/schema/location-policy.ts';
import { sourceOf } from '../base/byte-source.ts';
import {
  fullQuotaOf,
  summariseBatch,
  transferFiles,
  type BatchFile,
  type BatchResult,
  type FileOutcome,
} from '../client/file-batch.ts';
import { cleanPath, cleanPathsFirst, pathOf } from '../client/file-paths.ts';
import { FolderUpload, type Conflict, type LocalFile, type UploadPlan } from '../client/folder-upload.ts';
import type { PodOwner } from '../client/pod-owner.ts';
import type { TransferOptions } from '../client/pod-responses.ts';
import {
  button,
  element,
  field,
  fileButton,
  note,
  paged,
  paragraph,
  problem,
  select,
  stack,
  type Child,
  type Show,
} from './elements.ts';
import type { Session } from './session.ts';
import type { Tasks } from './tasks.ts';
import { withBatchProgress } from './transfers.ts';
import { checkSize, MAX_FILE_BYTES } from './uploads.ts';
import { describeError, describeRegion, describeVersion } from './wording.ts';
import { formatBytes, counted } from '../../formats/quantity-text.ts';

/** More than encryption adds to the largest file. */
const OVERHEAD_BYTES = 4_000;

/** @param openFolder returns the folder that receives the files */
export async function uploadForm(
  session: Session,
  tasks: Tasks,
  openFolder: () => string,
): Promise<HTMLElement> {
  const { region: home, cluster } = await session.client.calls.first(10_000);
  const regions = home.split('/').map((_, i, parts) => parts.slice(0, parts.length - i).join('/'));
  const place = select(
    regions.map((one) => [one, `${one === home ? 'Only' : 'Anywhere'} in ${describeRegion(one)}`]),
  );
  const limit = await findSizeLimit(session.owner);
  const upload = (chosen: File[]): void => {
    const plan = { cluster, home, policy: policyFor(home, place.value), shouldReplace: false };
    const files = chosen.map((file) => localFileOf(file, openFolder(), limit));
    tasks.run('write', (show) => new Batch(session, tasks, plan).store(files, show));
  };
  return element(
    'div',
    { className: 'toolbar uploads' },
    fileButton('Upload files', upload, { multiple: true }, 'primary'),
    fileButton('Upload a folder', upload, { webkitdirectory: true }),
    field('Store new files', place),
    note(`Up to ${formatBytes(limit)} per file. Each file is encrypted with a key that the service holds.`),
  );
}

function localFileOf(file: File, folder: string, limit: number): LocalFile {
  return {
    path: pathOf({ folder, name: file.webkitRelativePath || file.name })!,
    sizeBytes: file.size,
    type: file.type,
    modifiedMs: file.lastModified,
    async open() {
      checkSize(file, limit);
      return sourceOf(file);
    },
  };
}

/** Hosts state their own limit when they are asked about any pod. */
async function findSizeLimit(owner: PodOwner): Promise<number> {
  const limits = (await owner.where(1)).flatMap(({ maxPodBytes }) => maxPodBytes ?? []);
  return Math.min(MAX_FILE_BYTES, limits.length > 0 ? Math.max(...limits) - OVERHEAD_BYTES : Infinity);
}

function policyFor(home: string, place: string): DataLocationPolicy {
  const crossBorderAllowed = place !== home;
  return {
    allowedRegions: crossBorderAllowed ? [...withHome(home, [place])] : [],
    crossBorderAllowed,
    requiredRegion: null,
    encryptionRequired: true,
    retention: { maxDays: null, legalHold: false },
  };
}

/** One choice of files, with the member's decisions about its conflicts. */
class Batch {
  private readonly session: Session;
  private readonly tasks: Tasks;
  private readonly plan: UploadPlan;
  private conflicts: readonly Conflict[] = [];

  constructor(session: Session, tasks: Tasks, plan: UploadPlan) {
    this.session = session;
    this.tasks = tasks;
    this.plan = plan;
  }

  async store(files: readonly LocalFile[], show: Show): Promise<Child> {
    await this.refreshTargets(files);
    const upload = this.createUpload();
    return this.send(upload, cleanPathsFirst(files), (file, options) => upload.store(file, options), show);
  }

  private createUpload(): FolderUpload {
    return new FolderUpload(this.session.owner, this.session.files.library, this.plan);
  }

  /** Lists the pods that the upload would use, as another device may have changed them. A change can lead to further pods. */
  private async refreshTargets(files: readonly LocalFile[]): Promise<void> {
    const fresh = new Set<number>();
    for (;;) {
      const upload = this.createUpload();
      const targets = await Promise.all(files.map(({ path }) => upload.findTargets(path)));
      const numbers = targets.flat().filter((number) => !fresh.has(number));
      if (numbers.length === 0 || (await this.session.files.refresh(numbers))) return;
      for (const number of numbers) fresh.add(number);
    }
  }

  private async send<Item extends BatchFile>(
    upload: FolderUpload,
    items: readonly Item[],
    act: (item: Item, options: TransferOptions) => Promise<FileOutcome>,
    show: Show,
  ): Promise<Child> {
    const result = await withBatchProgress(show, (options) => transferFiles(items, act, options));
    const hasFailed = result.stoppedBy !== null || result.failed.length > 0;
    await this.session.files.tryRefresh(
      hasFailed ? undefined : Array.from(upload.written.values(), ({ number }) => number),
    );
    const isOpen = ({ path }: Conflict): boolean => !upload.written.has(path) && !upload.keptAs.has(path);
    this.conflicts = this.conflicts.filter(isOpen).concat(upload.conflicts);
    if (this.session.files.failure === null) upload.noteRaces(this.session.files.library, result);
    return stack(
      ...describeResult(result, upload, items.length === 1),
      this.conflicts.length > 0 && this.showConflicts(),
    );
  }

  private showConflicts(): HTMLElement {
    const { conflicts } = this;
    const offer = (chosen: readonly Conflict[], keep: string, replace: string): HTMLElement =>
      element(
        'div',
        { className: 'buttons' },
        button(keep, () => this.keepBoth(chosen)),
        element('button', { className: 'danger', onclick: () => this.replace(chosen) }, replace),
      );
    const showConflict = (conflict: Conflict): HTMLElement => {
      const { path, local, stored } = conflict;
      return element(
        'div',
        { className: 'conflict', role: 'group', ariaLabel: path },
        element('strong', {}, path),
        ...stored.map((one) =>
          note(`Stored: ${describeVersion(one)}${one.modifiedMs > local.modifiedMs ? ' (newer)' : ''}`),
        ),
        note(`On this device: ${describeVersion(local)}`),
        offer([conflict], 'Keep both', 'Replace'),
      );
    };
    return stack(
      paragraph('Not uploaded, because a different file is stored under the same name:'),
      conflicts.length > 1 && offer(conflicts, 'Keep both for all', 'Replace all'),
      paged(conflicts, showConflict),
    );
  }

  private keepBoth(chosen: readonly Conflict[]): void {
    this.tasks.run('write', async (show) => {
      // Only a whole listing shows which names are free.
      await this.session.files.refresh();
      const upload = this.createUpload();
      return this.send(upload, chosen, (conflict, options) => upload.keepBoth(conflict, options), show);
    });
  }

  private replace(chosen: readonly Conflict[]): void {
    const newer = chosen.filter(({ local, stored }) =>
      stored.some((one) => one.modifiedMs > local.modifiedMs),
    );
    const warning = newer.length > 0 ? ` You would lose ${counted(newer.length, 'newer file')}.` : '';
    if (!confirm(`Replace ${counted(chosen.length, 'stored file')}?${warning} This cannot be undone.`))
      return;
    const upload = this.createUpload();
    this.tasks.run('write', (show) =>
      this.send(upload, chosen, (conflict, options) => upload.replace(conflict, options), show),
    );
  }
}

function describeResult(
  result: BatchResult,
  { fragileCount, otherPolicyCount, keptAs }: FolderUpload,
  isSingle: boolean,
): Child[] {
  const { copied, failed, different, unconfirmed, stoppedBy } = result;
  const isComplete = stoppedBy === null && failed.length + different.length + unconfirmed.length === 0;
  const renamed = new Map([...copied.map((path) => [path, path] as const), ...keptAs]);
  const summary =
    isSingle && copied.length === 1 && keptAs.size === 0
      ? `${copied[0]} is stored`
      : summariseBatch(result, 'uploaded');
  return [
    paragraph(`${summary}.`, isComplete ? 'good' : ''),
    stoppedBy !== null &&
      problem(
        `${describeError(stoppedBy)} ${fullQuotaOf(stoppedBy) === null ? 'To continue,' : 'Then'} choose the same files again.`,
      ),
    unconfirmed.length > 0 &&
      problem(
        `Not every computer could confirm ${counted(unconfirmed.length, 'file')}. Keep your own copy, and upload it again later.`,
      ),
    fragileCount > 0 &&
      note(`Only one computer has ${counted(fragileCount, 'file')} so far, so keep your own copy.`),
    otherPolicyCount > 0 &&
      note(`Your earlier storage choices still apply to ${counted(otherPolicyCount, 'file')}.`),
    paged(failed, ({ path, error }) => problem(isSingle ? error : `${path}: ${describeError(error)}`)),
    paged(
      [...renamed].filter(([path, stored]) => cleanPath(stored) !== path),
      ([path, stored]) => note(`${path} is stored as ${cleanPath(stored)}.`),
    ),
  ];
}
