/** The pods' part of a takeout: every version as an ordinary file, and the policies, consents and access receipts. */
import { consentLogShape } from '../../core/schema/consent-documents.ts';
import { receiptShape } from '../../core/schema/pod-records.ts';
import { podPolicyShape } from '../../core/schema/pod-terms.ts';
import { currentVersionsOf } from '../../core/schema/pod-version.ts';
import { transferFiles, type BatchOptions, type FileOutcome } from '../client/file-batch.ts';
import { requireReadable, watchForDamage } from '../client/file-check.ts';
import { splitPath } from '../client/file-paths.ts';
import { gapsOf, temporaryGap, type Gap, type LibraryPod } from '../client/pod-library.ts';
import type { PodLog } from '../client/pod-log.ts';
import type { PodOwner } from '../client/pod-owner.ts';
import type { PodVersion, StoredFile, TransferOptions } from '../client/pod-responses.ts';
import type { Disk } from './portable-paths.ts';
import { assignPaths } from './takeout-paths.ts';

/** The destination of a takeout: a folder or ZIP files. */
export interface TakeoutTarget {
  /** By default, names must suit every disk. */
  readonly disk?: Disk;
  /** Saves the whole file or nothing. Calls may overlap. */
  save(path: string, pieces: AsyncIterable<Uint8Array>, modifiedMs?: number): Promise<void>;
  /** Returns true if an earlier attempt has saved these contents. */
  has?(path: string, file: StoredFile): Promise<boolean>;
  /** Returns the paths of all files below a folder, including those of earlier attempts. */
  list?(folder: string): string[];
  /** Called when `path` has the latest version of the stored file `storedPath`. */
  onSaved?(path: string, storedPath: string, file: StoredFile): void;
}

/** An entry of pods.json. */
interface PodEntry {
  readonly number: number;
  readonly name: string;
  state: 'saved' | 'incomplete' | 'empty' | 'expired' | 'deleted';
  readonly policy: unknown;
  readonly versions: { savedAs: string; wallUs: number; file: StoredFile | null }[];
  consent?: unknown;
  receipts?: unknown[];
}

export class PodTakeout {
  readonly entries: PodEntry[] = [];
  private readonly stale: Gap[] = [];
  private readonly owner: PodOwner;
  private readonly log: PodLog;
  private readonly target: TakeoutTarget;

  constructor(owner: PodOwner, log: PodLog, target: TakeoutTarget) {
    this.owner = owner;
    this.log = log;
    this.target = target;
  }

  async saveAll(pods: readonly LibraryPod[], options: BatchOptions): Promise<Gap[]> {
    const files = [];
    for (const pod of pods) {
      const policy = pod.policy && this.owner.toJson(podPolicyShape, pod.policy);
      const entry: PodEntry = {
        number: pod.number,
        name: pod.path,
        state: this.stateOf(pod),
        policy,
        versions: [],
      };
      this.entries.push(entry);
      if (entry.state === 'incomplete') files.push({ ...pod, entry });
    }
    // Unavailable pods come last, because a series of refusals stops the batch.
    files.sort((one, other) => Number(one.contents === 'unknown') - Number(other.contents === 'unknown'));
    const paths = assignPaths(files, this.target.disk);
    const result = await transferFiles(
      files,
      ({ entry, ...pod }, transfer) => this.savePod(entry, pod, `files/${paths.get(entry.number)}`, transfer),
      options,
    );
    return [...gapsOf(result), ...this.stale];
  }

  /** Returns the target's files that this attempt has neither saved nor found identical. */
  findLeftOver(): string[] {
    const saved = new Set(
      this.entries.flatMap(({ versions }) => versions.map(({ savedAs }) => savedAs.normalize())),
    );
    const present = ['files', 'versions'].flatMap((folder) => this.target.list?.(folder) ?? []);
    return present.filter((path) => !saved.has(path.normalize())).sort();
  }

  private stateOf({ state }: LibraryPod): PodEntry['state'] {
    return state === 'deleted' || state === 'expired' || state === 'empty' ? state : 'incomplete';
  }

  private async savePod(
    entry: PodEntry,
    pod: LibraryPod,
    path: string,
    transfer: TransferOptions,
  ): Promise<FileOutcome> {
    const { owner } = this;
    const { consentLog, receipts } = await owner.say(entry.number, {});
    entry.consent = owner.toJson(consentLogShape, consentLog);
    const all = [...this.log.read(entry.number), ...receipts].map((one) => owner.toJson(receiptShape, one));
    entry.receipts = [...new Map(all.map((one) => [JSON.stringify(one), one])).values()];
    const saved = await this.findSaved(entry.number, pod.file, path);
    // Concurrent versions, and those that a legal hold keeps, may be readable even if the latest is not.
    const hasOneVersion = pod.versions.length === 1 && !pod.policy?.terms.policy.retention.legalHold;
    if (saved === null && hasOneVersion) requireReadable(pod);
    if (saved !== null) entry.versions.push({ savedAs: path, wallUs: saved.wallUs, file: saved.file });
    const save = (options: TransferOptions): Promise<boolean> => this.saveVersions(entry, path, options);
    const isLatest =
      saved !== null ||
      (await (hasOneVersion ? watchForDamage(owner, pod.number, transfer, save) : save(transfer)));
    const latest = entry.versions.find(({ savedAs }) => savedAs === path)?.file;
    if (latest) this.target.onSaved?.(path, pod.path, latest);
    if (isLatest) entry.state = 'saved';
    else
      this.stale.push(
        temporaryGap(entry.name, 'it is saved, but the hosts cannot confirm that this is its latest version'),
      );
    return 'copied';
  }

  /** Returns the pod's only version, if the target has it. Opening the pod would download a small file again. */
  private async findSaved(
    number: number,
    file: StoredFile | undefined,
    path: string,
  ): Promise<PodVersion | null> {
    if (file === undefined || !(await this.target.has?.(path, file))) return null;
    const { versions, mayBeStale } = await this.owner.look(number, this.owner.id, null, 'all');
    return !mayBeStale && versions.length === 1 && versions[0].file?.sha256 === file.sha256
      ? versions[0]
      : null;
  }

  /** Returns false if the read may lack the latest write. One unreadable version does not prevent saving the others. */
  private async saveVersions(entry: PodEntry, path: string, transfer: TransferOptions): Promise<boolean> {
    const { versions, mayBeStale } = await this.owner.open(entry.number, { ...transfer, which: 'all' });
    const inOrder = versions.toSorted((one, other) => one.wallUs - other.wallUs);
    const latest = currentVersionsOf(inOrder).at(-1);
    const errors: unknown[] = [];
    for (const [i, version] of inOrder.entries()) {
      const { wallUs, file } = version;
      const savedAs = version === latest ? path : `versions/${entry.number}/${i + 1}/${splitPath(path).name}`;
      try {
        await this.target.save(savedAs, version.download(transfer), file?.modifiedMs);
        entry.versions.push({ savedAs, wallUs, file });
      } catch (error) {
        errors.push(error);
      }
    }
    if (errors.length > 0) throw errors[0];
    return !mayBeStale;
  }
}
