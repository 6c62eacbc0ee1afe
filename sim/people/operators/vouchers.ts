import { SECOND_US } from '../../../core/kernel/time.ts';
import { MAX_GRANT_US } from '../../../core/rulings/ruling.ts';
import { VOUCH } from '../../../core/rulings/rulings.ts';
import { hashVouch } from '../../../core/trust/standing-hashes.ts';
import { WALL_EPOCH_US } from '../../base/clocks.ts';
import { vouchTermsOf } from '../../base/configure.ts';
import type { ResolvedVouch } from '../../scenario/trust/resolved-vouches.ts';
import type { Machine } from '../../world/machine.ts';
import type { World } from '../../world/world.ts';

/** Interval at which an operator repeats a vouch that the node has refused, not received or lost with its disk. */
const RETRY_US = 2 * SECOND_US;
/** A node refuses a vouch that lasts longer than `MAX_GRANT_US` by its own clock, which may be slow. */
const LONGEST_US = MAX_GRANT_US / 2;

/**
 * Has an operator submit a vouch or its withdrawal to a running node that lacks it, as `watershed trust vouch` does.
 * Returns the time at which to call this function again.
 */
export function submitVouch(
  { identities, operators, machines, nowUs }: World,
  planned: ResolvedVouch,
): number {
  const { by, subject, fromUs, untilUs, withdrawnUs } = planned;
  const machineOf = (name: string): Machine => machines.find(({ spec }) => spec.name === name)!;
  const voucher = machineOf(by);
  const lasting = { ...planned, untilUs: untilUs ?? fromUs + LONGEST_US };
  const terms = vouchTermsOf(lasting, voucher.peer, machineOf(subject).peer, WALL_EPOCH_US).findLast(
    ({ fromWallUs }) => fromWallUs <= WALL_EPOCH_US + nowUs,
  )!;
  const signature = identities.mint(voucher.peer, hashVouch(identities, terms));
  if (voucher.isUp && !voucher.node.config.vouches.some((one) => one.signature === signature))
    operators.order(voucher, VOUCH, { vouch: { ...terms, signature } }, null);
  return Math.min(nowUs + RETRY_US, withdrawnUs !== null && withdrawnUs > nowUs ? withdrawnUs : Infinity);
}
