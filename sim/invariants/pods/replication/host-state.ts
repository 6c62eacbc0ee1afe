import type { PodEntry, PodHost } from '../../../../core/pods/state.ts';
import type { Machine } from '../../../world/machine.ts';
import type { World } from '../../../world/world.ts';
import { easeUs, isHonest, worldPeerOf } from '../../support/node-conditions.ts';
import { Invariant, mayRegress } from '../../invariant.ts';
import {
  copyOn,
  isInMinority,
  findLostFromCopy,
  findLostFromPolicies,
  knowsWrite,
  policiesOn,
} from './record-order.ts';
import { nameOf } from '../policy/data-residency.ts';

/** Who lets go of a copy says nothing: others notice when they next ask, which they do at least once a minute. */
const NOTICED_US = 75_000_000;
/** What a disk did not take at once it is given again within so long. */
const STORED_US = 30_000_000;

/** What a host goes by, and has not on its disk. */
interface Unsaved {
  readonly lawSeq: number;
  readonly wanted: PodEntry['wanted'];
  readonly sinceUs: number;
}

/** R6.1-6: what a pod host goes by is held against disks, its own and those of others. */
export class PodsKnown extends Invariant {
  readonly name = 'pods-known';
  readonly tier = 'internal';
  override readonly subject = 'pods';
  readonly promise =
    'what a pod host takes to be on its disk is there, and what it goes by is soon; what it takes another to have that one has, and whom it has heard it lists';
  readonly watches = { ticks: true } as const;
  /** By host, pod and other host: since when it believes what is not so. */
  private wrong = new Map<string, number>();
  /** By host and pod. */
  private readonly unsaved = new Map<string, Unsaved>();

  override onTick(world: World): void {
    const wrong = new Map<string, number>();
    for (const machine of world.machines) {
      const { pods } = machine.node;
      if (pods === null || !isHonest(machine)) continue;
      // What it holds names peers by numbers of its own, and its disk by those of the world.
      if (machine.wire !== null) continue;
      this.judgeList(world, machine, pods);
      for (const entry of pods.entries.values()) {
        this.judgeUnsaved(world, machine, entry);
        if (entry.storing !== 0) continue;
        this.checked++;
        this.judgeOwn(world, machine, entry);
        // Whose disk takes nothing may not have taken either that the pod is deleted.
        if (entry.copy !== null && machine.pauses === 0 && !machine.isHarmed)
          this.judgeOthers(world, machine, entry, wrong);
      }
    }
    this.wrong = wrong;
  }

  /** Whoever is to confirm a deletion has to be on the list (R6.2-2). */
  private judgeList(
    world: World,
    { spec, platter }: Machine,
    { circle, peerHosts, isCircleStored }: PodHost,
  ): void {
    const stored = platter.records.get('pods')?.circle?.hosts ?? [];
    for (const [peer, { heardUs }] of peerHosts)
      if (heardUs > 0 && !circle.includes(peer))
        this.violate(world, `${spec.name} hears ${world.machines[peer].spec.name}, and does not list it`);
    if (isCircleStored && !mayRegress(world, spec.name) && circle.some((peer) => !stored.includes(peer)))
      this.violate(world, `${spec.name} takes its list of pod hosts to be on its disk`);
  }

  private judgeUnsaved(world: World, machine: Machine, entry: PodEntry): void {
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
    else if (Math.min(world.nowUs - known.sinceUs, easeUs(world, machine)) >= STORED_US) {
      this.unsaved.delete(key);
      this.violate(
        world,
        `${labelOf(world, pod)}: ${machine.spec.name} does not bring to its disk what it goes by`,
      );
    }
  }

  private judgeOwn(world: World, machine: Machine, entry: PodEntry): void {
    const { pod, law, lawSeq, storedLawSeq, copy } = entry;
    const { platter, spec } = machine;
    const say = (what: string): void =>
      this.violate(world, `${labelOf(world, pod)}: ${spec.name} takes ${what} to be on its disk`);
    const kept = policiesOn(machine, pod);
    if (storedLawSeq === lawSeq && kept !== law && !platter.isRotten(`pod-law/${pod}`)) {
      const { wallUs } = world.stepper.clockOf(machine);
      if (kept === null || findLostFromPolicies(law, kept, wallUs) !== null) say('what its owner has said');
    }
    const there = copyOn(machine, pod);
    if (copy === null || there === copy || platter.isRotten(`pod/${pod}`)) return;
    if (there === null || findLostFromCopy(copy, there) !== null) say('a copy');
  }

  private judgeOthers(world: World, machine: Machine, entry: PodEntry, wrong: Map<string, number>): void {
    const { pod, copy, revision, others } = entry;
    for (const [peer, other] of others) {
      if (other.revision !== revision) continue;
      const holder = world.machines[worldPeerOf(world, machine, peer)];
      const peerHost = machine.node.pods!.peerHosts.get(peer);
      // Of a boot that it has not heard of nobody can know what was lost.
      if (holder === undefined || peerHost?.boot !== holder.node.bootCount || holder.adversary !== null)
        continue;
      if (!holder.isUp || holder.pauses > 0) continue;
      const there = copyOn(holder, pod);
      if (there !== null && copy!.versions.every(({ dot }) => knowsWrite(there, dot))) continue;
      if (holder.platter.isRotten(`pod/${pod}`) || isInMinority(world, machine)) continue;
      // Between two ticks it may have taken the copy again, and handed it on.
      const key = `${machine.index} ${pod} ${peer} ${holder.node.pods?.entries.get(pod)?.revision}`;
      const sinceUs = this.wrong.get(key) ?? world.nowUs;
      wrong.set(key, sinceUs);
      if (world.nowUs - sinceUs <= NOTICED_US) continue;
      wrong.set(key, world.nowUs);
      this.violate(
        world,
        `${labelOf(world, pod)}: ${machine.spec.name} takes ${holder.spec.name} to have a copy, and it has none`,
      );
    }
  }
}

function labelOf({ podOwners }: World, id: string): string {
  const pod = podOwners.podOf(id);
  return pod === undefined ? id : nameOf(pod);
}
