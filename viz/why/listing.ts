import type { Fact, FrameHeader, FrameNode } from '../../sim/record/frame.ts';
import type { Histories } from '../data/histories.ts';
import { at, listOf } from './format.ts';

/** Explains which index nodes list a node in their directory, and why the others do not. */
export function explainListing(node: FrameNode, histories: Histories, { nodes }: FrameHeader): string[] {
  // Older runs did not record listings.
  if ([...histories.nodes.values()].every(({ listings }) => listings.size === 0)) return [];
  const known = histories.nodes.get(node.name);
  const indexNodes = nodes.filter(
    ({ cluster, types }) => cluster === node.cluster && types.includes('index'),
  );
  const isListed = ({ name }: FrameNode): boolean => known?.listings.get(name)?.what === 'joined';
  const listing = indexNodes.filter(isListed).map(({ name }) => name);
  const lines = listing.length === 0 ? [] : [`It is listed by ${listOf(listing)}.`];
  for (const { name } of indexNodes.filter((one) => !isListed(one))) {
    const removed = known?.listings.get(name);
    const since = removed === undefined ? '' : ` since ${at(removed.timeUs)}`;
    lines.push(`${name} does not list it${since}: ${reasonOf(node, name, known?.facts ?? [], histories)}.`);
  }
  return lines;
}

function reasonOf(node: FrameNode, index: string, facts: readonly Fact[], { nodes }: Histories): string {
  const lastOf = (of: readonly Fact[]): Fact | undefined =>
    of.findLast(({ what }) => what === 'down' || what === 'ready');
  const ownState = lastOf(nodes.get(index)?.facts ?? []);
  if (ownState?.what === 'down') return `${index} itself is down`;
  if (node.isAdmitted === false) return 'the operators of its cluster have not admitted it';
  const last = facts.findLast(({ what }) => what in CAUSES);
  if (last !== undefined) return `${CAUSES[last.what]} (${last.node} at ${at(last.timeUs)})`;
  return facts.some(({ what }) => what === 'ready')
    ? 'no announcement has arrived'
    : 'the node has never been ready';
}

const CAUSES: Readonly<Record<string, string>> = {
  down: 'it is down',
  ready: 'no announcement has arrived since the node became ready',
  dead: 'it was declared dead',
  left: 'it has left its cluster',
  expired: 'its admission has expired',
  quarantined: 'it is quarantined',
};
