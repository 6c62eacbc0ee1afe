/** A host without a copy of a pod sends its owner on to another. Where no host has one, asking again is in vain. */
import { GatewayRefused, type PodOwner, type PodPlace } from '../../../live/client/pod-owner.ts';
import type { PodRecords } from '../../../live/client/pod-records.ts';
import { checkIsHere } from '../owner.ts';

function placesOf(owner: PodOwner, number: number): Promise<PodPlace[]> {
  return owner.where(number).catch(() => []);
}

/** Whether every pod host has answered, and none has a version of it. */
function isUnwritten(places: readonly PodPlace[]): boolean {
  return places.length > 0 && places.every(({ isSilent, sizes }) => !isSilent && sizes.length === 0);
}

/** Rewrites the message of a refusal if its cause is that no host has contents of the pod. */
export async function explainUnwritten(
  error: unknown,
  owner: PodOwner,
  records: PodRecords,
  verb: string,
  name: unknown,
): Promise<void> {
  if (!(error instanceof GatewayRefused) || error.code !== 'NO_CAPABLE_NODE') return;
  if (!['read', 'history', 'log', 'export', 'withdraw'].includes(verb)) return;
  const pod = records.living(String(name));
  if (pod === undefined) return;
  const places = await placesOf(owner, pod.number);
  checkIsHere(pod, places);
  if (!isUnwritten(places)) return;
  const way = verb === 'withdraw' ? '. Grants still hold: write something harmless, and withdraw then' : '';
  error.message = `no pod host has contents of ${pod.name}${way}`;
}

/** Warns of a grant that is worth nothing, or was signed without the consent log (`isTold` false), and says why. */
export async function warnOfGrant(
  owner: PodOwner,
  number: number,
  name: string,
  isTold: boolean,
): Promise<void> {
  const places = await placesOf(owner, number);
  if (places.some(({ isDeleted }) => isDeleted))
    console.error(`${name} has been deleted: there is nothing to read`);
  else if (!isTold)
    console.error(
      isUnwritten(places)
        ? `${name} has no contents yet: until it has, this grant cannot be withdrawn`
        : `no pod host has answered: if you have ever withdrawn ${name}, this grant does not hold`,
    );
}
