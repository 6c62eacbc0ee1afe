import type { UsageRecord } from '../../../../core/economy/ledger/documents.ts';
import type { Peer } from '../../../../core/kernel/peers.ts';
import { WALL_EPOCH_US } from '../../../base/clocks.ts';
import type { Account } from '../../../people/economy/billing.ts';
import type { Treasurer } from '../../../people/economy/treasurer.ts';
import type { UserRequest } from '../../../people/users/user-request.ts';
import type { Machine } from '../../../world/machine.ts';
import type { World } from '../../../world/world.ts';
import { hasLostData } from '../../fault-model/history.ts';
import { ALWAYS, RECOVERY_US } from '../../fault-model/limits.ts';
import { healthyForUs } from '../../fault-model/settled.ts';
import { READY } from '../../support/node-conditions.ts';
import { chargesOf, microsOf } from '../support/charges.ts';
import { INDEFINITE, Guarantee, OK, type Sent } from '../../support/invariant.ts';
import {
  KnownAccounts,
  LEDGER_SUBMITTED,
  RECEIPT,
  tokensOf,
  type EffectiveTariff,
} from '../support/accounts.ts';
import { flatMap } from '../../support/lists.ts';

/** Operators start to read usage records this long before they write a bill. */
const READ_US = 6_000_000;

/** At most this many new tariffs per tick are considered, because all their subsets are tried. */
const MOST_NEWS = 6;

interface Receipt extends Pick<UsageRecord, 'id' | 'wallUs'> {
  readonly tokens: number;
  readonly atUs: number;
}

/** Recomputes each bill from the tariffs and usage records (R2-2, R2-8). */
export class BillAmountsCheck extends Guarantee {
  readonly name = 'bills-true';
  readonly holds = ALWAYS;
  readonly promise =
    'users are billed exactly what their tariff charges for their usage, and gateways report every receipt to the operators';
  readonly watches = { sent: [RECEIPT, LEDGER_SUBMITTED], ticks: true } as const;
  private readonly accounts = new KnownAccounts();
  /** The last checked bill of each account, by cluster and account index. */
  private readonly judged: Account['bill'][][] = [];
  /** The members' tariff lists at the last tick, by cluster. */
  private readonly views = new Map<number, readonly (readonly EffectiveTariff[])[]>();
  /** The tariff lists that running gateways last had, by cluster. */
  private readonly shown = new Map<number, readonly (readonly EffectiveTariff[])[]>();
  private readonly receipts = new Map<number, Receipt[]>();

  override onSent(world: World, envelope: Sent<BillAmountsCheck>): void {
    if (envelope.kind === LEDGER_SUBMITTED) {
      // A cluster's only node may stop before the first tick.
      const { cluster } = world.machines[envelope.from];
      if (!this.views.has(cluster)) this.noteViews(world, cluster);
      return;
    }
    const { to, body: use } = envelope;
    const { id, wallUs } = use;
    const receipts = this.receipts.get(to) ?? [];
    this.receipts.set(to, receipts);
    receipts.push({ id, wallUs, tokens: tokensOf(use), atUs: world.nowUs });
  }

  override onTick(world: World): void {
    const { billingDayUs, billingMonthUs } = world.scenario.parameters;
    if (billingDayUs === 0 || billingMonthUs === 0) return;
    for (const treasurer of world.treasurers.list) {
      const { accounts } = treasurer.billing;
      const judged = (this.judged[treasurer.cluster] ??= accounts.map(() => null));
      for (let i = 0; i < accounts.length; i++) {
        const { bill } = accounts[i];
        if (bill === null || bill === judged[i]) continue;
        judged[i] = bill;
        this.check(world, treasurer, accounts[i], bill);
      }
    }
    for (const { cluster } of world.treasurers.list) this.noteViews(world, cluster);
  }

  private noteViews(world: World, cluster: number): void {
    const members = world.machines.filter((one) => one.cluster === cluster);
    const views = this.viewsOf(world, members);
    const shown = this.viewsOf(
      world,
      members.filter((one) => one.isUp && one.node.phase === READY && one.spec.types.includes('gateway')),
    );
    if (shown.some((all) => all.length > 0)) this.shown.set(cluster, shown);
    // If every node has lost its disk, operators use the tariffs that they saw before.
    if (views.some((all) => all.length > 0)) this.views.set(cluster, views);
  }

  /** Returns the distinct tariff lists of these nodes, which learn of new tariffs at different times. */
  private viewsOf(world: World, members: readonly Machine[]): (readonly EffectiveTariff[])[] {
    const views = members.map((one) => this.accounts.tariffsOf(world, one));
    const isSame = (one: readonly EffectiveTariff[], other: readonly EffectiveTariff[]): boolean =>
      one.length === other.length && one.every(({ fromWallUs }, i) => fromWallUs === other[i].fromWallUs);
    return views.filter((all, i) => views.findLastIndex((other) => isSame(all, other)) === i);
  }

  private check(
    world: World,
    { cluster, billing }: Treasurer,
    { payer, payments, rebates, uses, subscriptions }: Account,
    { wallUs: billedWallUs, micros, ...known }: NonNullable<Account['bill']>,
  ): void {
    const { parameters } = world.scenario;
    const members = world.machines.filter((one) => one.cluster === cluster);
    const who = world.identities.names[payer.user];
    this.checked++;
    // The payment of this bill comes after the bill and is excluded.
    const credits = [
      ...payments.filter(({ wallUs }) => wallUs < billedWallUs),
      ...rebates.slice(0, known.rebates),
    ];
    let paid = credits.reduce((sum, one) => sum + one.micros, 0);
    for (const refund of billing.refunds.slice(0, known.refunds)) {
      if (refund.from === payer.user) paid -= refund.micros;
      if (refund.to === payer.user) paid += refund.micros;
    }
    // Operators may have used the tariffs of any of their nodes, or those that a gateway last showed.
    const now = this.viewsOf(world, members);
    const before = [...(this.views.get(cluster) ?? []), ...(this.shown.get(cluster) ?? [])];
    const views = [...now, ...flatMap(before, (old) => flatMap(now, (all) => viewsBetween(old, all)))];
    const dueBy = (tariffs: readonly EffectiveTariff[]): number => {
      const charges = chargesOf(parameters, tariffs, subscriptions, uses, billedWallUs);
      return Math.max(0, charges.reduce((sum, one) => sum + microsOf(one), 0) - paid);
    };
    // A gateway that lost its disk may lack tariffs, or apply tariffs that still need a vote, until it has caught up.
    const isLearning = (one: Machine): boolean =>
      hasLostData(one) && WALL_EPOCH_US + one.anchorUs + RECOVERY_US > billedWallUs;
    if (!views.some((tariffs) => dueBy(tariffs) === micros) && !members.some(isLearning))
      this.violate(world, `${who} is billed ${micros} micros but owes ${Math.max(...views.map(dueBy))}`);
    const isQuiet = members.every((one) => !hasLostData(one) && healthyForUs(world, one) >= 3 * READ_US);
    if (isQuiet) this.checkUses(world, payer.user, uses, billedWallUs);
  }

  /** Checks the billed usage against the user's receipts and rejected requests. */
  private checkUses(world: World, user: Peer, uses: readonly UsageRecord[], billedWallUs: number): void {
    const { billingMonthUs } = world.scenario.parameters;
    const who = world.identities.names[user];
    const untilUs = billedWallUs - WALL_EPOCH_US - READ_US;
    const sinceWallUs = (Math.floor(billedWallUs / billingMonthUs) - 1) * billingMonthUs;
    const known = new Map(uses.map((use) => [use.id, tokensOf(use)]));
    const receipts = (this.receipts.get(user) ?? []).filter(
      ({ wallUs, atUs }) => wallUs >= sinceWallUs && atUs < untilUs,
    );
    const missing = receipts.filter(({ id }) => !known.has(id));
    if (missing.length > 0)
      this.violate(
        world,
        `${who} has receipts for ${missing.length} answers that were not reported to the operators`,
      );
    if (receipts.some(({ id, tokens }) => (known.get(id) ?? 0) > tokens))
      this.violate(world, `${who} is billed for more tokens than a receipt shows`);
    // Operators do not reread older months, so they miss records that were cancelled later.
    const lately = uses.filter((use) => tokensOf(use) > 0 && use.wallUs >= sinceWallUs);
    const billed = new Set(lately.map(({ id }) => id));
    if (billed.size === 0) return;
    const refused = world.users.requests.find(
      (request) =>
        request.user === user &&
        request.endedUs < untilUs &&
        isRefused(world, request) &&
        world.payers.useIdsOf(request).some((id) => billed.has(id)),
    );
    if (refused !== undefined) this.violate(world, `${who} is billed for a rejected request`, refused);
  }
}

/** Returns every possible intermediate tariff list. Several tariffs can arrive between two ticks, in any order. */
function viewsBetween(
  before: readonly EffectiveTariff[],
  now: readonly EffectiveTariff[],
): (readonly EffectiveTariff[])[] {
  const isOld = ({ fromWallUs }: EffectiveTariff): boolean =>
    before.some((one) => one.fromWallUs === fromWallUs);
  const news = now.filter((one) => !isOld(one)).slice(0, MOST_NEWS);
  const views = Array.from({ length: 2 ** news.length }, (_, chosen) =>
    now.filter((one) => isOld(one) || ((chosen >> news.indexOf(one)) & 1) === 1),
  );
  return [before, ...views];
}

/**
 * Returns true if the request's usage record must have been cancelled: it was definitely rejected, and no gateway has
 * restarted.
 */
function isRefused({ machines }: World, { code, cluster, askedUs }: UserRequest): boolean {
  const gateways = machines.filter((one) => one.cluster === cluster && one.spec.types.includes('gateway'));
  return code > OK && !INDEFINITE.includes(code) && gateways.every(({ anchorUs }) => anchorUs < askedUs);
}
