import { ASK, CROSS, REFUSED, RUN } from '../../../../core/schema/kinds.ts';
import { codeOf } from '../../../../core/wording/reason.ts';
import { WALL_EPOCH_US } from '../../../base/clocks.ts';
import type { UserRequest } from '../../../people/users/user-request.ts';
import type { World } from '../../../world/world.ts';
import { ALWAYS } from '../../fault-model/limits.ts';
import { DEADLINE_EXCEEDED, LIFELINE, SKEW_US } from '../../support/constants.ts';
import { Guarantee, INDEFINITE, labelOf, OK, type Handled, type Sent } from '../../support/invariant.ts';
import { PerBoot } from '../../support/per-boot.ts';
import { ALL_KEEP, dayOf, KnownAccounts } from '../support/accounts.ts';

/** Error codes after which a usage record may exist. An answer that came too late may be metered briefly. */
const MAY_HAVE_USE = [...INDEFINITE, DEADLINE_EXCEEDED];

/** Compares priorities with the requests that each subscriber has really sent that day (R2-5). */
export class LifelineAllowanceCheck extends Guarantee {
  readonly name = 'lifelines-granted';
  readonly holds = ALWAYS;
  readonly promise =
    'a subscriber’s first requests of a day, up to the tariff’s allowance, have lifeline priority and are never shed, whatever the subscriber owes and whichever gateways come and go';
  readonly watches = { handled: [ASK], sent: [RUN, CROSS, REFUSED] } as const;
  private readonly accounts = new KnownAccounts();
  /** Requests by user and day, according to the receiving gateway's clock. */
  private readonly byDay = new Map<string, Set<UserRequest>>();
  /** For each request that a gateway has received: true if it is a lifeline and has yet to be checked. */
  private readonly isDue = new PerBoot(() => new WeakMap<UserRequest, boolean>());

  override onHandled(world: World, envelope: Handled<LifelineAllowanceCheck>): void {
    const machine = world.machines[envelope.to];
    const request = world.users.requestOf(envelope);
    if (world.treasurers.list.length === 0 || machine === undefined || request === null) return;
    const today = dayOf(world, world.stepper.clockOf(machine).wallUs);
    const day = `${request.user} ${today}`;
    this.byDay.set(day, (this.byDay.get(day) ?? new Set<UserRequest>()).add(request));
    if (machine.adversary !== null || this.isDue.of(machine).has(request)) return;
    let left = this.accounts.termsOf(world, machine, request.user)?.tariff.lifelineRequests ?? 0;
    left -= countSteps(world, request.user, today);
    // A gateway that gets only a count from the account's gateway cannot tell that it already includes a retry.
    const isReportedCounts = world.client.countGateways(machine.cluster) > ALL_KEEP;
    for (const other of this.byDay.get(day)!) {
      if (left <= 0) break;
      if (isReportedCounts && other.attempt > 1) left--;
      const wasRefused = other.attempt === 1 && other.code > OK && !MAY_HAVE_USE.includes(other.code);
      if (other !== request && !wasRefused) left--;
    }
    this.isDue.of(machine).set(request, left > 0);
  }

  override onSent(world: World, envelope: Sent<LifelineAllowanceCheck>): void {
    if (this.byDay.size === 0) return;
    const { kind, from, body } = envelope;
    const machine = world.machines[from];
    const request = world.users.requestOf(envelope);
    if (machine === undefined || request === null) return;
    const isDue = this.isDue.of(machine);
    // A retry gets its priority afresh.
    if (kind === REFUSED && INDEFINITE.includes(body.code)) isDue.delete(request);
    if (isDue.get(request) !== true) return;
    isDue.set(request, false);
    this.checked++;
    if (kind === REFUSED ? codeOf(body.detail) === 'load-shed' : body.priority !== LIFELINE)
      this.violate(
        world,
        `${labelOf(request)}: ${machine.spec.name} denies it lifeline priority although it is within the daily allowance`,
        request,
      );
  }
}

/** Counts the steps of a member's agents that a host may date to a day. Each uses up the allowance as a request does. */
function countSteps(world: World, member: number, day: number): number {
  return world.owners
    .agentsOf(member)
    .filter(
      ({ askedUs, plan }) =>
        dayOf(world, WALL_EPOCH_US + askedUs - SKEW_US) <= day && day <= dayOf(world, plan.beginByWallUs),
    )
    .reduce((sum, { plan }) => sum + plan.plan.steps.length, 0);
}
