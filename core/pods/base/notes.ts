import { mixInteger } from '../../kernel/rng.ts';
import type { Peer } from '../../kernel/peers.ts';
import type { Now } from '../../kernel/time.ts';
import { isDeparting } from '../../membership/affiliation.ts';
import { memberStateOf } from '../../membership/members.ts';
import { LEFT, SUSPECT } from '../../membership/member.ts';
import * as kinds from '../../schema/kinds.ts';
import type { Node, Step } from '../node.ts';
import { noteDecision } from '../../base/send.ts';
import { allowsStorage, type PlaceRule } from '../../schema/location-policy.ts';
import {
  isAlive,
  isIdle,
  isPresent,
  mayHold,
  ownPlace,
  placesOf,
  rankHosts,
  type PlacementHost,
} from './placement.ts';
import {
  awaitedFor,
  CONTINUE_OPERATION,
  placementRuleOf,
  type PodEntry,
  type PodHost,
  type Task,
} from './state.ts';
import { because, type Reason } from '../../wording/reason.ts';

/** Reports pod placement and its reasons to the observer. Nothing here affects the host's behaviour. */

export function notePlacement(
  step: Step,
  pods: PodHost,
  entry: PodEntry,
  holders: readonly PlacementHost[],
): void {
  const { node, now } = step;
  const rule = placementRuleOf(entry.metadata);
  if (rule === null) return;
  const others = rankHosts(node, entry.pod, placesOf(node, pods.peerHosts, now)).map((place) => ({
    peer: place.peer,
    cluster: place.region,
    reason: placementOf(node, pods, entry, holders, now, rule, place),
  }));
  let fingerprint = mixInteger(1, entry.metadata.policy!.terms.version);
  for (const { peer, reason } of others)
    fingerprint = mixInteger(mixInteger(fingerprint, node.pure.rank(peer)), reason);
  if (fingerprint === entry.placed) return;
  entry.placed = fingerprint;
  noteDecision(
    step,
    kinds.NOTE_POD_PLACED,
    entry.pod,
    holders[0]?.peer ?? node.self,
    describeRule(entry, rule),
    others,
  );
}

function placementOf(
  node: Node,
  pods: PodHost,
  entry: PodEntry,
  holders: readonly PlacementHost[],
  now: Now,
  rule: PlaceRule,
  place: PlacementHost,
): number {
  const { peer, region } = place;
  if (holders.some((holder) => holder.peer === peer))
    return isIdle(node, entry, now, peer) ? kinds.PLACED_IDLE : kinds.PLACED_HOLDER;
  if (!allowsStorage(rule, region)) return kinds.PLACED_REGION;
  if (!mayHold(rule, place)) return kinds.PLACED_UNFIT;
  if (memberStateOf(node, peer) === LEFT) return kinds.PLACED_LEFT;
  return isPresent(node, pods.peerHosts, now, peer) ? kinds.PLACED_LATER : kinds.PLACED_AWAY;
}

function describeRule({ metadata }: PodEntry, { selectors, required }: PlaceRule): Reason {
  const terms = metadata.policy!.terms;
  const regions = because('policy', terms.version, selectors.join(', '));
  const placed = required === null ? regions : because('durable-policy', regions, required);
  return terms.policy.encryptionRequired ? because('encrypted-policy', placed) : placed;
}

/** After a write, reports that a replica was added to or removed from this disk. */
export function noteStored(
  step: Step,
  entry: PodEntry,
  had: boolean,
  isOver: boolean,
  tasks: readonly Task[],
): void {
  const { node } = step;
  if (had === (entry.copy !== null)) return;
  if (!had) {
    const replicaTask = tasks.find(({ what }) => what !== CONTINUE_OPERATION);
    const isByOwner = tasks.some(({ what }) => what === CONTINUE_OPERATION);
    noteDecision(
      step,
      kinds.NOTE_POD_KEPT,
      entry.pod,
      isByOwner ? node.self : (replicaTask?.to ?? node.self),
      '',
    );
  } else noteDecision(step, kinds.NOTE_POD_GONE, entry.pod, node.self, reasonGone(node, entry, isOver));
}

function reasonGone(node: Node, entry: PodEntry, isOver: boolean): Reason {
  if (entry.metadata.deletion !== null) return because('deleted-by-owner');
  if (isOver) return because('retention-ended');
  const rule = placementRuleOf(entry.metadata);
  if (rule === null) return because('no-policy');
  const { region } = node.config.manifest;
  if (!allowsStorage(rule, region)) return because('host-outside-policy', describeRule(entry, rule), region);
  const cause = because(isDeparting(node) ? 'handed-over' : 'replica-moved');
  const verifiers = [...entry.others.values()].filter(({ verified }) => verified > 0);
  return verifiers.length === 1 ? because('one-replica-left', cause) : cause;
}

/** Reports, once, a replica that has violated its policy for longer than `podMoveUs` (R6.1-6). */
export function noteMisplaced(step: Step, entry: PodEntry): void {
  const { node, now } = step;
  const rule = placementRuleOf(entry.metadata);
  const here = { ...ownPlace(node, now), isLeaving: false };
  if (entry.copy === null || rule === null || mayHold(rule, here)) {
    entry.astrayUs = 0;
    entry.isAstrayReported = false;
    return;
  }
  if (entry.astrayUs === 0) entry.astrayUs = Math.max(1, now.monoUs);
  if (entry.isAstrayReported || now.monoUs - entry.astrayUs < node.config.parameters.podMoveUs) return;
  entry.isAstrayReported = true;
  const why = because('replica-outside-policy', describeRule(entry, rule), here.region);
  noteDecision(step, kinds.NOTE_POD_ASTRAY, entry.pod, node.self, why);
}

export function noteDeclined(step: Step, pod: string, from: Peer, why: Reason): void {
  noteDecision(step, kinds.NOTE_POD_DECLINED, pod, from, why);
}

export function notePending(step: Step, pods: PodHost, entry: PodEntry, missing: readonly Peer[]): void {
  const { node } = step;
  const others: kinds.RejectedCandidate[] = missing.slice(0, kinds.MAX_REJECTED).map((peer) => ({
    peer,
    cluster: peer === node.self ? node.config.manifest.region : (pods.peerHosts.get(peer)?.region ?? ''),
    reason: absenceOf(node, peer),
  }));
  const why = because('deletion-unconfirmed', missing.length, awaitedFor(pods, entry).length);
  noteDecision(step, kinds.NOTE_POD_PENDING, entry.pod, node.self, why, others);
}

function absenceOf(node: Node, peer: Peer): number {
  if (peer === node.self) return kinds.ABSENT_OWN;
  if (isAlive(node, peer)) return kinds.ABSENT_SILENT;
  const state = memberStateOf(node, peer);
  if (state === SUSPECT) return kinds.ABSENT_SUSPECT;
  return state === LEFT ? kinds.ABSENT_LEFT : kinds.ABSENT_DEAD;
}
