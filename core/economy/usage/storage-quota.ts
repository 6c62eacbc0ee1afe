import type { Node } from '../../feature/node.ts';
import type { Peer } from '../../kernel/peers.ts';
import type { Now } from '../../kernel/time.ts';
import type { Quota } from '../../pods/node.ts';
import { subscriptionOf, tariffAt } from '../ledger/accounts.ts';
import { because, type Reason } from '../../wording/reason.ts';

/**
 * Returns why an owner may not add this many bytes or pods on this host, or null. Identities are free to create, so
 * under a tariff all owners without an account share one quota of space and pods (R2-5). A pod may always shrink.
 */
export function findAccountError(
  node: Node,
  now: Now,
  owner: Peer,
  added: number,
  { most, usedBy }: Quota = spaceOf(node),
): Reason | null {
  const hasAccount = (peer: Peer): boolean => subscriptionOf(node, peer, now.wallUs) !== null;
  if (added <= 0 || tariffAt(node, now.wallUs) === null || hasAccount(owner)) return null;
  let used = added;
  for (const holder of node.pods!.recordsByOwner.keys()) if (!hasAccount(holder)) used += usedBy(holder);
  const isFull = used > Math.floor((most * node.config.parameters.strangerStoragePpm) / 1_000_000);
  return isFull ? because('guest-storage-full') : null;
}

function spaceOf({ config, pods }: Node): Quota {
  return {
    most: config.manifest.podStorage!.availableBytes,
    usedBy: (owner) => pods!.bytesByOwner.get(owner) ?? 0,
  };
}
