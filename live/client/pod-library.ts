/** Operations on all of an owner's pods: listing them, with any reason why the list may be incomplete, and deleting them. */
import { expiryOf } from '../../core/schema/location-policy.ts';
import type { PodPolicy } from '../../core/schema/pod-terms.ts';
import {
  transferFiles,
  type BatchFile,
  type BatchOptions,
  type BatchResult,
  type FileOutcome,
} from './file-batch.ts';
import { pathOf } from './file-paths.ts';
import { GatewayRefused, type KnownPod, type PodDeletionState, type PodOwner } from './pod-owner.ts';
import type { PodRecords } from './pod-records.ts';

const LIST = 'list of files';
/** The wait for a certificate while a host is silent. The usual five seconds would add up to hours. */
const SHORT_WAIT_MS = 500;

/** A part that an operation could not complete. */
export type Gap = BatchResult['failed'][number];

export type LibraryPod = KnownPod & BatchFile;

export interface Library {
  /** Includes deleted pods. The path of a pod without a file name is the pod's name. */
  readonly pods: readonly LibraryPod[];
  readonly gaps: readonly Gap[];
}

export interface LibraryDeletion {
  /** The number of pods that this call deleted. */
  readonly deleted: number;
  readonly certificates: readonly (PodDeletionState & { readonly name: string })[];
  readonly gaps: readonly Gap[];
}

export function temporaryGap(path: string, detail: string): Gap {
  const error = new GatewayRefused({
    code: 'INCOMPLETE',
    definite: true,
    retryable: true,
    retryAfterMs: 0,
    detail,
  });
  return { path, error };
}

export function gapsOf({ failed, remaining, stoppedBy }: BatchResult): Gap[] {
  const path = `${remaining.toLocaleString('en')} remaining ${remaining === 1 ? 'file' : 'files'}`;
  return stoppedBy === null ? failed : [{ path, error: stoppedBy }, ...failed];
}

export function hasExpired({ terms }: PodPolicy, nowMs: number): boolean {
  return (expiryOf(terms.policy, terms.sinceWallUs) ?? Infinity) <= nowMs * 1_000;
}

/** Throws GatewayRefused if the cluster has pod hosts, and none of them responds. */
export async function listLibrary(owner: PodOwner, records: PodRecords): Promise<Library> {
  const silent = new Set<string>();
  const erased: number[] = [];
  const known = await owner
    .pods({ onSilence: (host) => silent.add(host), onErased: (number) => erased.push(number) })
    .catch((error: unknown) => {
      if (!(error instanceof GatewayRefused) || error.code !== 'NO_POD_HOST') throw error;
      if (silent.size > 0) throw temporaryGap(LIST, `no answer from ${[...silent].join(', ')}`).error;
      return [];
    });
  const names = new Map(records.pods.map(({ number, name }) => [number, name]));
  const pods = known.map((pod) => {
    const name = names.get(pod.number) ?? `pod-${pod.number}`;
    return { ...pod, path: pathOf(pod.file) || name, sizeBytes: pod.file?.sizeBytes ?? 0 };
  });
  const gaps = [...silent].map((host) =>
    temporaryGap(LIST, `${host} does not answer, and may have more files`),
  );
  const listed = new Set(known.map(({ number }) => number).concat(erased));
  for (const { name, number, policy, isBegun, goneWallUs } of records.pods) {
    if (listed.has(number) || !isBegun || goneWallUs > 0 || hasExpired(policy, owner.nowMs())) continue;
    const detail = 'no host here lists it; if it is in another cluster, use a gateway of that cluster';
    gaps.push({ path: name, error: new Error(detail) });
  }
  return { pods, gaps };
}

/** Deletes the listed pods. It also repeats earlier deletions whose certificates this device has not seen. */
export async function deleteLibrary(
  owner: PodOwner,
  records: PodRecords,
  library: Library,
  options: BatchOptions,
): Promise<LibraryDeletion> {
  const certified = new Set(records.pods.filter((pod) => pod.goneWallUs > 0).map((pod) => pod.number));
  const living = library.pods.filter(({ policy }) => policy !== null);
  const unconfirmed = library.pods.filter(({ number, policy }) => policy === null && !certified.has(number));
  const certificates = new Map<number, LibraryDeletion['certificates'][number]>();
  const awaited = new Set<string>();
  const departed = new Set<string>();
  let deleted = 0;
  let isPending = false;

  async function remove({ number, path, policy }: LibraryPod): Promise<FileOutcome> {
    const state = await owner.remove(number, isPending ? SHORT_WAIT_MS : undefined);
    if (policy !== null) deleted++;
    isPending = !state.isCertified && !state.isQualified;
    if (!isPending) certificates.set(number, { name: path, ...state });
    if (!state.isCertified) for (const host of state.missing) (isPending ? awaited : departed).add(host);
    if (isPending && state.missing.length === 0) awaited.add(state.by);
    return 'replaced';
  }

  const result = await transferFiles([...living, ...unconfirmed], remove, options);
  records.markDeleted(certificates);
  const gaps = [...library.gaps, ...gapsOf(result)];
  for (const host of awaited) gaps.push(temporaryGap(host, 'this host has not confirmed the deletion yet'));
  for (const host of departed)
    gaps.push({ path: host, error: new Error('this host has left the cluster, and may still have copies') });
  const added = gaps.length === 0 ? await findAdded(owner, library) : [];
  return { deleted, certificates: [...certificates.values()], gaps: [...gaps, ...added] };
}

/** Finds pods that another device stored after the listing. The owner has not confirmed their deletion. */
async function findAdded(owner: PodOwner, { pods }: Library): Promise<Gap[]> {
  if (pods.length === 0) return [];
  const listed = new Set(pods.map(({ number }) => number));
  try {
    return (await owner.pods())
      .filter(({ number, policy }) => policy !== null && !listed.has(number))
      .map(({ number, file }) =>
        temporaryGap(pathOf(file) ?? `pod-${number}`, 'it was added during the deletion'),
      );
  } catch (error) {
    return [{ path: LIST, error: error as Error }];
  }
}
