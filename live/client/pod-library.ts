/** Operations on all of an owner's pods: listing them, with any reason why the list may be incomplete, and deleting them. */
import type { PodPolicy } from '../../core/schema/pod-terms.ts';
import {
  transferFiles,
  type BatchFile,
  type BatchOptions,
  type BatchProgress,
  type BatchResult,
  type FileOutcome,
} from './file-batch.ts';
import { foldersOf, pathKeyOf, pathOf } from './file-paths.ts';
import { hasExpired, type ListedPod } from './pod-listing.ts';
import { GatewayRefused, type PodDeletionState, type PodOwner } from './pod-owner.ts';
import type { PodRecords, RecordedPod } from './pod-records.ts';
import type { ListingOptions } from './pod-replicas.ts';
import type { StoredFile } from './pod-responses.ts';
import { counted } from '../../formats/quantity-text.ts';

const LIST = 'list of files';
/** The wait for a certificate while a host is silent. The usual five seconds would add up to hours. */
const SHORT_WAIT_MS = 500;

/** A part that an operation could not complete. */
export type Gap = BatchResult['failed'][number];

export type LibraryPod = ListedPod & BatchFile;

/** A living pod with a file name. */
export type FilePod = LibraryPod & { readonly policy: PodPolicy; readonly file: StoredFile };

export interface Library {
  /** Includes deleted pods. The path of a pod without a file name is the pod's name. */
  readonly pods: readonly LibraryPod[];
  /** One gap for each silent host, and one for each pod that this device knows but no host lists. */
  readonly gaps: readonly (Gap & { readonly number?: number })[];
  readonly silentHosts: readonly string[];
  /** The pods that a host reports as erased by operators. */
  readonly erased: ReadonlySet<number>;
  /** The size of the pods' current versions, counting one replica of each. */
  readonly usedBytes: number;
  /** Present if this is a part of the owner's library. */
  readonly selection?: Selection;
}

export interface Selection {
  /** Each folder includes its subfolders. The empty name selects all pods. */
  readonly folders?: readonly string[];
  readonly numbers?: readonly number[];
}

export interface LibraryDeletion {
  /** The number of pods that this call deleted. */
  readonly deleted: number;
  readonly certificates: readonly (PodDeletionState & { readonly name: string })[];
  readonly gaps: readonly Gap[];
  /** The hosts that left the cluster without confirming. They are not gaps, because a qualified certificate is final. */
  readonly formerHosts: readonly string[];
}

export function temporaryGap(path: string, detail: string): Gap {
  return { path, error: GatewayRefused.temporarily('INCOMPLETE', detail) };
}

export function gapsOf({ failed, remaining, stoppedBy }: BatchResult, noun = 'remaining file'): Gap[] {
  const path = counted(remaining, noun);
  return stoppedBy === null ? failed : [{ path, error: stoppedBy }, ...failed];
}

/** Throws GatewayRefused if the cluster has pod hosts, and none of them responds. */
export async function listLibrary(
  owner: PodOwner,
  records: PodRecords,
  options: Pick<ListingOptions, 'onListed' | 'only'> = {},
): Promise<Library> {
  const silent = new Set<string>();
  const erased = new Set<number>();
  const known = await owner
    .list({ ...options, onSilence: (host) => silent.add(host), onErased: (number) => erased.add(number) })
    .catch((error: unknown) => {
      if (!(error instanceof GatewayRefused) || error.code !== 'NO_POD_HOST') throw error;
      if (silent.size > 0) throw temporaryGap(LIST, `no answer from ${[...silent].join(', ')}`).error;
      return [];
    });
  const names = new Map(records.pods.map((pod) => [pod.number, records.nameOf(pod)]));
  const pods = known.map((pod) => {
    const name = names.get(pod.number) ?? `pod-${pod.number}`;
    return { ...pod, path: pathOf(pod.file) || name, sizeBytes: pod.versions.at(-1)?.sizeBytes ?? 0 };
  });
  const gaps: Library['gaps'][number][] = [...silent].map((host) =>
    temporaryGap(LIST, `${host} does not answer, and may have more files`),
  );
  const listed = new Set(known.map(({ number }) => number).concat([...erased]));
  for (const { number, policy, isBegun, goneWallUs } of records.pods) {
    if (options.only !== undefined && number !== options.only) continue;
    if (listed.has(number) || !isBegun || goneWallUs > 0 || hasExpired(policy, owner.nowMs())) continue;
    gaps.push({ number, ...unlistedGap(names.get(number)!, [...silent]) });
  }
  return { pods, gaps, silentHosts: [...silent], erased, usedBytes: usedBytesOf(pods) };
}

function unlistedGap(path: string, silentHosts: readonly string[]): Gap {
  if (silentHosts.length > 0)
    return temporaryGap(path, `no answering host lists it; it may be on ${silentHosts.join(' or ')}`);
  const detail = 'no host here lists it; if it is in another cluster, use a gateway of that cluster';
  return { path, error: new Error(detail) };
}

/**
 * Returns the gaps of a download: those of the listing, and each empty pod that this device has known with contents.
 * The latter are not in `Library.gaps`, because they do not make a list or a deletion incomplete.
 */
export function findDownloadGaps({ pods, gaps }: Library, records: PodRecords): Library['gaps'] {
  const written = new Set(records.pods.filter(hadContents).map(({ number }) => number));
  const detail = 'no host has its contents; upload it again, or delete it';
  const lost = pods
    .filter(({ number, state }) => state === 'empty' && written.has(number))
    .map(({ number, path }) => ({ number, path, error: new Error(detail) }));
  return [...gaps, ...lost];
}

/** A path comes only from a stored version. A record loses its path once the file is stored in another pod. */
function hadContents({ name, number, vector }: RecordedPod): boolean {
  return name.includes('/') || (vector.length > 0 && name !== `pod-${number}`);
}

export function usedBytesOf(pods: readonly ListedPod[]): number {
  const versions = pods.flatMap((pod) => pod.versions);
  return versions.reduce((sum, { sizeBytes }) => sum + sizeBytes, 0);
}

export function countLiving({ pods }: Library): number {
  return pods.filter(({ policy }) => policy !== null).length;
}

/** Groups the pods that have a file name by `pathKeyOf`. Nodes cannot read paths, so they cannot keep them unique. */
export function groupByPath(pods: readonly LibraryPod[]): Map<string, FilePod[]> {
  const groups = new Map<string, FilePod[]>();
  for (const pod of pods.filter(isFile)) {
    const key = pathKeyOf(pathOf(pod.file)!);
    if (!groups.has(key)) groups.set(key, []);
    groups.get(key)!.push(pod);
  }
  return groups;
}

function isFile(pod: LibraryPod): pod is FilePod {
  return pod.policy !== null && pod.state !== 'expired' && pod.file?.name !== undefined;
}

/** Returns a part of a library, with the gaps that may affect it. */
export function selectFrom(library: Library, selection: Selection): Library {
  const isSelected = matcherOf(selection);
  const pods = library.pods.filter(({ number, path }) => isSelected(number, path));
  const gaps = library.gaps.filter(({ number, path }) => number === undefined || isSelected(number, path));
  return { ...library, pods, gaps, usedBytes: usedBytesOf(pods), selection };
}

function matcherOf({ folders = [], numbers = [] }: Selection): (number: number, path: string) => boolean {
  const keys = new Set(folders.map(pathKeyOf));
  const chosen = new Set(numbers);
  return (number, path) => chosen.has(number) || foldersOf(path).some((folder) => keys.has(folder));
}

/**
 * Deletes the listed pods. It also repeats earlier deletions whose certificates this device has not seen, and those
 * with qualified certificates, because the records do not name the former hosts.
 */
export async function deleteLibrary(
  owner: PodOwner,
  records: PodRecords,
  library: Library,
  { force = false, ...options }: BatchOptions & { readonly force?: boolean },
): Promise<LibraryDeletion> {
  const certified = new Set(
    records.pods.filter((pod) => pod.goneWallUs > 0 && !pod.isQualified).map((pod) => pod.number),
  );
  const living = library.pods.filter(({ policy }) => policy !== null);
  const unconfirmed = library.pods.filter(({ number, policy }) => policy === null && !certified.has(number));
  const certificates = new Map<number, LibraryDeletion['certificates'][number]>();
  const awaited = new Set<string>();
  const departed = new Set<string>();
  let deleted = 0;
  let isPending = false;
  /** True if every current host has confirmed the last deletion, which shows that enough of them answer. */
  let haveAllAnswered = false;

  async function remove({ number, path, policy }: LibraryPod): Promise<FileOutcome> {
    const state = await owner.remove(number, isPending ? SHORT_WAIT_MS : undefined, {
      force: force || haveAllAnswered,
    });
    if (policy !== null) deleted++;
    isPending = !state.isCertified && !state.isQualified;
    haveAllAnswered = !isPending;
    if (!isPending) certificates.set(number, { name: path, ...state });
    if (!state.isCertified) for (const host of state.missing) (isPending ? awaited : departed).add(host);
    if (isPending && state.missing.length === 0) awaited.add(state.by);
    return 'replaced';
  }

  const result = await transferFiles(living, remove, options);
  const gaps = [...library.gaps, ...gapsOf(result)];
  // These files are already gone, so they are counted separately.
  if (result.stoppedBy === null) {
    const onProgress = (progress: BatchProgress): void =>
      options.onProgress({ ...progress, noun: 'earlier deletion' });
    const repeated = await transferFiles(unconfirmed, remove, { ...options, onProgress });
    gaps.push(...gapsOf(repeated, 'unconfirmed earlier deletion'));
  }
  records.markDeleted(certificates);
  for (const host of awaited) gaps.push(temporaryGap(host, 'this host has not confirmed the deletion yet'));
  const added = gaps.length === 0 ? await findAdded(owner, records, library) : [];
  return {
    deleted,
    certificates: [...certificates.values()],
    gaps: [...gaps, ...added],
    formerHosts: [...departed].sort(),
  };
}

/** Finds pods that another device stored after the listing. The owner has not confirmed their deletion. */
async function findAdded(owner: PodOwner, records: PodRecords, library: Library): Promise<Gap[]> {
  const { folders = [] } = library.selection ?? { folders: [''] };
  if (library.pods.length === 0 || folders.length === 0) return [];
  const listed = new Set(library.pods.map(({ number }) => number));
  try {
    const { pods, gaps } = selectFrom(await listLibrary(owner, records), { folders });
    const added = pods.filter(({ number, policy }) => policy !== null && !listed.has(number));
    return [...gaps, ...added.map(({ path }) => temporaryGap(path, 'it was added during the deletion'))];
  } catch (error) {
    return [{ path: LIST, error: error as Error }];
  }
}
