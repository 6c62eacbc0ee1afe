import { ASK, CROSS, INFER, REFUSED, RUN, type Refused } from '../../../core/schema/kinds.ts';
import { codeOf } from '../../../core/wording/reason.ts';
import type { UserRequest } from '../../people/users/user-request.ts';
import type { Machine } from '../../world/machine.ts';
import type { World } from '../../world/world.ts';
import { ALWAYS } from '../fault-model/limits.ts';
import { NO_ACCOUNT } from '../support/constants.ts';
import { Guarantee, labelOf, type Handled, type Sent } from '../support/invariant.ts';
import { OpenWork, priorityOf, WORK_WATCHES, type Call, type Job } from '../support/open-work.ts';
import { isPublic } from '../support/public-requests.ts';

/** The wire code of a candidate that was full. */
const BUSY = 5;
/** A smaller table has no room to reserve. */
const LEAST_TABLE = 16;
const GUESTS = -1;

/** Checks the true queues for a member who is kept waiting or refused in favour of a heavier one (R2-13). */
export class FairSharesCheck extends Guarantee {
  readonly name = 'shares-fair';
  readonly holds = ALWAYS;
  readonly promise =
    'within a priority class, a free slot goes to a member with the fewest running jobs, members take turns, and no queue, table or peering refuses a member in favour of a heavier one';
  readonly watches = { handled: WORK_WATCHES.handled, sent: [RUN, ...WORK_WATCHES.sent] } as const;
  private readonly work = new OpenWork();
  /** The members who have started a job while this one waited and its own member ran none. */
  private readonly passedBy = new WeakMap<Job, number[]>();
  /** The requests that have been sent to a compute node, or whose first refusal has been checked. */
  private readonly routed = new WeakSet<UserRequest>();

  override onHandled(world: World, envelope: Handled<FairSharesCheck>): void {
    if (world.machines[envelope.to] !== undefined) this.work.onHandled(world, envelope);
  }

  override onSent(world: World, envelope: Sent<FairSharesCheck>): void {
    if (envelope.kind === RUN) {
      const sent = world.users.requestOf(envelope);
      if (sent !== null) this.routed.add(sent);
      return;
    }
    const call = this.work.onSent(world, envelope);
    const machine = world.machines[envelope.from];
    if (call === undefined || machine.adversary !== null) return;
    let error: string | null = null;
    if (envelope.kind === INFER && call.kind === RUN) error = this.checkStart(world, machine, call);
    const request = world.users.requestOf(call);
    if (request === null) return;
    if (envelope.kind === REFUSED) error = this.checkRefusal(world, machine, call, request, envelope.body);
    if (error !== null) this.violate(world, `${labelOf(request)}: ${machine.spec.name} ${error}`, request);
  }

  private checkStart(world: World, machine: Machine, job: Job): string | null {
    const { queued, running } = this.work.of(machine);
    const member = memberOf(job);
    for (const one of queued) if (memberOf(one) === member) this.passedBy.delete(one);
    // Other jobs may be waiting for their model or their pods.
    const rivals = this.rivalsOf(world, machine, job).filter(
      ({ body }) => body.model === job.body.model && body.pods.length === 0,
    );
    if (rivals.length === 0) return null;
    this.checked++;
    const others = [...running.values()].filter((one) => one !== job);
    // A job without a known caller may be anybody's.
    const unknown = others.filter((one) => one === undefined).length;
    const slots = tally(others);
    for (const rival of rivals) {
      const held = (slots.get(memberOf(rival)) ?? 0) + unknown;
      if (held < (slots.get(member) ?? 0)) return 'starts it although a member with fewer running jobs waits';
      const passers = this.passedBy.get(rival) ?? [];
      if (held === 0 && passers.includes(member)) return 'serves its member twice while another gets no turn';
      this.passedBy.set(rival, held === 0 ? [...passers, member] : []);
    }
    return null;
  }

  private checkRefusal(
    world: World,
    machine: Machine,
    call: Call,
    request: UserRequest,
    { detail, rejected }: Refused,
  ): string | null {
    const reason = codeOf(detail);
    if (call.kind === RUN) {
      // Only public jobs compete for a rate limit.
      const isShed = reason === 'queue-full' || (reason === 'queue-shared' && !isPublic(call.body));
      return isShed && this.hasHeavierBacklog(world, machine, call)
        ? 'sheds it before a heavier backlog'
        : null;
    }
    const { routed } = this.work.of(machine);
    if (call.kind === CROSS) {
      const { path, waitUs = null } = call.body;
      // An offered request can run at home.
      if (reason !== 'peering-limit' || path.length === 0 || waitUs !== null) return null;
      const open = routed.filter((one) => one.kind === CROSS && one.body.path[0] === path[0]);
      return this.isMonopoly(open, call) ? 'leaves a whole peering to another member' : null;
    }
    if (call.kind !== ASK || this.routed.has(request)) return null;
    this.routed.add(request);
    // A caller's class is not visible before the gateway forwards the request. Without billing, there is only one.
    if (world.treasurers.list.length > 0) return null;
    if (reason === 'too-many-requests' && routed.length >= LEAST_TABLE && this.isMonopoly(routed, call))
      return 'leaves its whole table to another member';
    if (!rejected.every((one) => one.reason === BUSY)) return null;
    const skipped = rejected
      .map(({ peer }) => world.machines[peer])
      .find((one) => one?.cluster === machine.cluster && this.hasHeavierBacklog(world, one, call));
    return skipped === undefined ? null : `does not ask ${skipped.spec.name}, which has a heavier backlog`;
  }

  /** Returns true if a member with a queued job would still have more jobs than the caller, had the call been kept. */
  private hasHeavierBacklog(world: World, machine: Machine, call: Call): boolean {
    this.checked++;
    const { queued, running } = this.work.of(machine);
    const all = [...queued, ...running.values()];
    const own = all.filter((one) => one === undefined || memberOf(one) === memberOf(call)).length + 1;
    const jobs = tally(all.filter((one) => one !== undefined && world.users.requestOf(one) !== null));
    return this.rivalsOf(world, machine, call).some((one) => jobs.get(memberOf(one))! > own);
  }

  private isMonopoly(open: readonly Call[], call: Call): boolean {
    this.checked++;
    return tally(open).size === 1 && open.every((one) => isRival(one, call));
  }

  /** Leaves out agents' steps, which may have left the queue without a message. */
  private rivalsOf({ users }: World, machine: Machine, call: Call): Job[] {
    return this.work.of(machine).queued.filter((one) => isRival(one, call) && users.requestOf(one) !== null);
  }
}

function memberOf(call: Call): number {
  return priorityOf(call) === NO_ACCOUNT ? GUESTS : call.origin;
}

function isRival(one: Call, other: Call): boolean {
  return priorityOf(one) === priorityOf(other) && memberOf(one) !== memberOf(other);
}

function tally(calls: readonly (Call | undefined)[]): Map<number, number> {
  const counts = new Map<number, number>();
  for (const call of calls)
    if (call !== undefined) counts.set(memberOf(call), (counts.get(memberOf(call)) ?? 0) + 1);
  return counts;
}
