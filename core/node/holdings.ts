import type { Holding } from '../base/holding.ts';
import type { Now } from '../kernel/time.ts';
import { modelHoldings } from '../models/handover.ts';
import { podHoldings } from '../pods/replication/handover.ts';
import { AGENT_BEGUN } from '../schema/agent-plan.ts';
import { because } from '../wording/reason.ts';
import { FEATURES } from './features.ts';
import type { Node } from './node-state.ts';

/** Lists all stored state that must outlast this node's departure (R5.1-3). */
export function listHoldings(node: Node, now: Now): Holding[] {
  const running = node.agents?.agents.entries().filter(({ state }) => state === AGENT_BEGUN).length ?? 0;
  return [
    ...podHoldings(node, now),
    ...featureHoldings(node, now),
    ...evidenceHoldings(node),
    { what: because('unmoved-agents', running), heirs: [], unmoved: running },
    ...modelHoldings(node, now),
  ];
}

/** A feature confirms nothing while it has a pending write, because its memory is then ahead of its disk. */
function featureHoldings(node: Node, now: Now): Holding[] {
  const writing = new Set([...(node.features.writes?.values() ?? [])].map(({ feature }) => feature));
  return FEATURES.flatMap((feature) => {
    const state = node.features[feature.name] ?? null;
    const holdings = state === null ? [] : (feature.holdings?.(state, node, now) ?? []);
    return writing.has(feature.name) ? holdings.map((one) => ({ ...one, stored: [] })) : holdings;
  });
}

/** Anti-entropy copies proofs of equivocation only for the nodes in the directory. */
function evidenceHoldings({ index, pure }: Node): Holding[] {
  if (index === null) return [];
  const culprits = [...index.evidence.keys()].filter((peer) => index.directory.has(peer));
  const claims = culprits.map((peer) => [`evidence ${pure.idOf(peer)}`] as const);
  return [{ what: because('unmoved-evidence'), heirs: ['index'], claims }];
}
