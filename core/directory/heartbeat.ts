import type { Now } from '../kernel/time.ts';
import { isLoadCurrent, loadOf } from '../inference/load.ts';
import { versionOf } from '../membership/announcing.ts';
import { indexNodesOf } from '../membership/members.ts';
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
  sendDueTestimony(step);
  node.presence.nextBeatUs = now.monoUs + node.config.parameters.heartbeatUs;
}

function beat({ node, now, out }: Step): void {
  const { presence } = node;
  let { said } = presence;
  if (said === null || !isBeatCurrent(node, said, now)) {
    said = { version: versionOf(node), load: loadOf(node, now) };
    // Only nodes without a measured service time send equal heartbeats, which are worth sharing.
    if (said.load.serviceUs === 0) said = node.pure.once(beatBody, said);
    presence.said = said;
  }
  if (check !== null) assertLoad(node, said.load);
  const n = presence.beats++;
  for (const index of indexNodesOf(node)) {
    out.send(BEAT, node.self, index, node.self, node.bootCount, n, 0, said);
  }
  for (const tester of testNodesOf(node))
    out.send(BEAT, node.self, tester, node.self, node.bootCount, n, 0, said);
}

function isBeatCurrent(node: Node, { version, load }: Beat, now: Now): boolean {
  return (
    version.epoch === node.epoch && version.version === node.manifestVersion && isLoadCurrent(node, load, now)
  );
}
