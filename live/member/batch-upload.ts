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
import { cleanPath, cleanPathsFirst, pathKeyOf, pathOf } from '../client/file-paths.ts';
import { FolderUpload, type Conflict, type LocalFile, type UploadPlan } from '../client/folder-upload.ts';
import { groupByPath, type FilePod } from '../client/pod-library.ts';
import type { PodOwner } from '../client/pod-owner.ts';
import type { TransferOptions } from '../client/pod-responses.ts';
import { showConflicts } from './conflicts.ts';
import {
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
import { describeError, describeRegion } from './wording.ts';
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

/** The batches that have conflicts. */
const undecided = new Set<Batch>();

/** One choice of files, with the member's decisions about its conflicts. */
class Batch {
  private readonly session: Session;
  private readonly tasks: Tasks;
  private readonly plan: UploadPlan;
  private readonly box = element('div', { className: 'task' });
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

  /** Lists the files with these paths again. Only a whole listing shows that a name is free, because a rename keeps the pod. */
  private async refreshTargets(targets: readonly BatchFile[]): Promise<void> {
    const { files } = this.session;
    const findNumbers = (): number[] | undefined => {
      const stored = groupByPath(files.library.pods);
      const found = targets.map(({ path }) => stored.get(pathKeyOf(path)) ?? []);
      return found.some((pods) => pods.length === 0) ? undefined : found.flat().map(({ number }) => number);
    };
    const isWhole = await files.refresh(findNumbers());
    if (!isWhole && findNumbers() === undefined) await files.refresh();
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
    const { identical, different } = result;
    const settled = new Set([...upload.written.keys(), ...upload.keptAs.keys(), ...identical, ...different]);
    for (const other of undecided) if (other !== this) other.settle(settled);
    this.settle(settled, upload.conflicts);
    if (this.session.files.failure === null) upload.noteRaces(this.session.files.library, result);
    return stack(...describeResult(result, upload, items.length === 1));
  }

  /** Removes the conflicts of these files, adds new ones, and draws the result. */
  private settle(paths: ReadonlySet<string>, added: readonly Conflict[] = []): void {
    this.conflicts = this.conflicts.filter(({ path }) => !paths.has(path)).concat(added);
    if (this.conflicts.length === 0) {
      undecided.delete(this);
      return this.box.remove();
    }
    undecided.add(this);
    this.box.replaceChildren(showConflicts(this.conflicts, this));
    if (this.box.parentNode === null) this.tasks.box.prepend(this.box);
  }

  discard(): void {
    this.settle(new Set(this.conflicts.map(({ path }) => path)));
  }

  keepBoth(chosen: readonly Conflict[]): void {
    this.tasks.run('write', async (show) => {
      // Only a whole listing shows which names are free.
      await this.session.files.refresh();
      const upload = this.createUpload();
      return this.send(upload, chosen, (conflict, options) => upload.keepBoth(conflict, options), show);
    });
  }

  /** If a stored file has changed since the member saw it, this compares the two files again instead. */
  replace(chosen: readonly Conflict[]): void {
    this.tasks.run('write', async (show) => {
      await this.refreshTargets(chosen);
      const stored = groupByPath(this.session.files.library.pods);
      const isAsSeen = ({ path, pods }: Conflict): boolean =>
        stateOf(pods) === stateOf(stored.get(pathKeyOf(path)) ?? []);
      const upload = this.createUpload();
      const act = (conflict: Conflict, options: TransferOptions): Promise<FileOutcome> =>
        isAsSeen(conflict) ? upload.replace(conflict, options) : upload.store(conflict.local, options);
      const result = await this.send(upload, chosen, act, show);
      const changed = counted(upload.conflicts.length, 'stored file');
      return stack(
        result,
        upload.conflicts.length > 0 && problem(`${changed} changed meanwhile. Compare again.`),
      );
    });
  }
}

/** Returns a text that changes if one of the files is written, or starts or stops being shared. */
function stateOf(pods: readonly FilePod[]): string {
  return JSON.stringify(
    pods.map(({ number, versions, isShared }) => [number, versions.map(({ wallUs }) => wallUs), isShared]),
  );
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
