/** Checks a listed file before a transfer relies on it. */
import { countContents, type FileState, type ListedPod } from './pod-listing.ts';
import { GatewayRefused, type PodOwner } from './pod-owner.ts';
import { isKeyMissing } from './pod-reader.ts';
import type { OpenVersion, TransferOptions } from './pod-responses.ts';

/** The time without progress after which a download asks the hosts about damage. */
const STALL_MS = 3_000;
const REMEDY = 'if you have the file, upload it again';

/** Throws if no host can send the file. A download would wait a minute for its repair. */
export function requireReadable({ state }: ListedPod): void {
  if (state === 'damaged') throw damageError();
  if (state === 'unreadable')
    throw GatewayRefused.temporarily('UNREADABLE', `no reachable host has its key; ${REMEDY}`);
}

/** Waiting helps only if a host is silent, which the listing reports as a gap of its own. */
function damageError(): GatewayRefused {
  return GatewayRefused.definitely('UNREADABLE', `every reachable replica is damaged; ${REMEDY}`);
}

/** Runs a download, and ends it if it stalls because the hosts have only now found every replica damaged. */
export async function watchForDamage<T>(
  owner: PodOwner,
  number: number,
  { signal, onProgress }: TransferOptions,
  download: (options: TransferOptions) => Promise<T>,
): Promise<T> {
  signal?.throwIfAborted();
  const stopper = new AbortController();
  const cancel = (): void => stopper.abort(signal?.reason);
  signal?.addEventListener('abort', cancel);
  let isStalled = true;
  const check = async (): Promise<void> => {
    const wasStalled = isStalled;
    isStalled = true;
    // The download itself reports an unreachable gateway.
    if (wasStalled && (await isBeyondRepair(owner, number).catch(() => false)) && isStalled)
      stopper.abort(damageError());
  };
  const timer = setInterval(() => void check(), STALL_MS);
  try {
    return await download({
      signal: stopper.signal,
      onProgress(progress) {
        isStalled = false;
        onProgress?.(progress);
      },
    });
  } finally {
    clearInterval(timer);
    signal?.removeEventListener('abort', cancel);
  }
}

async function isBeyondRepair(owner: PodOwner, number: number): Promise<boolean> {
  const places = await owner.where(number);
  return (
    places.some(({ isDamaged }) => isDamaged) &&
    places.every(({ isSilent, isDamaged, sizes }) => !isSilent && (isDamaged || sizes.length === 0))
  );
}

/** Reads an `unchecked` pod to determine its state. Any other pod is returned without a request. */
export async function checkFile<Pod extends ListedPod>(owner: PodOwner, pod: Pod): Promise<Pod> {
  if (pod.state !== 'unchecked') return pod;
  const found = await owner.open(pod.number);
  const versions = found.versions
    .map(({ wallUs, content, file }) => ({ wallUs, sizeBytes: content.sizeBytes, file }))
    .sort((one, other) => one.wallUs - other.wallUs);
  const holders = (await owner.where(pod.number)).filter(({ sizes }) => sizes.length > 0);
  // An intact replica with other hashes may be outdated, so it does not make up for a damaged one.
  const intact = new Set(holders.flatMap(({ isDamaged, hashes }) => (isDamaged ? [] : hashes)));
  let state: FileState = countContents(versions) > 1 ? 'concurrent' : 'stored';
  if (holders.some(({ hashes }) => hashes.some((hash) => !intact.has(hash)))) state = 'damaged';
  else if (!(await haveKeys(found.versions))) state = 'unreadable';
  else if (found.mayBeStale || holders.length === 0) state = 'unconfirmed';
  return { ...pod, state, versions, vector: found.vector };
}

/** All chunks of a version have the same key, so the first one decides. */
async function haveKeys(versions: readonly OpenVersion[]): Promise<boolean> {
  try {
    for (const version of versions) {
      const pieces = version.download();
      await pieces.next();
      await pieces.return(undefined);
    }
    return true;
  } catch (error) {
    if (isKeyMissing(error)) return false;
    throw error;
  }
}
