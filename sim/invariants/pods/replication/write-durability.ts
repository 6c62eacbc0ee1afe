import type { Envelope } from '../../../../core/kernel/envelope.ts';
import { POD_DELETE } from '../../../../core/schema/kinds.ts';
import type { PodDelete } from '../../../../core/schema/pod-records.ts';
import type { Machine } from '../../../world/machine.ts';
import type { OwnedPod, OwnedPolicy, PodRequest } from '../../../people/owned-pod.ts';
import type { World } from '../../../world/world.ts';
import { rangesOf, SECOND_US } from '../../support/node-conditions.ts';
import { DiskLosses, MADE_GOOD_US } from '../../support/disk-losses.ts';
import { hasLied, Invariant, OK } from '../../invariant.ts';
import { countCopies, isRefused, lastSafeWrite } from './replica-counts.ts';
import { copyOn, policiesOn } from './record-order.ts';
import { canRead, isReadable } from '../policy/stored-data.ts';
import { allows, nameOf, standing } from '../policy/data-residency.ts';
import { mayBeOver } from '../policy/retention-period.ts';

/** Where a write was last seen to lie on more disks than one, or on the one that it was handed over to. */
interface Kept {
  readonly hash: string;
  readonly hosts: readonly Machine[];
  atUs: number;
}

/**
 * R6.1-6. Fragile writes were said to be so. What lies on two disks survives the loss of one, and is then to lie on as many as before:
 * only where all that had it were lost before others could have it again, nothing was promised.
 */
export class WritesSurvive extends Invariant {
  readonly name = 'writes-survive';
  readonly tier = 'guarantee';
  override readonly subject = 'pods';
  readonly promise =
    'what was acknowledged as safe is on a disk, and the key to it if it is sealed, until its owner has written after it or deleted it; and what a lost disk had lies on another soon';
  readonly watches = { handled: [POD_DELETE], ticks: true } as const;
  private readonly losses = new DiskLosses();
  private readonly kept = new Map<OwnedPod, Kept>();
  /** The pod hosts that belong to their clusters, and since when. */
  private hosts: readonly Machine[] = [];
  private hostsSinceUs = 0;
  /** Pods that are known to be short of copies. */
  private readonly short = new Set<OwnedPod>();
  /** Pods that a host was asked to delete while it knew of no legal hold: if it has done so, that beats a hold that others know. */
  private readonly unguarded = new Set<OwnedPod>();

  override onHandled({ machines, podOwners }: World, { from, to, body }: Envelope): void {
    const { pods } = machines[to].node;
    const pod = podOwners.findPod((body as PodDelete).deletion);
    if (from >= machines.length || pods === null || pod === undefined) return;
    const { policy = null, deletion = null } = pods.entries.get(pod.id)?.law ?? {};
    if (deletion === null && policy?.terms.policy.retention.legalHold !== true) this.unguarded.add(pod);
  }

  override onTick(world: World): void {
    if (world.podOwners.pods.length === 0) return;
    this.losses.onTick(world);
    this.noteHosts(world);
    for (const pod of world.podOwners.pods) {
      // Whether a host was right to erase by an earlier policy is for `pods-kept` to say.
      if (mayBeOver(world, pod)) continue;
      const isDeleted =
        this.unguarded.has(pod) &&
        world.machines.some((host) => (policiesOn(host, pod.id)?.deletion ?? null) !== null);
      for (const { content, askedUs } of isDeleted ? [] : heldWrites(pod)) {
        this.checked++;
        // What lies on two disks is promised while one of them at most is lost.
        if (!isReadable(world, content!.hash) && !this.areLost(world, { hosts: [], atUs: askedUs }))
          this.violate(
            world,
            `${nameOf(pod)}: a legal hold keeps ${content!.hash}, and no disk has it any more`,
          );
      }
      const last = lastSafeWrite(pod);
      if (last === null || pod.deletedUs < Infinity) continue;
      this.checked++;
      this.judge(world, pod, last);
    }
  }

  /** Who has just come has no copies yet, and who has gone leaves fewer. */
  private noteHosts({ machines, operators, nowUs, scenario }: World): void {
    const hosts = machines.filter(
      (machine) =>
        machine.spec.podStorage !== null &&
        operators.isMember(machine) &&
        (machine.node.affiliation?.leaving ?? null) === null,
    );
    const isSame = hosts.length === this.hosts.length && hosts.every((host, i) => host === this.hosts[i]);
    // Who leaves and comes back at once is not seen outside.
    const left = (scenario.orders ?? []).flatMap((order) =>
      order.kind === 'leave' && order.atUs <= nowUs && order.atUs > nowUs - SECOND_US ? order.nodes : [],
    );
    for (const machine of hosts) if (left.includes(machine.spec.name)) this.losses.leftUs.set(machine, nowUs);
    if (!isSame || left.length > 0) this.hostsSinceUs = nowUs;
    this.hosts = hosts;
  }

  private judge(world: World, pod: OwnedPod, last: PodRequest): void {
    const { hash } = last.content!;
    // Who may not have it any more lets go of it, if need be for the one host that is there and may.
    const mayHave = ({ spec }: Machine): boolean =>
      standing(world, pod).every((policy) => allows(policy, spec.region));
    let kept = this.kept.get(pod);
    const isMoving = kept?.hash === hash && !kept.hosts.some(mayHave);
    if (kept?.hash === hash && !isMoving && kept.hosts.every((host) => hasSound(world, host, pod, hash))) {
      kept.atUs = world.nowUs;
    } else {
      const hosts = world.machines.filter((host) => hasSound(world, host, pod, hash));
      if (hosts.length > 1 || (isMoving && hosts.some(mayHave)))
        this.kept.set(pod, (kept = { hash, hosts, atUs: world.nowUs }));
    }
    if (!isReadable(world, hash)) {
      const had =
        kept?.hash === hash
          ? { hosts: kept.hosts.filter(mayHave), atUs: kept.atUs }
          : { hosts: [], atUs: last.askedUs };
      if (!this.areLost(world, had) && (kept?.hash === hash || !mayBeMisnumbered(world, pod, last)))
        this.violate(world, `${nameOf(pod)}: ${hash} was acknowledged, and no disk has it any more`);
      return;
    }
    this.judgeCopies(world, pod, last);
  }

  /** Whether the disks that had it, or two where nobody saw any, have all lost something since. */
  private areLost({ machines }: World, { hosts, atUs }: Pick<Kept, 'hosts' | 'atUs'>): boolean {
    const isGone = (machine: Machine): boolean =>
      machine.diskLostUs >= atUs || (this.losses.leftUs.get(machine) ?? -1) >= atUs;
    // What an adversary had it may have let go of; who leaves hands over to those who may have it, and that may be one other.
    if (hosts.length > 0) return hosts.every((host) => host.adversary !== null || isGone(host));
    return machines.filter(isGone).length > 1;
  }

  /** When there was time to make good what was lost, all who are to have it do. */
  private judgeCopies(world: World, pod: OwnedPod, last: PodRequest): void {
    const changedUs = Math.max(
      last.endedUs,
      this.hostsSinceUs,
      ...pod.policies.map(({ askedUs }) => askedUs),
    );
    if (!this.losses.isMadeGood || world.nowUs - changedUs < MADE_GOOD_US) return;
    const copies = countCopies(world, this.hosts, pod, last);
    if (copies === null) return;
    const { holders, least, unfit } = copies;
    // Each host that takes nothing is waited for before the next is asked.
    if (world.nowUs - changedUs < MADE_GOOD_US + unfit * rangesOf(world)[1].podRepairAfterUs) return;
    if (holders >= least) this.short.delete(pod);
    else if (!this.short.has(pod)) {
      this.short.add(pod);
      const what = `lies on ${holders} disks of ${least}, long after another was lost`;
      this.violate(world, `${nameOf(pod)}: ${last.content!.hash} ${what}`);
    }
  }
}

/** Whether a host whose disk has lied may have given a write the number of an earlier one, that others know to be written over. */
function mayBeMisnumbered(world: World, { id }: OwnedPod, { endedUs }: PodRequest): boolean {
  const seen = world.machines
    .flatMap((host) => copyOn(host, id)?.versions ?? [])
    .flatMap(({ context }) => context);
  return world.machines.some(
    ({ spec, peer, diskLostUs }) =>
      diskLostUs >= 0 &&
      diskLostUs < endedUs &&
      hasLied(world, spec.name) &&
      seen.some(({ host }) => host === peer),
  );
}

/** Whether a disk has a write, and what is needed to read it, in a record that is whole. */
function hasSound(world: World, host: Machine, { id }: OwnedPod, hash: string): boolean {
  return canRead(world, host, hash) && !host.platter.isRotten(`pod/${id}`);
}

/** R6.1-5: what was acknowledged as safe and written over while a legal hold was in force, which holds still. */
export function heldWrites({ policies, requests }: OwnedPod): PodRequest[] {
  const isHold = ({ document }: OwnedPolicy): boolean => document.terms.policy.retention.legalHold;
  const free = policies.findLastIndex((policy) => !isHold(policy));
  const sinceUs = policies[free + 1]?.inForceUs ?? Infinity;
  const writes = requests.filter((request) => request.act === 'write' && !isRefused(request));
  return writes.filter(
    ({ code, isFragile }, i) => code === OK && !isFragile && (writes[i + 1]?.askedUs ?? -1) > sinceUs,
  );
}
