/** The page's copy of the member's listing. After a small action, only the affected files are listed again. */
import { pathOf } from '../client/file-paths.ts';
import { listLibrary, usedBytesOf, type Library, type LibraryPod } from '../client/pod-library.ts';
import type { PodOwner } from '../client/pod-owner.ts';
import { MAX_NAME_BYTES, type PodRecords } from '../client/pod-records.ts';

/** With more files than this, the browser stops copying names for the recovery file, because its storage is small. */
const MAX_RECORDED_FILES = 100;
/** Listing one pod takes a request to each host, as does a page of this many. */
const PODS_PER_PAGE = 256;
const MAX_AGE_MS = 300_000;

interface Source {
  readonly owner: PodOwner;
  readonly records: PodRecords;
}

export class FileStore {
  library: Library = { pods: [], gaps: [], silentHosts: [], erased: new Set(), usedBytes: 0 };
  /** The reason why the last attempt to list failed, or null. */
  failure: unknown = null;
  onChange = (): void => undefined;
  onListed = (_count: number): void => undefined;
  private readonly source: Source;
  private listedAtMs = 0;
  /** Changes run in order, so that a slow listing cannot undo a later one. */
  private queue: Promise<unknown> = Promise.resolve();

  constructor(source: Source) {
    this.source = source;
  }

  /** Lists these pods again, or all if that is as cheap, or if the listing is old. Returns true if it listed all. */
  refresh(numbers?: readonly number[]): Promise<boolean> {
    return this.change(async () => {
      const isRecent = this.failure === null && Date.now() - this.listedAtMs < MAX_AGE_MS;
      const isFew = numbers !== undefined && (numbers.length + 1) * PODS_PER_PAGE < this.library.pods.length;
      if (isRecent && isFew && (await this.listSome(numbers))) return false;
      const { owner, records } = this.source;
      this.library = await listLibrary(owner, records, { onListed: (count) => this.onListed(count) });
      this.listedAtMs = Date.now();
      this.failure = null;
      return true;
    });
  }

  /** Like `refresh`, but leaves an error in `failure`, so that it cannot hide the result of a finished action. */
  async tryRefresh(numbers?: readonly number[]): Promise<void> {
    await this.refresh(numbers).catch(() => undefined);
  }

  /** Applies a certified deletion, which needs no listing. */
  markDeleted(pods: readonly LibraryPod[]): Promise<void> {
    return this.change(async () =>
      this.merge(
        pods.map(({ number, path }) => ({
          number,
          path,
          policy: null,
          state: 'deleted',
          sizeBytes: 0,
          versions: [],
          vector: [],
        })),
      ),
    );
  }

  find(number: number): LibraryPod | undefined {
    return this.library.pods.find((pod) => pod.number === number);
  }

  /** Returns false if a whole listing is needed, because it has gaps or a pod has disappeared. */
  private async listSome(numbers: readonly number[]): Promise<boolean> {
    if (this.library.gaps.length > 0) return false;
    const { owner, records } = this.source;
    const found: LibraryPod[] = [];
    for (const only of numbers) {
      const { pods, silentHosts, erased } = await listLibrary(owner, records, { only });
      if (silentHosts.length + erased.size > 0 || (pods.length === 0 && this.find(only))) return false;
      found.push(...pods);
    }
    this.merge(found);
    return true;
  }

  private merge(changed: readonly LibraryPod[]): void {
    if (changed.length === 0) return;
    const numbers = new Set(changed.map(({ number }) => number));
    const pods = this.library.pods.filter(({ number }) => !numbers.has(number)).concat(changed);
    this.library = { ...this.library, pods, usedBytes: usedBytesOf(pods) };
  }

  private change<T>(act: () => Promise<T>): Promise<T> {
    const done = this.queue.then(async () => {
      try {
        const result = await act();
        updateRecords(this.source.records, this.library.pods);
        return result;
      } catch (error) {
        this.failure = error;
        throw error;
      } finally {
        this.onChange();
      }
    });
    this.queue = done.catch(() => undefined);
    return done;
  }
}

function updateRecords(records: PodRecords, pods: readonly LibraryPod[]): void {
  const recorded = new Map(records.pods.map((pod) => [pod.number, pod]));
  const kept = pods.filter(({ number }) => pods.length <= MAX_RECORDED_FILES || recorded.has(number));
  for (const { number, file, policy } of kept) {
    const name = recorded.get(number)?.name;
    if (name === undefined || name.includes('/') || name === `pod-${number}`) continue;
    // Earlier pages recorded a file's name as a chosen name, which `heed` never changes. Record an outdated one as a path.
    if (policy === null || name !== (pathOf(file)?.normalize() ?? name))
      records.update(number, {
        name: Buffer.byteLength(name) < MAX_NAME_BYTES ? `/${name}` : `pod-${number}`,
      });
  }
  records.heed(kept);
}
