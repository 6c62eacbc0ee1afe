import type { ResolvedScenario, ResolvedSwarm } from '../../scenario/resolved.ts';
import { drawArrivals, drawShortTerms } from './arrivals.ts';
import { drawOne, type Sampler } from '../base/sampling.ts';
import { randomStream, type STREAM_KEYS } from '../base/random-streams.ts';
import {
  drawFullDiskOrder,
  drawHeartbeats,
  drawOutage,
  drawPeeringChanges,
  drawSmallTables,
} from './operations.ts';
import { drawEquivocation, drawTrustMismatch, drawVouching } from './vouching.ts';
import { mergeScripts, withMembershipChanges, type EventScript } from './variants.ts';

type DrawScript = (scenario: ResolvedScenario, chance: Sampler) => EventScript;

/**
 * Returns true if the scenario has only nodes and requests. In other scenarios, scripted event sequences would
 * crowd out the faults aimed at pods, models or billing.
 */
export function hasOnlyRequests({ pods, agents, models, clusters }: ResolvedScenario): boolean {
  if (pods !== undefined || agents !== undefined) return false;
  return (
    models.every(({ moves }) => moves === undefined) &&
    clusters.every(({ governance, economy }) => governance === undefined && economy === undefined)
  );
}

/** Each event script with its random stream. A later event script sees the changes of the earlier ones. */
const SCRIPTS: readonly (readonly [keyof typeof STREAM_KEYS, DrawScript])[] = [
  ['shortMemories', drawSmallTables],
  ['arrivals', drawArrivals],
  ['shortTerms', drawShortTerms],
  ['heartbeats', drawHeartbeats],
  ['otherTrust', drawTrustMismatch],
  ['vouching', drawVouching],
  ['equivocation', drawEquivocation],
  ['outages', drawOutage],
  ['fullDiskOrders', drawFullDiskOrder],
  ['peeringChanges', drawPeeringChanges],
];

/** Samples event scripts: sequences of membership and peering events that independent sampling would rarely produce. */
export function drawScripts(
  scenario: ResolvedScenario,
  { fromUs, untilUs }: Pick<ResolvedSwarm, 'fromUs' | 'untilUs'>,
  seed: number,
  isPaid = false,
): EventScript {
  const isPlain = hasOnlyRequests(scenario);
  let all = isPlain
    ? {}
    : drawSideScript(scenario, { fromUs, untilUs, draw: randomStream(seed, 'sideScripts') });
  for (const [purpose, drawScript] of isPlain ? SCRIPTS : []) {
    // With the heartbeat detector, nodes know only the index nodes and would miss the operators' ledger entries.
    // Boards need a member list too.
    if ((isPaid || scenario.hasBoards === true) && purpose === 'heartbeats') continue;
    const chance = { fromUs, untilUs, draw: randomStream(seed, purpose) };
    all = mergeScripts(all, drawScript(withMembershipChanges(scenario, all.variant), chance));
  }
  const isInTime = ({ atUs }: { readonly atUs: number }): boolean => atUs < untilUs;
  const faults = (all.faults ?? []).filter(isInTime);
  return {
    ...withSubmittedVouches(all, randomStream(seed, 'submittedVouches')),
    faults: faults.map((one) =>
      'untilUs' in one ? { ...one, untilUs: Math.min(one.untilUs!, untilUs) } : one,
    ),
    // Move late orders into the window instead of dropping them, or a node could stay away permanently.
    orders: (all.orders ?? []).map((one) => ({ ...one, atUs: Math.min(one.atUs, untilUs) })),
  };
}

/** In half of the seeds, operators submit most vouches to the running nodes. */
function withSubmittedVouches(script: EventScript, draw: Sampler['draw']): EventScript {
  if (script.variant?.vouches === undefined || draw(1) === 0) return script;
  const vouches = script.variant.vouches.map((one) =>
    draw(3) === 0 ? one : { ...one, isSubmitted: true as const },
  );
  return { ...script, variant: { ...script.variant, vouches } };
}

const SIDE_SCRIPTS: readonly DrawScript[] = [
  drawEquivocation,
  drawEquivocation,
  drawVouching,
  drawArrivals,
  drawShortTerms,
  drawOutage,
  drawFullDiskOrder,
  drawPeeringChanges,
];

/** Gives a scenario with pods, models, governance or billing a single event script, in half of the seeds. */
function drawSideScript(scenario: ResolvedScenario, chance: Sampler): EventScript {
  if (chance.draw(1) === 0) return {};
  // Retry, because each generator usually returns nothing, by chance or because it does not fit the scenario.
  for (let tries = 0; tries < 16; tries++) {
    const script = drawOne(chance, SIDE_SCRIPTS)(scenario, chance);
    if (Object.keys(script).length > 0) return script;
  }
  return {};
}
