import type { Account } from '../../../../core/economy/usage/state.ts';
import type { Peer } from '../../../../core/kernel/peers.ts';
import { AGENT, ASK, CROSS, REFUSED, RUN } from '../../../../core/schema/kinds.ts';
import type { UserRequest } from '../../../people/users/user-request.ts';
import type { Machine } from '../../../world/machine.ts';
import type { World } from '../../../world/world.ts';
import { ALWAYS } from '../../fault-model/limits.ts';
import { ownPeerOf, worldPeerOf } from '../../support/node-conditions.ts';
import { INDEFINITE, InternalCheck, labelOf, type Handled, type Sent } from '../../support/invariant.ts';
import { dayOf, KnownAccounts, tokensOf, usesAt, type Terms, ALL_KEEP, debtOf } from '../support/accounts.ts';
import { codeOf } from '../../../../core/wording/reason.ts';
import { ARREARS, LIFELINE, NO_ACCOUNT, PAID, PRIORITIES } from '../../support/constants.ts';
import { mayHoldWrongDates } from '../../fault-model/clock-jumps.ts';

/** What a gateway knew about the user when it received the request. */
interface Known {
  /** Null if the user has no account. */
  readonly terms: Terms | null;
  /** The user's other requests that day, counted up to the allowance. */
  readonly used: number;
  readonly isInArrears: boolean;
  /** Key into `strangers`: the gateway, its boot and the day. */
  readonly strangers: string;
}

/** The time of a gateway's last arrears review of an account, and a summary of the data that the gateway had. */
interface Observation {
  readonly judgedWallUs: number;
  readonly startCount: number;
  readonly documents: number;
  readonly tariffs: number;
  readonly uses: number;
  /** Cancelling a usage record changes the token total but not the record count. */
  readonly tokens: number;
}

/** Checks priorities against the gateway's own knowledge (R2-5, R2-8). */
export class PriorityAssignmentCheck extends InternalCheck {
  readonly name = 'priority-assignment';
  readonly holds = ALWAYS;
  readonly promise =
    'subscribers get no more daily lifelines than their tariff allows, as far as the gateway knows; only overdue debts lower a request’s priority';
  readonly watches = { handled: [AGENT, ASK], sent: [RUN, CROSS, REFUSED], ticks: true } as const;
  private readonly accounts = new KnownAccounts();
  /** Keyed by gateway, boot and request. */
  private readonly asked = new Map<string, Known>();
  /** Received and forwarded requests of users without an account, by gateway and day. */
  private readonly strangers = new Map<string, { asked: number; served: number }>();
  /** Requests whose priority has been checked. */
  private readonly passedOn = new WeakSet<Known>();
  /** The previous tick's observation of each account, by node index and subscriber. */
  private readonly observed: Map<Peer, Observation>[] = [];
  /** The subscribers of each cluster. */
  private readonly subscribers: ReadonlySet<Peer>[] = [];

  override onHandled(world: World, envelope: Handled<PriorityAssignmentCheck>): void {
    if (world.treasurers.list.length === 0) return;
    const machine = world.machines[envelope.to];
    if (machine === undefined) return;
    const { wallUs } = world.stepper.clockOf(machine);
    const request = world.users.requestOf(envelope);
    if (machine.adversary !== null) return;
    const strangers = `${machine.index} ${machine.startCount} ${dayOf(world, wallUs)}`;
    const { asked, served } = this.strangers.get(strangers) ?? { asked: 0, served: 0 };
    const countStranger = (): unknown => this.strangers.set(strangers, { asked: asked + 1, served });
    if (envelope.kind === AGENT && this.accounts.termsOf(world, machine, envelope.origin) === null)
      countStranger();
    if (request === null) return;
    const key = `${machine.index} ${machine.startCount} ${request.index}`;
    if (this.asked.has(key)) return;
    const account = accountOf(world, machine, request.user);
    const terms = this.accounts.termsOf(world, machine, request.user);
    if (terms === null) countStranger();
    const lifelines = terms?.tariff.lifelineRequests ?? 0;
    const used = countUsed(world, machine, request, lifelines);
    const isInArrears = account?.isInArrears === true;
    this.asked.set(key, { terms, strangers, isInArrears, used });
  }

  override onSent(world: World, envelope: Sent<PriorityAssignmentCheck>): void {
    if (this.asked.size === 0) return;
    const { kind, from, body } = envelope;
    const machine = world.machines[from];
    const request = world.users.requestOf(envelope);
    if (machine === undefined || request === null) return;
    const key = `${from} ${machine.startCount} ${request.index}`;
    const known = this.asked.get(key);
    if (known === undefined) return;
    if (kind === REFUSED) {
      const { code, detail } = body;
      // A retry gets its priority afresh, and the gateway may know the account by then.
      if (INDEFINITE.includes(code)) this.asked.delete(key);
      if (codeOf(detail) === 'load-shed') this.checkShed(world, machine, request, known);
      if (codeOf(detail) === 'guest-quota') this.checkStranger(world, machine, request, known);
      return;
    }
    const priority = body.priority ?? null;
    // Check only the first attempt. The gateway may try other nodes later.
    if (priority === null || this.passedOn.has(known)) return;
    this.passedOn.add(known);
    const { terms } = known;
    this.checked++;
    const complain = (why: string): void =>
      this.violate(
        world,
        `${labelOf(request)}: ${machine.spec.name} assigns priority “${PRIORITIES[priority]}” ${why}`,
        request,
      );
    if (terms === null) {
      const { wallUs } = world.stepper.clockOf(machine);
      const isPaid = this.accounts.tariffsOf(world, machine).some(({ fromWallUs }) => fromWallUs <= wallUs);
      if (isPaid && priority !== NO_ACCOUNT) complain('although it knows no account for the user');
      if (isPaid) this.countStranger(world, machine, request, known);
      return;
    }
    const { lifelineRequests } = terms.tariff;
    if (priority === LIFELINE && known.used >= lifelineRequests)
      complain(`although it knows of ${known.used} other requests that day`);
    const isInArrears = accountOf(world, machine, request.user)?.isInArrears === true;
    if (isInArrears !== known.isInArrears) return;
    if (priority === PAID && isInArrears) complain('although the user is in arrears');
    if (priority === ARREARS && !isInArrears) complain('although the user is not in arrears');
  }

  private countStranger(world: World, machine: Machine, request: UserRequest, known: Known): void {
    const strangers = this.strangers.get(known.strangers)!;
    const { strangerRequests } = world.scenario.parameters;
    // A clock that is set back repeats a day.
    if (mayHoldWrongDates(world, machine)) return;
    if (++strangers.served > strangerRequests)
      this.violate(
        world,
        `${labelOf(request)}: ${machine.spec.name} serves more than ${strangerRequests} requests a day for users without an account`,
        request,
      );
  }

  /** Checks load shedding. A gateway must not shed a request that outranks the one that found no capacity. */
  private checkShed(world: World, machine: Machine, request: UserRequest, known: Known): void {
    const { terms, isInArrears } = known;
    if (terms === null || this.passedOn.has(known)) return;
    this.passedOn.add(known);
    this.checked++;
    const owes = isInArrears || accountOf(world, machine, request.user)?.isInArrears === true;
    if (machine.node.gateway!.full?.some(({ priority }) => priority <= (owes ? ARREARS : PAID)) !== true)
      this.violate(
        world,
        `${labelOf(request)}: ${machine.spec.name} sheds the request despite its higher priority`,
        request,
      );
  }

  private checkStranger(world: World, machine: Machine, request: UserRequest, known: Known): void {
    this.checked++;
    const { asked } = this.strangers.get(known.strangers) ?? { asked: 0 };
    if (known.terms !== null || asked <= world.scenario.parameters.strangerRequests)
      this.violate(
        world,
        `${labelOf(request)}: ${machine.spec.name} wrongly applies the quota for users without an account`,
        request,
      );
  }

  override onTick(world: World): void {
    const { billingDayUs, billingMonthUs } = world.scenario.parameters;
    if (billingDayUs === 0 || billingMonthUs === 0) return;
    for (const { cluster, billing } of world.treasurers.list) {
      if (world.client.countGateways(cluster) > ALL_KEEP) continue;
      const subscribers = (this.subscribers[cluster] ??= new Set(
        billing.accounts.map(({ payer }) => payer.user),
      ));
      for (const machine of world.own) {
        if (machine.cluster !== cluster || !machine.isUp || machine.adversary !== null) continue;
        // A leaving node no longer keeps accounts.
        if ((machine.node.affiliation?.leaving ?? null) !== null) continue;
        this.checkAccounts(world, machine, subscribers);
      }
    }
  }

  /** Checks the accounts that have usage records. Only gateways are checked, since other nodes forward their records. */
  private checkAccounts(world: World, machine: Machine, subscribers: ReadonlySet<Peer>): void {
    const { features, gateway } = machine.node;
    const ledger = features.ledger;
    const usage = features.usage;
    if (gateway === null || ledger === null || usage === null) return;
    const observed = (this.observed[machine.index] ??= new Map());
    const { startCount } = machine;
    const documents = ledger.documents.size;
    const tariffs = this.accounts.tariffsOf(world, machine).length;
    for (const [peer, account] of usage.accounts) {
      const user = worldPeerOf(world, machine, peer);
      if (account.records === 0 || !subscribers.has(user)) continue;
      let uses = 0;
      let tokens = 0;
      for (const use of usesAt(machine.node, peer).values()) {
        uses++;
        tokens += tokensOf(use);
      }
      const before = observed.get(user);
      const now = { judgedWallUs: account.judgedWallUs, startCount, documents, tariffs, uses, tokens };
      observed.set(user, now);
      // A review can be checked only if the gateway's data has not changed since the last tick.
      if (before !== undefined && before.judgedWallUs !== now.judgedWallUs && hasSameData(before, now))
        this.checkArrears(world, machine, user, account);
    }
  }

  private checkArrears(world: World, machine: Machine, user: Peer, account: Account): void {
    this.checked++;
    const peer = ownPeerOf(world, machine, user);
    const dueWallUs = account.judgedWallUs - machine.node.config.parameters.arrearsNoticeUs;
    const uses = [...usesAt(machine.node, peer).values()].filter(({ wallUs }) => wallUs <= dueWallUs);
    const coin = world.payers.coinOf(world.scenario.clusters[machine.cluster].economy!.currency);
    const owes =
      debtOf(
        this.accounts.tariffsOf(world, machine),
        machine,
        peer,
        uses,
        dueWallUs,
        account.judgedWallUs,
        dueWallUs,
      ) >= coin;
    if (owes === account.isInArrears) return;
    const who = world.identities.names[user];
    this.violate(
      world,
      owes
        ? `${machine.spec.name} does not detect that ${who} is in arrears`
        : `${machine.spec.name} marks ${who} as in arrears although all due bills are paid`,
    );
  }
}

function hasSameData(left: Observation, right: Observation): boolean {
  return (['startCount', 'documents', 'tariffs', 'uses', 'tokens'] as const).every(
    (key) => left[key] === right[key],
  );
}

/** Counts the user's other requests that day that the gateway has metered or is still processing. */
function countUsed(world: World, machine: Machine, request: UserRequest, enough: number): number {
  const { user, n } = request;
  const day = dayOf(world, world.stepper.clockOf(machine).wallUs);
  const ownIds = world.payers.useIdsOf(request);
  const origin = ownPeerOf(world, machine, user);
  const uses = usesAt(machine.node, origin);
  let used = 0;
  for (const use of uses.values()) {
    // A retry may already have a usage record.
    if (ownIds.includes(use.id) || tokensOf(use) === 0 || dayOf(world, use.wallUs) !== day) continue;
    if (++used >= enough) return used;
  }
  for (const search of machine.node.gateway?.searcher.searches.entries() ?? []) {
    if (search.origin !== origin || search.originBoot !== 0 || search.n === n) continue;
    const ids = world.payers.useIdsOf({ user, n: search.n, want: search.want });
    // An answer that is waiting for the disk already has a usage record.
    const hasUse = ids.some((id) => uses.has(id) && tokensOf(uses.get(id)!) > 0);
    if (dayOf(world, search.acceptedWallUs) === day && !hasUse) used++;
  }
  return used;
}

function accountOf(world: World, machine: Machine, user: Peer): Account | undefined {
  const usage = machine.node.features.usage;
  return usage?.accounts.get(ownPeerOf(world, machine, user));
}
