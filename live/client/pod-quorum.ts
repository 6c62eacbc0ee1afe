/**
 * Keeps a deletion from erasing a write that succeeded after it.
 *
 * A deletion beats every write to its pod (R6.1-6), also one at a host that has not heard of it yet. The client therefore
 * sends a deletion only while more than half of the pod hosts answer, and confirms a write only if at least half of them
 * know of no deletion. The two sets overlap. The stricter rule falls on deletions, because their certificates wait for
 * every host anyway, and either of two hosts can then accept writes alone.
 *
 * The rule does not cover a forced deletion, or one whose hosts fail before they have passed it on.
 */
import { GatewayRefused } from './gateway-calls.ts';
import type { PodReplicas } from './pod-replicas.ts';
import type { PodWriteResult, ReplicaState } from './pod-responses.ts';

export const TOO_FEW_HOSTS = 'TOO_FEW_HOSTS';
/** A write that is not fragile is on two hosts, and a host that knows of a deletion accepts no replica. */
const SAFE_WRITE_HOSTS = 2;

/** A write that is stored, but that a deletion at the silent hosts would erase. Repeating it is safe. */
export class UnconfirmedWrite extends GatewayRefused {
  readonly result: PodWriteResult;

  constructor(result: PodWriteResult, cause: string) {
    const detail = `the write is stored, but not confirmed: ${cause}. Keep your own copy, and repeat the write later`;
    super({ code: 'UNCONFIRMED', definite: false, retryable: true, retryAfterMs: 0, detail });
    this.result = result;
  }
}

/** Throws unless more than half of the hosts answer, or the pod is deleted already. */
export async function checkDeletionQuorum(replicas: PodReplicas, pod: string): Promise<void> {
  const isEnough = (places: readonly ReplicaState[]): boolean =>
    places.some(({ isDeleted }) => isDeleted) || 2 * silentHostsOf(places).length < places.length;
  const places = await askHosts(replicas, pod, isEnough);
  if (places.length === 0 || isEnough(places)) return;
  throw GatewayRefused.temporarily(
    TOO_FEW_HOSTS,
    `the deletion was not sent, because it needs more than half of the pod hosts; no answer from ${silentHostsOf(places).join(', ')}`,
  );
}

/** Throws unless at least half of the hosts know of no deletion of the written pod. */
export async function checkWriteQuorum(
  replicas: PodReplicas,
  pod: string,
  result: PodWriteResult,
): Promise<void> {
  const holders = result.isFragile ? 1 : SAFE_WRITE_HOSTS;
  const isEnough = (places: readonly ReplicaState[]): boolean =>
    2 * Math.max(holders, places.length - silentHostsOf(places).length) >= places.length;
  let places: ReplicaState[];
  try {
    // After a fragile write, any further host may be cut off from the primary and have the deletion.
    const coveredHosts = result.isFragile ? 1 : 2 * SAFE_WRITE_HOSTS;
    if ((await replicas.countHosts()) <= coveredHosts) return;
    places = await askHosts(replicas, pod, isEnough);
  } catch (error) {
    if (!(error instanceof GatewayRefused)) throw error;
    throw new UnconfirmedWrite(result, error.message);
  }
  if (places.some(({ isDeleted }) => isDeleted))
    throw GatewayRefused.definitely('DELETED', 'the pod has been deleted, so this write is not kept');
  if (isEnough(places)) return;
  const silent = silentHostsOf(places).join(', ');
  throw new UnconfirmedWrite(result, `${silent} did not answer, and may know of a deletion`);
}

/** A dead host costs a timeout, so it is asked only if the others are not enough. It may just have returned. */
async function askHosts(
  replicas: PodReplicas,
  pod: string,
  isEnough: (places: readonly ReplicaState[]) => boolean,
): Promise<ReplicaState[]> {
  const places = await replicas.of(pod, ({ isAlive }) => isAlive);
  return isEnough(places) ? places : replicas.of(pod);
}

function silentHostsOf(places: readonly ReplicaState[]): string[] {
  return places.filter(({ isSilent }) => isSilent).map(({ host }) => host);
}
