import { MS_US, SECOND_US } from '../../../core/kernel/time.ts';
import { WALL_EPOCH_US } from '../../base/clocks.ts';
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
  { peerings, nodes, parameters, workloads }: ResolvedScenario,
  { fromUs, untilUs }: Pick<ResolvedSwarm, 'fromUs' | 'untilUs'>,
  seed: number,
): Pick<Habits, 'askHabits'> & { readonly faults: readonly ResolvedFault[] } {
  const draw = randomStream(seed, 'settlings');
  const { billingMonthUs } = parameters;
  const priced = peerings.filter(({ price }) => price !== undefined);
  if (priced.length === 0 || billingMonthUs === 0) return { faults: [] };
  const faults: ResolvedFault[] = [];
  const firstUs = billingMonthUs - (WALL_EPOCH_US % billingMonthUs) + LATE_US;
  for (let atUs = firstUs; atUs < untilUs - SECOND_US; atUs += billingMonthUs) {
    const [left, right] = priced[draw(priced.length - 1)].between.map((name) =>
      nodes
        .filter(({ cluster, types }) => cluster === name && types.includes('bridge'))
        .map((one) => one.name),
    );
    if (atUs <= fromUs + SECOND_US || left.length === 0 || right.length === 0 || draw(2) === 0) continue;
    const endUs = Math.min(untilUs, atUs + (2 + draw(28)) * SECOND_US);
    faults.push(drawFault(atUs, endUs, left, right, draw));
  }
  const isCrowded = draw(7) === 0 && workloads.length === 1 && workloads[0].meanGapUs > CROWD.meanGapUs;
  return { faults, ...(isCrowded ? { askHabits: CROWD } : {}) };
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
