import type { Envelope } from '../../../../core/kernel/envelope.ts';
import { POD_WRITE, REFUSED, type Refused } from '../../../../core/schema/kinds.ts';
import type { PodWrite } from '../../../../core/schema/pod-records.ts';
import type { OwnedPod, PodRequest } from '../../../people/owned-pod.ts';
import type { Machine } from '../../../world/machine.ts';
import type { World } from '../../../world/world.ts';
import { isAlive, ownPeerOf } from '../../support/node-conditions.ts';
import { InternalCheck } from '../../support/invariant.ts';
import { isKnown, mayBePrimary } from '../support/replica-counts.ts';
import { podHostsOf } from '../support/record-order.ts';
import { nameOf, applicablePolicies } from '../support/policies.ts';
import { NO_CAPABLE_NODE } from '../../support/constants.ts';

/** The hosts that a redirect may point to: those that the host considers alive and that may be the primary. */
type Referral = readonly Machine[];

/**
 * Checks that a live host stands in for a primary that is down (R3-1). All hosts rank themselves in the same order for
 * a pod, and redirect only to a higher-ranked host. If a set of hosts can only have redirected to each other, the
 * highest-ranked one was therefore wrong.
 */
export class PrimaryRoutingCheck extends InternalCheck {
  readonly name = 'primaries-found';
  override readonly subject = 'pods';
  readonly promise =
    'some live pod host accepts an owner’s write: hosts never redirect in a cycle or to a host that is down';
  readonly watches = { sent: [POD_WRITE, REFUSED] } as const;
  private readonly referrals = new WeakMap<PodRequest, Map<Machine, Referral>>();
  /** Writes that arrive encrypted. A host may reject these if it lacks the key. */
  private readonly sealed = new WeakSet<PodRequest>();

  override onSent(world: World, envelope: Envelope): void {
    const { kind, from, to, body } = envelope;
    const host = world.machines[from];
    if (host === undefined || to >= world.machines.length || host.adversary !== null) return;
    const request = world.podOwners.requestOf(envelope);
    if (request?.act !== 'write') return;
    if (kind === POD_WRITE) {
      if ((body as PodWrite).content.keyId !== 0) this.sealed.add(request);
      return;
    }
    if ((body as Refused).code !== NO_CAPABLE_NODE || this.sealed.has(request)) return;
    const { pod } = request;
    const [policy, ...doubtful] = applicablePolicies(world, pod);
    const { membership, affiliation } = host.node;
    const isStaying = membership !== null && (affiliation?.leaving ?? null) === null;
    if (doubtful.length > 0 || !isStaying || !isKnown(world, host) || !mayBePrimary(policy, host)) return;
    const there = podHostsOf(world, host.cluster).filter(
      (other) =>
        other !== host &&
        isAlive(world, host, other.peer) &&
        (mayBePrimary(policy, other) || !isKnown(world, other)),
    );
    // If a policy requires two replicas in one region, a host that believes it is alone there accepts no writes.
    const isCounted = ({ peer }: Machine): boolean => {
      const heard = host.node.pods?.peerHosts.get(ownPeerOf(world, host, peer));
      return heard !== undefined && heard.region !== '' && !heard.isLeaving && heard.isQuarantined !== true;
    };
    if (policy.document.terms.policy.requiredRegion !== null && !there.some(isCounted)) return;
    this.checked++;
    let referrals = this.referrals.get(request);
    if (referrals === undefined) this.referrals.set(request, (referrals = new Map()));
    referrals.set(host, there);
    this.check(world, pod, referrals);
  }

  private check(world: World, pod: OwnedPod, referrals: Map<Machine, Referral>): void {
    const circle = new Set(referrals.keys());
    for (let size = -1; size !== circle.size;) {
      size = circle.size;
      for (const host of circle)
        if (referrals.get(host)!.some((other) => !circle.has(other))) circle.delete(host);
    }
    if (circle.size === 0) return;
    referrals.clear();
    const names = [...circle].map(({ spec }) => spec.name).join(', ');
    this.violate(world, `${nameOf(pod)}: every available host redirects the write: ${names}`);
  }
}
