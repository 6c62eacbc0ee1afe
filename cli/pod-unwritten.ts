/** A host without a copy of a pod sends its owner on to another. Where no host has one, asking again is in vain. */
import { GatewayRefused, type PodOwner } from '../live/client/pod-owner.ts';
import type { PodRecords } from '../live/client/pod-records.ts';

/** Whether every pod host has answered, and none has a version of it. */
async function isUnwritten(owner: PodOwner, number: number): Promise<boolean> {
  const places = await owner.where(number).catch(() => []);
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
  if (pod === undefined || !(await isUnwritten(owner, pod.number))) return;
  const way = verb === 'withdraw' ? '. Grants still hold: write something harmless, and withdraw then' : '';
  error.message = `no pod host has contents of ${pod.name}${way}`;
}

/** Warns that a grant was signed without the consent log, and says why that could not be read. */
export async function warnOfGrant(owner: PodOwner, number: number, name: string): Promise<void> {
  console.error(
    (await isUnwritten(owner, number))
      ? `${name} has no contents yet: until it has, this grant cannot be withdrawn`
      : `no pod host has answered: if you have ever withdrawn ${name}, this grant does not hold`,
  );
}
