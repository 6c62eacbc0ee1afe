import type { Peer } from '../kernel/peers.ts';
import { drawBelow } from '../kernel/rng.ts';
import { log2Ceiling } from '../kernel/logarithm.ts';
import { NEVER_US, type Now } from '../kernel/time.ts';
import type { Envelope, Outbox } from '../kernel/envelope.ts';
import { FIND_MEMBERS, MEMBERS } from '../schema/kinds.ts';
import { MAX_ROWS, type FindMembers, type Members } from './member-messages.ts';
import type { Node } from './node.ts';
import { countRefusal, REFUSAL_FORGED, REFUSAL_MISPLACED, REFUSAL_STRANGER } from '../base/refusals.ts';
import { rememberMembers } from './incarnation.ts';
import { ALIVE, DEAD, LEFT, type Member } from './member.ts';
import { hearOf } from './transitions.ts';
import { hasRoom, memberAt, ownMember, sayerOf } from './updates.ts';
import type { Membership } from './membership-state.ts';
import { drawMembers } from './members.ts';
import { isDoubted } from './probe.ts';
import { send } from '../base/send.ts';

/** Up to so many members tables are compared at the basic rate; with more, ever more rarely. */
const UNSCALED_LOG2 = 5;

/** How many times the basic interval lies between two comparisons: ⌈log2 N − 5⌉ + 1 above 32 members (R5.2-2). */
export function pushPullScale(members: number): number {
  return Math.max(0, log2Ceiling(members) - UNSCALED_LOG2) + 1;
}

/** So long before an admission runs out others are asked whether it was renewed. */
const LAST_CALL_US = 5_000_000;

/** How many are asked at once by a node that knows nobody. */
const JOIN_ASKS = 3;
/** The time between two attempts doubles so often. */
const MOST_DOUBLINGS = 3;

/** Asks some of those whom the node was told of, or knew before, for the members of the cluster. */
export function joinCluster(node: Node, membership: Membership, now: Now, out: Outbox): void {
  const known = acquaintancesOf(node);
  const { joinUs } = node.config.parameters;
  if (known.length === 0) {
    membership.nextSyncUs = NEVER_US;
    return;
  }
  const first =
    membership.joinTries === 0 ? drawBelow(node.random, known.length) : membership.joinTries * JOIN_ASKS;
  for (let i = 0; i < Math.min(JOIN_ASKS, known.length); i++) {
    askMembers(node, membership, out, known[(first + i) % known.length]);
  }
  membership.nextSyncUs = now.monoUs + joinUs * 2 ** Math.min(membership.joinTries, MOST_DOUBLINGS);
  membership.joinTries++;
}

/** Those whom it was told of, and those whom it knew when it was last up. */
export function acquaintancesOf(node: Node): Peer[] {
  const peers: Peer[] = [];
  for (const { peer } of node.config.seeds) if (peer !== null && peer !== node.self) peers.push(peer);
  for (const { peer } of node.known) if (peer !== null && !peers.includes(peer)) peers.push(peer);
  return peers;
}

export function onPushPullAlarm(node: Node, membership: Membership, now: Now, out: Outbox): void {
  if (now.monoUs < membership.nextSyncUs) return;
  if (membership.table.liveCount < 2) {
    joinCluster(node, membership, now, out);
    return;
  }
  membership.joinTries = 0;
  const { queue, table } = membership;
  const { syncUs } = node.config.parameters;
  const usualUs = syncUs * pushPullScale(table.liveCount);
  const restUs = queue.restUs === 0 ? usualUs : Math.min(queue.restUs, usualUs);
  queue.restUs = 2 * restUs < usualUs ? 2 * restUs : 0;
  // Before an admission runs out tables are compared once more: gossip may have missed that it was renewed.
  const lastCallUs = table.nextExpiryWallUs - LAST_CALL_US - now.wallUs;
  membership.nextSyncUs = now.monoUs + (lastCallUs > 0 ? Math.min(restUs, lastCallUs) : restUs);
  if (membership.isLeaving) return;
  rememberMembers(node, membership, out);
  for (const peer of drawMembers(node, 1)) askMembers(node, membership, out, peer);
  for (const peer of findExpiring(membership, now)) askMembers(node, membership, out, peer);
  const lost = drawLost(node, membership);
  if (lost !== null) askMembers(node, membership, out, lost);
  for (const peer of findLeftSeeds(node, membership)) askMembers(node, membership, out, peer);
}

/** Where no seed is there, one that has left may be back, and know nobody whom it could ask. */
function findLeftSeeds({ config }: Node, { table }: Membership): Peer[] {
  const rows = config.seeds
    .map(({ peer }) => (peer === null ? -1 : table.find(peer)))
    .filter((row) => row >= 0);
  if (rows.some((row) => table.isLiveAt(row))) return [];
  return rows.filter((row) => table.stateAt(row) === LEFT).map((row) => table.peerAt(row));
}

/** A few of the live members whose admission runs out: they know best whether it was renewed. */
function findExpiring({ table }: Membership, now: Now): Peer[] {
  const expiring: Peer[] = [];
  if (table.nextExpiryWallUs > now.wallUs + LAST_CALL_US) return expiring;
  for (let row = 1; row < table.count && expiring.length < JOIN_ASKS; row++)
    if (table.isLiveAt(row) && table.untilWallUsAt(row) <= now.wallUs + LAST_CALL_US)
      expiring.push(table.peerAt(row));
  return expiring;
}

/** One of those who are thought dead, or of whom the node was told and that it does not see: a cut may have healed. */
function drawLost(node: Node, { table, departed }: Membership): Peer | null {
  const lost = acquaintancesOf(node).filter((peer) => table.find(peer) < 0);
  for (const { peer } of departed) if (table.stateAt(table.find(peer)) === DEAD) lost.push(peer);
  return lost.length === 0 ? null : lost[drawBelow(node.random, lost.length)];
}

/**
 * Somebody speaks as a member does, and this node does not know it: it may itself have just come back, and have missed who
 * came. So it asks, now and then; who is a member answers with its certificate.
 */
export function askStranger(node: Node, membership: Membership, now: Now, out: Outbox, from: Peer): void {
  if (now.monoUs < membership.nextStrangerUs || membership.isLeaving) return;
  membership.nextStrangerUs = now.monoUs + node.config.parameters.joinUs;
  askMembers(node, membership, out, from);
}

function askMembers(node: Node, membership: Membership, out: Outbox, to: Peer): void {
  const { table } = membership;
  const body: FindMembers = {
    cluster: node.config.manifest.cluster,
    own: ownMember(membership),
    liveHigh: table.liveHigh,
    liveLow: table.liveLow,
  };
  send(node, out, FIND_MEMBERS, to, body);
}

/** Another asks who is here. Where both tables are equal there is nothing to be said. */
export function onFindMembers(
  node: Node,
  membership: Membership,
  now: Now,
  out: Outbox,
  envelope: Envelope,
): void {
  const { cluster, own, liveHigh, liveLow } = envelope.body as FindMembers;
  const { table } = membership;
  const isOfCluster = cluster === node.config.manifest.cluster;
  if (!isOfCluster || own.peer !== envelope.from || own.from !== null) {
    countRefusal(node, isOfCluster ? REFUSAL_FORGED : REFUSAL_MISPLACED);
    return;
  }
  hearOf(node, membership, now, out, own, envelope.from);
  const row = table.find(own.peer);
  if (row >= 0) table.see(row, now.monoUs, envelope.originBoot);
  // Who is refused as a member is told nothing.
  if (row < 0) return;
  // The sums do not tell suspects from others: one that asks hears that it is one.
  const isSame = table.liveHigh === liveHigh && table.liveLow === liveLow;
  if (isSame && !isDoubted(table, row)) return;
  // When thousands start at once and gossip has no room, tables are not sent back: each would receive the same one many
  // times.
  const wantsBack = membership.queue.restUs === 0 || hasRoom(node, membership);
  sendTable(node, membership, out, envelope.from, wantsBack);
}

export function onMembers(
  node: Node,
  membership: Membership,
  now: Now,
  out: Outbox,
  envelope: Envelope,
): void {
  const { rows, isLast, wantsBack, liveHigh, liveLow } = envelope.body as Members;
  const { table } = membership;
  const { from } = envelope;
  if (table.find(from) < 0 && !acquaintancesOf(node).includes(from)) {
    // Whoever is not known is heard on others when its own certificate has been seen.
    const own = rows.find(({ peer, state }) => peer === from && state === ALIVE);
    if (own !== undefined) hearOf(node, membership, now, out, own, from);
    if (table.find(from) < 0) {
      countRefusal(node, REFUSAL_STRANGER);
      return;
    }
  }
  const wasAlone = table.liveCount < 2;
  hearTable(node, membership, now, out, rows, from);
  // A newcomer has nothing to tell but itself.
  if (wasAlone) membership.queue.keepOnly(node.self);
  const isSame = table.liveHigh === liveHigh && table.liveLow === liveLow;
  if (isLast) {
    membership.isTold = true;
    rememberMembers(node, membership, out);
    // All may have been admitted again by operators of whom this node has never heard.
    if (table.find(from) < 0) node.hooks.onUnknownOperators(node, now, out, from);
  }
  if (isLast && wantsBack && !isSame) sendTable(node, membership, out, from, false);
}

/** Takes in what another has in its table. */
function hearTable(
  node: Node,
  membership: Membership,
  now: Now,
  out: Outbox,
  rows: readonly Member[],
  from: Peer,
): void {
  const { table } = membership;
  if (rows.length > table.count) table.reserve(rows.length + (rows.length >> 3));
  let isAnyAccused = false;
  let next = 0;
  for (const told of rows) {
    // A table that was learnt from one other table has the same order and the same values, so compare the next row
    // first.
    if (next < table.count && table.saidAt(next) === told) next++;
    else if (told.state === ALIVE) next = hearOf(node, membership, now, out, told, from) + 1;
    else isAnyAccused = true;
  }
  // Accusations come last: by then those who make them are known.
  if (!isAnyAccused) return;
  for (const told of rows)
    if (told.state !== ALIVE && hearOf(node, membership, now, out, told, from) < 0)
      node.hooks.onAbsent(node, told.peer, told.types);
}

/** Sends all rows, the departed too: whoever is wrongly among those can deny it. */
function sendTable(node: Node, membership: Membership, out: Outbox, to: Peer, wantsBack: boolean): void {
  const { table } = membership;
  const n = node.nextN++;
  for (let first = 0, chunk = 0; first < table.count; first += MAX_ROWS, chunk++) {
    const end = Math.min(table.count, first + MAX_ROWS);
    const rows = new Array<Member>(end - first);
    for (let row = first; row < end; row++)
      rows[row - first] = memberAt(table, row, sayerOf(node, membership, row), true);
    const isLast = end === table.count;
    const body: Members = { rows, isLast, wantsBack, liveHigh: table.liveHigh, liveLow: table.liveLow };
    out.send(MEMBERS, node.self, to, node.self, node.bootCount, n, chunk, body);
  }
}
