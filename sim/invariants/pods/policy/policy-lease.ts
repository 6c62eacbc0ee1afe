import type { Peer } from '../../../../core/kernel/peers.ts';
import type { Envelope } from '../../../../core/kernel/envelope.ts';
import {
  LEASE,
  LEASED,
  POD_COPY,
  POD_KEPT,
  POD_WRITTEN,
  POD_FOUND,
  POD_KEY_COPY,
  POD_OFFER,
  POD_RULED,
} from '../../../../core/schema/kinds.ts';
import type {
  Lease,
  Leased,
  PodCopied,
  PodFound,
  PodKept,
  PodKeyCopied,
  PodOffer,
  PodRuled,
  PodWrite,
} from '../../../../core/schema/pod-records.ts';
import type { Machine } from '../../../world/machine.ts';
import type { World } from '../../../world/world.ts';
import { isWithinNode } from '../access/consent.ts';
import { ownPeerOf } from '../../support/node-conditions.ts';
import { Invariant, mayRegress, OK } from '../../invariant.ts';
import { isHarmedLately, OLD_REQUESTS_US, podHostsOf } from '../replication/record-order.ts';
import { nameOf } from './data-residency.ts';

/** Steady clocks may differ by so much over the longest lease. */
const LATE_US = 10_000;
/** That another host has a copy on its disk, on the wire. */
const KEPT = 0;

/** What a pod host has been granted by another, by its own steady clock. */
interface Grant {
  readonly life: number;
  /** The question under way: its number, and when it was sent. */
  askedN: number;
  askedUs: number;
  /** When the question was sent that was last answered with all policies; −1: never. */
  grantedUs: number;
}

/** R6.1-3, by when questions were truly sent and answered. */
export class LeasesHeld extends Invariant {
  readonly name = 'leases-held';
  readonly tier = 'internal';
  readonly promise =
    'a pod host exports what no owner waits for only while most pod hosts have lately told it all policies, and under none that is replaced; one that has lost its disk takes nothing in, and assures nobody of anything, before it was told any';
  readonly watches = {
    sent: [LEASE, LEASED, POD_KEPT, POD_WRITTEN, POD_OFFER, POD_COPY, POD_KEY_COPY, POD_FOUND, POD_RULED],
    handled: [LEASE, LEASED],
  } as const;
  /** By who asks and who is asked. */
  private readonly grants = new Map<number, Grant>();
  /** By who was asked, who asked, in which boot, and the number: up to where the asker knew the policies. */
  private readonly questions = new Map<string, Lease>();
  /** By pod: the policy that some owner has been told is in force. */
  private readonly inForce = new Map<string, number>();
  /** By host, how often it had lost its disk when another last told it what it knows. */
  private readonly taughtAfter = new Map<number, number>();

  override onHandled(world: World, { kind, from, to, originBoot, n, body }: Envelope): void {
    if (kind === LEASE) {
      if ((body as Lease).wantsLaws) this.questions.set(`${to} ${from} ${originBoot} ${n}`, body as Lease);
      return;
    }
    const { isComplete, laws } = body as Leased;
    const asker = world.machines[to];
    if (asker !== undefined && (isComplete || laws.length === 0)) this.taughtAfter.set(to, asker.diskLosses);
    const grant = this.grants.get(from * world.machines.length + to);
    if (grant === undefined || grant.askedN !== n || !(body as Leased).isComplete) return;
    grant.grantedUs = grant.askedUs;
  }

  override onSent(world: World, envelope: Envelope): void {
    const { kind, from, to, body } = envelope;
    const machine = world.machines[from];
    if (machine === undefined || machine.adversary !== null || !machine.spec.types.includes('pod-host'))
      return;
    switch (kind) {
      case POD_WRITTEN:
        if (to < world.machines.length) this.judgeUntaught(world, machine, 'takes a write');
        return;
      case POD_KEPT:
        if ((body as PodKept).keeping === KEPT) this.judgeUntaught(world, machine, 'keeps a copy');
        return;
      case LEASE:
        if ((body as Lease).wantsLaws) this.noteQuestion(world, machine, envelope);
        return;
      case LEASED:
        if ((body as Leased).isComplete) this.judgeUntaught(world, machine, 'grants a lease');
        this.judgeGrant(world, machine, envelope);
        return;
      case POD_RULED: {
        const { pod, version } = body as PodRuled;
        this.judgeInForce(world, machine, body as PodRuled);
        this.inForce.set(pod, Math.max(version, this.inForce.get(pod) ?? 0));
        return;
      }
      case POD_OFFER:
        this.judgeExport(world, machine, awaitedUntil(world, body as PodOffer), 'tells others of a copy');
        return;
      case POD_COPY:
      case POD_KEY_COPY: {
        const { policy, byWallUs } = body as PodCopied | PodKeyCopied;
        this.judgeExport(world, machine, byWallUs, kind === POD_COPY ? 'copies a pod' : 'hands over a key');
        if (byWallUs === 0) this.judgePolicy(world, machine, policy, 'copies it');
        return;
      }
      default: {
        const { policy, leftUs } = body as PodFound;
        if (to >= world.machines.length || isWithinNode(envelope) || envelope.origin === policy.terms.owner)
          return;
        this.judgeExport(world, machine, 0, 'gives a pod to others');
        this.judgePolicy(world, machine, policy, 'gives it to others');
        this.judgeTime(world, machine, leftUs);
      }
    }
  }

  /** What was on its way when a disk was lost may be older than what the disk knew. */
  private judgeUntaught(world: World, machine: Machine, what: string): void {
    const { diskLosses, diskLostUs, index, spec, cluster } = machine;
    if (diskLosses === 0 || mayRegress(world, spec.name) || this.taughtAfter.get(index) === diskLosses)
      return;
    const isAlone = podHostsOf(world, cluster).length === 1;
    if (isAlone || world.nowUs >= diskLostUs + OLD_REQUESTS_US) return;
    this.checked++;
    this.violate(world, `${spec.name} ${what}, has lost its disk, and nobody has told it the policies`);
  }

  private noteQuestion(world: World, machine: Machine, { to, n }: Envelope): void {
    const key = to * world.machines.length + machine.index;
    const { monoUs: askedUs } = world.stepper.clockOf(machine);
    const known = this.grants.get(key);
    const heldUs = machine.node.pods?.peerHosts.get(ownPeerOf(world, machine, to))?.grantedUs ?? -1;
    if (known?.life === machine.lives && heldUs > known.grantedUs)
      this.violate(world, `${machine.spec.name} counts a lease from later than it has asked for it`);
    if (known?.life === machine.lives) Object.assign(known, { askedN: n, askedUs });
    else this.grants.set(key, { life: machine.lives, askedN: n, askedUs, grantedUs: -1 });
  }

  /** Who says that it has told all policies has none that it has not told. */
  private judgeGrant(world: World, { node, spec }: Machine, envelope: Envelope): void {
    const { from, to, originBoot, n, body } = envelope;
    const { isComplete, seen, laws } = body as Leased;
    const key = `${from} ${to} ${originBoot} ${n}`;
    const question = this.questions.get(key);
    this.questions.delete(key);
    this.checked++;
    const knownTo = question?.boot === node.bootCount ? question.seen : 0;
    const isUntold = question !== undefined && knownTo < seen;
    const untold = [...(isUntold ? (node.pods?.entries.values() ?? []) : [])].some(
      ({ pod, law, lawSeq }) =>
        lawSeq > knownTo &&
        lawSeq <= seen &&
        (law.policy !== null || law.deletion !== null) &&
        !laws.some((told) => told.pod === pod),
    );
    if (untold) this.violate(world, `${spec.name} says to have told policies that it has not`);
    if (isComplete && seen < (node.pods?.lawSeq ?? 0))
      this.violate(world, `${spec.name} grants a lease, and has not told all policies that it knows`);
  }

  /** @param byWallUs until when an owner waits for it; 0: none does */
  private judgeExport(world: World, machine: Machine, byWallUs: number, what: string): void {
    this.checked++;
    const { monoUs, wallUs } = world.stepper.clockOf(machine);
    if (wallUs < byWallUs) return;
    const granters = this.grantersOf(world, machine, monoUs);
    const known = machine.node.pods?.circle.length ?? 1;
    if (!isMajority(world, machine, granters))
      this.violate(
        world,
        `${machine.spec.name} ${what}, and ${granters.length} of ${known - 1} others have granted a lease`,
      );
  }

  /** Who is given a pod for a model may wait with it for as long as no policy can be in force that this host has not heard of. */
  private judgeTime(world: World, machine: Machine, leftUs: number): void {
    const { monoUs } = world.stepper.clockOf(machine);
    if (
      leftUs === 0 ||
      isMajority(world, machine, this.grantersOf(world, machine, monoUs + leftUs - LATE_US))
    )
      return;
    const { name } = machine.spec;
    this.violate(world, `${name} gives a pod to others for ${leftUs} µs, and its lease ends before`);
  }

  /** Who has granted a host a lease that still holds. */
  private grantersOf(world: World, machine: Machine, monoUs: number): Machine[] {
    const { podLeaseUs } = machine.node.config.parameters;
    return podHostsOf(world, machine.cluster).filter(({ index }) => {
      const grant = this.grants.get(index * world.machines.length + machine.index);
      if (grant?.life !== machine.lives || grant.grantedUs < 0) return false;
      return monoUs < grant.grantedUs + podLeaseUs;
    });
  }

  /** An owner is told that a policy is in force: who has not heard of it may export nothing by then. */
  private judgeInForce(world: World, machine: Machine, { pod, version }: PodRuled): void {
    const hosts = podHostsOf(world, machine.cluster);
    if (isHarmedLately(world, hosts)) return;
    this.checked++;
    const unaware = hosts.find((host) => {
      const law = host.node.pods?.entries.get(pod)?.law;
      if (!host.isUp || host.adversary !== null || law === undefined || law.deletion !== null) return false;
      if ((law.policy?.terms.version ?? 0) >= version) return false;
      const { monoUs } = world.stepper.clockOf(host);
      const granters = this.grantersOf(world, host, monoUs + LATE_US);
      return granters.length > 0 && isMajority(world, host, granters);
    });
    if (unaware !== undefined)
      this.violate(
        world,
        `${machine.spec.name} says that a policy is in force, and ${unaware.spec.name} has a lease without it`,
      );
  }

  private judgePolicy(
    world: World,
    machine: Machine,
    {
      terms,
    }: { readonly terms: { readonly owner: Peer; readonly number: number; readonly version: number } },
    what: string,
  ): void {
    const pod = world.podOwners.findPod(terms);
    const inForce = pod === undefined ? 0 : (this.inForce.get(pod.id) ?? 0);
    if (pod === undefined || inForce <= terms.version) return;
    if (isHarmedLately(world, podHostsOf(world, machine.cluster))) return;
    this.violate(
      world,
      `${nameOf(pod)}: ${machine.spec.name} ${what} under version ${terms.version} of its policy, and ${inForce} is in force`,
    );
  }
}

/** Until when the owner of a pod waits for a write: a host that may not copy what lies open still asks who has it. */
function awaitedUntil({ podOwners }: World, { pod }: PodOffer): number {
  const write = podOwners.podOf(pod)?.requests.findLast(({ act }) => act === 'write');
  return write === undefined || write.code === OK ? 0 : (write.body as PodWrite).notAfterWallUs;
}

/** Most pod hosts, the host itself among them; of an even number half, if the first of all by rank is there: else both halves would be most. */
function isMajority(world: World, machine: Machine, granters: readonly Machine[]): boolean {
  const { pure, pods, self } = machine.node;
  const circle = pods?.circle ?? [];
  const counted = 1 + granters.length;
  if (counted * 2 !== circle.length) return counted * 2 > circle.length;
  const [first] = [...circle].sort((left, right) => pure.rank(left) - pure.rank(right));
  return first === self || granters.some(({ peer }) => ownPeerOf(world, machine, peer) === first);
}
