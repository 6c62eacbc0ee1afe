import * as kinds from '../../../../core/schema/kinds.ts';
import { codeOf } from '../../../../core/wording/reason.ts';
import type { OwnedPod } from '../../../people/pods/owned-pod.ts';
import type { Machine } from '../../../world/machine.ts';
import type { World } from '../../../world/world.ts';
import { ALWAYS } from '../../fault-model/limits.ts';
import { Guarantee, type Sent } from '../../support/invariant.ts';
import { isHonest, parameterRangesOf } from '../../support/node-conditions.ts';
import { nameOf } from '../../support/pod-policies.ts';
import { isWithinNode } from '../support/envelopes.ts';
import { policiesOn } from '../../support/stored-data.ts';
import { OWNER_SHARE } from '../../fault-model/host-space.ts';

/**
 * Checks the limits on the number of pods from both sides. A host's memory may be ahead of its disk, so an acceptance is
 * judged by the pods that the host must know, and a refusal by those that it may know.
 */
export class PodLimitsCheck extends Guarantee {
  readonly name = 'pod-limits';
  readonly holds = ALWAYS;
  override readonly subject = 'pods';
  readonly promise =
    'a host refuses new pods at its limits on living and on deleted pods, but not before, and never a request for a pod that it stores';
  readonly watches = { sent: [kinds.STORE, kinds.REFUSED] } as const;
  /** The ids of the pods that any host has accepted. */
  private readonly accepted = new Set<string>();

  override onSent(world: World, envelope: Sent<PodLimitsCheck>): void {
    const host = world.machines.at(envelope.from);
    if (!host?.spec.podStorage) return;
    const isJudged = isHonest(host) && !host.disk.hasRotten;
    if (envelope.kind === kinds.STORE)
      for (const { record } of envelope.body.writes) {
        if (!record?.podMetadata) continue;
        if (isJudged && record.podMetadata.policy !== null && !this.accepted.has(record.podMetadata.pod))
          this.checkAcceptance(world, host);
        this.accepted.add(record.podMetadata.pod);
      }
    // A gateway only relays a host's refusal to the user.
    else if (isJudged && envelope.to < world.machines.length && !isWithinNode(envelope)) {
      const request = world.podOwners.requestOf(envelope);
      if (request !== null) this.checkRefusal(world, host, request.pod, codeOf(envelope.body.detail));
    }
  }

  private checkAcceptance(world: World, host: Machine): void {
    this.checked++;
    const [, { maxPods, maxTombstones }] = parameterRangesOf(world);
    if (this.accepted.size < maxPods) return;
    const { pods } = world.podOwners;
    const living = pods.filter(({ id, deletedUs }) => deletedUs === Infinity && policiesOn(host, id)?.policy);
    const deleted = pods.filter(({ id }) => policiesOn(host, id)?.deletion);
    if (living.length >= maxPods || deleted.length >= Math.max(maxPods, maxTombstones))
      this.violate(
        world,
        `${host.spec.name} accepts a new pod beside ${living.length} living and ${deleted.length} deleted ones`,
      );
  }

  private checkRefusal(world: World, host: Machine, pod: OwnedPod, reason: string | null): void {
    const isForLiving = reason === 'pod-limit' || reason === 'owner-pod-share';
    if (!isForLiving && reason !== 'tombstone-limit' && reason !== 'owner-tombstone-share') return;
    this.checked++;
    const [{ maxPods, maxTombstones }] = parameterRangesOf(world);
    const counted = world.podOwners.pods.filter(
      ({ id, deletedUs }) =>
        this.accepted.has(id) && (isForLiving ? !policiesOn(host, id)?.deletion : deletedUs < Infinity),
    );
    const own = counted.filter(({ owner }) => owner === pod.owner).length;
    const free = (isForLiving ? maxPods : maxTombstones) - counted.length;
    const hasRoom = free > 0 && (own === 0 || (own + 1) / (own + free) <= OWNER_SHARE);
    const refusal = `${nameOf(pod)}: ${host.spec.name} refuses it with ${reason}`;
    if (policiesOn(host, pod.id) !== null) this.violate(world, `${refusal}, although it stores the pod`);
    else if (hasRoom) this.violate(world, `${refusal}, although it has room for ${free} more`);
  }
}
