import type { Envelope } from '../../../core/kernel/envelope.ts';
import type { PeeringNews } from '../../../core/schema/kinds.ts';
import type { Machine } from '../../world/machine.ts';
import type { SignedPeering } from '../../base/peerings.ts';
import type { World } from '../../world/world.ts';

/** What crossed while a peering was in force may be worked on until its deadline, at most 60 s later. */
const LONGEST_REQUEST_US = 60_000_000;
/** How far wall clocks are assumed to differ at most, where a scenario harms them. */
const SKEW_US = 30_000_000;

/** The last that operators have told a bridge of a peering, in one of its lives. */
interface Told {
  readonly life: number;
  readonly version: number;
  readonly isWithdrawn: boolean;
  readonly atUs: number;
}

/** Which peerings a bridge can still believe in: by dates, and by what the operators of its own cluster have told it since. */
export class KnownPeerings {
  /** By bridge and other cluster, in order of time. */
  private readonly told = new Map<string, Told[]>();

  /** To be told of each PEERING that is handled. */
  onHandled(world: World, { from, to, body }: Envelope): void {
    const bridge = world.machines[to];
    if (bridge === undefined || from < world.machines.length) return;
    const { peering, revocation } = body as PeeringNews;
    const { left, right, version } = peering;
    const other = left.cluster === bridge.spec.cluster ? right.cluster : left.cluster;
    const key = `${to} ${other}`;
    const said = { life: bridge.lives, version, isWithdrawn: revocation !== null, atUs: world.nowUs };
    this.told.set(key, [...(this.told.get(key) ?? []), said]);
  }

  /** Whether the cluster of a bridge may still work on a model for another. */
  isExported(world: World, bridge: Machine, to: string, model: string): boolean {
    const slackUs = world.scenario.faults.some(({ kind }) => kind === 'clock') ? SKEW_US : 0;
    const own = bridge.spec.cluster;
    const told = (this.told.get(`${bridge.index} ${to}`) ?? []).filter(
      ({ life, atUs }) => life === bridge.lives && world.nowUs >= atUs + LONGEST_REQUEST_US + slackUs,
    );
    const isOver = ({ version }: SignedPeering): boolean =>
      told.some((said) => said.version > version || (said.version === version && said.isWithdrawn));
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
      const endUs = (untilUs ?? Infinity) + LONGEST_REQUEST_US + slackUs;
      // What holds from the start holds before it, too, while nodes get to know one another.
      return (fromUs === 0 || world.nowUs >= fromUs - slackUs) && world.nowUs < endUs;
    });
  }
}
