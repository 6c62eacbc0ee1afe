/**
 * How bridges connect clusters (R5.1-5, R5.2-4). This file dispatches their messages and timers.
 *
 * Bridges gossip signed cluster records (`cluster-directory.ts`), which grant no access. A peering signed by the
 * operators of both clusters does (`peering.ts`, `agreements.ts`). For each peering in force, a bridge keeps a
 * heartbeat session with the other cluster's bridges (`sessions.ts`).
 */
import { compareTexts } from '../kernel/texts.ts';
import { mark } from '../kernel/marks.ts';
import type { Peer } from '../kernel/peers.ts';
import type { Envelope } from '../kernel/envelope.ts';
import {
  CLUSTERS,
  MAX_CLUSTERS_LISTED,
  type ListedCluster,
  type CLUSTER_NEWS,
  type PEERING,
  type FIND_CLUSTERS,
} from '../schema/kinds.ts';
import type { Node, Step } from './node.ts';
import { countRefusal, REFUSAL_MISPLACED } from '../base/refusals.ts';
import { noteSinglePoint, reply } from '../base/send.ts';
import { agreementWith, verifyAgreement, startAgreements, mergePeering } from './agreements.ts';
import {
  ageOf,
  byKey,
  mergeClusterRecords,
  keysOfRound,
  onDirectoryAlarm,
  recordOf,
  takeSignatureBudget,
  listOwnCluster,
  sendClusterRecords,
  type MergeContext,
} from './cluster-directory.ts';
import { otherSideOf, peeringHash } from './peering.ts';
import { replacedBy } from './prices.ts';
import type { ClusterRecord } from '../schema/border-documents.ts';
import { genesisHash } from '../trust/genesis.ts';
import {
  alignSessions,
  onSessionsAlarm,
  startSessions,
  broadcastExports,
  forgetExports,
  sendPeering,
  sendRoute,
  type Border,
  type SessionState,
} from './sessions.ts';
import { because } from '../wording/reason.ts';

export function startBorder(step: Step, border: Border): void {
  const { node, now } = step;
  const { agreements, directory, sessions } = border;
  startAgreements(node, agreements, now);
  listOwnCluster(node, directory, agreements.own, now);
  startSessions(node, sessions, now);
  for (const { peer, address } of node.config.seedBridges) sendRoute(step, peer, address);
  sendClusterRecords(step, directory, receiversOf(node, border), [agreements.own], true);
  const { bridges = [], genesis } = node.config.record ?? {};
  if (bridges.length === 1) noteSinglePoint(step, node.self, because('only-bridge', genesis!.cluster));
}

/** Replaces the bridge's peerings and the records of their clusters with those that its owner has verified. */
export function replaceAgreements(step: Step, border: Border, partners: readonly ClusterRecord[]): void {
  const { node, now } = step;
  const { agreements, directory } = border;
  listOwnCluster(node, directory, agreements.own, now);
  const before = new Map(agreements.held);
  agreements.held.clear();
  for (const record of partners) {
    const key = genesisHash(node.pure, record.genesis);
    const agreed = node.config.peerings.find(
      (one) => otherSideOf(one.peering, agreements.own)?.genesis === key,
    );
    if (agreed === undefined) continue;
    const { peering, revocation } = agreed;
    const hash = peeringHash(node.pure, peering);
    const replaced = replacedBy(before.get(key), peering, now);
    agreements.held.set(key, { peering, revocation, hash, isProven: true, replaced });
    if (before.get(key)?.hash !== hash) forgetExports(border, key);
    directory.entries.set(key, { record, source: node.self, hops: 1, heardUs: now.monoUs, ageUs: 0 });
    for (const { peer, address } of record.bridges) sendRoute(step, peer, address);
  }
  alignSessions(step, border);
  broadcastExports(step, border);
}

export function onBorderAlarm(step: Step, border: Border): void {
  const { node, now } = step;
  if (now.monoUs >= border.sessions.nextBeatUs) {
    requestMissingRecords(step, border);
    onSessionsAlarm(step, border);
  }
  const { directory } = border;
  const isIdle = now.monoUs < directory.nextNewsUs && now.monoUs < directory.nextRoundUs;
  if (!isIdle) onDirectoryAlarm(step, directory, mergeContextOf(node, border), receiversOf(node, border));
}

/** Merges cluster records from another bridge, and replies with the known records if it asked for them. */
export function onClusterNews(step: Step, border: Border, envelope: Envelope<typeof CLUSTER_NEWS>): void {
  const { node, now } = step;
  const { directory, agreements } = border;
  const { records, asks } = envelope.body;
  const mergeContext = mergeContextOf(node, border);
  const newKeys = mergeClusterRecords(step, directory, mergeContext, envelope.from, records);
  const peered = newKeys.filter((key) => agreements.held.has(key));
  for (const key of peered) verifyAgreement(node, agreements, key, recordOf(directory, key)!.genesis);
  if (peered.length > 0) alignSessions(step, border);
  if (!asks || !takeSignatureBudget(node, directory, mergeContext, now, envelope.from)) return;
  sendClusterRecords(step, directory, [envelope.from], keysOfRound(directory, agreements.own), false);
}

/** Merges a received peering. Only its signatures matter, not its sender. */
export function onPeering(step: Step, border: Border, envelope: Envelope<typeof PEERING>): void {
  const { node, now } = step;
  const { agreements, directory } = border;
  if (node.config.hasSuppliedDocuments === true) return;
  const body = envelope.body;
  const key = otherSideOf(body.peering, agreements.own)?.genesis;
  const record = key === undefined ? null : recordOf(directory, key);
  if (!takeSignatureBudget(node, directory, mergeContextOf(node, border), now, envelope.from)) return;
  // Reject a peering with an unknown cluster, because its signatures cannot be verified yet.
  mark('peering-unknown', record === null);
  if (record === null) countRefusal(node, REFUSAL_MISPLACED);
  else if (mergePeering(node, agreements, body, record.genesis, now)) {
    const agreement = agreements.held.get(key!)!;
    forgetExports(border, key!);
    // Notify the local bridges and the existing sessions. Other bridges get the peering when their session opens.
    const recipients = [...(recordOf(directory, agreements.own)?.bridges ?? []), ...sessionsOf(border, key!)];
    for (const { peer } of recipients)
      if (peer !== node.self && peer !== envelope.from) sendPeering(step, peer, agreement);
    alignSessions(step, border);
    broadcastExports(step, border);
  }
}

function sessionsOf({ sessions }: Border, key: string): SessionState[] {
  return sessions.sessions.filter(({ genesis }) => genesis === key);
}

/** Replies with one page of the known clusters, starting with the bridge's own. */
export function onFindClusters(step: Step, border: Border, envelope: Envelope<typeof FIND_CLUSTERS>): void {
  const { directory, agreements } = border;
  const { from } = envelope.body;
  const entries = byKey(directory);
  entries.sort(
    ([leftKey, left], [rightKey, right]) =>
      compareTexts(
        leftKey === agreements.own ? '' : left.record.genesis.cluster,
        rightKey === agreements.own ? '' : right.record.genesis.cluster,
      ) || compareTexts(leftKey, rightKey),
  );
  const clusters = entries.slice(from, from + MAX_CLUSTERS_LISTED).map(([key, discovered]): ListedCluster => {
    const { genesis, region, bridges, exports, version } = discovered.record;
    const isOwn = key === agreements.own;
    return {
      cluster: genesis.cluster,
      genesis: key,
      region,
      bridges: bridges.length,
      exports,
      version,
      ageUs: isOwn ? 0 : ageOf(discovered, step.now),
      source: discovered.source,
      isPeered: agreementWith(step.node, agreements, key, step.now) !== null,
      isOwn,
    };
  });
  reply(step, envelope, CLUSTERS, { clusters, total: entries.length });
}

/** Returns the gossip targets for cluster records: the other local bridges, the peered bridges and the seed bridges. */
function receiversOf(node: Node, { directory, agreements, sessions }: Border): Peer[] {
  const receivers = new Set<Peer>();
  for (const { peer } of recordOf(directory, agreements.own)?.bridges ?? []) receivers.add(peer);
  for (const { peer } of sessions.sessions) receivers.add(peer);
  for (const { peer } of node.config.seedBridges) receivers.add(peer);
  receivers.delete(node.self);
  return [...receivers];
}

function mergeContextOf(node: Node, border: Border): MergeContext {
  const { agreements } = border;
  const known = receiversOf(node, border);
  return {
    own: agreements.own,
    isKnown: (sender) => known.includes(sender),
    isPeered: (key) => agreements.held.has(key),
  };
}

/** While the record of a peered cluster is missing, asks all gossip targets for it at each session heartbeat. */
function requestMissingRecords(step: Step, border: Border): void {
  const { agreements, directory } = border;
  if ([...agreements.held.keys()].every((key) => directory.entries.has(key))) return;
  sendClusterRecords(step, directory, receiversOf(step.node, border), [agreements.own], true);
}
