import type { Peer } from '../kernel/peers.ts';
import { mark } from '../kernel/marks.ts';
import { drawBelow } from '../kernel/rng.ts';
import { log2Ceiling } from '../kernel/logarithm.ts';
import { NEVER_US, type Now } from '../kernel/time.ts';
import type { Envelope } from '../kernel/envelope.ts';
import { FIND_MEMBERS, MEMBERS } from '../schema/kinds.ts';
import { MAX_ROWS, type FindMembers, type Members } from './member-messages.ts';
import type { Node, Step } from './node.ts';
import { countRefusal, REFUSAL_FORGED, REFUSAL_MISPLACED, REFUSAL_STRANGER } from '../base/refusals.ts';
import { rememberMembers } from './incarnation.ts';
import { ALIVE, DEAD, LEFT, type Member } from './member.ts';
import { mergeUpdate } from './transitions.ts';
import { hasRoom, memberAt, ownMember, accuserOf } from './updates.ts';
import type { Membership } from './membership-state.ts';
import { sampleMembers } from './members.ts';
import { isSuspectOrDead } from './probe.ts';
import { send } from '../base/send.ts';
import { genesisHash } from '../trust/genesis.ts';

/** Up to 2^5 members, tables are synced at the base interval. Larger clusters sync less often. */
const UNSCALED_LOG2 = 5;

/** Returns the multiplier for the sync interval: ⌈log2 N − 5⌉ + 1 above 32 members (R5.2-2). */
export function pushPullScale(members: number): number {
  return Math.max(0, log2Ceiling(members) - UNSCALED_LOG2) + 1;
}

/** This long before a certificate expires, the node asks other members whether it was renewed. */
const RENEWAL_CHECK_US = 5_000_000;

const JOIN_ASKS = 3;
const MAX_DOUBLINGS = 3;

/** Asks a few seeds or remembered members for their member tables, with exponential backoff. */
export function joinCluster(step: Step, membership: Membership): void {
  const { node, now } = step;
  const known = knownContactsOf(node);
  const { joinUs } = node.config.parameters;
  if (known.length === 0) {
    membership.nextSyncUs = NEVER_US;
    return;
  }
  const first =
    membership.joinTries === 0 ? drawBelow(node.random, known.length) : membership.joinTries * JOIN_ASKS;
  for (let i = 0; i < Math.min(JOIN_ASKS, known.length); i++) {
    askMembers(step, membership, known[(first + i) % known.length]);
  }
  membership.nextSyncUs = now.monoUs + joinUs * 2 ** Math.min(membership.joinTries, MAX_DOUBLINGS);
  membership.joinTries++;
}

/** Resumes the search for members on a node that had no contacts, and has been given seeds since. */
export function resumeJoining({ node, now }: Step): void {
  const { membership } = node;
  if (membership?.nextSyncUs === NEVER_US && !membership.isLeaving && knownContactsOf(node).length > 0)
    membership.nextSyncUs = now.monoUs;
}

/** Returns the configured seeds and the members remembered from the previous boot. */
export function knownContactsOf(node: Node): Peer[] {
  const peers: Peer[] = [];
  for (const { peer } of node.config.seeds) if (peer !== null && peer !== node.self) peers.push(peer);
  for (const { peer } of node.known) if (peer !== null && !peers.includes(peer)) peers.push(peer);
  return peers;
}

export function onPushPullAlarm(step: Step, membership: Membership): void {
  const { node, now } = step;
  if (now.monoUs < membership.nextSyncUs) return;
  if (membership.table.liveCount < 2) {
    joinCluster(step, membership);
    return;
  }
  membership.joinTries = 0;
  const { queue, table } = membership;
  const { syncUs } = node.config.parameters;
  const usualUs = syncUs * pushPullScale(table.liveCount);
  const restUs = queue.restUs === 0 ? usualUs : Math.min(queue.restUs, usualUs);
  queue.restUs = 2 * restUs < usualUs ? 2 * restUs : 0;
  // Sync once more before a certificate expires, because gossip may have missed its renewal.
  const lastCallUs = table.nextExpiryWallUs - RENEWAL_CHECK_US - now.wallUs;
  membership.nextSyncUs = now.monoUs + (lastCallUs > 0 ? Math.min(restUs, lastCallUs) : restUs);
  if (membership.isLeaving) return;
  if (!awaitsContacts(step, membership)) rememberMembers(step, membership);
  for (const peer of sampleMembers(node, 1)) askMembers(step, membership, peer);
  for (const peer of findExpiring(membership, now)) askMembers(step, membership, peer);
  const lost = sampleUnreachable(node, membership);
  if (lost !== null) askMembers(step, membership, lost);
  for (const peer of findLostSeeds(node, membership)) if (peer !== lost) askMembers(step, membership, peer);
}

/**
 * Returns true if a stored contact may be a member that this node has not heard of since it started. Storing the
 * incomplete table would make that member a stranger, whose requests get a final refusal.
 */
function awaitsContacts({ node, now }: Step, { table, isReported, startedUs }: Membership): boolean {
  if (isReported || now.monoUs >= startedUs + node.config.parameters.forgetUs) return false;
  return node.known.some(({ peer }) => peer !== null && table.find(peer) < 0);
}

/**
 * Returns the seeds that are unknown or have left, if no seed is live. Such a seed may not know this node either, so
 * nothing else would reunite them.
 */
function findLostSeeds({ config }: Node, { table }: Membership): Peer[] {
  const seeds = config.seeds.flatMap(({ peer }) => (peer === null ? [] : [{ peer, row: table.find(peer) }]));
  if (seeds.some(({ row }) => row >= 0 && table.isLiveAt(row))) return [];
  return seeds.filter(({ row }) => row < 0 || table.stateAt(row) === LEFT).map(({ peer }) => peer);
}

/** Returns a few live members whose certificates are about to expire. Each would be the first to know of its renewal. */
function findExpiring({ table }: Membership, now: Now): Peer[] {
  const expiring: Peer[] = [];
  if (table.nextExpiryWallUs > now.wallUs + RENEWAL_CHECK_US) return expiring;
  for (let row = 1; row < table.count && expiring.length < JOIN_ASKS; row++)
    if (table.isLiveAt(row) && table.untilWallUsAt(row) <= now.wallUs + RENEWAL_CHECK_US)
      expiring.push(table.peerAt(row));
  return expiring;
}

/** Picks a random dead member or missing contact to sync with, in case a network partition has healed. */
function sampleUnreachable(node: Node, { table, departed }: Membership): Peer | null {
  const lost = knownContactsOf(node).filter((peer) => table.find(peer) < 0);
  for (const { peer } of departed) if (table.stateAt(table.find(peer)) === DEAD) lost.push(peer);
  return lost.length === 0 ? null : lost[drawBelow(node.random, lost.length)];
}

/** Asks an unknown sender for its member table (rate-limited), in case this node missed the sender's join. */
export function queryUnknownSender(step: Step, membership: Membership, from: Peer): void {
  if (step.now.monoUs < membership.nextStrangerUs || membership.isLeaving) return;
  membership.nextStrangerUs = step.now.monoUs + step.node.config.parameters.joinUs;
  askMembers(step, membership, from);
}

function askMembers(step: Step, membership: Membership, to: Peer): void {
  const { table } = membership;
  const body: FindMembers = {
    cluster: step.node.config.manifest.cluster,
    own: ownMember(membership),
    liveHigh: table.liveHigh,
    liveLow: table.liveLow,
  };
  send(step, FIND_MEMBERS, to, body);
}

/** Handles a table sync request. There is no reply if the checksums match. */
export function onFindMembers(
  step: Step,
  membership: Membership,
  envelope: Envelope<typeof FIND_MEMBERS>,
): void {
  const { node, now } = step;
  const { cluster, own, liveHigh, liveLow } = envelope.body;
  const { table } = membership;
  const isOfCluster = cluster === node.config.manifest.cluster;
  if (!isOfCluster || own.peer !== envelope.from || own.from !== null) {
    countRefusal(node, isOfCluster ? REFUSAL_FORGED : REFUSAL_MISPLACED);
    return;
  }
  mergeUpdate(step, membership, own, envelope.from);
  const row = table.find(own.peer);
  if (row >= 0) table.see(row, now.monoUs, envelope.originBoot);
  // A sender that was not admitted gets no information about the members.
  if (row < 0) {
    node.hooks.onCertificateRejected(step, envelope.from);
    return;
  }
  // The checksum does not distinguish suspect from alive, so a suspected sender gets the table anyway.
  const isSame = table.liveHigh === liveHigh && table.liveLow === liveLow;
  if (isSame && !isSuspectOrDead(table, row)) return;
  // During a mass start with a full gossip queue, do not request the table back, since most replies would be identical.
  const wantsBack = membership.queue.restUs === 0 || hasRoom(node, membership);
  sendTable(step, membership, envelope.from, wantsBack);
}

export function onMembers(step: Step, membership: Membership, envelope: Envelope<typeof MEMBERS>): void {
  const { node } = step;
  const { rows, isLast, wantsBack, liveHigh, liveLow } = envelope.body;
  const { table } = membership;
  const { from } = envelope;
  if (table.find(from) < 0 && !knownContactsOf(node).includes(from)) {
    // Accept rows from an unknown sender only after verifying its own certificate.
    const own = rows.find(({ peer, state }) => peer === from && state === ALIVE);
    if (own !== undefined) mergeUpdate(step, membership, own, from);
    if (table.find(from) < 0) {
      countRefusal(node, REFUSAL_STRANGER);
      // After a restore, this node may know neither the sender nor the operators that have renewed its admission.
      if (own?.certificate?.genesis === genesisHash(node.pure, node.config.genesis))
        node.hooks.onUnknownOperators(step, from);
      return;
    }
  }
  const wasAlone = table.liveCount < 2;
  mergeTable(step, membership, rows, from);
  // A new member only needs to gossip about itself, because the others already know the rest.
  if (wasAlone) membership.queue.keepOnly(node.self);
  const isSame = table.liveHigh === liveHigh && table.liveLow === liveLow;
  if (isLast) {
    membership.isReported = true;
    rememberMembers(step, membership);
    // The sender was not admitted here. Operators that this node does not know may have readmitted all members.
    if (mark('members-unadmitted', table.find(from) < 0)) node.hooks.onUnknownOperators(step, from);
  }
  if (isLast && wantsBack && !isSame) sendTable(step, membership, from, false);
}

function mergeTable(step: Step, membership: Membership, rows: readonly Member[], from: Peer): void {
  const { table } = membership;
  if (rows.length > table.count) table.reserve(rows.length + (rows.length >> 3));
  let isAnyAccused = false;
  let next = 0;
  for (const update of rows) {
    // Fast path: a table that was copied from the sender has the same rows in the same order.
    if (next < table.count && table.memberAt(next) === update) next++;
    else if (update.state === ALIVE) next = mergeUpdate(step, membership, update, from) + 1;
    else isAnyAccused = true;
  }
  // Merge suspicions last, when the accusers are already in the table.
  if (!isAnyAccused) return;
  for (const update of rows)
    if (update.state !== ALIVE && mergeUpdate(step, membership, update, from) < 0)
      step.node.hooks.onAbsent(step.node, update.peer, update.types);
}

/** Sends the whole table. Dead and departed members are included, so that they can refute a wrong state. */
export function sendTable({ node, out }: Step, membership: Membership, to: Peer, wantsBack: boolean): void {
  const { table } = membership;
  const n = node.nextN++;
  for (let first = 0, chunk = 0; first < table.count; first += MAX_ROWS, chunk++) {
    const end = Math.min(table.count, first + MAX_ROWS);
    const rows = new Array<Member>(end - first);
    for (let row = first; row < end; row++)
      rows[row - first] = memberAt(table, row, accuserOf(node, membership, row), true);
    const isLast = end === table.count;
    const body: Members = { rows, isLast, wantsBack, liveHigh: table.liveHigh, liveLow: table.liveLow };
    out.send(MEMBERS, node.self, to, node.self, node.bootCount, n, chunk, body);
  }
}
