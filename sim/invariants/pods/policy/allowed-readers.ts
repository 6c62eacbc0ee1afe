import type { Envelope } from '../../../../core/kernel/envelope.ts';
import { POD_READ, REFUSED, type Refused } from '../../../../core/schema/kinds.ts';
import type { PodRead } from '../../../../core/schema/pod-records.ts';
import type { OwnedPod } from '../../../people/owned-pod.ts';
import type { World } from '../../../world/world.ts';
import { keyOf } from '../access/consent.ts';
import { Invariant } from '../../invariant.ts';
import { allows, nameOf } from './data-residency.ts';
import { mayBeOver } from './retention-period.ts';

/** NO_ELIGIBLE_NODE, on the wire. */
const NO_ELIGIBLE_NODE = 2;

/** R6.1-2, the other way round: a policy that is applied to the wrong place also turns away who may have the data. */
export class PodsInReach extends Invariant {
  readonly name = 'pods-in-reach';
  readonly tier = 'guarantee';
  override readonly subject = 'pods';
  readonly promise = 'nobody is refused a pod for its place who lies where each of its policies allows it';
  readonly watches = { sent: [POD_READ, REFUSED] } as const;
  /** By request. */
  private readonly asked = new Map<string, OwnedPod>();

  override onSent(world: World, envelope: Envelope): void {
    const { kind, from, to, body } = envelope;
    const key = keyOf(envelope);
    if (kind === POD_READ) {
      const pod = world.podOwners.findPod(body as PodRead);
      if (pod !== undefined) this.asked.set(key, pod);
      return;
    }
    const pod = this.asked.get(key);
    const asker = world.machines[to];
    // A pod that its owner has deleted is refused wherever it is asked for, with the same error.
    if (pod === undefined || asker === undefined || pod.deletedUs < Infinity || mayBeOver(world, pod)) return;
    this.checked++;
    if ((body as Refused).code !== NO_ELIGIBLE_NODE) return;
    // A gateway that knows of no pod host refuses it wherever somebody lies.
    const { pods, podClient } = world.machines[from].node;
    const hosts = [...(podClient?.peerHosts.values() ?? [])];
    if (pods === null && hosts.every((host) => host.region === '')) return;
    // An adversary says anything, and what is sealed agents are refused wherever they are (R6.1-4).
    const isHonest = [world.machines[from], asker].every(({ adversary }) => adversary === null);
    const isSealed = pod.policies.some(({ document }) => document.terms.policy.encryptionRequired);
    const { name, region } = asker.spec;
    if (isHonest && !isSealed && pod.policies.every((policy) => allows(policy, region)))
      this.violate(
        world,
        `${nameOf(pod)}: ${world.machines[from].spec.name} refuses it to ${name} in ${region}, where it may be`,
      );
  }
}
