import { SECOND_US } from '../../../core/kernel/time.ts';
import { MAX_GRANT_US } from '../../../core/rulings/ruling.ts';
import { TRUST_RESULT, VOUCH } from '../../../core/rulings/rulings.ts';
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

/** An operator who submits a vouch, and later its withdrawal, to a running node, as `watershed trust vouch` does. */
export class VouchSubmitter {
  private readonly world: World;
  private readonly planned: ResolvedVouch;
  /** The signature that the node last confirmed, and how often it had lost its disk by then. */
  private confirmed = { signature: '', diskLosses: 0 };

  constructor(world: World, planned: ResolvedVouch) {
    this.world = world;
    this.planned = planned;
  }

  /** Submits the document that is due, unless the node has confirmed it. Returns the time of the next call. */
  submit(): number {
    const { identities, operators, machines, nowUs } = this.world;
    const { by, subject, fromUs, untilUs, withdrawnUs } = this.planned;
    const machineOf = (name: string): Machine => machines.find(({ spec }) => spec.name === name)!;
    const voucher = machineOf(by);
    const lasting = { ...this.planned, untilUs: untilUs ?? fromUs + LONGEST_US };
    const terms = vouchTermsOf(lasting, voucher.peer, machineOf(subject).peer, WALL_EPOCH_US).findLast(
      ({ fromWallUs }) => fromWallUs <= WALL_EPOCH_US + nowUs,
    )!;
    const signature = identities.mint(voucher.peer, hashVouch(identities, terms));
    const { diskLosses } = voucher;
    if (voucher.isUp && (this.confirmed.signature !== signature || this.confirmed.diskLosses !== diskLosses))
      operators.order(voucher, VOUCH, { vouch: { ...terms, signature } }, ({ kind, body }) => {
        if (kind === TRUST_RESULT && body.fault === '') this.confirmed = { signature, diskLosses };
      });
    return Math.min(nowUs + RETRY_US, withdrawnUs !== null && withdrawnUs > nowUs ? withdrawnUs : Infinity);
  }
}
