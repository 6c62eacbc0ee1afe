/** Checks a listed file before a transfer relies on it. */
import { countContents, type FileState, type ListedPod } from './pod-listing.ts';
import { GatewayRefused, type PodOwner } from './pod-owner.ts';
import { isKeyMissing } from './pod-reader.ts';
import type { OpenVersion } from './pod-responses.ts';

/** Throws if no host can send the file. A download would wait a minute for its repair. */
export function requireReadable({ state }: ListedPod): void {
  if (state !== 'damaged' && state !== 'unreadable') return;
  const cause = state === 'damaged' ? 'every reachable replica is damaged' : 'no reachable host has its key';
  throw GatewayRefused.temporarily('UNREADABLE', `${cause}; if you have the file, upload it again`);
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
