import type { Use } from '../../../../core/economy/ledger/documents.ts';
import type { Ledger } from '../../../../core/economy/ledger/state.ts';
import type { Account, Usage } from '../../../../core/economy/usage/state.ts';
import type { Envelope } from '../../../../core/kernel/envelope.ts';
import type { Peer } from '../../../../core/kernel/peers.ts';
import { AGENT, ASK, CROSS, REFUSED, RUN, type Refused } from '../../../../core/schema/kinds.ts';
import type { Run } from '../../../../core/schema/request-spec.ts';
import type { UserRequest } from '../../../people/users.ts';
import type { Machine } from '../../../world/machine.ts';
import type { World } from '../../../world/world.ts';
import { chargesOf, microsOf } from './charges.ts';
import { ownPeerOf } from '../../support/node-conditions.ts';
import { INDEFINITE, Invariant, labelOf, OK } from '../../invariant.ts';
import {
  ARREARS,
  dayOf,
  KnownAccounts,
  LIFELINE,
  NO_ACCOUNT,
  PAID,
  PRIORITIES,
  tokensOf,
  usesOf,
  type Terms,
} from './accounts.ts';

/** What was answered too late may be counted for a moment. */
const MAY_HAVE_USE = [...INDEFINITE, 4];
/** With so many gateways each keeps all accounts. */
const ALL_KEEP = 2;

/** What a gateway knew of whoever asked, when it heard the question. */
interface Known {
  /** Null: no account. */
  readonly terms: Terms | null;
  /**
   * Requests of the same day: those of which it has a use, and all that anybody can have counted. Counting stops at the
   * tariff's number of lifelines: more changes no verdict, and would take quadratic time.
   */
  readonly used: number;
  readonly most: number;
  readonly isInArrears: boolean;
  /** Of whoever has no account: the gateway and its day. */
  readonly strangers: string;
}

/** What a gateway says to whoever has no account, when others have used up what there is for them. */
const STRANGER = 'who has no account';
/** And to whoever it refuses without asking anybody, since another has just found no room. */
const SHED = 'others that are more protected';

/** R2-5, R2-8: by what a gateway knows itself. */
export class PrioritiesTrue extends Invariant {
  readonly name = 'priorities-true';
  readonly promise =
    'subscribers have as many lifelines a day as their tariff says, whatever they owe, and no more that a gateway knows of; it holds debts against those who have them, after notice, and nobody else';
  readonly watches = { handled: [AGENT, ASK], sent: [RUN, CROSS, REFUSED], ticks: true } as const;
  private readonly accounts = new KnownAccounts();
  /** By gateway: what it has yet to pass on. */
  private readonly asked = new Map<string, Known>();
  /** Requests of people without an account, by gateway and day: all, and those that were passed on. */
  private readonly strangers = new Map<string, { asked: number; served: number }>();
  /** By user and day: the requests that a gateway has received on that day of its clock. */
  private readonly byDay = new Map<string, Set<UserRequest>>();
  /** What has been judged. */
  private readonly passedOn = new WeakSet<Known>();
  /** Accounts by gateway: when it last looked whether they are in arrears, and what it knew then. */
  private readonly looked = new Map<string, { readonly wallUs: number; readonly known: string }>();

  override onHandled(world: World, envelope: Envelope): void {
    if (world.treasurers.list.length === 0) return;
    const machine = world.machines[envelope.to];
    if (machine === undefined) return;
    const { wallUs } = world.stepper.clockOf(machine);
    const request = world.users.requestOf(envelope);
    const day = `${request?.user} ${dayOf(world, wallUs)}`;
    if (request !== null) this.byDay.set(day, (this.byDay.get(day) ?? new Set<UserRequest>()).add(request));
    if (machine.adversary !== null) return;
    const strangers = `${machine.index} ${machine.lives} ${dayOf(world, wallUs)}`;
    const { asked, served } = this.strangers.get(strangers) ?? { asked: 0, served: 0 };
    const countStranger = (): unknown => this.strangers.set(strangers, { asked: asked + 1, served });
    if (envelope.kind === AGENT && this.accounts.termsOf(world, machine, envelope.origin) === null)
      countStranger();
    if (request === null) return;
    const key = `${machine.index} ${machine.lives} ${request.index}`;
    if (this.asked.has(key)) return;
    const account = accountOf(world, machine, request.user);
    const terms = this.accounts.termsOf(world, machine, request.user);
    if (terms === null) countStranger();
    const lifelines = terms?.tariff.lifelineRequests ?? 0;
    const used = countUsed(world, machine, request, lifelines);
    const most = used < lifelines ? this.countMost(world, machine, request, day, lifelines) : used;
    const isInArrears = account?.isInArrears === true;
    this.asked.set(key, { terms, strangers, isInArrears, used, most });
  }

  override onSent(world: World, envelope: Envelope): void {
    if (this.asked.size === 0) return;
    const { from, body } = envelope;
    const machine = world.machines[from];
    const request = world.users.requestOf(envelope);
    if (machine === undefined || request === null) return;
    const key = `${from} ${machine.lives} ${request.index}`;
    const known = this.asked.get(key);
    if (known === undefined) return;
    if (envelope.kind === REFUSED) {
      const { code, detail } = body as Refused;
      // Asked again it looks again, and may know the account by then.
      if (INDEFINITE.includes(code)) this.asked.delete(key);
      if (detail.startsWith(SHED)) this.judgeShed(world, machine, request, known);
      if (detail.startsWith(STRANGER)) this.judgeStranger(world, machine, request, known);
      return;
    }
    const priority = (body as Run).priority ?? null;
    // Another node may be asked later on.
    if (priority === null || this.passedOn.has(known)) return;
    this.passedOn.add(known);
    const { terms } = known;
    this.checked++;
    const complain = (why: string): void =>
      this.violate(
        world,
        `${labelOf(request)}: ${machine.spec.name} takes it for ${PRIORITIES[priority]}, ${why}`,
        request,
      );
    if (terms === null) {
      const { wallUs } = world.stepper.clockOf(machine);
      const isPaid = this.accounts.tariffsOf(machine).some(({ fromWallUs }) => fromWallUs <= wallUs);
      if (isPaid && priority !== NO_ACCOUNT) complain('and knows no account of its user');
      if (isPaid) this.countStranger(world, machine, request, known);
      return;
    }
    const { lifelineRequests } = terms.tariff;
    if (priority === LIFELINE && known.used >= lifelineRequests)
      complain(`and knows ${known.used} others of that day`);
    // What was answered by a gateway that crashed then may have been refused by another.
    if (priority !== LIFELINE && Math.max(known.most, known.used) < lifelineRequests)
      complain(`and it is among the first ${lifelineRequests} of its day`);
    const isInArrears = accountOf(world, machine, request.user)?.isInArrears === true;
    if (isInArrears !== known.isInArrears) return;
    if (priority === PAID && isInArrears) complain('and its user is in arrears');
    if (priority === ARREARS && !isInArrears) complain('and its user is not in arrears');
  }

  private countMost(
    world: World,
    machine: Machine,
    request: UserRequest,
    day: string,
    enough: number,
  ): number {
    const isToldCounts = world.client.countGateways(machine.cluster) > ALL_KEEP;
    let most = 0;
    for (const other of this.byDay.get(day)!) {
      // Who hears only a count from a keeper cannot tell that what is asked again is in it already.
      if (isToldCounts && other.attempt > 1) most++;
      if (other !== request && !isRefused(other)) most++;
      if (most >= enough) break;
    }
    return most;
  }

  private countStranger(world: World, machine: Machine, request: UserRequest, known: Known): void {
    const strangers = this.strangers.get(known.strangers)!;
    const { faults, parameters } = world.scenario;
    const { strangerRequests } = parameters;
    // Whose clock is set back has the same day again.
    if (faults.some(({ kind }) => kind === 'clock')) return;
    if (++strangers.served > strangerRequests)
      this.violate(
        world,
        `${labelOf(request)}: ${machine.spec.name} serves more than ${strangerRequests} requests a day of people without an account`,
        request,
      );
  }

  /** Lifelines are always tried, and so is whatever is better protected than what has found no room. */
  private judgeShed(world: World, machine: Machine, request: UserRequest, known: Known): void {
    const { terms, most, used, isInArrears } = known;
    if (terms === null || this.passedOn.has(known)) return;
    this.passedOn.add(known);
    this.checked++;
    const isLifeline = Math.max(most, used) < terms.tariff.lifelineRequests;
    const owes = isInArrears || accountOf(world, machine, request.user)?.isInArrears === true;
    if (
      isLifeline ||
      machine.node.gateway!.full?.some(({ priority }) => priority <= (owes ? ARREARS : PAID)) !== true
    )
      this.violate(
        world,
        `${labelOf(request)}: ${machine.spec.name} does not try it, and it is better protected than others`,
        request,
      );
  }

  private judgeStranger(world: World, machine: Machine, request: UserRequest, known: Known): void {
    this.checked++;
    const { asked } = this.strangers.get(known.strangers) ?? { asked: 0 };
    if (known.terms !== null || asked <= world.scenario.parameters.strangerRequests)
      this.violate(
        world,
        `${labelOf(request)}: ${machine.spec.name} refuses it for want of an account, too early or wrongly`,
        request,
      );
  }

  override onTick(world: World): void {
    const { billingDayUs, billingMonthUs } = world.scenario.parameters;
    if (billingDayUs === 0 || billingMonthUs === 0) return;
    for (const { cluster, billing } of world.treasurers.list) {
      if (world.client.countGateways(cluster) > ALL_KEEP) continue;
      for (const machine of world.own) {
        if (machine.cluster !== cluster || !machine.isUp || machine.adversary !== null) continue;
        // Whoever is on its way out keeps no accounts any more.
        if ((machine.node.affiliation?.leaving ?? null) !== null) continue;
        for (const { payer } of billing.accounts) this.judgeArrears(world, machine, payer.user);
      }
    }
  }

  /** When a gateway has looked, and nothing was new to it since the last tick. */
  private judgeArrears(world: World, machine: Machine, user: Peer): void {
    const account = accountOf(world, machine, user);
    const ledger = machine.node.features['ledger'] as Ledger | null;
    if (account === undefined || ledger === null || account.months.size === 0) return;
    const key = `${machine.index} ${user}`;
    const before = this.looked.get(key);
    const uses = usesOf(account);
    this.judgeCount(world, machine, account, uses);
    const tariffs = this.accounts.tariffsOf(machine).length;
    // A use may be taken back.
    const tokens = uses.reduce((sum, use) => sum + tokensOf(use), 0);
    const known = `${machine.lives} ${ledger.documents.size} ${uses.length} ${tokens} ${tariffs}`;
    this.looked.set(key, { wallUs: account.judgedWallUs, known });
    // Only gateways keep accounts and rank requests. An adversary can make an agent's host look at an account, too.
    if (machine.node.gateway === null) return;
    if (before?.known !== known || before.wallUs === account.judgedWallUs) return;
    this.checked++;
    const owes = this.isOwing(world, machine, ownPeerOf(world, machine, user), uses, account.judgedWallUs);
    if (owes === account.isInArrears) return;
    const who = world.identities.names[user];
    this.violate(
      world,
      owes
        ? `${machine.spec.name} does not see that ${who} is in arrears`
        : `${machine.spec.name} finds ${who} in arrears, who has paid all that is due`,
    );
  }

  /** Who has always kept an account counts what it has: other nodes pass on to gateways what agents use. */
  private judgeCount(
    world: World,
    { spec, cluster, node }: Machine,
    account: Account,
    uses: readonly Use[],
  ): void {
    const { clusters, orders = [] } = world.scenario;
    if (node.gateway === null) return;
    if (clusters[cluster].governance !== undefined || orders.some(({ kind }) => kind === 'leave')) return;
    const ofDay = uses.filter((use) => tokensOf(use) > 0 && dayOf(world, use.wallUs) === account.day);
    if (account.requests > ofDay.length)
      this.violate(
        world,
        `${spec.name} counts ${account.requests} requests of a day, and has ${ofDay.length} uses`,
      );
  }

  private isOwing(
    world: World,
    machine: Machine,
    user: Peer,
    uses: readonly Use[],
    atWallUs: number,
  ): boolean {
    const { parameters } = machine.node.config;
    const ledger = machine.node.features['ledger'] as Ledger;
    const untilWallUs = atWallUs - parameters.arrearsNoticeUs;
    const reversed = new Set([...ledger.documents.values()].map(({ reversal }) => reversal?.entry));
    const documents = [...ledger.documents].flatMap(([name, one]) => (reversed.has(name) ? [] : [one]));
    const subscriptions = documents
      .flatMap(({ subscription }) => (subscription?.subscriber === user ? [subscription] : []))
      .sort((left, right) => left.fromWallUs - right.fromWallUs);
    const due = uses.filter(({ wallUs }) => wallUs <= untilWallUs);
    const charges = chargesOf(parameters, this.accounts.tariffsOf(machine), subscriptions, due, untilWallUs);
    const paid = documents.reduce((sum, { payment, spending }) => {
      const credit = payment ?? spending;
      return credit?.subscriber === user && credit.wallUs <= atWallUs ? sum + credit.micros : sum;
    }, 0);
    const coin = world.payers.coinOf(world.scenario.clusters[machine.cluster].economy!.currency);
    return charges.reduce((sum, charge) => sum + microsOf(charge), 0) - paid >= coin;
  }
}

/** Other requests of the same user and day of which a gateway has a use, or on which it is at work. */
function countUsed(world: World, machine: Machine, request: UserRequest, enough: number): number {
  const { user, n } = request;
  const account = accountOf(world, machine, user);
  const day = dayOf(world, world.stepper.clockOf(machine).wallUs);
  const ownIds = world.payers.useIdsOf(request);
  const months = [...(account?.months.values() ?? [])];
  let used = 0;
  // A gateway no longer counts days that are over.
  for (const uses of account?.day === day ? months : [])
    for (const use of uses.values()) {
      // A retry may have a use already.
      if (ownIds.includes(use.id) || tokensOf(use) === 0 || dayOf(world, use.wallUs) !== day) continue;
      if (++used >= enough) return used;
    }
  const origin = ownPeerOf(world, machine, user);
  for (const search of machine.node.gateway?.searcher.searches.entries() ?? []) {
    if (search.origin !== origin || search.originBoot !== 0 || search.n === n) continue;
    const ids = world.payers.useIdsOf({ user, n: search.n, want: search.want });
    // An answer that waits for a disk has a use already.
    const hasUse = ids.some((id) => months.some((uses) => uses.has(id) && tokensOf(uses.get(id)!) > 0));
    // A search that began before the gateway knew of a tariff has no time, and may or may not count.
    if (search.acceptedWallUs !== null && dayOf(world, search.acceptedWallUs) === day && !hasUse) used++;
  }
  return used;
}

/** At once, so that nobody has ever counted it. */
function isRefused({ attempt, code }: UserRequest): boolean {
  return attempt === 1 && code > OK && !MAY_HAVE_USE.includes(code);
}

function accountOf(world: World, machine: Machine, user: Peer): Account | undefined {
  const usage = machine.node.features['usage'] as Usage | null;
  return usage?.accounts.get(ownPeerOf(world, machine, user));
}
