import * as kinds from '../../../../core/schema/kinds.ts';
import type { World } from '../../../world/world.ts';
import { timerUs } from '../../fault-model/clock-jumps.ts';
import { ALWAYS } from '../../fault-model/limits.ts';
import { SURELY_UNEXPIRED } from '../../support/constants.ts';
import { InternalCheck, type Handled, type Sent } from '../../support/invariant.ts';
import { longestDeadlineUs, parameterRangesOf } from '../../support/node-conditions.ts';
import { isWithinNode, keyOf } from '../support/envelopes.ts';

/** A gateway's unanswered read or write at one host. */
interface Attempt {
  readonly host: number;
  readonly startCount: number;
  readonly sentUs: number;
  /** When the gateway sent the request or last learned that its data is moving, by `timerUs`. */
  activeUs: number;
  isMoving: boolean;
}

/** Checks that a slow transfer is not taken for a silent host, which would move the same data again (R5.2-5). */
export class PodTransferTimeoutCheck extends InternalCheck {
  readonly name = 'pod-transfer-timeouts';
  readonly holds = ALWAYS;
  override readonly subject = 'pods';
  readonly promise =
    'a gateway does not repeat a read or a write while its data is still moving to or from a pod host';
  readonly watches = {
    sent: [kinds.POD_READ, kinds.POD_WRITE, kinds.POD_KEY, kinds.REFUSED],
    handled: [
      kinds.TRANSFERRING,
      kinds.POD_FOUND,
      kinds.POD_WRITTEN,
      kinds.POD_UPLOADED,
      kinds.REFUSED,
      kinds.DIALLED,
    ],
    ticks: true,
  } as const;
  /** Keyed by gateway and request. */
  private readonly attempts = new Map<string, Attempt>();

  override onSent(world: World, envelope: Sent<PodTransferTimeoutCheck>): void {
    const { from, to } = envelope;
    const gateway = world.machines[from];
    if (gateway?.adversary !== null || isWithinNode(envelope)) return;
    const key = `${from} ${keyOf(envelope)}`;
    // A gateway that has refused a request no longer waits for it, so its owner's retry starts afresh.
    if (envelope.kind === kinds.REFUSED) return void this.attempts.delete(key);
    const { startCount, spec } = gateway;
    const before = this.attempts.get(key);
    const activeUs = timerUs(world, gateway);
    if (before?.isMoving && before.startCount === startCount && !hasTimedOut(world, before, activeUs))
      this.violate(
        world,
        `${spec.name} repeats a pod request while its data is moving to or from ${world.machines[before.host].spec.name}`,
      );
    this.attempts.set(key, { host: to, startCount, sentUs: world.nowUs, activeUs, isMoving: false });
  }

  override onHandled(world: World, envelope: Handled<PodTransferTimeoutCheck>): void {
    const { kind, to, body } = envelope;
    const gateway = world.machines[to];
    if (gateway === undefined || this.attempts.size === 0) return;
    if (kind === kinds.DIALLED) {
      // A failed connection ends the wait at once.
      for (const attempt of this.attempts.values()) if (attempt.host === body.peer) attempt.isMoving = false;
      return;
    }
    const key = `${to} ${keyOf(envelope)}`;
    if (kind !== kinds.TRANSFERRING) {
      this.attempts.delete(key);
      return;
    }
    const attempt = this.attempts.get(key);
    const nowUs = timerUs(world, gateway);
    const isOwnData = body.kind === (body.isIncoming ? kinds.POD_FOUND : kinds.POD_WRITE);
    if (!isOwnData || attempt?.host !== body.peer || hasTimedOut(world, attempt, nowUs)) return;
    this.checked++;
    attempt.activeUs = nowUs;
    attempt.isMoving = true;
  }

  override onTick(world: World): void {
    if (this.attempts.size === 0) return;
    const expiredUs = world.nowUs - longestDeadlineUs(world);
    for (const [key, { sentUs }] of this.attempts) if (sentUs < expiredUs) this.attempts.delete(key);
  }
}

function hasTimedOut(world: World, { activeUs }: Attempt, nowUs: number): boolean {
  return nowUs - activeUs >= SURELY_UNEXPIRED * parameterRangesOf(world)[0].podSilenceUs;
}
