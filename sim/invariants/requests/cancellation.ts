import type { Envelope } from '../../../core/kernel/envelope.ts';
import { CANCEL } from '../../../core/schema/kinds.ts';
import type { UserRequest } from '../../people/users.ts';
import type { World } from '../../world/world.ts';
import { healthyForUs, lastFaultUs, SECOND_US, worldPeerOf } from '../support/node-conditions.ts';
import { Guarantee, labelOf } from '../support/invariant.ts';

/** After a fault, a job orphaned by an earlier attempt is cancelled through its keep-alives, hop by hop. */
const AFTER_FAULT_US = 10 * SECOND_US;

/** Checks that a cancellation stops all of a request's jobs, provided that there is no loss, fault or overload (R5.3-6). */
export class CancellationCheck extends Guarantee {
  readonly name = 'cancels-obeyed';
  readonly promise =
    'a second after a gateway has received a cancellation, the request has no job at any compute node';
  readonly watches = { handled: [CANCEL], ticks: true } as const;
  override readonly subject = 'streams';
  /** When a gateway received the cancellation of each request that has yet to be checked. */
  private readonly cancelled = new Map<UserRequest, number>();

  override onHandled(world: World, envelope: Envelope): void {
    const request = world.users.requestOf(envelope);
    if (request?.user === envelope.from && !this.cancelled.has(request))
      this.cancelled.set(request, world.nowUs);
  }

  override onTick(world: World): void {
    const { machines, nowUs, scenario } = world;
    const quietUs = machines.reduce(
      (least, machine) => Math.min(least, healthyForUs(world, machine)),
      nowUs - lastFaultUs(world),
    );
    for (const [request, atUs] of this.cancelled) {
      if (nowUs < atUs + SECOND_US) continue;
      this.cancelled.delete(request);
      if (scenario.network.lossPpm > 0 || quietUs < nowUs - request.askedUs + AFTER_FAULT_US) continue;
      this.checked++;
      const busy = machines.find((machine) =>
        machine.node.compute?.jobs.some(
          ({ origin, n }) => n === request.n && worldPeerOf(world, machine, origin) === request.user,
        ),
      );
      if (busy !== undefined)
        this.violate(
          world,
          `${labelOf(request)}: ${busy.spec.name} still has its job ${nowUs - atUs} µs after the cancellation`,
          request,
        );
    }
  }
}
