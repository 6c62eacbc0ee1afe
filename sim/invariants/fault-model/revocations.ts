/** Says when a partner's bridge must know what a member of another cluster knows (R5.2-7). */
import type { Machine } from '../../world/machine.ts';
import type { World } from '../../world/world.ts';
import { SECOND_US } from '../support/node-conditions.ts';
import { mayHaveForgotten } from './history.ts';
import { isInService, quietForUs } from './settled.ts';

/** The time for a first delivery. */
const DELIVERY_US = 10 * SECOND_US;
/** The longest call, and the longest wait between two calls or two exchanges of boards. */
const CALL_US = 15 * SECOND_US;
const RETRY_US = 30 * SECOND_US;

/** Returns true if `member`, which has known of a revocation for `knownUs`, has had the time and a path to tell `bridge`. */
export function couldTell(world: World, member: Machine, bridge: Machine, knownUs: number): boolean {
  const { machines, operators, writtenDecisions, nowUs } = world;
  const isEstablished = (one: Machine): boolean =>
    operators.isFounder(one) && isInService(world, one) && !writtenDecisions.wasRemoved(one, nowUs);
  if (!isEstablished(member) || !isEstablished(bridge)) return false;
  // Each node applies a decision by its own clock.
  const waitedUs = knownUs - Math.abs(member.wallOffsetUs) - Math.abs(bridge.wallOffsetUs);
  if (waitedUs < DELIVERY_US) return false;
  if (quietForUs(world, [member, bridge]) >= Math.min(nowUs - 2 * SECOND_US, knownUs + CALL_US)) return true;
  // After a fault, another bridge may have confirmed the delivery, and its cluster must pass it on.
  const partner = machines.filter(({ cluster }) => cluster === bridge.cluster);
  const members = machines.filter(({ cluster }) => cluster === member.cluster);
  // A partner that has lost its board waits for a repetition, which the members share.
  const repeatUs = partner.some((one) => mayHaveForgotten(world, one)) ? members.length * RETRY_US : 0;
  return (
    Math.min(waitedUs, quietForUs(world, [member, ...partner])) >= CALL_US + RETRY_US + DELIVERY_US + repeatUs
  );
}
