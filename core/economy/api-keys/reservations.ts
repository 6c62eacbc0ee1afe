/**
 * Counts running requests against an API key's quota.
 *
 * A gateway first reserves the most tokens that a request can use, then pulls the other gateways' counts and
 * reservations, and only then decides. Of any two requests, the later reservation therefore sees the earlier one, or
 * the tokens that replaced it. A request starts only if all those leave some of the quota, so the key exceeds its quota
 * by less than one request. Two gateways may see each other's reservations and both withdraw, so they retry after a
 * random delay.
 */
import type { Node } from '../../feature/node.ts';
import type { Envelope } from '../../kernel/envelope.ts';
import type { Peer } from '../../kernel/peers.ts';
import { integer, record, type Of } from '../../kernel/shape.ts';
import type { Now } from '../../kernel/time.ts';
import { liveMembersOf } from '../../membership/members.ts';
import { MAX_STREAM_US } from '../../schema/request-spec.ts';
import { keyId } from './documents.ts';
import { otherHostsOf } from './hosts.ts';
import { apiKeysIn, hasSyncedSince, KEY_LEASE_US, spentTokensOf, SYNC_WAIT_US } from './key-status.ts';
import { pull } from './replication.ts';
import type { ApiKeys, KeysStep } from './state.ts';

/** The sender chooses the number `n`. Zero tokens end the reservation. */
export const reserveShape = record({ id: keyId, n: integer, tokens: integer });
export type KeyReserve = Readonly<Of<typeof reserveShape>>;

export function onReserve(step: KeysStep, { id, n, tokens }: KeyReserve, { from }: Envelope): void {
  const { node, now, state: keys } = step;
  if (keys === null || node.gateway === null || keys.entries.get(id)?.grant.owner !== from) return;
  if (tokens === 0) keys.reservations.delete(n);
  else if (!keys.reservations.has(n)) {
    keys.reservations.set(n, { id, tokens, sinceUs: now.monoUs });
    for (const gateway of otherGatewaysOf(node, keys)) pull(step, keys, gateway);
  }
}

/** Drops the reservations that have outlasted the longest request. An overloaded node can lose the message that ends one. */
export function expireReservations({ node, now }: KeysStep, { reservations }: ApiKeys): void {
  const longestUs = SYNC_WAIT_US + node.config.parameters.maxDeadlineUs + MAX_STREAM_US;
  for (const [n, { sinceUs }] of reservations) if (now.monoUs > sinceUs + longestUs) reservations.delete(n);
}

/**
 * Decides whether the request of a reservation may start. `pending` means that the reservation or another gateway's
 * reply has yet to arrive. A gateway that does not reply in time counts with the figures that it last reported.
 */
export function judgeReservation(node: Node, now: Now, n: number): 'granted' | 'refused' | 'pending' {
  const keys = apiKeysIn(node);
  const reservation = keys?.reservations.get(n);
  if (keys === null || reservation === undefined) return 'pending';
  const { id, sinceUs } = reservation;
  const hasReplied = (gateway: Peer): boolean => hasSyncedSince(keys, gateway, sinceUs);
  if (now.monoUs < sinceUs + SYNC_WAIT_US && !otherGatewaysOf(node, keys).every(hasReplied)) return 'pending';
  return hasQuotaLeft(node, now, id, n) ? 'granted' : 'refused';
}

/** Returns true if the known counts and reservations leave some quota. Of this gateway's, only those made before `n` count. */
export function hasQuotaLeft(node: Node, now: Now, id: string, n?: number): boolean {
  const keys = apiKeysIn(node);
  const entry = keys?.entries.get(id);
  if (keys === null || entry === undefined) return false;
  const end = n === undefined ? Infinity : [...keys.reservations.keys()].indexOf(n);
  const reserved = [
    ...[...keys.reservations.values()].slice(0, end),
    ...[...keys.links.values()].flatMap(({ synced }) =>
      synced !== null && now.monoUs < synced.askedUs + KEY_LEASE_US ? synced.reserved : [],
    ),
  ];
  const tokens = reserved.reduce((sum, one) => sum + (one.id === id ? one.tokens : 0), spentTokensOf(entry));
  return tokens < (entry.grant.quotaTokens ?? Infinity);
}

function otherGatewaysOf(node: Node, keys: ApiKeys): Peer[] {
  const gateways = liveMembersOf(node, 'gateway');
  return otherHostsOf(node, keys).filter((host) => gateways.includes(host));
}
