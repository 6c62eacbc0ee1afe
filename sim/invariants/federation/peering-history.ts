import type { Envelope } from '../../../core/kernel/envelope.ts';
import type { PEERING } from '../../../core/schema/kinds.ts';
import type { Machine } from '../../world/machine.ts';
import type { SignedPeering } from '../../base/peerings.ts';
import type { World } from '../../world/world.ts';
import { SKEW_US } from '../support/constants.ts';
import { longestDeadlineUs } from '../support/node-conditions.ts';
import { mayHoldWrongDates } from '../fault-model/clock-jumps.ts';

/** A peering update that operators sent to a bridge during one boot. */
interface SentVersion {
  readonly startCount: number;
  readonly version: number;
  readonly isWithdrawn: boolean;
  readonly atUs: number;
}

/** Tracks which peerings a bridge may still apply, given their dates and the updates from its own operators. */
export class KnownPeerings {
  /** Keyed by bridge and remote cluster, in chronological order. */
  private readonly sent = new Map<string, SentVersion[]>();

  onHandled(world: World, { from, to, body }: Envelope<typeof PEERING>): void {
    const bridge = world.machines[to];
    if (bridge === undefined || from < world.machines.length) return;
    const { peering, revocation } = body;
    const { left, right, version } = peering;
    const other = left.cluster === bridge.spec.cluster ? right.cluster : left.cluster;
    const key = `${to} ${other}`;
    const one = {
      startCount: bridge.startCount,
      version,
      isWithdrawn: revocation !== null,
      atUs: world.nowUs,
    };
    this.sent.set(key, [...(this.sent.get(key) ?? []), one]);
  }

  /** Returns true if the bridge's cluster may still run `model` for cluster `to`. */
  isExported(world: World, bridge: Machine, to: string, model: string): boolean {
    const slackUs = mayHoldWrongDates(world, bridge) ? SKEW_US : 0;
    // A request that crossed under a valid peering may run until its deadline.
    const requestUs = longestDeadlineUs(world);
    const own = bridge.spec.cluster;
    const sent = (this.sent.get(`${bridge.index} ${to}`) ?? []).filter(
      ({ startCount, atUs }) => startCount === bridge.startCount && world.nowUs >= atUs + requestUs + slackUs,
    );
    const isOver = ({ version }: SignedPeering): boolean =>
      sent.some((one) => one.version > version || (one.version === version && one.isWithdrawn));
    return world.peerings.signed.some((one) => {
      const { between, exports, fromUs, untilUs, signedUs } = one;
      if (
        !between.includes(own) ||
        !between.includes(to) ||
        signedUs > Math.max(0, world.nowUs) ||
        isOver(one)
      )
        return false;
      const models = exports[between.indexOf(own)];
      if (!models.includes('*') && !models.includes(model)) return false;
      const endUs = (untilUs ?? Infinity) + requestUs + slackUs;
      // A peering that is valid from the start of the run is also valid during warm-up.
      return (fromUs === 0 || world.nowUs >= fromUs - slackUs) && world.nowUs < endUs;
    });
  }
}
