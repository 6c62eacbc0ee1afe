import type { Envelope } from '../../../core/kernel/envelope.ts';
import {
  ANSWER,
  ASK,
  CROSS,
  NOTE_OUTCOME,
  PIECE,
  REFUSED,
  RUN,
  type Cross,
  type Noted,
  type Refused,
} from '../../../core/schema/kinds.ts';
import type { RequestSpec } from '../../../core/schema/request-spec.ts';
import { MAX_DRIFT_PPM } from '../../base/clocks.ts';
import type { UserRequest } from '../../people/users.ts';
import type { World } from '../../world/world.ts';
import { Invariant, labelOf, OK } from '../invariant.ts';

/** R5.3-3: clocks are assumed to differ by no more. */
const BOUND_US = 30_000_000;

/** DEADLINE_EXCEEDED, on the wire. */
const TOO_LATE = 4;

/** A request that a gateway has taken in and has not answered. */
interface Taken {
  readonly life: number;
  /** When its time is up, by the slowest clock that a node may have. */
  readonly untilUs: number;
}

/** What a node was given of a request, in whichever role. */
interface Given {
  readonly life: number;
  /** When its time is up at the soonest, by the fastest clock that a node may have. */
  readonly soonestUs: number;
  readonly notAfterWallUs: number;
}

/**
 * R5.3-3: the deadline travels twice. By the wall clock no answer comes 30 s after it; and a gateway counts what was left
 * when it took the request in, also while it is frozen.
 */
export class DeadlinesKept extends Invariant {
  readonly name = 'deadlines-kept';
  readonly tier = 'guarantee';
  readonly promise =
    'no answer is released later than 30 s after its deadline, nor when the gateway’s own time for it is up, and nobody says before that it is';
  readonly watches = {
    handled: [ASK, RUN, CROSS, REFUSED],
    sent: [PIECE, ANSWER, REFUSED],
    notes: [NOTE_OUTCOME],
  };
  /** By request and gateway. */
  private readonly taken = new Map<number, Taken>();
  private readonly given = new Map<number, Given>();
  /** Requests whose stream has begun: the deadline applied to their first piece (R5.3-5). */
  private readonly streaming = new Set<UserRequest>();

  override onHandled(world: World, envelope: Envelope): void {
    const request = world.users.requestOf(envelope);
    if (request === null || envelope.to >= world.machines.length) return;
    const key = request.index * world.machines.length + envelope.to;
    const life = world.machines[envelope.to].lives;
    this.noteGiven(world, envelope, key, life);
    if (envelope.kind !== ASK) return;
    // A duplicate does not win time: what counts is when it was first taken in.
    if (this.taken.get(key)?.life === life) return;
    const { timeLeftUs } = envelope.body as RequestSpec;
    const driftUs = Math.ceil((timeLeftUs * (MAX_DRIFT_PPM + 1)) / 1_000_000) + 2;
    this.taken.set(key, { life, untilUs: world.nowUs + timeLeftUs + driftUs });
  }

  /** A node that was asked more than once goes by one of these; what it is told by whom it has asked holds for it, too. */
  private noteGiven({ nowUs }: World, { kind, body }: Envelope, key: number, life: number): void {
    const before = this.given.get(key);
    const isOfLife = before?.life === life;
    if (kind === REFUSED) {
      if (isOfLife && (body as Refused).code === TOO_LATE) this.given.set(key, { ...before, soonestUs: 0 });
      return;
    }
    const { timeLeftUs, notAfterWallUs } = kind === CROSS ? (body as Cross).want : (body as RequestSpec);
    const leastUs = nowUs + timeLeftUs - 2 - (timeLeftUs * MAX_DRIFT_PPM) / 1_000_000;
    const soonestUs = isOfLife ? Math.min(before.soonestUs, leastUs) : leastUs;
    this.given.set(key, { life, soonestUs, notAfterWallUs });
  }

  private judgeRefusal(world: World, { from }: Envelope, request: UserRequest, key: number): void {
    const machine = world.machines[from];
    const given = this.given.get(key);
    if (given?.life !== machine.lives || machine.adversary !== null) return;
    const { soonestUs, notAfterWallUs } = given;
    // What was refused once is refused again.
    this.given.set(key, { ...given, soonestUs: 0 });
    // By a clock that is wrong by more than is assumed nothing is in time.
    const isLate = world.stepper.clockOf(machine).wallUs >= notAfterWallUs;
    if (isLate || Math.abs(machine.clock.wallOffsetUs) > BOUND_US) return;
    this.checked++;
    if (world.nowUs < soonestUs)
      this.violate(
        world,
        `${labelOf(request)}: ${machine.spec.name} says that the time for it is up, ${Math.ceil(soonestUs - world.nowUs)} µs before it is`,
        request,
      );
  }

  override onSent(world: World, envelope: Envelope): void {
    const { from, to, kind } = envelope;
    const request = world.users.requestOf(envelope);
    if (request === null || from >= world.machines.length) return;
    const key = request.index * world.machines.length + from;
    if (kind === REFUSED && (envelope.body as Refused).code === TOO_LATE)
      this.judgeRefusal(world, envelope, request, key);
    if (to !== request.user || this.streaming.has(request)) return;
    const taken = this.taken.get(key);
    if (taken === undefined || taken.life !== world.machines[from].lives) return;
    this.taken.delete(key);
    if (kind === REFUSED) return;
    if (kind === PIECE) this.streaming.add(request);
    this.checked++;
    if (world.nowUs > taken.untilUs)
      this.violate(
        world,
        `${labelOf(request)}: ${world.machines[from].spec.name} released an answer ${world.nowUs - taken.untilUs} µs after its time for it was up`,
        request,
      );
  }

  override onNoted(world: World, envelope: Envelope): void {
    const request = world.users.requestOf(envelope);
    if (request === null || (envelope.body as Noted).code !== OK || this.streaming.has(request)) return;
    this.checked++;
    const lateUs = world.nowUs - request.askedUs - request.want.timeLeftUs;
    if (lateUs > BOUND_US)
      this.violate(
        world,
        `${labelOf(request)}: ${world.machines[envelope.from].spec.name} released an answer ${lateUs} µs after the deadline`,
        request,
      );
  }
}
