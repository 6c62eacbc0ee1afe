import type { Envelope } from '../../../core/kernel/envelope.ts';
import * as kinds from '../../../core/schema/kinds.ts';
import { MAX_DRIFT_PPM } from '../../base/clocks.ts';
import type { UserRequest } from '../../people/users/user-request.ts';
import type { World } from '../../world/world.ts';
import { ALWAYS } from '../fault-model/limits.ts';
import { deleteKeysBelow, Guarantee, labelOf, OK, type Sent } from '../support/invariant.ts';
import { LEAST_REMEMBERED, NOT_ACCEPTED, SKEW_US } from '../support/constants.ts';
import { parameterRangesOf } from '../support/node-conditions.ts';
import { countedSinceUs } from '../fault-model/clock-jumps.ts';

/** Checks that each request has one final outcome and at most one answer (R5.3-2). */
export class SingleOutcomeCheck extends Guarantee {
  readonly name = 'one-outcome';
  readonly holds = ALWAYS;
  readonly promise =
    'each request has one final outcome, at most one answer is released, and a rejected request is not processed again';
  readonly watches = { sent: [kinds.ANSWER, kinds.REFUSED], notes: [kinds.NOTE_OPENED, kinds.NOTE_OUTCOME] };
  /** The gateway that released each request's answer. */
  private readonly released = new Map<number, Speaker>();
  /** The outcome sent to the user, keyed by request and gateway. */
  private readonly outcomes = new Map<number, ReportedOutcome>();

  override onNoted(world: World, envelope: Envelope<typeof kinds.NOTED>): void {
    const request = world.users.requestOf(envelope);
    if (request === null) return;
    const { from: node } = envelope;
    const { note, code } = envelope.body;
    if (note === kinds.NOTE_OPENED) {
      this.checkOpened(world, request, node);
      return;
    }
    this.checked++;
    if (code !== OK) return;
    const speaker = { peer: node, startCount: world.machines[node].startCount };
    const before = this.released.get(request.index);
    if (before === undefined) this.released.set(request.index, speaker);
    else if (!isAskedTwice(world, request, before, speaker))
      this.violate(
        world,
        `${labelOf(request)}: a second answer released by ${nameOf(world, speaker)}, after one by ${nameOf(world, before)}`,
        request,
      );
  }

  override onSent(world: World, envelope: Sent<SingleOutcomeCheck>): void {
    if (envelope.to < world.machines.length) return;
    const request = world.users.requestOf(envelope);
    if (request === null || envelope.to !== request.user) return;
    const { from: node, kind, body } = envelope;
    const outcome = kind === kinds.ANSWER ? body.answer.hash : body.code;
    if (typeof outcome === 'number' && NOT_ACCEPTED.includes(outcome)) return;
    this.checked++;
    const reported = { peer: node, startCount: world.machines[node].startCount, outcome, atUs: world.nowUs };
    const key = request.index * world.machines.length + node;
    const before = this.outcomes.get(key);
    if (before === undefined || before.startCount !== reported.startCount) this.outcomes.set(key, reported);
    else if (before.outcome !== outcome)
      this.violate(
        world,
        `${labelOf(request)}: ${nameOf(world, reported)} returned ${describeOutcome(before)} and then ${describeOutcome(reported)}`,
        request,
      );
  }

  /** Checks that a duplicate of a finished request is not processed again while its outcome is remembered. */
  private checkOpened(world: World, request: UserRequest, node: number): void {
    const reported = this.outcomes.get(request.index * world.machines.length + node);
    const { startCount } = world.machines[node];
    const [{ rememberUs, maxRemembered }] = parameterRangesOf(world);
    if (reported === undefined || reported.startCount !== startCount || maxRemembered < LEAST_REMEMBERED)
      return;
    // A deadline of more than a minute extends the period.
    const leftUs = request.askedUs + request.want.timeLeftUs - reported.atUs;
    const periodUs = rememberUs + Math.max(0, leftUs - 60_000_000 - SKEW_US);
    const countedUs = countedSinceUs(world, world.machines[node], reported.atUs);
    if (countedUs >= periodUs - 2 - (periodUs * MAX_DRIFT_PPM) / 1_000_000) return;
    this.violate(
      world,
      `${labelOf(request)}: ${nameOf(world, reported)} returned ${describeOutcome(reported)} and then processes the request again`,
      request,
    );
  }

  override onReleased(requests: number, nodes: number): void {
    deleteKeysBelow(requests, this.released);
    deleteKeysBelow(requests * nodes, this.outcomes);
  }
}

/** Returns true if a duplicated request may have reached two gateways after a failover, or one gateway in two boots. */
function isAskedTwice({ scenario }: World, { gateway }: UserRequest, one: Speaker, other: Speaker): boolean {
  if (scenario.network.duplicatePpm === 0) return false;
  return one.peer === other.peer ? one.startCount !== other.startCount : gateway > 0;
}

/** A gateway in one boot. */
interface Speaker {
  readonly peer: number;
  readonly startCount: number;
}

interface ReportedOutcome extends Speaker {
  /** The answer's hash, or the error code. */
  readonly outcome: string | number;
  readonly atUs: number;
}

function describeOutcome({ outcome }: ReportedOutcome): string {
  return typeof outcome === 'string' ? `answer ${outcome}` : `refusal ${outcome}`;
}

function nameOf({ machines }: World, { peer, startCount }: Speaker): string {
  return `${machines[peer].spec.name}, boot ${startCount}`;
}
