import { NOBODY, type Peer } from '../kernel/peers.ts';
import type { Now } from '../kernel/time.ts';
import { indexNodesOf } from '../membership/members.ts';
import { name } from '../schema/manifest.ts';
import { foundShape, MAX_BRIDGES, MAX_CANDIDATES, type Found } from '../schema/kinds.ts';
import type { Node } from './node.ts';
import { integer, list, peer, record, shared, table, upTo, type Of } from '../kernel/shape.ts';
import type { Search } from './search-state.ts';
import type { RequestSpec } from '../schema/request-spec.ts';
import { trustCeilingOf } from '../trust/ruled-levels.ts';
import { EXPERIMENTAL } from '../trust/attestation.ts';

/** A lookup and its most recent result. */
const cachedAnswerShape = record({
  model: name,
  minTrust: upTo(4),
  allowedRegions: shared(list(name, 32)),
  found: shared(foundShape),
  heardUs: integer,
});
type CachedAnswer = Of<typeof cachedAnswerShape>;

/** Cached lookups, which keep requests working when all index nodes are down (R3-1), and recent index node timeouts. */
export const indexCacheShape = record({
  answers: list(cachedAnswerShape, 4_096),
  silentUntilUs: table(peer, integer),
});
export type IndexCache = Of<typeof indexCacheShape>;

export function createIndexCache(): IndexCache {
  return { answers: [], silentUntilUs: new Map() };
}

/** Adds to a lookup result the nodes that only the search's earlier results have listed. */
export function mergeLookups({ candidates, bridges, foundUs }: Search, now: Now, found: Found): Found {
  if (candidates === null) return found;
  const earlier = candidates
    .filter(({ peer }) => found.candidates.every((one) => one.peer !== peer))
    .map((one) => ({ ...one, ageUs: Math.min(one.ageUs + now.monoUs - foundUs, Number.MAX_SAFE_INTEGER) }));
  return {
    candidates: [...found.candidates, ...earlier].slice(0, MAX_CANDIDATES),
    bridges: [...new Set([...found.bridges, ...bridges])].slice(0, MAX_BRIDGES),
    isModelKnown: found.isModelKnown || earlier.length > 0,
  };
}

export function cacheLookup(
  node: Node,
  cache: IndexCache,
  now: Now,
  index: Peer,
  spec: RequestSpec,
  found: Found,
): void {
  cache.silentUntilUs.delete(index);
  const { model, minTrust, allowedRegions } = spec;
  const { answers } = cache;
  const place = answers.findIndex((answer) => isSameQuestion(answer, spec));
  if (place >= 0) answers.splice(place, 1);
  answers.push({
    model,
    minTrust,
    allowedRegions,
    found: found as Of<typeof foundShape>,
    heardUs: now.monoUs,
  });
  if (answers.length > node.config.parameters.maxRecalled) answers.shift();
}

export function recordIndexTimeout(node: Node, cache: IndexCache, now: Now, index: Peer): void {
  cache.silentUntilUs.set(index, now.monoUs + node.config.parameters.indexRestUs);
}

/** Returns the next index node to ask, or NOBODY. One that recently timed out is skipped if a cached result exists. */
export function nextIndex(node: Node, cache: IndexCache, now: Now, search: Search): Peer {
  const indexNodes = withoutRevoked(node, indexNodesOf(node));
  const mayPassOver = cache.silentUntilUs.size > 0 && findAnswer(node, cache, now, search.want) !== null;
  while (search.indexTries < indexNodes.length) {
    // Start at a different index node for each search, to spread the load.
    const index = indexNodes[(search.key + search.indexTries) % indexNodes.length];
    search.indexTries++;
    const isSkipped = now.monoUs < (cache.silentUntilUs.get(index) ?? 0);
    if (!mayPassOver || !isSkipped) return index;
  }
  return NOBODY;
}

/** Omits revoked index nodes, which could overstate other nodes' trust levels, unless no other index node is left. */
function withoutRevoked({ config }: Node, indexNodes: readonly Peer[]): readonly Peer[] {
  if (config.ruled === undefined) return indexNodes;
  const others = indexNodes.filter((index) => trustCeilingOf(config, index) > EXPERIMENTAL);
  return others.length > 0 ? others : indexNodes;
}

/** Returns a fresh enough result for the same lookup, or else for the same model, or null. */
export function findAnswer(
  node: Node,
  { answers }: IndexCache,
  now: Now,
  spec: RequestSpec,
): CachedAnswer | null {
  let best: CachedAnswer | null = null;
  for (const answer of answers) {
    if (answer.model !== spec.model || now.monoUs - answer.heardUs > node.config.parameters.recallUs)
      continue;
    if (best === null || !isSameQuestion(best, spec)) best = answer;
  }
  return best;
}

type Question = Pick<RequestSpec, 'model' | 'minTrust' | 'allowedRegions'>;

function isSameQuestion(left: Question, right: Question): boolean {
  if (left.model !== right.model || left.minTrust !== right.minTrust) return false;
  const here = left.allowedRegions;
  const there = right.allowedRegions;
  return here === there || (here.length === there.length && here.every((region, i) => region === there[i]));
}
