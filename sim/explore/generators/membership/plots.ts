import type { ResolvedScenario, ResolvedSwarm } from '../../../scenario/resolved.ts';
import { drawArrivals, drawShortTerms } from './arrivals.ts';
import type { Chance } from '../sampling.ts';
import { diceFor, type PURPOSES } from '../random-streams.ts';
import {
  drawFullDiskOrder,
  drawHeartbeats,
  drawOutage,
  drawPeeringChanges,
  drawShortMemories,
} from './operations.ts';
import { drawEquivocation, drawOtherTrust, drawVouching } from './vouching.ts';
import { joinPlots, withVariant, type Plot } from './variants.ts';

type DrawPlot = (scenario: ResolvedScenario, chance: Chance) => Plot;

/** Whether a story is about nodes and requests only. The others have storms of their own, which plots would crowd out. */
export function takesPlots({ swarm, pods, agents, models, clusters }: ResolvedScenario): boolean {
  if (swarm !== undefined || pods !== undefined || agents !== undefined) return false;
  return (
    models.every(({ moves }) => moves === undefined) &&
    clusters.every(({ governance, economy }) => governance === undefined && economy === undefined)
  );
}

/** Each with its words of chance. One that comes later sees what the earlier have changed. */
const PLOTS: readonly (readonly [keyof typeof PURPOSES, DrawPlot])[] = [
  ['shortMemories', drawShortMemories],
  ['arrivals', drawArrivals],
  ['shortTerms', drawShortTerms],
  ['heartbeats', drawHeartbeats],
  ['otherTrust', drawOtherTrust],
  ['vouching', drawVouching],
  ['equivocation', drawEquivocation],
  ['outages', drawOutage],
  ['fullDiskOrders', drawFullDiskOrder],
  ['peeringChanges', drawPeeringChanges],
];

/** What chance alone seldom brings about in the life of members and clusters, since it takes several things in one order. */
export function drawPlots(
  scenario: ResolvedScenario,
  { fromUs, untilUs }: Pick<ResolvedSwarm, 'fromUs' | 'untilUs'>,
  seed: number,
  isPaid = false,
): Plot {
  if (!takesPlots(scenario)) return {};
  let all: Plot = {};
  for (const [purpose, drawPlot] of PLOTS) {
    // Nodes that know index nodes only are not told what operators sign about money.
    if (isPaid && purpose === 'heartbeats') continue;
    const chance = { fromUs, untilUs, draw: diceFor(seed, purpose) };
    all = joinPlots(all, drawPlot(withVariant(scenario, all.variant), chance));
  }
  const isInTime = ({ atUs }: { readonly atUs: number }): boolean => atUs < untilUs;
  const faults = (all.faults ?? []).filter(isInTime);
  return {
    ...all,
    faults: faults.map((one) =>
      'untilUs' in one ? { ...one, untilUs: Math.min(one.untilUs!, untilUs) } : one,
    ),
    // What takes an order back comes with it, or a node would stay away for good.
    orders: (all.orders ?? []).map((one) => ({ ...one, atUs: Math.min(one.atUs, untilUs) })),
  };
}
