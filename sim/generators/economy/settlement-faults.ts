import { MS_US, SECOND_US } from '../../../core/kernel/time.ts';
import { WALL_EPOCH_US } from '../../base/clocks.ts';
import { pricedPeeringsOf } from '../../invariants/support/priced-peerings.ts';
import type { ResolvedFault } from '../../scenario/faults/resolved-faults.ts';
import type { ResolvedScenario, ResolvedSwarm } from '../../scenario/resolved.ts';
import { randomStream } from '../base/random-streams.ts';
import type { Dice } from '../governance/proposals.ts';
import type { Habits } from '../workload/habits.ts';

/** The delay between the end of a month and the start of its settlement. */
const LATE_US = 5 * SECOND_US;
/** A request rate at which a month's cross-cluster answers need more than one message. */
const CROWD = { meanGapUs: 200 * MS_US, deadlineUs: 10 * SECOND_US };

/** Returns the shortest run length that lets trading clusters settle one month. */
export function minTradeRunUs({ peerings, durationUs }: ResolvedScenario): number {
  return peerings.some(({ price }) => price !== undefined) ? Math.min(durationUs, 100 * SECOND_US) : 0;
}

/**
 * Samples faults for the second in which two clusters settle a month. At about two thirds of the month ends, their
 * bridges are partitioned, crash during a write, or lose the statements that they signed.
 */
export function drawSettlementFaults(
  scenario: ResolvedScenario,
  { fromUs, untilUs }: Pick<ResolvedSwarm, 'fromUs' | 'untilUs'>,
  seed: number,
): Pick<Habits, 'askHabits'> & { readonly faults: readonly ResolvedFault[] } {
  const { nodes, parameters, workloads } = scenario;
  const draw = randomStream(seed, 'settlings');
  const { billingMonthUs } = parameters;
  const priced = pricedPeeringsOf(scenario);
  if (priced.length === 0 || billingMonthUs === 0) return { faults: [] };
  const drawSides = (): string[][] =>
    priced[draw(priced.length - 1)].between.map((name) =>
      nodes
        .filter(({ cluster, types }) => cluster === name && types.includes('bridge'))
        .map((one) => one.name),
    );
  const faults = drawLastingFault(drawSides(), fromUs, untilUs, draw);
  const firstUs = billingMonthUs - (WALL_EPOCH_US % billingMonthUs) + LATE_US;
  for (let atUs = firstUs; atUs < untilUs - SECOND_US; atUs += billingMonthUs) {
    const [left, right] = drawSides();
    if (atUs <= fromUs + SECOND_US || left.length === 0 || right.length === 0 || draw(2) === 0) continue;
    const endUs = Math.min(untilUs, atUs + (2 + draw(28)) * SECOND_US);
    faults.push(drawFault(atUs, endUs, left, right, draw));
  }
  const isCrowded = draw(7) === 0 && workloads.length === 1 && workloads[0].meanGapUs > CROWD.meanGapUs;
  return { faults, ...(isCrowded ? { askHabits: CROWD } : {}) };
}

/**
 * In about half of the seeds, stops a bridge permanently, restores one from a backup, or splits the bridges into two halves
 * that can each sign statements.
 */
function drawLastingFault(
  [left, right]: string[][],
  fromUs: number,
  untilUs: number,
  draw: Dice,
): ResolvedFault[] {
  const side = draw(1) === 0 ? left : right;
  if (side.length === 0 || untilUs - fromUs < SECOND_US) return [];
  const nodes = [side[draw(side.length - 1)]];
  const atUs = fromUs + draw(Math.floor((untilUs - fromUs) / 2));
  switch (draw(5)) {
    case 0:
      return side.length < 2 ? [] : [{ kind: 'crash', atUs, untilUs: null, nodes }];
    case 1:
      return [{ kind: 'restore', atUs, untilUs: atUs + 1 + draw(untilUs - atUs - 1), nodes }];
    case 2: {
      if (left.length < 2 || right.length < 2) return [];
      const from = [left[draw(left.length - 1)], right[draw(right.length - 1)]];
      const to = [...left, ...right].filter((name) => !from.includes(name));
      return [{ kind: 'cut', atUs, untilUs, from, to, bothWays: true }];
    }
    default:
      return [];
  }
}

function drawFault(
  settledUs: number,
  untilUs: number,
  left: string[],
  right: string[],
  draw: Dice,
): ResolvedFault {
  const span = { atUs: settledUs - SECOND_US, untilUs };
  const between = { from: left, to: right, bothWays: true };
  const side = draw(1) === 0 ? left : right;
  const nodes = draw(2) === 0 ? side : [side[draw(side.length - 1)]];
  switch (draw(6)) {
    case 0:
      return { kind: 'loss', ppm: (2 + draw(3)) * 100_000, ...span, ...between };
    case 1:
      // The partition starts in the middle of the exchange.
      return { kind: 'cut', atUs: settledUs + draw(60) * MS_US, untilUs, ...between };
    case 2:
      return {
        kind: 'crash',
        point: draw(1) === 0 ? 'before-sync' : 'before-ack',
        atUs: settledUs,
        untilUs,
        nodes,
      };
    case 3:
      return { kind: 'fullDisk', ...span, nodes };
    case 4:
      return { kind: 'restore', ...span, nodes };
    case 5:
      return { kind: 'wipe', atUs: settledUs + SECOND_US, untilUs, nodes };
    default:
      return { kind: 'crash', ...span, nodes };
  }
}
