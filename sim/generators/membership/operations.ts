import { SECOND_US } from '../../../core/kernel/time.ts';
import type { ParameterName } from '../../../core/schema/parameters.ts';
import type { ResolvedFault } from '../../scenario/faults/resolved-faults.ts';
import type { ResolvedOrder } from '../../scenario/orders/resolved-orders.ts';
import type { ResolvedScenario } from '../../scenario/resolved.ts';
import { drawMoment, drawOne, drawSome, drawUs, type Sampler } from '../base/sampling.ts';
import { drawSettings } from '../base/parameters.ts';
import type { EventScript } from './variants.ts';

/** Ranges for timeouts (in seconds) and table sizes. The defaults are too large for a short run to reach. */
const SHORT: Readonly<Partial<Record<ParameterName, readonly [number, number]>>> = {
  forgetUs: [5, 15],
  syncUs: [2, 6],
  exchangeUs: [2, 4],
  recallUs: [3, 15],
  maxRecalled: [1, 2],
  maxTargets: [1, 4],
  targetForgetUs: [2, 10],
  maxSearches: [2, 6],
  breakerFailures: [1, 2],
  breakerLeastUs: [1, 2],
  breakerMostUs: [2, 8],
  drainUs: [1, 4],
  leaveAfterUs: [0, 1],
};

/** In a third of the seeds, shrinks about half of these timeouts and table sizes. */
export function drawSmallTables(_: ResolvedScenario, chance: Sampler): EventScript {
  if (chance.draw(2) > 0) return {};
  const drawn = Object.entries(SHORT).filter(() => chance.draw(1) === 0);
  const valueOf = (name: string, [least, most]: readonly [number, number]): number =>
    name.endsWith('Us') ? drawUs(chance, least, most) : least + chance.draw(most - least);
  return { parameters: Object.fromEntries(drawn.map(([name, range]) => [name, valueOf(name, range)])) };
}

/** In an eighth of the seeds, one of several clusters uses the heartbeat failure detector, as very large clusters do. */
export function drawHeartbeats({ clusters, nodes }: ResolvedScenario, chance: Sampler): EventScript {
  const eligible = clusters.filter(
    ({ name, operators }) =>
      operators === undefined && nodes.every((node) => node.cluster !== name || node.joinsUs === undefined),
  );
  if (clusters.length < 2 || eligible.length === 0 || chance.draw(7) > 0) return {};
  return { variant: { clusters: { [drawOne(chance, eligible).name]: { detector: 'heartbeat' } } } };
}

/**
 * In a third of the seeds, a cluster loses all its nodes of one or two types: index, bridge or compute. They crash,
 * pause or boot slowly. General faults rarely hit every node of a type.
 */
export function drawOutage({ clusters, nodes }: ResolvedScenario, chance: Sampler): EventScript {
  if (chance.draw(2) > 0) return {};
  const cluster = drawOne(chance, clusters).name;
  const firstUs = drawMoment(chance);
  const faults = drawSome(chance, ['index', 'bridge', 'compute'], 1 + chance.draw(1)).flatMap(
    (type): ResolvedFault[] => {
      const all = nodes
        .filter((node) => node.cluster === cluster && node.types.includes(type))
        .map(({ name }) => name);
      if (all.length === 0) return [];
      const atUs = firstUs + drawUs(chance, 0, 3);
      const span = { atUs, untilUs: atUs + drawUs(chance, 4, 30), nodes: all };
      return drawOne<ResolvedFault[]>(chance, [
        [{ kind: 'crash', ...span }],
        [{ kind: 'pause', ...span }],
        [
          { kind: 'stalledDisk', byUs: null, ...span },
          { kind: 'restart', atUs, nodes: all },
        ],
      ]);
    },
  );
  return { faults };
}

/** In a quarter of the seeds, a node gets an order that it must persist while its disk is full, and restarts later. */
export function drawFullDiskOrder({ nodes }: ResolvedScenario, chance: Sampler): EventScript {
  const founders = nodes.filter(({ joinsUs, isAdmitted }) => joinsUs === undefined && isAdmitted !== false);
  if (founders.length === 0 || chance.draw(3) > 0) return {};
  const one = { nodes: [drawOne(chance, founders).name] };
  const atUs = drawMoment(chance);
  const untilUs = atUs + drawUs(chance, 2, 6);
  const laterUs = untilUs + drawUs(chance, 6, 10);
  const parameters = drawSettings(chance.draw(1_000_000));
  const orders: ResolvedOrder[] =
    chance.draw(1) === 0
      ? [{ kind: 'set', atUs, parameters, ...one }]
      : [
          { kind: 'leave', atUs, ...one },
          { kind: 'join', atUs: laterUs + 2 * SECOND_US, ...one },
        ];
  const faults: ResolvedFault[] = [
    { kind: 'fullDisk', atUs: atUs - SECOND_US / 2, untilUs, ...one },
    { kind: 'restart', atUs: laterUs, ...one },
  ];
  return { orders, faults };
}

/** In a quarter of the seeds, two clusters change their peering several times, and a bridge may miss the changes. */
export function drawPeeringChanges(
  { peerings, nodes, models }: ResolvedScenario,
  chance: Sampler,
): EventScript {
  const { draw } = chance;
  const free = peerings.filter(({ price }) => price === undefined);
  if (free.length === 0 || draw(3) > 0) return {};
  const { between } = drawOne(chance, free);
  const bridges = nodes.filter(({ cluster, types }) => between.includes(cluster) && types.includes('bridge'));
  if (between.some((name) => bridges.every(({ cluster }) => cluster !== name))) return {};
  const exported = (): string[] =>
    draw(1) === 0 ? ['*'] : models.map(({ name }) => name).filter(() => draw(1) === 0);
  const firstUs = drawMoment(chance);
  let atUs = firstUs;
  const orders = Array.from({ length: 2 + draw(1) }, (_, i): ResolvedOrder => {
    if (i > 0) atUs += drawUs(chance, 1, 6);
    if (i !== 1 && draw(1) === 0) return { kind: 'unpeer', atUs, between };
    const untilUs = draw(3) === 0 ? atUs + drawUs(chance, 2, 10) : null;
    const maxInFlight = draw(1) === 0 ? null : 1 + draw(3);
    return { kind: 'peer', atUs, between, exports: [exported(), exported()], untilUs, maxInFlight };
  });
  const span = { atUs: firstUs - SECOND_US / 2, untilUs: firstUs + drawUs(chance, 1, 8) };
  return {
    orders,
    faults: draw(1) === 0 ? [] : [{ kind: 'crash', ...span, nodes: [drawOne(chance, bridges).name] }],
  };
}
