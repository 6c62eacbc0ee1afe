import type { Envelope } from '../../../../core/kernel/envelope.ts';
import * as kinds from '../../../../core/schema/kinds.ts';
import { codeOf } from '../../../../core/wording/reason.ts';
import type { World } from '../../../world/world.ts';
import { ALWAYS } from '../../fault-model/limits.ts';
import { Guarantee, type Handled, type Sent } from '../../support/invariant.ts';
import { isHonest, parameterRangesOf } from '../../support/node-conditions.ts';
import { PerBoot } from '../../support/per-boot.ts';
import { isWithinNode, keyOf, POD_REPLIES } from '../support/envelopes.ts';

/** Unanswered requests, by key. */
type Slots = Map<string, { readonly origin: number; readonly untilUs: number }>;

/** Checks that one caller cannot keep others out of a gateway's or host's table of open pod requests. */
export class SlotSharesCheck extends Guarantee {
  readonly name = 'pod-slots-shared';
  readonly holds = ALWAYS;
  override readonly subject = 'pods';
  readonly promise =
    'a pod request is not refused for lack of a slot while another caller holds more than half of the slots';
  readonly watches = { handled: kinds.POD_REQUESTS, sent: POD_REPLIES } as const;
  private readonly slots = new PerBoot<Record<'gateway' | 'host', Slots>>(() => ({
    gateway: new Map(),
    host: new Map(),
  }));

  override onHandled(world: World, envelope: Handled<SlotSharesCheck>): void {
    const { from, to, origin, body } = envelope;
    if (to >= world.machines.length || !isHonest(world.machines[to])) return;
    const slots = this.slotsFor(world, to, from, envelope);
    for (const [key, { untilUs }] of slots) if (untilUs < world.nowUs) slots.delete(key);
    if (slots.size >= parameterRangesOf(world)[0].maxPodRequests) this.checked++;
    const key = keyOf(envelope);
    if (!slots.has(key)) slots.set(key, { origin, untilUs: world.nowUs + body.timeLeftUs });
  }

  override onSent(world: World, envelope: Sent<SlotSharesCheck>): void {
    const { kind, from, to, origin, body } = envelope;
    if (from >= world.machines.length) return;
    const slots = this.slotsFor(world, from, to, envelope);
    if (slots.size === 0 || !slots.delete(keyOf(envelope)) || kind !== kinds.REFUSED) return;
    const reason = codeOf(body.detail);
    if (reason !== 'gateway-pod-request-limit' && reason !== 'host-request-limit') return;
    // If more requests are unanswered than fit, some hold no slot, and it is unknown which.
    if (slots.size < 2 || slots.size !== parameterRangesOf(world)[0].maxPodRequests) return;
    // A value that fills more than half of a sorted list is its median.
    const callers = [...slots.values()].map((one) => one.origin).sort((left, right) => left - right);
    const median = callers[callers.length >> 1];
    if (median !== origin && 2 * callers.filter((one) => one === median).length > callers.length)
      this.violate(
        world,
        `${world.machines[from].spec.name} refuses a pod request while another caller holds most of its slots`,
      );
  }

  private slotsFor({ machines }: World, node: number, caller: number, envelope: Envelope): Slots {
    const { gateway, host } = this.slots.of(machines[node]);
    return caller >= machines.length || isWithinNode(envelope) ? gateway : host;
  }
}
