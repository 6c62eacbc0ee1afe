import type { Envelope } from '../../../core/kernel/envelope.ts';
import * as kinds from '../../../core/schema/kinds.ts';
import { MAX_DRIFT_PPM } from '../../base/clocks.ts';
import type { UserRequest } from '../../people/users/user-request.ts';
import type { World } from '../../world/world.ts';
import { withinModel } from '../fault-model/limits.ts';
import { deleteKeysBelow, Guarantee, labelOf, OK, type Handled, type Sent } from '../support/invariant.ts';
import { DEADLINE_EXCEEDED, SKEW_US } from '../support/constants.ts';
import { timerUs, exceedsSkew } from '../fault-model/clock-jumps.ts';

/** A request that a gateway has accepted and not answered. */
interface Taken {
  readonly startCount: number;
  /** The request's latest possible expiry, on the slowest permitted clock. */
  readonly untilUs: number;
}

/** The deadline that a node received for a request, in any role. */
interface Given {
  readonly startCount: number;
  /** The request's earliest possible expiry, on the fastest permitted clock. */
  readonly soonestUs: number;
  readonly notAfterWallUs: number;
}

/** Checks a request's two deadlines: a wall time, and the time left, which runs even while a gateway is frozen (R5.3-3). */
export class DeadlinesCheck extends Guarantee {
  readonly name = 'deadlines-kept';
  readonly holds = withinModel('clocks');
  readonly promise =
    'no answer is released more than 30 s after its deadline or after the gateway’s own timer has expired, and no node reports a deadline as exceeded early';
  readonly watches = {
    handled: [kinds.ASK, kinds.RUN, kinds.CROSS, kinds.REFUSED],
    sent: [kinds.PIECE, kinds.ANSWER, kinds.REFUSED],
    notes: [kinds.NOTE_OUTCOME],
  };
  /** Keyed by request and gateway. */
  private readonly taken = new Map<number, Taken>();
  private readonly given = new Map<number, Given>();
  /** Requests whose stream has begun: the deadline applied to their first piece (R5.3-5). */
  private readonly streaming = new WeakSet<UserRequest>();

  override onHandled(world: World, envelope: Handled<DeadlinesCheck>): void {
    const request = world.users.requestOf(envelope);
    if (request === null || envelope.to >= world.machines.length) return;
    const key = request.index * world.machines.length + envelope.to;
    const startCount = world.machines[envelope.to].startCount;
    this.noteGiven(world, envelope, key, startCount);
    if (envelope.kind !== kinds.ASK) return;
    // A duplicate does not extend the deadline.
    if (this.taken.get(key)?.startCount === startCount) return;
    const { timeLeftUs } = envelope.body;
    const driftUs = Math.ceil((timeLeftUs * (MAX_DRIFT_PPM + 1)) / 1_000_000) + 2;
    this.taken.set(key, { startCount, untilUs: world.nowUs + timeLeftUs + driftUs });
  }

  /** Records the earliest deadline among duplicates. A node may also pass on a DEADLINE_EXCEEDED that it received. */
  private noteGiven(
    world: World,
    {
      kind,
      to,
      body,
    }: Envelope<typeof kinds.ASK | typeof kinds.RUN | typeof kinds.CROSS | typeof kinds.REFUSED>,
    key: number,
    startCount: number,
  ): void {
    const before = this.given.get(key);
    const isOfStartCount = before?.startCount === startCount;
    if (kind === kinds.REFUSED) {
      if (isOfStartCount && body.code === DEADLINE_EXCEEDED) this.given.set(key, { ...before, soonestUs: 0 });
      return;
    }
    const { timeLeftUs, notAfterWallUs } = kind === kinds.CROSS ? body.want : body;
    const nowUs = timerUs(world, world.machines[to]);
    const leastUs = nowUs + timeLeftUs - 2 - (timeLeftUs * MAX_DRIFT_PPM) / 1_000_000;
    const soonestUs = isOfStartCount ? Math.min(before.soonestUs, leastUs) : leastUs;
    this.given.set(key, { startCount, soonestUs, notAfterWallUs });
  }

  private checkRefusal(world: World, { from }: Envelope, request: UserRequest, key: number): void {
    const machine = world.machines[from];
    const given = this.given.get(key);
    if (given?.startCount !== machine.startCount || machine.adversary !== null) return;
    const { soonestUs, notAfterWallUs } = given;
    // A duplicate of a rejected request gets the same error.
    this.given.set(key, { ...given, soonestUs: 0 });
    // A clock that is off by more than the assumed skew may see any request as late.
    const isLate = world.stepper.clockOf(machine).wallUs >= notAfterWallUs;
    if (isLate || exceedsSkew(machine)) return;
    this.checked++;
    const earlyUs = soonestUs - timerUs(world, machine);
    if (earlyUs > 0)
      this.violate(
        world,
        `${labelOf(request)}: ${machine.spec.name} reports the deadline as exceeded ${Math.ceil(earlyUs)} µs early`,
        request,
      );
  }

  override onSent(world: World, envelope: Sent<DeadlinesCheck>): void {
    const { from, to, kind } = envelope;
    const request = world.users.requestOf(envelope);
    if (request === null || from >= world.machines.length) return;
    const key = request.index * world.machines.length + from;
    if (kind === kinds.REFUSED && envelope.body.code === DEADLINE_EXCEEDED)
      this.checkRefusal(world, envelope, request, key);
    if (to !== request.user || this.streaming.has(request)) return;
    const taken = this.taken.get(key);
    if (taken === undefined || taken.startCount !== world.machines[from].startCount) return;
    this.taken.delete(key);
    if (kind === kinds.REFUSED) return;
    if (kind === kinds.PIECE) this.streaming.add(request);
    this.checked++;
    if (world.nowUs > taken.untilUs)
      this.violate(
        world,
        `${labelOf(request)}: ${world.machines[from].spec.name} released an answer ${world.nowUs - taken.untilUs} µs after its timer expired`,
        request,
      );
  }

  override onNoted(world: World, envelope: Envelope<typeof kinds.NOTED>): void {
    const request = world.users.requestOf(envelope);
    if (request === null || envelope.body.code !== OK || this.streaming.has(request)) return;
    this.checked++;
    const lateUs = world.nowUs - request.askedUs - request.want.timeLeftUs;
    if (lateUs > SKEW_US)
      this.violate(
        world,
        `${labelOf(request)}: ${world.machines[envelope.from].spec.name} released an answer ${lateUs} µs after the deadline`,
        request,
      );
  }

  override onReleased(requests: number, nodes: number): void {
    deleteKeysBelow(requests * nodes, this.taken, this.given);
  }
}
