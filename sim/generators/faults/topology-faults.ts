import fc from 'fast-check';
import type { ResolvedFault } from '../../scenario/faults/resolved-faults.ts';
import type { ResolvedScenario, ResolvedSwarm } from '../../scenario/resolved.ts';
import { faultTargetsOf, flappingSpanOf, type FaultGenerator } from '../base/fault-targets.ts';
import { randomStream } from '../base/random-streams.ts';

const MAX_LINKS = 3;
const MAX_FAULTS = 3;

/** Cuts a few links, or all links of one site. In a large graph, random links alone would rarely cause a partition. */
export const cutLinks: FaultGenerator = (targets) => {
  const { sites = [], links = [], siteOfRegion = [] } = targets.topology ?? {};
  if (links.length === 0) return null;
  const some = fc.uniqueArray(fc.constantFrom(...links), { minLength: 1, maxLength: MAX_LINKS });
  const ofSite = fc
    .constantFrom(...siteOfRegion)
    .map((site) => links.filter(({ between }) => between.includes(site)));
  return fc.tuple(flappingSpanOf(targets), fc.oneof(some, some, ofSite)).map(([times, chosen]) => {
    const ends = chosen.map(({ between: [a, b] }) => [sites[a].name, sites[b].name] as const);
    return ends.length === 0 ? [] : [{ kind: 'cutLink', links: ends, ...times }];
  });
};

/** Adds link cuts to half of the seeds of a scenario with a topology. As one kind among many, they would be rare. */
export function drawLinkCuts(
  scenario: ResolvedScenario,
  swarm: ResolvedSwarm,
  seed: number,
): ResolvedFault[] {
  const cuts = swarm.kinds.includes('cutLink') ? cutLinks(faultTargetsOf(scenario, swarm)) : null;
  if (cuts === null) return [];
  const draw = randomStream(seed, 'linkCuts');
  return draw(1) === 0
    ? []
    : fc.sample(cuts, { seed: draw(0x7fffffff), numRuns: 1 + draw(MAX_FAULTS - 1) }).flat();
}
