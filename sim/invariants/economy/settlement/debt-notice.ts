import type { Settlement } from '../../../../core/economy/settlement/state.ts';
import type { Envelope } from '../../../../core/kernel/envelope.ts';
import { ANSWER, CROSS, REFUSED, type Cross, type Refused } from '../../../../core/schema/kinds.ts';
import type { Machine } from '../../../world/machine.ts';
import type { World } from '../../../world/world.ts';
import { Invariant } from '../../invariant.ts';
import { LIFELINE, LONGEST_US } from '../usage/accounts.ts';
import { pricesOf } from './agreed-prices.ts';

/** What a bridge says that serves others less for their debts. */
const UNPAID = 'has not paid';

/** R2-9. */
export class DebtorsWarned extends Invariant {
  readonly name = 'debtors-warned';
  readonly promise =
    'a cluster is refused something for its debts only if it was served at a price, and the time to pay and that of notice are over; and never a lifeline, but then all else';
  readonly watches = { handled: [CROSS], sent: [ANSWER, CROSS, REFUSED] } as const;
  /** When one cluster first answered another at a price. */
  private readonly servedUs = new Map<string, number>();
  /** Lifelines that have crossed a border, and when. */
  private readonly lifelines = new Map<string, number>();

  /** Requests that have come to a bridge that limits what it serves: whether it did so each time. */
  private readonly limited = new Map<string, boolean>();

  override onHandled({ machines }: World, envelope: Envelope): void {
    const [asker, bridge] = [machines[envelope.from], machines[envelope.to]];
    const state = (bridge?.node.features['settlement'] ?? null) as Settlement | null;
    if (state === null || asker.cluster === bridge.cluster) return;
    const own = asker.node.bridge?.agreements.own;
    const isLimited = [...state.accounts.values()].some(
      ({ account, isLimited: is }) => is && (account.left === own || account.right === own),
    );
    const key = requestAt(envelope.to, envelope);
    const isRefusable = isLimited && (envelope.body as Cross).priority !== LIFELINE;
    this.limited.set(key, isRefusable && this.limited.get(key) !== false);
  }

  override onSent(world: World, envelope: Envelope): void {
    const { kind, from, to, body } = envelope;
    const [speaker, hearer] = [world.machines[from], world.machines[to]];
    if (speaker === undefined || hearer === undefined || speaker.cluster === hearer.cluster) return;
    const [own, other] = [speaker.spec.cluster, hearer.spec.cluster];
    if (kind === ANSWER) {
      const isLimited = this.limited.size > 0 && this.limited.get(requestAt(from, envelope)) === true;
      if (isLimited && speaker.adversary === null)
        this.violate(
          world,
          `${speaker.spec.name} serves ${other} more than lifelines, after notice of its debts`,
        );
      const isPriced = [...pricesOf(world, own, other).values()].some((micros) => micros > 0);
      if (isPriced && !this.servedUs.has(`${own} ${other}`))
        this.servedUs.set(`${own} ${other}`, world.nowUs);
    } else if (kind === CROSS) {
      // An adversary may bring the same request as no lifeline, too.
      if ((body as Cross).priority === LIFELINE && speaker.adversary === null)
        this.lifelines.set(keyOf(to, from, envelope), world.nowUs);
    } else if ((body as Refused).detail.includes(UNPAID) && speaker.adversary === null)
      this.judge(world, speaker, other, this.lifelines.get(keyOf(from, to, envelope)));
  }

  private judge(world: World, { spec, node }: Machine, other: string, lifelineUs = -Infinity): void {
    this.checked++;
    const { debtDueUs, debtNoticeUs } = node.config.parameters;
    const sinceUs = this.servedUs.get(`${spec.cluster} ${other}`) ?? Infinity;
    const isClockOdd = world.scenario.faults.some(({ kind }) => kind === 'clock');
    if (world.nowUs - lifelineUs < LONGEST_US)
      this.violate(world, `${spec.name} refuses a lifeline of ${other} for its debts`);
    if (sinceUs === Infinity || (!isClockOdd && world.nowUs < sinceUs + debtDueUs + debtNoticeUs))
      this.violate(
        world,
        `${spec.name} refuses ${other} something for its debts, which has none that are old`,
      );
  }
}

function requestAt(bridge: number, { origin, originBoot, n }: Envelope): string {
  return `${bridge} ${origin} ${originBoot} ${n}`;
}

/** Each bridge that brings a request counts its attempts by itself. */
function keyOf(bridge: number, bringer: number, { origin, originBoot, n, attempt }: Envelope): string {
  return `${bridge} ${bringer} ${origin} ${originBoot} ${n} ${attempt}`;
}
