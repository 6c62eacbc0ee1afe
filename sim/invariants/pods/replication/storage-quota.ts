import type { World } from '../../../world/world.ts';
import { ALWAYS } from '../../fault-model/limits.ts';
import { Guarantee } from '../../support/invariant.ts';
import { latestOf } from '../support/record-order.ts';
import { nameOf } from '../../support/pod-policies.ts';
import { copyOn, sizeOf } from '../../support/stored-data.ts';
import { OWNER_SHARE } from '../../fault-model/host-space.ts';

/** Checks storage limits. Other hosts would reject an oversized pod, which would leave it on one disk (R6.1-6). */
export class StorageQuotaCheck extends Guarantee {
  readonly name = 'pods-fit';
  readonly holds = ALWAYS;
  override readonly subject = 'pods';
  readonly promise = 'a host stores no more than its limits per pod, per owner and in total';
  readonly watches = { ticks: true } as const;

  override onTick(world: World): void {
    const { pods } = world.podOwners;
    if (pods.length === 0) return;
    for (const machine of world.machines) {
      const { podStorage, name } = machine.spec;
      if (podStorage === null || machine.adversary !== null) continue;
      let allBytes = 0;
      const ownerBytes = new Map<number, number>();
      for (const pod of pods) {
        const copy = copyOn(machine, pod.id);
        // The limits cover the replicas that a host has loaded. It keeps the others' chunks in addition (R6.1-12).
        const { disk } = machine;
        if (copy === null || (disk.hasRotten && disk.unloaded.has(`pod/${pod.id}`))) continue;
        this.checked++;
        const sizes = copy.versions.map(sizeOf);
        const bytes = sizes.reduce((sum, size) => sum + size, 0);
        allBytes += bytes;
        ownerBytes.set(pod.owner, (ownerBytes.get(pod.owner) ?? 0) + bytes);
        // Each concurrent version may reach the limit. Versions that a legal hold keeps add nothing to it.
        if (Math.max(...sizes, bytes / latestOf(copy.versions).length) > podStorage.maxPodBytes)
          this.violate(
            world,
            `${nameOf(pod)}: ${name} stores ${bytes} bytes of it, but its limit per pod is ${podStorage.maxPodBytes}`,
          );
      }
      const mostBytes = [...ownerBytes.values()].reduce((most, bytes) => Math.max(most, bytes), 0);
      if (allBytes > podStorage.availableBytes)
        this.violate(
          world,
          `${name} stores ${allBytes} bytes of pods, but its limit is ${podStorage.availableBytes}`,
        );
      else if (mostBytes > Math.max(OWNER_SHARE * podStorage.availableBytes, podStorage.maxPodBytes))
        this.violate(
          world,
          `${name} gives ${mostBytes} of its ${podStorage.availableBytes} bytes to one owner`,
        );
    }
  }
}
