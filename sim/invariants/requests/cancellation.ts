import { RUN, CROSS, CANCEL } from '../../../core/schema/kinds.ts';
import type { UserRequest } from '../../people/users/user-request.ts';
import type { Machine } from '../../world/machine.ts';
import type { World } from '../../world/world.ts';
import { hadLinkFault } from '../fault-model/history.ts';
import { onceSettled, NEWS_US } from '../fault-model/limits.ts';
import { quietForUs } from '../fault-model/settled.ts';
import { SECOND_US } from '../support/node-conditions.ts';
import { Guarantee, labelOf, type Sent, type Handled } from '../support/invariant.ts';
import { OpenWork, WORK_WATCHES } from '../support/open-work.ts';
import { losesMessages } from '../fault-model/impediments.ts';

type Hop = readonly [caller: Machine, callee: Machine];

/**
 * Checks that a cancellation stops all of a request's jobs, unless its own nodes or links had loss, a fault or a
 * backlog (R5.3-6). `streams-relayed` checks each hop in those cases too.
 */
export class CancellationCheck extends Guarantee {
  readonly name = 'cancels-obeyed';
  readonly holds = onceSettled();
  readonly promise =
    'a second after a gateway has received a cancellation, the request has no job at any compute node';
  readonly watches = {
    handled: [CANCEL, ...WORK_WATCHES.handled],
    sent: [RUN, CROSS, ...WORK_WATCHES.sent],
    ticks: true,
  } as const;
  override readonly subject = 'streams';
  /** When a gateway received the cancellation of each request that has yet to be checked. */
  private readonly cancelled = new Map<UserRequest, number>();

  private readonly work = new OpenWork();
  private readonly hops = new WeakMap<UserRequest, Hop[]>();

  override onSent(world: World, envelope: Sent<CancellationCheck>): void {
    if (envelope.kind !== RUN && envelope.kind !== CROSS) return void this.work.onSent(world, envelope);
    const { users, machines } = world;
    const request = users.requestOf(envelope);
    if (request === null || request.cancelAtUs === null) return;
    this.hops.set(request, [
      ...(this.hops.get(request) ?? []),
      [machines[envelope.from], machines[envelope.to]],
    ]);
  }

  override onHandled(world: World, envelope: Handled<CancellationCheck>): void {
    if (envelope.kind !== CANCEL) return this.work.onHandled(world, envelope);
    const request = world.users.requestOf(envelope);
    if (request?.user === envelope.from && !this.cancelled.has(request))
      this.cancelled.set(request, world.nowUs);
  }

  override onTick(world: World): void {
    const { nowUs } = world;
    for (const [request, atUs] of this.cancelled) {
      if (nowUs < atUs + SECOND_US) continue;
      this.cancelled.delete(request);
      const hops = this.hops.get(request) ?? [];
      if (hops.length === 0 || hops.some((hop) => wasDisturbed(world, hop, request.askedUs))) continue;
      this.checked++;
      const busy = hops.flat().find((machine) => {
        const { queued, running } = this.work.of(machine);
        return [...queued, ...running.values()].some(
          (job) => job?.n === request.n && job.origin === request.user,
        );
      });
      if (busy !== undefined)
        this.violate(
          world,
          `${labelOf(request)}: ${busy.spec.name} still has its job ${nowUs - atUs} µs after the cancellation`,
          request,
        );
    }
  }
}

function wasDisturbed(world: World, [caller, callee]: Hop, sinceUs: number): boolean {
  return (
    losesMessages(world) ||
    quietForUs(world, [caller, callee]) < world.nowUs - sinceUs ||
    hadLinkFault(world, caller, callee, sinceUs - NEWS_US) ||
    hadLinkFault(world, callee, caller, sinceUs - NEWS_US)
  );
}
