/**
 * Verifies that a leaving node's stored state has reached members that stay (R5.1-3).
 *
 * Each subsystem lists its state as holdings, and moves it with its usual replication. The leaving node asks other
 * members which items they have on disk, and they read their records back before they confirm any (R6.1-12). A member
 * that is leaving too confirms nothing, so two nodes never rely on each other.
 */
import type { Claim, Holding } from '../base/holding.ts';
import { mark } from '../kernel/marks.ts';
import { reply, send } from '../base/send.ts';
import type { Node, Step } from '../directory/node.ts';
import { Digest } from '../kernel/digest.ts';
import type { Envelope } from '../kernel/envelope.ts';
import { DISK, type Peer } from '../kernel/peers.ts';
import { sampleSlice } from '../kernel/rng.ts';
import { compareTexts } from '../kernel/texts.ts';
import type { Now } from '../kernel/time.ts';
import { MAX_CLAIMS, MAX_REMAINING, type Claims } from '../membership/affiliation-bodies.ts';
import { DRAINING, isDeparting, noteHandoverProgress, type Leaving } from '../membership/affiliation.ts';
import { isLiveState, LEFT } from '../membership/member.ts';
import { membersOf, memberStateOf } from '../membership/members.ts';
import { verifyCopy } from '../models/verification.ts';
import { CLAIMS, CLAIMS_HELD, VERIFY_RECORDS, type RECORDS_VERIFIED } from '../schema/kinds.ts';
import { NODE_TYPES } from '../schema/manifest.ts';
import type { Reason } from '../wording/reason.ts';
import { replyAddressOf, replyTo } from '../base/reply-address.ts';
import { MAX_READ_BACKS } from '../membership/membership-state.ts';

const ROUND_US = 500_000;
/** The number of members that are asked about one holding in a round. */
const FANOUT = 8;

type Item = Claims['items'][number];

function itemOf([name, version = 0]: Claim): Item {
  return { key: new Digest().text(name).hex(), version };
}

/** In a reply, this replaces an item that the member is still reading from disk. */
const VERIFYING = itemOf(['verifying']);

/** Returns the members that could take a holding over, including those that are down. */
function heirsOf(node: Node, { heirs = NODE_TYPES }: Holding): Peer[] {
  const leavers = node.affiliation?.leaving?.leavers ?? [];
  return [...new Set(heirs.flatMap((type) => membersOf(node, type)))].filter(
    (peer) => peer !== node.self && memberStateOf(node, peer) !== LEFT && !leavers.includes(peer),
  );
}

/** Names the state that no member could take over. It does not change the node, so a driver may call it at any time. */
export function listHeirless(node: Node, now: Now): Reason[] {
  return node.hooks
    .listHoldings(node, now)
    .filter((one) => (one.claims?.length ?? 0) + (one.unmoved ?? 0) > 0 && heirsOf(node, one).length === 0)
    .map(({ what }) => what)
    .slice(0, MAX_REMAINING);
}

/** Updates the list of remaining state. If a round is due, it also asks other members for confirmations. */
export function reviewHandover(step: Step, leaving: Leaving): void {
  const { node, now } = step;
  const isRound = now.monoUs >= leaving.nextAskUs;
  const remaining: Leaving['remaining'] = [];
  let count = 0;
  for (const holding of node.hooks.listHoldings(node, now)) {
    const { what, claims = [], unmoved = 0, needsOperator = false } = holding;
    const open = claims
      .map(itemOf)
      .filter(({ key, version }) => (leaving.confirmed.get(key) ?? -1) < version);
    if (open.length + unmoved === 0) continue;
    count += open.length + unmoved;
    const heirs = heirsOf(node, holding);
    remaining.push({ what, hasHeir: heirs.length > 0, needsOperator });
    if (!isRound) continue;
    const items = open.sort((left, right) => compareTexts(left.key, right.key)).slice(0, MAX_CLAIMS);
    // Leaving members are asked again, because they may have cancelled their departure.
    const live = [...heirs, ...leaving.leavers].filter((peer) =>
      isLiveState(memberStateOf(node, peer) ?? LEFT),
    );
    for (const to of sampleSlice(node.random, live, FANOUT))
      send(step, CLAIMS, to, { items, isLeaving: true } satisfies Claims);
  }
  if (isRound) leaving.nextAskUs = now.monoUs + ROUND_US;
  if (count < leaving.leastCount) {
    noteHandoverProgress(node, now);
    leaving.movedBytes = 0;
  }
  leaving.leastCount = Math.min(leaving.leastCount, count);
  leaving.remaining = remaining.slice(0, MAX_REMAINING);
}

/** Tells a leaving member which of its items this node has on disk. */
export function onClaims(step: Step, envelope: Envelope<typeof CLAIMS>): void {
  const { node, now } = step;
  const asked = envelope.body.items;
  const isLeaving = isDeparting(node);
  mark('joint-departure', isLeaving);
  const holdings = isLeaving || asked.length === 0 ? [] : node.hooks.listHoldings(node, now);
  const own = holdings.flatMap(({ claims = [], stored = claims }) => stored.map(itemOf));
  const versions = new Map(own.map(({ key, version }) => [key, version]));
  const items = asked.filter(({ key, version }) => (versions.get(key) ?? -1) >= version);
  for (const { model, stored } of holdings) {
    if (model === undefined) continue;
    const at = items.map(({ key }) => key).indexOf(itemOf(stored![0]).key);
    if (at >= 0 && !verifyCopy(step, node.models!, model)) items[at] = VERIFYING;
  }
  const claims: Claims = { items, isLeaving };
  if (items.every((item) => item === VERIFYING)) reply(step, envelope, CLAIMS_HELD, claims);
  else confirmAfterReadBack(step, envelope, claims);
}

/** Holds a confirmation until the disk has read its records back. The leaving member repeats a question that is dropped. */
function confirmAfterReadBack(step: Step, envelope: Envelope, claims: Claims): void {
  const { membership } = step.node;
  if (membership === null) return;
  const pending = (membership.readBacks ??= []);
  const isRepeated = pending.some(
    (one) => one.address.to === envelope.from && one.claims.items[0].key === claims.items[0].key,
  );
  if (isRepeated || pending.length >= MAX_READ_BACKS) return;
  const asking = send(step, VERIFY_RECORDS, DISK, { pod: '' });
  pending.push({ asking, address: replyAddressOf(envelope), claims });
}

/** Handles the disk's verdict on its records. Returns false if no leaving member is waiting for it. */
export function onClaimsVerified(step: Step, { n, body }: Envelope<typeof RECORDS_VERIFIED>): boolean {
  const pending = step.node.membership?.readBacks ?? [];
  const at = pending.findIndex(({ asking }) => asking === n);
  if (at < 0) return false;
  const [{ address, claims }] = pending.splice(at, 1);
  const isLeaving = isDeparting(step.node);
  const items = body.isIntact && !isLeaving ? claims.items : [];
  replyTo(step, address, CLAIMS_HELD, { items, isLeaving } satisfies Claims);
  return true;
}

export function onClaimsHeld(step: Step, envelope: Envelope<typeof CLAIMS_HELD>): void {
  const { from, originBoot, n } = envelope;
  const leaving = step.node.affiliation?.leaving;
  if (leaving?.stage !== DRAINING || originBoot !== step.node.bootCount || n < leaving.firstN) return;
  const { items, isLeaving } = envelope.body;
  const others = leaving.leavers.filter((peer) => peer !== from);
  leaving.leavers = isLeaving ? [from, ...others].slice(0, MAX_CLAIMS) : others;
  if (items.some(({ key }) => key === VERIFYING.key)) leaving.progressUs = step.now.monoUs;
  const news = items.filter(({ key, version }) => (leaving.confirmed.get(key) ?? -1) < version);
  for (const { key, version } of news) leaving.confirmed.set(key, version);
  if (news.length > 0) reviewHandover(step, leaving);
}
