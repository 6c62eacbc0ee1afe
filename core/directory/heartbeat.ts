import type { Now } from '../kernel/time.ts';
import { isLoadCurrent, loadOf } from '../inference/load.ts';
import { announceTo, isRepetitionDue, versionOf } from '../membership/announcing.ts';
import { announcementTargets, indexNodesOf } from '../membership/members.ts';
import type { Node, Step } from './node.ts';
import { BEAT, beatBody, type Beat } from '../schema/kinds.ts';
import { sendDueTestimony } from './trust-reports.ts';
import { testNodesOf } from '../membership/testers.ts';
import { check } from '../kernel/check.ts';
import { assertLoad } from '../inference/assertions.ts';

export function onHeartbeatAlarm(step: Step): void {
  const { node, now } = step;
  if (now.monoUs < node.presence.nextBeatUs) return;
  beat(step);
  repeatRenewal(step);
  sendDueTestimony(step);
  node.presence.nextBeatUs = now.monoUs + node.config.parameters.heartbeatUs;
}

/**
 * Announces renewed attestations every `exchangeUs`. A renewal keeps the manifest's version, so an index node that has
 * missed it cannot tell from a heartbeat, and would lower this node's trust when the earlier attestations end.
 */
function repeatRenewal(step: Step): void {
  const { node } = step;
  if (!isRepetitionDue(node)) return;
  const isRenewed = node.config.attestations.some(({ signature }) =>
    node.given.attestations.every((atBoot) => atBoot.signature !== signature),
  );
  if (isRenewed) for (const index of announcementTargets(node, indexNodesOf(node))) announceTo(step, index);
}

function beat({ node, now, out }: Step): void {
  const { presence } = node;
  let { lastBeat: sent } = presence;
  if (sent === null || !isBeatCurrent(node, sent, now)) {
    sent = { version: versionOf(node), load: loadOf(node, now) };
    // Only nodes without a measured service time send equal heartbeats, which are worth sharing.
    if (sent.load.serviceUs === 0) sent = node.pure.once(beatBody, sent);
    presence.lastBeat = sent;
  }
  if (check !== null) assertLoad(node, sent.load);
  const n = presence.beats++;
  for (const index of indexNodesOf(node)) {
    out.send(BEAT, node.self, index, node.self, node.bootCount, n, 0, sent);
  }
  for (const tester of testNodesOf(node))
    out.send(BEAT, node.self, tester, node.self, node.bootCount, n, 0, sent);
}

function isBeatCurrent(node: Node, { version, load }: Beat, now: Now): boolean {
  return (
    version.epoch === node.epoch && version.version === node.manifestVersion && isLoadCurrent(node, load, now)
  );
}
