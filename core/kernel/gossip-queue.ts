import { integer, list, record, text, type Of } from './shape.ts';

const MAX_GOSSIP_NAMES = 4_096;
/** How many rounds each new document is gossiped. Two rounds reach nearly all members; anti-entropy covers the rest. */
const PASSES = 2;

/** A queue of document names to gossip, each with its remaining rounds. */
export const gossipListShape = list(record({ name: text(128), passes: integer }), MAX_GOSSIP_NAMES);
export type GossipList = Of<typeof gossipListShape>;

export function enqueueGossip(news: GossipList, name: string): void {
  if (news.length < MAX_GOSSIP_NAMES) news.push({ name, passes: PASSES });
}

/** Returns up to `most` names to gossip now, and the remaining queue. */
export function takeGossip(
  news: GossipList,
  most: number,
): { readonly taken: readonly string[]; readonly left: GossipList } {
  const taken = news.slice(0, most);
  const again = taken
    .filter(({ passes }) => passes > 1)
    .map(({ name, passes }) => ({ name, passes: passes - 1 }));
  return { taken: taken.map(({ name }) => name), left: [...news.slice(most), ...again] };
}
