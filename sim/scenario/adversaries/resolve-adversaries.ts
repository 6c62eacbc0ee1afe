import type { z } from 'zod';
import type { ResolveContext } from '../faults/fault-context.ts';
import type { adversarySchema } from './adversary-schema.ts';
import { resolveNodeNames } from '../places/resolve-node-names.ts';
import {
  REGION_LIAR_ROLES,
  TYPE_OF_ROLE,
  UNDEFENDED_ROLES,
  type ResolvedAdversary,
} from './resolved-adversaries.ts';
import type { Item } from '../sections.ts';
import { formatDuration } from '../../../formats/units.ts';

/** Maximum number of adversaries in a scenario. Few guarantees would hold with more. */
const MOST_MALICIOUS = 32;

type Written = z.output<typeof adversarySchema>;

export function resolveAdversaries(
  items: readonly Item<Written>[],
  stage: ResolveContext,
): ResolvedAdversary[] {
  const found = new Map<string, ResolvedAdversary>();
  for (const item of items) {
    for (const adversary of resolveEntry(item, stage)) {
      if (found.has(adversary.node))
        stage.problems.add(item.place.at('node'), `${adversary.node} is malicious already`, 'each node once');
      else if (found.size === MOST_MALICIOUS)
        stage.problems.add(
          item.place,
          'too many malicious nodes',
          `at most ${MOST_MALICIOUS} malicious nodes`,
        );
      found.set(adversary.node, adversary);
    }
  }
  return [...found.values()];
}

function resolveEntry({ place, value }: Item<Written>, stage: ResolveContext): ResolvedAdversary[] {
  if (value === null) return [];
  const { problems, durationUs } = stage;
  const { as, share, region, exempt = false, until = null, from = 0 } = value;
  const end = Math.min(until ?? durationUs, durationUs);
  if (from >= end)
    problems.add(
      place.at(value.from === undefined ? 'until' : 'from'),
      'this ends before it begins',
      `a time before ${formatDuration(end)}`,
    );
  if (REGION_LIAR_ROLES.includes(as) !== (region !== undefined))
    problems.add(
      region === undefined ? place : place.at('region'),
      region === undefined ? `a ${as} without a region` : `a ${as} with a region`,
      region === undefined
        ? 'the region that it claims'
        : `"region" only with ${REGION_LIAR_ROLES.join(', ')}`,
    );
  if (as === 'region-lying-host' && (value.from !== undefined || value.until !== undefined))
    problems.add(
      place.at(value.from === undefined ? 'until' : 'from'),
      'this role makes its false claim for the whole run',
      'neither "from" nor "until"',
    );
  if (exempt && !UNDEFENDED_ROLES.includes(as))
    problems.add(
      place.at('exempt'),
      `the role ${as} breaks no guarantee`,
      `"exempt" only with ${UNDEFENDED_ROLES.join(', ')}`,
    );
  const type = TYPE_OF_ROLE[as];
  const nodes = [...stage.nodes.values()].flatMap((ofCluster) => ofCluster ?? []);
  return resolveNodeNames(value.node, place.at('node'), stage).map((name) => {
    const isFit = type === null || nodes.find((node) => node.name === name)!.types.includes(type);
    if (!isFit)
      problems.add(place.at('node'), `${name} is not of type ${type}`, `a node that can be a ${as}`);
    return {
      node: name,
      as,
      fromUs: from,
      untilUs: until,
      sharePpm: share ?? 500_000,
      region: region ?? '',
      ...(exempt ? { isExempt: true as const } : {}),
    };
  });
}
