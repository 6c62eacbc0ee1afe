import type { Envelope } from '../../../../core/kernel/envelope.ts';
import { POD_UPLOADED, POD_WRITE, POD_WRITTEN, REFUSED } from '../../../../core/schema/kinds.ts';
import type { PodRequest } from '../../../people/pods/owned-pod.ts';
import type { World } from '../../../world/world.ts';
import { ALWAYS } from '../../fault-model/limits.ts';
import { keyOf } from '../support/envelopes.ts';
import { Guarantee, type Handled, type Sent } from '../../support/invariant.ts';
import { nameOf } from '../../support/pod-policies.ts';
import { UNKNOWN_OUTCOME } from '../../support/constants.ts';
import { hasCopy } from '../../support/stored-data.ts';

const INDEFINITE: readonly number[] = [UNKNOWN_OUTCOME, 12];
/** Time for delayed messages to reach a host after the owner got the error. */
const WATCHED_US = 60_000_000;

/** Checks that a write that was rejected with a definite error never takes effect (R5.3-1). */
export class RejectedWritesCheck extends Guarantee {
  readonly name = 'refusals-definite';
  readonly holds = ALWAYS;
  override readonly subject = 'pods';
  readonly promise = 'a write that was rejected with a definite error is never stored anywhere';
  readonly watches = {
    sent: [POD_WRITE, POD_WRITTEN, POD_UPLOADED, REFUSED],
    handled: [REFUSED],
    ticks: true,
  } as const;
  /** The hosts that were sent a write and have not definitely rejected it, keyed by gateway and write. */
  private readonly doubtful = new Map<string, Set<number>>();
  private next = 0;
  private watched: PodRequest[] = [];

  override onHandled(world: World, envelope: Handled<RejectedWritesCheck>): void {
    const { from, to, body } = envelope;
    // UNKNOWN_OUTCOME from a host is not a definite rejection.
    if (to < world.machines.length && body.code !== UNKNOWN_OUTCOME)
      this.doubtful.get(keyAt(world, to, envelope))?.delete(from);
  }

  override onSent(world: World, envelope: Sent<RejectedWritesCheck>): void {
    const { kind, from, to, body } = envelope;
    const machine = world.machines[from];
    if (
      machine === undefined ||
      machine.adversary !== null ||
      from === to ||
      world.podOwners.isChunkCall(envelope)
    )
      return;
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
    // Any reply ends the call, and the gateway treats a retry as a new request.
    if (kind !== REFUSED) return;
    const { code } = body;
    const request = world.podOwners.requestOf(envelope);
    if (request === null || INDEFINITE.includes(code)) return;
    this.checked++;
    const [host] = hosts;
    if (host !== undefined)
      this.violate(
        world,
        `${nameOf(request.pod)}: ${machine.spec.name} reports that nothing was written, but ${world.machines[host].spec.name} may have stored the write`,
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
      this.check(world, request);
      return nowUs < endedUs + WATCHED_US;
    });
  }

  private check(world: World, { pod, content, code }: PodRequest): void {
    this.checked++;
    const holder = world.machines.find((machine) => hasCopy(world, machine, content!.hash));
    if (holder !== undefined)
      this.violate(
        world,
        `${nameOf(pod)}: a write was rejected with error ${code} but is stored on ${holder.spec.name}`,
      );
  }
}

function keyAt({ machines }: World, node: number, envelope: Envelope): string {
  return `${node} ${machines[node].startCount} ${keyOf(envelope)}`;
}
