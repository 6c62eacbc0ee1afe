import type { Node } from '../../feature/node.ts';
import type { Peer } from '../../kernel/peers.ts';
import type { Now } from '../../kernel/time.ts';
import { subscriptionOf, tariffAt } from '../ledger/accounts.ts';
import { because, type Reason } from '../../wording/reason.ts';

/**
 * Returns why an owner may not add this many bytes and pods on this host, or null. Identities are free to create, so
 * under a tariff all owners without an account share one quota of space and pods (R2-5). A pod may always shrink.
 */
export function findAccountFault(
  node: Node,
  now: Now,
  owner: Peer,
  bytes: number,
  pods: number,
): Reason | null {
  const hasAccount = (peer: Peer): boolean => subscriptionOf(node, peer, now.wallUs) !== null;
  if ((bytes <= 0 && pods === 0) || tariffAt(node, now.wallUs) === null || hasAccount(owner)) return null;
  let usedBytes = bytes;
  let usedPods = pods;
  for (const { law, usedBytes: podBytes } of node.pods!.entries.values()) {
    // A deleted pod leaves a tombstone, which counts against `maxPods` too.
    const holder = law.policy?.terms.owner ?? law.deletion?.owner;
    // After a disk fault, the owner is unknown until another host supplies the policy.
    if (holder === undefined || hasAccount(holder)) continue;
    usedBytes += podBytes;
    usedPods++;
  }
  const { manifest, parameters } = node.config;
  const shareOf = (all: number): number => Math.floor((all * parameters.strangerStoragePpm) / 1_000_000);
  const isFull =
    (bytes > 0 && usedBytes > shareOf(manifest.podStorage!.availableBytes)) ||
    (pods > 0 && usedPods > shareOf(parameters.maxPods));
  return isFull ? because('guest-storage-full') : null;
}
