/**
 * Stores files by path, each in its own pod. Any device with the owner's key can continue an upload.
 *
 * A write's context comes from the same listing as the decision to write. A version that another device stores in
 * between is therefore never replaced, and stays as a concurrent version.
 */
import type { DataLocationPolicy } from '../../core/schema/location-policy.ts';
import type { PodPolicy } from '../../core/schema/pod-terms.ts';
import type { Vector } from '../../core/schema/pod-version.ts';
import type { ByteSource } from '../base/byte-source.ts';
import { sha256Of, type BatchFile, type BatchResult, type FileOutcome } from './file-batch.ts';
import { pathKeyOf, splitPath } from './file-paths.ts';
import { DetailsCipher } from './pod-details.ts';
import { groupByPath, type FilePod, type Library, type LibraryPod } from './pod-library.ts';
import type { ListedVersion } from './pod-listing.ts';
import type { PodOwner } from './pod-owner.ts';
import { UnconfirmedWrite } from './pod-quorum.ts';
import type { TransferOptions } from './pod-responses.ts';

export interface LocalFile extends BatchFile {
  readonly type: string;
  readonly modifiedMs: number;
  open(): Promise<ByteSource & { close?(): Promise<void> }>;
}

/** A local file that was not uploaded, because other contents are stored under its path. */
export interface Conflict extends BatchFile {
  readonly local: LocalFile;
  /** The stored versions that differ from the local file. */
  readonly stored: readonly { readonly sizeBytes: number; readonly modifiedMs: number }[];
  /** True if `shouldReplace` alone does not replace them. */
  readonly isUnseen: boolean;
  /** True if this device has no record of the local file, so that only an older version counts as seen. */
  readonly isByDate: boolean;
  readonly pods: readonly FilePod[];
}

/** For each file of an upload, the SHA-256 of the last contents that it had in common with its stored file. */
export interface SeenContents {
  get(path: string): string | undefined;
  /** The same for this device's working copy of the file, whose folder may since have been moved. */
  getWorkingCopy(path: string): string | undefined;
  set(path: string, sha256: string): void;
}

export interface UploadPlan {
  readonly cluster: string;
  /** The home region and policy of new pods. */
  readonly home: string;
  readonly policy: DataLocationPolicy;
  /** Replaces the contents in `seen`. If a file has no entry there, it replaces older versions. */
  readonly shouldReplace: boolean;
  /** Makes `shouldReplace` replace all other versions too. */
  readonly isForced?: boolean;
  readonly seen?: SeenContents;
}

/** The pod that a write goes to, and the versions that it replaces. */
type Destination = Pick<FilePod, 'policy' | 'vector'>;

export class FolderUpload {
  /** The version vector of each written or identical pod, by number. */
  readonly vectors = new Map<number, Vector>();
  /** The pod and contents of each written file, by path. */
  readonly written = new Map<string, { readonly number: number; readonly sha256: string }>();
  readonly conflicts: Conflict[] = [];
  /** The files that were replaced only because the stored date was older. */
  readonly replacedByDate: Conflict[] = [];
  /** The paths that `keepBoth` has chosen, by original path. */
  readonly keptAs = new Map<string, string>();
  /** The number of written or identical files that only one host has. */
  fragileCount = 0;
  /** The number of files that were already stored, and keep a policy other than the plan's. */
  otherPolicyCount = 0;
  private readonly owner: PodOwner;
  private readonly plan: UploadPlan;
  private readonly cipher: DetailsCipher;
  private readonly erased: ReadonlySet<number>;
  private readonly byNumber: ReadonlyMap<number, LibraryPod>;
  private readonly byPath: ReadonlyMap<string, FilePod[]>;
  private readonly usedPaths = new Set<string>();

  constructor(owner: PodOwner, { pods, erased }: Library, plan: UploadPlan) {
    this.owner = owner;
    this.plan = plan;
    this.cipher = new DetailsCipher(owner.identity);
    this.erased = erased;
    this.byNumber = new Map(pods.map((pod) => [pod.number, pod]));
    this.byPath = groupByPath(pods);
  }

  async store(local: LocalFile, options: TransferOptions): Promise<FileOutcome> {
    const key = pathKeyOf(local.path);
    if (this.usedPaths.has(key))
      throw new Error('another file in this upload has an equivalent name; rename one of them');
    this.usedPaths.add(key);
    if (this.byPath.get(key)?.some(({ policy }) => !this.matchesPlan(policy))) this.otherPolicyCount++;
    const result = await this.storeUnlessDifferent(local, options);
    if (typeof result === 'string') return result;
    const { shouldReplace, isForced } = this.plan;
    if (!shouldReplace || (result.isUnseen && !isForced)) {
      this.conflicts.push(result);
      return 'different';
    }
    const outcome = await this.replace(result, options);
    if (result.isByDate && !isForced) this.replacedByDate.push(result);
    return outcome;
  }

  /** Replaces exactly the versions that the conflict describes. */
  async replace({ local, pods }: Conflict, options: TransferOptions): Promise<FileOutcome> {
    if (pods.length > 1)
      throw new Error(`${pods.length} stored files have this name; rename or delete all but one`);
    return (await this.write(local, pods[0]!, options)) ? 'replaced' : 'unconfirmed';
  }

  /** Stores the local file under a name like `photo (2).jpg`: the first that is free, or already has its contents. */
  async keepBoth({ local }: Conflict, options: TransferOptions): Promise<FileOutcome> {
    const extension = /(?<=[^/])\.[^./]+$/.exec(local.path)?.[0] ?? '';
    const stem = local.path.slice(0, local.path.length - extension.length);
    for (let n = 2; ; n++) {
      const path = `${stem} (${n})${extension}`;
      if (this.usedPaths.has(pathKeyOf(path))) continue;
      const result = await this.storeUnlessDifferent({ ...local, path }, options);
      if (typeof result !== 'string') continue;
      this.keptAs.set(local.path, path);
      return result;
    }
  }

  /** Counts a written file as failed if a later listing shows other contents beside it, or in its place. */
  noteRaces({ pods }: Library, result: BatchResult): void {
    const byNumber = new Map(pods.map((pod) => [pod.number, pod]));
    const raced = new Set<string>();
    for (const [path, { number, sha256 }] of this.written) {
      const pod = byNumber.get(number);
      if (pod === undefined) continue;
      if (pod.state !== 'deleted' && pod.versions.every(({ file }) => file?.sha256 === sha256)) continue;
      raced.add(path);
      const detail = pod.versions.some(({ file }) => file?.sha256 === sha256)
        ? 'another device also changed it, so it has concurrent versions; repeat the upload to compare them'
        : 'another device replaced or deleted it meanwhile; repeat the upload to compare';
      result.failed.push({ path, error: new Error(detail) });
    }
    for (const outcome of ['copied', 'replaced', 'repaired', 'unconfirmed'] as const)
      result[outcome] = result[outcome].filter((path) => !raced.has(path));
  }

  private async storeUnlessDifferent(
    local: LocalFile,
    options: TransferOptions,
  ): Promise<FileOutcome | Conflict> {
    const pods = this.byPath.get(pathKeyOf(local.path));
    if (pods === undefined) return this.create(local, options);
    const versions = pods.flatMap((pod) => pod.versions);
    const sha256 = await withSource(local, async (source) =>
      versions.some(({ file }) => file?.sizeBytes === source.size) ? sha256Of(source, options.signal) : '',
    );
    const differs = ({ file }: ListedVersion): boolean => file?.sha256 !== sha256;
    const same = pods.find((pod) => pod.versions.length > 0 && !pod.versions.some(differs));
    if (same === undefined) return this.conflictOf(local, pods, versions.filter(differs));
    if (same.state === 'damaged' || same.state === 'unreadable')
      return (await this.write(local, same, options, sha256)) ? 'repaired' : 'unconfirmed';
    if (same.state !== 'stored') return 'unconfirmed';
    // A rollback may have lost this file's deletion. Another device resubmits that, unless it finds a later version.
    if (same.versions.every(({ wallUs }) => wallUs < this.owner.rollbackWallUs))
      return (await this.write(local, same, options, sha256)) ? 'identical' : 'unconfirmed';
    this.plan.seen?.set(local.path, sha256);
    this.vectors.set(same.number, same.vector);
    if (same.isFragile) this.fragileCount++;
    return 'identical';
  }

  private conflictOf(local: LocalFile, pods: readonly FilePod[], others: readonly ListedVersion[]): Conflict {
    const stored = others.map(({ sizeBytes, file, wallUs }) => ({
      sizeBytes,
      modifiedMs: file?.modifiedMs ?? wallUs / 1_000,
    }));
    const seenHere = this.plan.seen?.get(local.path);
    const seen = seenHere ?? this.plan.seen?.getWorkingCopy(local.path);
    const isByDate = seenHere === undefined;
    const isChanged = seen !== undefined && others.some(({ file }) => file?.sha256 !== seen);
    const isOlder = stored.every(({ modifiedMs }) => modifiedMs < Math.round(local.modifiedMs));
    const isUnseen = isChanged || (isByDate && !isOlder);
    return { path: local.path, sizeBytes: local.sizeBytes, local, stored, isUnseen, isByDate, pods };
  }

  private async create(local: LocalFile, options: TransferOptions): Promise<FileOutcome> {
    const { owner, plan } = this;
    const number = await this.choosePod(pathKeyOf(local.path));
    const policy = this.byNumber.get(number)?.policy ?? owner.signPolicy(number, 1, plan.home, plan.policy);
    // A refused write leaves an empty pod for the next attempt. Deleting it could erase another device's upload of this path.
    return (await this.write(local, { policy, vector: [] }, options)) ? 'copied' : 'unconfirmed';
  }

  /**
   * Returns false if the write is stored, but too few hosts have confirmed that the pod is not deleted.
   * @param expected the SHA-256 that the local file must still have
   */
  private async write(
    local: LocalFile,
    { policy, vector }: Destination,
    options: TransferOptions,
    expected?: string,
  ): Promise<boolean> {
    const file = { ...splitPath(local.path), type: local.type, modifiedMs: local.modifiedMs };
    let sha256 = '';
    const onHashed = (hash: string): void => {
      sha256 = hash;
      if (expected !== undefined && hash !== expected)
        throw new Error('the file changed during the upload; repeat the upload');
    };
    let isConfirmed = true;
    const result = await withSource(local, (source) =>
      this.owner.upload(policy, source, { ...options, context: vector, file, onHashed }),
    ).catch((error: unknown) => {
      if (!(error instanceof UnconfirmedWrite)) throw error;
      isConfirmed = false;
      return error.result;
    });
    if (result.isSuperseded)
      throw new Error('another device has stored a newer version; repeat the upload to compare them');
    const { number } = policy.terms;
    this.plan.seen?.set(local.path, sha256);
    this.written.set(local.path, { number, sha256 });
    this.vectors.set(number, result.vector);
    if (result.isFragile) this.fragileCount++;
    return isConfirmed;
  }

  /**
   * Returns the number of the pod for a new file. It is derived from the path, so a repeated upload finds the
   * unfinished pod and its chunks. The next generation is used if that pod was deleted, renamed or has another policy.
   */
  private async choosePod(pathKey: string): Promise<number> {
    const { plan } = this;
    for (let generation = 0; ; generation++) {
      const number = await this.cipher.deriveNumber(JSON.stringify([plan.cluster, pathKey, generation]));
      if (this.erased.has(number)) continue;
      const pod = this.byNumber.get(number);
      if (pod === undefined) return number;
      // An unavailable pod may hold this file on a silent host. A second pod would make the path ambiguous.
      const isUsable = pod.state === 'empty' || pod.state === 'unavailable';
      if (isUsable && this.matchesPlan(pod.policy!)) return number;
    }
  }

  private matchesPlan({ terms }: PodPolicy): boolean {
    return (
      terms.homeRegion === this.plan.home &&
      canonicalTextOf(terms.policy) === canonicalTextOf(this.plan.policy)
    );
  }
}

async function withSource<T>(local: LocalFile, use: (source: ByteSource) => Promise<T>): Promise<T> {
  const source = await local.open();
  return use(source).finally(() => source.close?.());
}

function canonicalTextOf(policy: DataLocationPolicy): string {
  return JSON.stringify(policy, [...Object.keys(policy), ...Object.keys(policy.retention)].sort());
}
