import { MS_US, SECOND_US } from '../../../../core/kernel/time.ts';
import { WALL_EPOCH_US } from '../../../base/clocks.ts';
import type { ResolvedFault } from '../../../scenario/faults/resolved-faults.ts';
import type { ResolvedScenario, ResolvedSwarm } from '../../../scenario/resolved.ts';
import { diceFor } from '../random-streams.ts';
import type { Dice } from '../governance/proposals.ts';
import type { Habits } from '../workload/habits.ts';

/** So long after the end of a month its signers begin to settle it. */
const LATE_US = 5 * SECOND_US;
/** More answers cross in a month than fit into one message. */
const CROWD = { meanGapUs: 200 * MS_US, deadlineUs: 10 * SECOND_US };

/** A brief run would be over before clusters that pay one another have settled a month. */
export function leastOfTradeUs({ peerings, durationUs }: ResolvedScenario): number {
  return peerings.some(({ price }) => price !== undefined) ? Math.min(durationUs, 100 * SECOND_US) : 0;
}

/**
 * Two clusters settle within a second, and it is then that they could go wrong. Where a scenario has them pay one another, chance harms their
 * bridges just then, at about every other end of a month: they do not hear one another, crash while they write, or lose what they have signed.
 */
export function drawSettlings(
  { peerings, nodes, parameters, swarm, workloads }: ResolvedScenario,
  { fromUs, untilUs }: Pick<ResolvedSwarm, 'fromUs' | 'untilUs'>,
  seed: number,
): Pick<Habits, 'askHabits'> & { readonly faults: readonly ResolvedFault[] } {
  const draw = diceFor(seed, 'settlings');
  const { billingMonthUs } = parameters;
  const priced = peerings.filter(({ price }) => price !== undefined);
  if (swarm !== undefined || priced.length === 0 || billingMonthUs === 0) return { faults: [] };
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
    faults.push(drawHarm(atUs, endUs, left, right, draw));
  }
  const isCrowded = draw(7) === 0 && workloads.length === 1 && workloads[0].meanGapUs > CROWD.meanGapUs;
  return { faults, ...(isCrowded ? { askHabits: CROWD } : {}) };
}

function drawHarm(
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
      // In the middle of what they say to one another.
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
