import type { Envelope } from '../../../../core/kernel/envelope.ts';
import { POD_WRITE, POD_WRITTEN, REFUSED, type Refused } from '../../../../core/schema/kinds.ts';
import type { PodRequest } from '../../../people/owned-pod.ts';
import type { World } from '../../../world/world.ts';
import { keyOf } from '../access/consent.ts';
import { Invariant } from '../../invariant.ts';
import { hasCopy } from '../policy/stored-data.ts';
import { nameOf } from '../policy/data-residency.ts';

/** Codes on the wire after which nobody knows whether it was done: all other errors say that it was not. */
const UNKNOWN_OUTCOME = 11;
const INDEFINITE: readonly number[] = [UNKNOWN_OUTCOME, 12];
/** What may still come to a host after its owner was refused has come by then. */
const WATCHED_US = 60_000_000;

/** R5.3-1: an error says whether the effect is definite. */
export class RefusalsDefinite extends Invariant {
  readonly name = 'refusals-definite';
  readonly tier = 'guarantee';
  override readonly subject = 'pods';
  readonly promise = 'what an owner was refused for certain is written nowhere, and never will be';
  readonly watches = { sent: [POD_WRITE, POD_WRITTEN, REFUSED], handled: [REFUSED], ticks: true } as const;
  /** By gateway and write: the hosts that were asked for it, and have not said that they have not made it. */
  private readonly doubtful = new Map<string, Set<number>>();
  private next = 0;
  private watched: PodRequest[] = [];

  override onHandled(world: World, envelope: Envelope): void {
    const { from, to, body } = envelope;
    // Of an outcome that it does not know itself a host has said nothing.
    if (to < world.machines.length && (body as Refused).code !== UNKNOWN_OUTCOME)
      this.doubtful.get(keyAt(world, to, envelope))?.delete(from);
  }

  override onSent(world: World, envelope: Envelope): void {
    const { kind, from, to, body } = envelope;
    const machine = world.machines[from];
    if (machine === undefined || machine.adversary !== null || from === to) return;
    const key = keyAt(world, from, envelope);
    if (kind === POD_WRITE) {
      const hosts = this.doubtful.get(key);
      if (hosts === undefined) this.doubtful.set(key, new Set([to]));
      else hosts.add(to);
      return;
    }
    if (to < world.machines.length) return;
    const hosts = this.doubtful.get(key);
    if (hosts === undefined) return;
    this.doubtful.delete(key);
    // A retry may cross the answer, and is a new request to the gateway.
    if (kind === POD_WRITTEN) return;
    const { code } = body as Refused;
    const request = world.podOwners.requestOf(envelope);
    if (request === null || INDEFINITE.includes(code)) return;
    this.checked++;
    const [host] = hosts;
    if (host !== undefined)
      this.violate(
        world,
        `${nameOf(request.pod)}: ${machine.spec.name} says that nothing was written, and ${world.machines[host].spec.name} may have done it`,
      );
  }

  override onTick(world: World): void {
    const { requests } = world.podOwners;
    const { nowUs } = world;
    for (; this.next < requests.length; this.next++)
      if (requests[this.next].act === 'write') this.watched.push(requests[this.next]);
    if (this.watched.length === 0) return;
    this.watched = this.watched.filter((request) => {
      const { code, endedUs } = request;
      if (code < 0) return true;
      if (code === 0 || INDEFINITE.includes(code)) return false;
      this.judge(world, request);
      return nowUs < endedUs + WATCHED_US;
    });
  }

  private judge(world: World, { pod, content, code }: PodRequest): void {
    this.checked++;
    const holder = world.machines.find((machine) => hasCopy(world, machine, content!.hash));
    if (holder !== undefined)
      this.violate(
        world,
        `${nameOf(pod)}: a write was refused with error ${code}, and lies on ${holder.spec.name}`,
      );
  }
}

/** A request at a node in one of its lives. */
function keyAt({ machines }: World, node: number, envelope: Envelope): string {
  return `${node} ${machines[node].lives} ${keyOf(envelope)}`;
}
