import type { World } from '../../../world/world.ts';
import { Invariant } from '../../invariant.ts';
import { copyOn } from './record-order.ts';
import { nameOf } from '../policy/data-residency.ts';

/** What a host takes beyond that the others refuse, and it lies on one disk (R6.1-6). */
export class PodsFit extends Invariant {
  readonly name = 'pods-fit';
  readonly tier = 'guarantee';
  override readonly subject = 'pods';
  readonly promise =
    'a pod takes no more of a disk than its host offers for one, and all together no more than it offers';
  readonly watches = { ticks: true } as const;

  override onTick(world: World): void {
    const { pods } = world.podOwners;
    if (pods.length === 0) return;
    for (const machine of world.machines) {
      const { podStorage, name } = machine.spec;
      if (podStorage === null || machine.adversary !== null) continue;
      let allBytes = 0;
      for (const pod of pods) {
        const copy = copyOn(machine, pod.id);
        if (copy === null) continue;
        this.checked++;
        let bytes = 0;
        for (const { content } of copy.versions) bytes += content.sizeBytes;
        allBytes += bytes;
        if (bytes > podStorage.maxPodBytes)
          this.violate(
            world,
            `${nameOf(pod)}: ${name} keeps ${bytes} bytes of it, and offers ${podStorage.maxPodBytes} for one`,
          );
      }
      if (allBytes > podStorage.availableBytes)
        this.violate(
          world,
          `${name} keeps ${allBytes} bytes of pods, and offers ${podStorage.availableBytes}`,
        );
    }
  }
}
