/** Explains errors for pods that were never written, or have lost every replica. Each host redirects to another host, so retrying cannot help. */
import { GatewayRefused, type PodOwner, type ReplicaState } from '../../../live/client/pod-owner.ts';
import type { PodRecords } from '../../../live/client/pod-records.ts';
import { checkPodIsKnown } from '../../connection/owner.ts';

function placesOf(owner: PodOwner, number: number): Promise<ReplicaState[]> {
  return owner.where(number).catch(() => []);
}

/** Returns true if every pod host answered and none has a version of the pod. */
function isUnwritten(places: readonly ReplicaState[]): boolean {
  return places.length > 0 && places.every(({ isSilent, sizes }) => !isSilent && sizes.length === 0);
}

/** Rewrites an error's message and advice if its cause is that no host has any data for the pod. */
export async function explainEmptyPod(
  error: unknown,
  owner: PodOwner,
  records: PodRecords,
  verb: string,
  name: unknown,
): Promise<void> {
  if (!(error instanceof GatewayRefused) || error.code !== 'NO_CAPABLE_NODE') return;
  if (!['read', 'history', 'log', 'export', 'unshare'].includes(verb)) return;
  const pod = records.living(String(name));
  if (pod === undefined) return;
  const places = await placesOf(owner, pod.number);
  checkPodIsKnown(pod, places);
  if (!isUnwritten(places)) return;
  error.message = `no pod host has contents of ${pod.name}`;
  error.advice =
    'Every pod host answered, so a retry helps only if an upload is still running. Either the pod was never written, or its replicas were on hosts that are gone. Write it again, or ask your operator.';
}

/** Warns if the pod is deleted, or if the grant was signed without reading the consent log (`isReported` is false). */
export async function warnOfGrant(
  owner: PodOwner,
  number: number,
  name: string,
  isReported: boolean,
): Promise<void> {
  const places = await placesOf(owner, number);
  if (places.some(({ isDeleted }) => isDeleted))
    console.error(`${name} has been deleted, so there is nothing to read`);
  else if (!isReported)
    console.error(
      `${isUnwritten(places) ? `${name} has no contents yet` : 'no pod host answered'}; this grant will not work if you have ever run pod unshare on ${name}`,
    );
}
