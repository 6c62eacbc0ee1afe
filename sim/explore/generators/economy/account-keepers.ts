import { SECOND_US } from '../../../../core/kernel/time.ts';
import type { ResolvedFault } from '../../../scenario/faults/resolved-faults.ts';
import type { ResolvedNode, ResolvedScenario } from '../../../scenario/resolved.ts';
import { diceFor } from '../random-streams.ts';
import { groupOf } from '../membership/variants.ts';

/** Keepers compare uses once a minute, and leave out those of the last three: so long it takes until a lost disk has all of them again. */
const COMPARING_US = 360 * SECOND_US;
/** A larger federation would take too long to run for so long. */
const MOST_NODES = 10;

/** Who keeps the accounts of people under a storm. */
export interface Keepers {
  /** Groups of nodes, as `france/index`, that are gateways besides what the scenario says. */
  readonly gateways?: readonly string[];
  readonly durationUs?: number;
  readonly faults: readonly ResolvedFault[];
}

/**
 * Where people pay, under half of the seeds index nodes are gateways, too: of more than two some count uses that they do not keep. And
 * under one in eight a gateway loses its disk, and the run goes on until it has all from the others.
 */
export function drawKeepers({ clusters, nodes, swarm, calm }: ResolvedScenario, seed: number): Keepers {
  const draw = diceFor(seed, 'keepers');
  const paying = nodes.filter(({ cluster }) =>
    clusters.some(({ name, economy }) => name === cluster && economy),
  );
  if (swarm !== undefined || calm !== undefined || paying.length === 0) return { faults: [] };
  const indexes = paying.filter(({ types }) => types.includes('index') && !types.includes('gateway'));
  const more = draw(1) === 0 ? indexes : [];
  const gateways = more.length === 0 ? {} : { gateways: [...new Set(more.map(groupOf))] };
  const all = [...paying.filter(({ types }) => types.includes('gateway')), ...more];
  const able = all.filter((one) => all.some((other) => other !== one && other.cluster === one.cluster));
  if (able.length === 0 || nodes.length > MOST_NODES || draw(7) > 0) return { ...gateways, faults: [] };
  const atUs = (40 + draw(40)) * SECOND_US;
  const wiped = [able[draw(able.length - 1)].name];
  return {
    ...gateways,
    durationUs: COMPARING_US,
    faults: [{ kind: 'wipe', atUs, untilUs: atUs + 2 * SECOND_US, nodes: wiped }],
  };
}

export function withGateways(scenario: ResolvedScenario, groups?: readonly string[]): ResolvedScenario {
  if (groups === undefined) return scenario;
  const nodes = scenario.nodes.map((node): ResolvedNode =>
    groups.includes(groupOf(node)) ? Object.assign({}, node, { types: [...node.types, 'gateway'] }) : node,
  );
  return { ...scenario, nodes };
}
