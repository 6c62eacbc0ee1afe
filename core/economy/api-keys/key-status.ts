import { recordsOf, subscriptionOf } from '../ledger/accounts.ts';
import type { Node } from '../../feature/node.ts';
import type { Peer } from '../../kernel/peers.ts';
import { SECOND_US, type Now } from '../../kernel/time.ts';
import { isStarted } from '../../membership/members.ts';
import { isOperatorInOffice } from '../../trust/authority.ts';
import { otherHostsOf } from './hosts.ts';
import type { ApiKeys, Entry, KeyRecord } from './state.ts';
import { formsMajority } from '../../majority/counting.ts';
import { isKeyVoid } from '../../schema/config.ts';
import { isRevokedByOperators } from '../ledger/standing.ts';

/** The longest time for which a gateway accepts a key after its revocation was confirmed. */
export const KEY_LEASE_US = 30 * SECOND_US;

/** The longest time for which a request waits for other key hosts to reply. */
export const SYNC_WAIT_US = 2 * SECOND_US;

/** `unverified` means that the gateway cannot rule out a revocation. */
export type KeyStatus =
  | 'active'
  | 'unknown'
  | 'revoked'
  | 'expired'
  | 'no-account'
  | 'used-up'
  | 'unverified';

export function apiKeysIn({ features }: Node): ApiKeys | null {
  return features['api-keys'];
}

export function spentTokensOf({ spent }: KeyRecord): number {
  return spent.reduce((sum, { tokens }) => sum + tokens, 0);
}

export function mayOwnKeys(node: Node, owner: Peer, wallUs: number): boolean {
  return subscriptionOf(node, owner, wallUs) !== null || isOperatorInOffice(node.config, owner);
}

export function keyStatusOf(node: Node, now: Now, id: string): KeyStatus {
  const keys = apiKeysIn(node);
  const entry = keys?.entries.get(id);
  if (keys === null || entry === undefined) return 'unknown';
  const { owner, untilWallUs, quotaTokens } = entry.grant;
  if (entry.revocation !== null || isKeyVoid(node.config, entry.grant.issuedWallUs)) return 'revoked';
  if (now.wallUs >= untilWallUs) return 'expired';
  if (!mayOwnKeys(node, owner, now.wallUs)) return 'no-account';
  if (isRevokedByOperators(recordsOf(node), id, entry.grant, now.wallUs)) return 'revoked';
  if (quotaTokens !== null && spentTokensOf(entry) >= quotaTokens) return 'used-up';
  return hasLease(node, now, keys, entry) ? 'active' : 'unverified';
}

/** Returns true if this node knows every key whose creation was confirmed before the monotonic time `sinceUs`. */
export function hasKeysUpTo(node: Node, sinceUs: number): boolean {
  const keys = apiKeysIn(node);
  if (keys === null) return node.config.keyHosts?.every((host) => host === node.self) === true;
  const sources = otherHostsOf(node, keys).filter((host) => hasSyncedSince(keys, host, sinceUs));
  return formsMajority(node, keys.majority, [node.self, ...sources]);
}

export function hasSyncedSince({ links }: ApiKeys, host: Peer, sinceUs: number): boolean {
  return (links.get(host)?.synced?.askedUs ?? -1) >= sinceUs;
}

/** Counts the keys that this node refuses because it may have lost their revocations with an earlier disk. */
export function countKeysBeforeDisk(node: Node, now: Now): number {
  const keys = apiKeysIn(node);
  if (keys === null) return 0;
  return [...keys.entries].filter(
    ([id, { grant }]) =>
      grant.issuedWallUs < keys.horizonWallUs && keyStatusOf(node, now, id) === 'unverified',
  ).length;
}

/**
 * Returns true if a majority of key hosts, counting this node, have sent it all their changes within the lease time. A
 * revocation is confirmed once a majority has stored it. Majorities overlap, so the node then knows every revocation
 * confirmed before the lease began. A host does not count if the key predates the host's `horizonWallUs`.
 */
function hasLease(node: Node, now: Now, keys: ApiKeys, { grant: { issuedWallUs } }: Entry): boolean {
  if (!isStarted(node)) return false;
  const witnesses = otherHostsOf(node, keys).filter((host) => {
    const synced = keys.links.get(host)?.synced ?? null;
    return (
      synced !== null && now.monoUs < synced.askedUs + KEY_LEASE_US && synced.horizonWallUs <= issuedWallUs
    );
  });
  if (keys.horizonWallUs <= issuedWallUs) witnesses.push(node.self);
  return formsMajority(node, keys.majority, witnesses);
}
