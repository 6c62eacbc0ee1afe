import type { Use } from '../../../../core/economy/ledger/documents.ts';
import type { Envelope } from '../../../../core/kernel/envelope.ts';
import type { Peer } from '../../../../core/kernel/peers.ts';
import { WALL_EPOCH_US } from '../../../base/clocks.ts';
import type { Account } from '../../../people/billing.ts';
import type { Treasurer } from '../../../people/treasurer.ts';
import type { UserRequest } from '../../../people/users.ts';
import type { Machine } from '../../../world/machine.ts';
import type { World } from '../../../world/world.ts';
import { chargesOf, microsOf } from './charges.ts';
import { easeUs } from '../../support/node-conditions.ts';
import { INDEFINITE, Invariant, mayForget, OK } from '../../invariant.ts';
import { KnownAccounts, RECEIPT, tokensOf, type Begun } from './accounts.ts';
import { flatMap } from '../../support/lists.ts';

/** Operators read what was used for so long before they write a bill. */
const READ_US = 6_000_000;

/** A node that starts without a past knows what others know after so long. */
const LEARNT_US = 30_000_000;
/** Of tariffs that come between two ticks so many are looked at. */
const MOST_NEWS = 6;

interface Receipt extends Pick<Use, 'id' | 'wallUs'> {
  readonly tokens: number;
  readonly atUs: number;
}

/** R2-2, R2-8. */
export class BillsTrue extends Invariant {
  readonly name = 'bills-true';
  readonly promise =
    'people pay what their tariff says for what they have used and nothing else, and gateways tell operators all that is on their receipts';
  readonly watches = { sent: [RECEIPT], ticks: true } as const;
  private readonly accounts = new KnownAccounts();
  /** Of each account the last bill that has been judged. */
  private readonly judged = new Map<Account, Account['bill']>();
  /** By cluster, as they were at the last tick. */
  private readonly views = new Map<number, readonly (readonly Begun[])[]>();
  /** By cluster: the tariffs that its gateways last had to show. */
  private readonly shown = new Map<number, readonly (readonly Begun[])[]>();
  private readonly receipts = new Map<number, Receipt[]>();

  override onSent({ nowUs }: World, { to, body }: Envelope): void {
    const use = body as Use;
    const { id, wallUs } = use;
    const receipts = this.receipts.get(to) ?? [];
    this.receipts.set(to, receipts);
    receipts.push({ id, wallUs, tokens: tokensOf(use), atUs: nowUs });
  }

  override onTick(world: World): void {
    const { billingDayUs, billingMonthUs } = world.scenario.parameters;
    if (billingDayUs === 0 || billingMonthUs === 0) return;
    for (const treasurer of world.treasurers.list)
      for (const account of treasurer.billing.accounts) {
        const { bill } = account;
        if (bill === null || bill === this.judged.get(account)) continue;
        this.judged.set(account, bill);
        this.judge(world, treasurer, account, bill);
      }
    for (const { cluster } of world.treasurers.list) {
      const members = world.machines.filter((one) => one.cluster === cluster);
      const views = this.viewsOf(members);
      const shown = this.viewsOf(members.filter((one) => one.isUp && one.node.gateway !== null));
      if (shown.some((all) => all.length > 0)) this.shown.set(cluster, shown);
      // Where all nodes have lost their disks operators go by what they were shown before.
      if (views.some((all) => all.length > 0)) this.views.set(cluster, views);
    }
  }

  /** The tariffs that these nodes have, each list once: they hear of new ones one after the other. */
  private viewsOf(members: readonly Machine[]): (readonly Begun[])[] {
    const views = members.map((one) => this.accounts.tariffsOf(one));
    const isSame = (one: readonly Begun[], other: readonly Begun[]): boolean =>
      one.length === other.length && one.every(({ fromWallUs }, i) => fromWallUs === other[i].fromWallUs);
    return views.filter((all, i) => views.findLastIndex((other) => isSame(all, other)) === i);
  }

  private judge(
    world: World,
    { cluster }: Treasurer,
    { payer, payments, rebates, uses, subscriptions }: Account,
    { wallUs: billedWallUs, micros, ...known }: NonNullable<Account['bill']>,
  ): void {
    const { parameters } = world.scenario;
    const members = world.machines.filter((one) => one.cluster === cluster);
    const who = world.identities.names[payer.user];
    this.checked++;
    // What it pays now comes later.
    const credits = [
      ...payments.filter(({ wallUs }) => wallUs < billedWallUs),
      ...rebates.slice(0, known.rebates),
    ];
    const paid = credits.reduce((sum, one) => sum + one.micros, 0);
    // Operators went by the tariffs that one of their nodes had then, or that a gateway showed last.
    const now = this.viewsOf(members);
    const before = [...(this.views.get(cluster) ?? []), ...(this.shown.get(cluster) ?? [])];
    const views = [...now, ...flatMap(before, (old) => flatMap(now, (all) => viewsBetween(old, all)))];
    const dueBy = (tariffs: readonly Begun[]): number => {
      const charges = chargesOf(parameters, tariffs, subscriptions, uses, billedWallUs);
      return Math.max(0, charges.reduce((sum, one) => sum + microsOf(one), 0) - paid);
    };
    // A gateway that has lost its disk goes by some tariffs only, or by some on which operators have yet to decide, until others tell it all.
    const isLearning = ({ diskLostUs, anchorUs }: Machine): boolean =>
      diskLostUs >= 0 && WALL_EPOCH_US + anchorUs + LEARNT_US > billedWallUs;
    if (!views.some((tariffs) => dueBy(tariffs) === micros) && !members.some(isLearning))
      this.violate(
        world,
        `${who} is billed ${micros} micros, and owes ${Math.max(...views.map(dueBy))} for what it has used`,
      );
    const isQuiet = members.every(
      (one) => one.diskLostUs < 0 && !mayForget(world, one.spec.name) && easeUs(world, one) >= 3 * READ_US,
    );
    if (isQuiet) this.judgeUses(world, payer.user, uses, billedWallUs);
  }

  /** Against receipts, and what was refused. */
  private judgeUses(world: World, user: Peer, uses: readonly Use[], billedWallUs: number): void {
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
        `${who} has receipts for ${missing.length} answers of which operators are told nothing`,
      );
    if (receipts.some(({ id, tokens }) => (known.get(id) ?? 0) > tokens))
      this.violate(world, `${who} is billed for more than stands on a receipt`);
    // What was taken back later than that operators do not read again.
    const lately = uses.filter((use) => tokensOf(use) > 0 && use.wallUs >= sinceWallUs);
    const billed = new Set(lately.map(({ id }) => id));
    const refused = world.users.requests.find(
      (request) =>
        request.user === user &&
        request.endedUs < untilUs &&
        isRefused(world, request) &&
        world.payers.useIdsOf(request).some((id) => billed.has(id)),
    );
    if (refused !== undefined) this.violate(world, `${who} is billed for what it was refused`, refused);
  }
}

/** Several may be decided, or come back to a disk that had lost them, between two ticks: in any order. */
function viewsBetween(before: readonly Begun[], now: readonly Begun[]): (readonly Begun[])[] {
  const isOld = ({ fromWallUs }: Begun): boolean => before.some((one) => one.fromWallUs === fromWallUs);
  const news = now.filter((one) => !isOld(one)).slice(0, MOST_NEWS);
  const views = Array.from({ length: 2 ** news.length }, (_, chosen) =>
    now.filter((one) => isOld(one) || ((chosen >> news.indexOf(one)) & 1) === 1),
  );
  return [before, ...views];
}

/** For sure, and by a gateway that could take back what it had counted: no other has started since. */
function isRefused({ machines }: World, { code, cluster, askedUs }: UserRequest): boolean {
  const gateways = machines.filter((one) => one.cluster === cluster && one.node.gateway !== null);
  return code > OK && !INDEFINITE.includes(code) && gateways.every(({ anchorUs }) => anchorUs < askedUs);
}
