import type { PodEntry, PodHost } from '../../../../core/pods/base/state.ts';
import type { Machine } from '../../../world/machine.ts';
import type { World } from '../../../world/world.ts';
import { healthyForUs, isHonest, worldPeerOf } from '../../support/node-conditions.ts';
import { InternalCheck, mayRegress } from '../../support/invariant.ts';
import {
  copyOn,
  isInMinority,
  findLostFromCopy,
  findLostFromPolicies,
  knowsWrite,
  policiesOn,
} from '../support/record-order.ts';
import { nameOf } from '../support/policies.ts';

/** A host drops a replica silently. Other hosts notice at their next offer, at least once a minute. */
const NOTICED_US = 75_000_000;
/** A failed disk write is retried within this time. */
const STORED_US = 30_000_000;

/** State that a host uses but has not stored yet. */
interface Unsaved {
  readonly lawSeq: number;
  readonly wanted: PodEntry['wanted'];
  readonly sinceUs: number;
}

/** Checks a pod host's in-memory state against its own disk and those of other hosts (R6.1-6). */
export class PodHostStateCheck extends InternalCheck {
  readonly name = 'pods-known';
  override readonly subject = 'pods';
  readonly promise =
    'a pod host’s view of its own disk and of other hosts’ replicas is accurate, its state reaches its disk promptly, and it lists every host that it has heard from';
  readonly watches = { ticks: true } as const;
  /** Since when a host has wrongly believed that another has a replica, keyed by host, pod and other host. */
  private wrong = new Map<string, number>();
  /** Keyed by host and pod. */
  private readonly unsaved = new Map<string, Unsaved>();

  override onTick(world: World): void {
    const wrong = new Map<string, number>();
    for (const machine of world.machines) {
      const { pods } = machine.node;
      if (pods === null || !isHonest(machine)) continue;
      // With `isChecking`, the node's state and its disk use different peer numbers.
      if (machine.wire !== null) continue;
      this.checkList(world, machine, pods);
      for (const entry of pods.entries.values()) {
        this.checkUnsaved(world, machine, entry);
        if (entry.storing !== 0) continue;
        this.checked++;
        this.checkOwn(world, machine, entry);
        // A host with a failing disk may not have recorded that the pod is deleted.
        if (entry.copy !== null && machine.pauses === 0 && !machine.isHarmed)
          this.checkOthers(world, machine, entry, wrong);
      }
    }
    this.wrong = wrong;
  }

  /** The host list must be complete, because it decides which hosts must confirm a deletion (R6.2-2). */
  private checkList(
    world: World,
    { spec, platter }: Machine,
    { circle, peerHosts, isCircleStored }: PodHost,
  ): void {
    const stored = platter.records.get('pods')?.circle?.hosts ?? [];
    for (const [peer, { heardUs }] of peerHosts)
      if (heardUs > 0 && !circle.includes(peer))
        this.violate(
          world,
          `${spec.name} has heard from ${world.machines[peer].spec.name} but does not list it`,
        );
    if (isCircleStored && !mayRegress(world, spec.name) && circle.some((peer) => !stored.includes(peer)))
      this.violate(world, `${spec.name} wrongly believes that its list of pod hosts is on disk`);
  }

  private checkUnsaved(world: World, machine: Machine, entry: PodEntry): void {
    const { pod, lawSeq, storedLawSeq, wanted, copy } = entry;
    const key = `${machine.index} ${pod}`;
    const known = this.unsaved.get(key);
    if (storedLawSeq === lawSeq && wanted === copy) {
      if (known !== undefined) this.unsaved.delete(key);
      return;
    }
    const isLeft =
      known !== undefined && (known.lawSeq > storedLawSeq || (known.wanted === wanted && wanted !== copy));
    if (!isLeft) this.unsaved.set(key, { lawSeq, wanted, sinceUs: world.nowUs });
    else if (Math.min(world.nowUs - known.sinceUs, healthyForUs(world, machine)) >= STORED_US) {
      this.unsaved.delete(key);
      this.violate(world, `${labelOf(world, pod)}: ${machine.spec.name} does not write its state to disk`);
    }
  }

  private checkOwn(world: World, machine: Machine, entry: PodEntry): void {
    const { pod, law, lawSeq, storedLawSeq, copy } = entry;
    const { platter, spec } = machine;
    const say = (what: string): void =>
      this.violate(
        world,
        `${labelOf(world, pod)}: ${spec.name} wrongly believes that ${what} is on its disk`,
      );
    const kept = policiesOn(machine, pod);
    if (storedLawSeq === lawSeq && kept !== law && !platter.isRotten(`pod-law/${pod}`)) {
      const { wallUs } = world.stepper.clockOf(machine);
      if (kept === null || findLostFromPolicies(law, kept, wallUs) !== null) say('the metadata');
    }
    const there = copyOn(machine, pod);
    if (copy === null || there === copy || platter.isRotten(`pod/${pod}`)) return;
    if (there === null || findLostFromCopy(copy, there) !== null) say('the replica');
  }

  private checkOthers(world: World, machine: Machine, entry: PodEntry, wrong: Map<string, number>): void {
    const { pod, copy, revision, others } = entry;
    for (const [peer, other] of others) {
      if (other.revision !== revision) continue;
      const holder = world.machines[worldPeerOf(world, machine, peer)];
      const peerHost = machine.node.pods!.peerHosts.get(peer);
      // A host cannot know what another host lost in a restart that it has not heard of.
      if (holder === undefined || peerHost?.boot !== holder.node.bootCount || holder.adversary !== null)
        continue;
      if (!holder.isUp || holder.pauses > 0) continue;
      const there = copyOn(holder, pod);
      if (there !== null && copy!.versions.every(({ dot }) => knowsWrite(there, dot))) continue;
      if (holder.platter.isRotten(`pod/${pod}`) || isInMinority(world, machine)) continue;
      // The key includes the revision, because the holder may have received and handed off the replica between two
      // ticks.
      const key = `${machine.index} ${pod} ${peer} ${holder.node.pods?.entries.get(pod)?.revision}`;
      const sinceUs = this.wrong.get(key) ?? world.nowUs;
      wrong.set(key, sinceUs);
      if (world.nowUs - sinceUs <= NOTICED_US) continue;
      wrong.set(key, world.nowUs);
      this.violate(
        world,
        `${labelOf(world, pod)}: ${machine.spec.name} wrongly believes that ${holder.spec.name} has a replica`,
      );
    }
  }
}

function labelOf({ podOwners }: World, id: string): string {
  const pod = podOwners.podOf(id);
  return pod === undefined ? id : nameOf(pod);
}
