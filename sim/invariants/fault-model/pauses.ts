/** Decides whether the faults on a stream's path amount to no more than a pause or a clean stop (R5.3-5). */
import type { ArmedFault } from '../../faults/fault-handler.ts';
import type { FaultKind } from '../../scenario/faults/resolved-faults.ts';
import type { Machine } from '../../world/machine.ts';
import type { World } from '../../world/world.ts';
import { LEAST_REMEMBERED } from '../support/constants.ts';
import { parameterRangesOf } from '../support/node-conditions.ts';
import { hadAdversary, isOnLink } from './history.ts';
import { losesMessages } from './impediments.ts';
import { PAUSE_US } from './limits.ts';

/** The faults that only postpone messages, and those that lose them for a while. */
const FREEZES: readonly FaultKind[] = ['pause', 'hold'];
const OUTAGES: readonly FaultKind[] = ['cut', 'cutLink', 'loss'];
/** Streams repair the loss and reordering of these messages, unless most of them are affected. */
const REPAIRED: readonly string[] = ['RESPONSE/piece', 'REQUEST/cancel'];
const MOST_REPAIRED_PPM = 500_000;

/** `tolerated` means pauses within the limit, or clean stops. */
export type Disturbance = 'none' | 'tolerated' | 'beyond';

/** Classifies the faults on these nodes, and on the links between them, within a period. */
export function disturbanceOf(
  world: World,
  path: readonly Machine[],
  fromUs: number,
  untilUs: number,
): Disturbance {
  const faults = world.faults.disruptions.filter(
    (armed) => wasActive(armed, fromUs, untilUs) && isOnPath(armed, path) && !isHarmless(armed),
  );
  if (faults.length === 0) return 'none';
  if (hadAdversary(world, (one) => path.includes(one), undefined, fromUs)) return 'beyond';
  // A node that has stopped cannot repeat an answer that was lost or held on its way.
  if (faults.every(isCleanStop)) return losesMessages(world) ? 'beyond' : 'tolerated';

  // A lost answer is recovered from its sender's cache.
  const [{ maxRemembered }] = parameterRangesOf(world);
  const kinds = maxRemembered < LEAST_REMEMBERED ? FREEZES : [...FREEZES, ...OUTAGES];
  if (!faults.every(({ kind }) => kinds.includes(kind))) return 'beyond';
  const pausedUs = faults.reduce((sum, armed) => sum + timeOnUs(armed, fromUs, untilUs), 0);
  return pausedUs <= PAUSE_US ? 'tolerated' : 'beyond';
}

function wasActive(
  { fired, beganUs, isActing, endedUs }: ArmedFault,
  fromUs: number,
  untilUs: number,
): boolean {
  return fired > 0 && beganUs <= untilUs && (isActing || endedUs >= fromUs);
}

function isOnPath({ fault }: ArmedFault, path: readonly Machine[]): boolean {
  if ('nodes' in fault) return path.some(({ spec }) => fault.nodes.includes(spec.name));
  return path.some((from) => path.some((to) => isOnLink(fault, from, to)));
}

function isHarmless({ fault }: ArmedFault): boolean {
  if (fault.kind !== 'loss' && fault.kind !== 'reorder') return fault.kind === 'duplicate';
  return fault.ppm <= MOST_REPAIRED_PPM && fault.only?.every((kind) => REPAIRED.includes(kind)) === true;
}

/** A node that has not drained by the fault's end is restarted by force. */
function isCleanStop({ fault, isActing, affected }: ArmedFault): boolean {
  const isAtDrain = fault.kind === 'crash' && fault.point === 'drained' && fault.flap === undefined;
  return isAtDrain && (isActing || affected === fault.nodes.length);
}

function timeOnUs({ turnedUs }: ArmedFault, fromUs: number, untilUs: number): number {
  let sumUs = 0;
  for (let i = 0; i < turnedUs.length; i += 2)
    sumUs += Math.max(0, Math.min(turnedUs.at(i + 1) ?? untilUs, untilUs) - Math.max(turnedUs[i], fromUs));
  return sumUs;
}
