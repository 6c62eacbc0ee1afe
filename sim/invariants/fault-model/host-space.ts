/** Reads from the disks whether a pod host has the space for a pod. */
import type { OwnedPod } from '../../people/pods/owned-pod.ts';
import type { Machine } from '../../world/machine.ts';
import type { World } from '../../world/world.ts';
import { SECOND_US } from '../support/node-conditions.ts';
import { bytesOf, copyOn, sizeOf, storedVersionsOf } from '../support/stored-data.ts';

/** The largest share of a host's space that one owner can use. */
export const OWNER_SHARE = 0.8;
/** A host with the space for this many versions of every pod is never excused, so it need not be measured. */
const AMPLE_VERSIONS = 4;
/** A host stages up to four uploads of a pod, and one transfer from another host. */
const MOST_TRANSFERS = 5;

/** `replica`: the space for all versions that the disks have. `write`: for those and one more. */
type Need = 'replica' | 'write';
const NEEDS: readonly Need[] = ['replica', 'write'];

export class HostSpace {
  private readonly world: World;
  /** The last tick at which a host lacked space, by host, pod and need. */
  private readonly shortUs = new Map<string, number>();

  constructor(world: World) {
    this.world = world;
  }

  /** Returns true if the host lacks the space now, or did at a tick since `sinceUs`. */
  lacks(host: Machine, pod: OwnedPod, need: Need, sinceUs = Infinity): boolean {
    const { world } = this;
    if (hasAmpleSpace(world, host)) return false;
    const shortUs = this.shortUs.get(`${host.index} ${pod.index} ${need}`) ?? -Infinity;
    return shortUs + SECOND_US >= sinceUs || !fits(world, host, pod, need, measureUse(world, host));
  }

  /** The fault model calls this on every tick. */
  sample(): void {
    const { world } = this;
    for (const host of world.machines) {
      if (host.spec.podStorage === null || hasAmpleSpace(world, host)) continue;
      const used = measureUse(world, host);
      for (const pod of used.keys())
        for (const need of NEEDS)
          if (!fits(world, host, pod, need, used))
            this.shortUs.set(`${host.index} ${pod.index} ${need}`, world.nowUs);
    }
  }
}

function hasAmpleSpace(world: World, host: Machine): boolean {
  const { cluster, podStorage } = host.spec;
  let bytes = 0;
  for (const group of world.scenario.pods ?? [])
    if (group.cluster === cluster) bytes += group.people * group.each * group.sizeBytes;
  return (
    Math.min(usableBytesOf(world, host), OWNER_SHARE * podStorage!.availableBytes) >= AMPLE_VERSIONS * bytes
  );
}

/** Where there is a tariff, any owner may lack an account. Such owners together can use only a share of the space. */
function usableBytesOf({ scenario }: World, { spec, cluster }: Machine): number {
  const isBilled = scenario.clusters[cluster].economy !== undefined;
  const share = isBilled ? scenario.parameters.strangerStoragePpm / 1_000_000 : 1;
  return Math.floor(share * spec.podStorage!.availableBytes);
}

interface Use {
  readonly storedBytes: number;
  /** The most that unfinished writes and transfers may have reserved. */
  readonly reservedBytes: number;
}

/** Returns the space that each pod of the host's cluster takes there. */
function measureUse(world: World, host: Machine): Map<OwnedPod, Use> {
  const { podOwners, scenario } = world;
  const used = new Map<OwnedPod, Use>();
  for (const pod of podOwners.pods) {
    if (podOwners.clusterOf(pod.owner) !== host.cluster) continue;
    const versions = copyOn(host, pod.id)?.versions ?? [];
    const stagedChunks = host.disk.records.under('pod-staged', pod.id)?.podStaged?.chunks.length ?? 0;
    // Each staged chunk may belong to another transfer, which reserves its whole size.
    const transfers = Math.min(stagedChunks, MOST_TRANSFERS) + (pod.open?.act === 'write' ? 1 : 0);
    used.set(pod, {
      storedBytes: versions.reduce((sum, version) => sum + sizeOf(version), 0),
      reservedBytes: transfers * scenario.pods![pod.group].sizeBytes,
    });
  }
  return used;
}

/** Returns true if the pod's growth fits into the host's free space, and into its owner's share of that. */
function fits(
  world: World,
  host: Machine,
  pod: OwnedPod,
  need: Need,
  used: ReadonlyMap<OwnedPod, Use>,
): boolean {
  // Encryption makes a version larger than its content.
  const versionBytes = Math.max(
    world.scenario.pods![pod.group].sizeBytes,
    ...storedVersionsOf(world, pod).map(sizeOf),
  );
  const wantedBytes = bytesOf(world, pod) + (need === 'write' ? versionBytes : 0);
  const addedBytes = wantedBytes - (used.get(pod)?.storedBytes ?? 0);
  if (addedBytes <= 0) return true;
  let allBytes = addedBytes;
  let ownBytes = addedBytes;
  for (const [{ owner }, { storedBytes, reservedBytes }] of used) {
    allBytes += storedBytes + reservedBytes;
    if (owner === pod.owner) ownBytes += storedBytes + reservedBytes;
  }
  const { availableBytes, maxPodBytes } = host.spec.podStorage!;
  const shareBytes = OWNER_SHARE * (availableBytes - (allBytes - ownBytes));
  return allBytes <= usableBytesOf(world, host) && ownBytes <= Math.max(shareBytes, maxPodBytes);
}
