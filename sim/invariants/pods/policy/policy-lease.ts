import type { Peer } from '../../../../core/kernel/peers.ts';
import { expectBody, type Kind } from '../../../../core/kernel/payload.ts';
import type { Envelope } from '../../../../core/kernel/envelope.ts';
import {
  LEASE,
  LEASED,
  POD_CHUNK,
  POD_COPY,
  POD_KEPT,
  POD_WRITTEN,
  POD_FOUND,
  POD_KEY_COPY,
  POD_OFFER,
  POD_RULED,
  POD_CHECKED,
  POD_WRITE,
} from '../../../../core/schema/kinds.ts';
import type { Lease, PodOffer, PodRuled } from '../../../../core/schema/pod-records.ts';
import type { HostDisk } from '../../../../core/schema/host-sets.ts';
import type { Machine } from '../../../world/machine.ts';
import type { World } from '../../../world/world.ts';
import { wasRolledBack, hasLostData } from '../../fault-model/history.ts';
import { withinModel } from '../../fault-model/limits.ts';
import { isWithinNode } from '../support/envelopes.ts';
import { isEmptyChunk } from '../../support/pod-transfers.ts';
import { ownPeerOf } from '../../support/node-conditions.ts';
import { InternalCheck, OK, type Handled, type Sent } from '../../support/invariant.ts';
import { nameOf } from '../../support/pod-policies.ts';
import { KEPT } from '../../support/constants.ts';
import { isCounted, isRetired } from '../../support/host-sets.ts';
import { earlyConfirmationUs } from '../../fault-model/clock-jumps.ts';
import { podHostsOf } from '../../support/stored-data.ts';
import { OLD_REQUESTS_US } from '../../fault-model/pod-hosts.ts';
import { wasMajorityReset } from '../../fault-model/orders.ts';

/** Maximum drift between monotonic clocks over the longest lease. */
const LATE_US = 10_000;

const REPAIRS: readonly Kind[] = [POD_OFFER, POD_CHUNK, POD_COPY, POD_KEY_COPY];

/** A lease that one pod host has from another, timed by the holder's monotonic clock. */
interface Grant {
  readonly startCount: number;
  /** The number and send time of the pending lease request. */
  askedN: number;
  askedUs: number;
  /** Send time of the last request that was answered with all policies, or -1. */
  grantedUs: number;
}

/** Checks leases against the times at which requests were really sent and answered (R6.1-3). */
export class PolicyLeaseCheck extends InternalCheck {
  readonly name = 'leases-held';
  readonly holds = withinModel('policies');
  readonly promise =
    'unless an owner is waiting, a pod host exports data only with a majority lease and under the current policy; after a disk loss it accepts and grants nothing until it relearns the policies';
  readonly watches = {
    sent: [
      LEASE,
      LEASED,
      POD_KEPT,
      POD_WRITTEN,
      POD_OFFER,
      POD_COPY,
      POD_CHUNK,
      POD_KEY_COPY,
      POD_FOUND,
      POD_RULED,
      POD_CHECKED,
    ],
    handled: [LEASE, LEASED],
  } as const;
  /** Keyed by granter and requester. */
  private readonly grants = new Map<number, Grant>();
  /** Lease requests, keyed by granter, requester, boot and number. Each says which policies the requester already has. */
  private readonly questions = new Map<string, Lease>();
  /** The highest policy version confirmed to each pod's owner, and when it was last confirmed. */
  private readonly inForce = new Map<string, { readonly version: number; readonly atUs: number }>();
  /** Each host's disk loss count when it last received another host's policies. */
  private readonly taughtAfter = new Map<number, number>();

  override onHandled(world: World, { kind, from, to, originBoot, n, body }: Handled<PolicyLeaseCheck>): void {
    if (kind === LEASE) {
      if (body.wantsMetadata) this.questions.set(`${to} ${from} ${originBoot} ${n}`, body);
      return;
    }
    const { isComplete, metadata: metadataList } = body;
    const asker = world.machines[to];
    if (asker !== undefined && (isComplete || metadataList.length === 0))
      this.taughtAfter.set(to, asker.diskLosses);
    const grant = this.grants.get(from * world.machines.length + to);
    if (grant === undefined || grant.askedN !== n || !body.isComplete) return;
    grant.grantedUs = grant.askedUs;
  }

  override onSent(world: World, envelope: Sent<PolicyLeaseCheck>): void {
    const { kind, from, to, body } = envelope;
    const machine = world.machines[from];
    if (machine === undefined || machine.adversary !== null || !machine.spec.types.includes('pod-host'))
      return;
    if (REPAIRS.includes(kind) && this.isRepairInRegion(world, machine, to)) return;
    switch (kind) {
      case POD_WRITTEN:
        if (to < world.machines.length) this.checkRelearned(world, machine, 'accepts a write');
        return;
      case POD_KEPT:
        if (body.keeping === KEPT) this.checkRelearned(world, machine, 'accepts a replica');
        return;
      case LEASE:
        if (body.wantsMetadata) this.noteQuestion(world, machine, envelope);
        return;
      case LEASED:
        if (body.isComplete) this.checkRelearned(world, machine, 'grants a lease');
        this.checkGrant(world, machine, envelope);
        return;
      case POD_RULED: {
        const { pod, version } = body;
        if (earlyConfirmationUs(world, machine.cluster) > 0) return;
        this.checkInForce(world, machine, body);
        if (version >= (this.inForce.get(pod)?.version ?? 0))
          this.inForce.set(pod, { version, atUs: world.nowUs });
        return;
      }
      case POD_CHECKED:
        if (body.refusal === null) this.checkExport(world, machine, 0, 'confirms a consent');
        return;
      case POD_OFFER:
        this.checkExport(world, machine, awaitedUntil(world, body), 'offers a replica');
        return;
      case POD_CHUNK:
        if (!isEmptyChunk(envelope))
          this.checkExport(world, machine, awaitedUntil(world, body), 'sends a chunk');
        return;
      case POD_COPY:
      case POD_KEY_COPY: {
        const { policy, byWallUs } = body;
        this.checkExport(
          world,
          machine,
          byWallUs,
          kind === POD_COPY ? 'replicates a pod' : 'hands over a key',
        );
        if (byWallUs === 0) this.checkPolicy(world, machine, policy, 'replicates it');
        return;
      }
      default: {
        const { policy, leftUs } = body;
        if (to >= world.machines.length || isWithinNode(envelope) || envelope.origin === policy.terms.owner)
          return;
        this.checkExport(world, machine, 0, 'serves a pod to a non-owner');
        this.checkPolicy(world, machine, policy, 'serves it to a non-owner');
        this.checkTime(world, machine, leftUs);
      }
    }
  }

  /** After a disk loss, a host that hears from all others may repair within its region without a lease (R6.1-11). */
  private isRepairInRegion(world: World, machine: Machine, to: Peer): boolean {
    const { node } = machine;
    const now = world.stepper.clockOf(machine);
    if (world.machines[to]?.node.config.manifest.region !== machine.spec.region) return false;
    if (isSurelyMajority(world, machine, this.grantersOf(world, machine, now.monoUs))) return false;
    const granters = this.grantersOf(world, machine, now.monoUs).map(({ peer }) =>
      ownPeerOf(world, machine, peer),
    );
    const hosts = listedDisksOf(machine).map(({ host }) => host);
    return hosts.length > 0 && hosts.every((host) => host === node.self || granters.includes(host));
  }

  /** A host that lost its disk must first relearn the policies, because a request in flight may predate a lost policy. */
  private checkRelearned(world: World, machine: Machine, what: string): void {
    const { diskLosses, index, spec, cluster } = machine;
    if (diskLosses === 0 || wasRolledBack(machine) || this.taughtAfter.get(index) === diskLosses) return;
    if (!hasLostData(machine, world.nowUs - OLD_REQUESTS_US) || wasMajorityReset(world, cluster)) return;
    // A host can learn only from one that has been a member ever since the loss. Otherwise it may find itself alone.
    const { operators } = world;
    const isSource = (host: Machine): boolean =>
      host !== machine && operators.isWanted(host) && hasLostData(machine, operators.memberSinceUs(host));
    if (!podHostsOf(world, cluster).some(isSource)) return;
    this.checked++;
    this.violateAlways(world, `${spec.name} ${what} after a disk loss, before it has relearned the policies`);
  }

  /** Reports a broken rule about the present, which an earlier loss or reset does not excuse. */
  private violateNow(world: World, what: string): void {
    this.violateFor({ atUs: world.nowUs }, world, what);
  }

  private noteQuestion(world: World, machine: Machine, { to, n }: Envelope): void {
    const key = to * world.machines.length + machine.index;
    const { monoUs: askedUs } = world.stepper.clockOf(machine);
    const known = this.grants.get(key);
    const heldUs = machine.node.pods?.peerHosts.get(ownPeerOf(world, machine, to))?.grantedUs ?? -1;
    if (known?.startCount === machine.startCount && heldUs > known.grantedUs)
      this.violateNow(world, `${machine.spec.name} times a lease from later than its request`);
    if (known?.startCount === machine.startCount) Object.assign(known, { askedN: n, askedUs });
    else this.grants.set(key, { startCount: machine.startCount, askedN: n, askedUs, grantedUs: -1 });
  }

  /** Checks that a grant includes every policy that it claims to include. */
  private checkGrant(world: World, { node, spec }: Machine, envelope: Envelope<typeof LEASED>): void {
    const { from, to, originBoot, n, body } = envelope;
    const { isComplete, seen, metadata: metadataList } = body;
    const key = `${from} ${to} ${originBoot} ${n}`;
    const question = this.questions.get(key);
    this.questions.delete(key);
    this.checked++;
    const knownTo = question?.boot === node.bootCount ? question.seen : 0;
    const isUnsent = question !== undefined && knownTo < seen;
    const unsent = [...(isUnsent ? (node.pods?.entries.values() ?? []) : [])].some(
      ({ pod, metadata, metadataSeq }) =>
        metadataSeq > knownTo &&
        metadataSeq <= seen &&
        (metadata.policy !== null || metadata.deletion !== null) &&
        !metadataList.some((sent) => sent.pod === pod),
    );
    if (unsent) this.violateNow(world, `${spec.name} claims to have sent policies that it omitted`);
    if (isComplete && seen < (node.pods?.metadataSeq ?? 0))
      this.violateNow(world, `${spec.name} grants a lease without sending all its policies`);
  }

  /** Checks that a host has a lease when it exports data, unless an owner is waiting (until `byWallUs`; 0 if not). */
  private checkExport(world: World, machine: Machine, byWallUs: number, what: string): void {
    this.checked++;
    const { monoUs, wallUs } = world.stepper.clockOf(machine);
    if (wallUs < byWallUs) return;
    const granters = this.grantersOf(world, machine, monoUs);
    const known = machine.node.pods?.knownHosts.length ?? 1;
    if (!isMajority(world, machine, granters))
      this.violateNow(
        world,
        `${machine.spec.name} ${what} with a lease from only ${granters.length} of ${known - 1} other hosts`,
      );
    else this.checkInformed(world, machine, what);
  }

  /** A host that uses its lease must know every confirmed policy, also those of other pods (R6.1-11). */
  private checkInformed(world: World, { node, spec, cluster }: Machine, what: string): void {
    for (const [id, { version, atUs }] of this.inForce) {
      const { policy = null, deletion = null } = node.pods!.entries.get(id)?.metadata ?? {};
      if (deletion !== null || (policy?.terms.version ?? 0) >= version) continue;
      const pod = world.podOwners.podOf(id);
      if (pod !== undefined && world.podOwners.clusterOf(pod.owner) === cluster)
        this.violateFor(
          { by: spec.cluster, atUs },
          world,
          `${spec.name} ${what} under a lease, but lacks the confirmed policy ${version} of ${nameOf(pod)}`,
        );
    }
  }

  /** Checks that the validity period of served data ends within the host's lease. */
  private checkTime(world: World, machine: Machine, leftUs: number): void {
    const { monoUs } = world.stepper.clockOf(machine);
    if (
      leftUs === 0 ||
      isMajority(world, machine, this.grantersOf(world, machine, monoUs + leftUs - LATE_US))
    )
      return;
    const { name } = machine.spec;
    this.violateNow(world, `${name} serves a pod as valid for ${leftUs} µs, beyond the end of its lease`);
  }

  /** Returns the hosts whose lease grants to this host are still valid. */
  private grantersOf(world: World, machine: Machine, monoUs: number): Machine[] {
    const { podLeaseUs } = machine.node.config.parameters;
    return podHostsOf(world, machine.cluster).filter(({ index }) => {
      const grant = this.grants.get(index * world.machines.length + machine.index);
      if (grant?.startCount !== machine.startCount || grant.grantedUs < 0) return false;
      return monoUs < grant.grantedUs + podLeaseUs;
    });
  }

  /** When a policy is confirmed to its owner, no host that lacks the policy may still have a lease. */
  private checkInForce(world: World, machine: Machine, { pod, version }: PodRuled): void {
    const hosts = podHostsOf(world, machine.cluster);

    this.checked++;
    const unaware = hosts.find((host) => {
      const metadata = host.node.pods?.entries.get(pod)?.metadata;
      if (!host.isUp || host.adversary !== null || metadata === undefined || metadata.deletion !== null)
        return false;
      if ((metadata.policy?.terms.version ?? 0) >= version) return false;
      const { monoUs } = world.stepper.clockOf(host);
      const granters = this.grantersOf(world, host, monoUs + LATE_US);
      return granters.length > 0 && isSurelyMajority(world, host, granters);
    });
    if (unaware !== undefined)
      this.violateNow(
        world,
        `${machine.spec.name} confirms a policy while ${unaware.spec.name} has a lease without it`,
      );
  }

  private checkPolicy(
    world: World,
    machine: Machine,
    {
      terms,
    }: { readonly terms: { readonly owner: Peer; readonly number: number; readonly version: number } },
    what: string,
  ): void {
    const pod = world.podOwners.findPod(terms);
    const inForce = pod && this.inForce.get(pod.id);
    if (pod === undefined || inForce === undefined || inForce.version <= terms.version) return;

    this.violateFor(
      { by: machine.spec.cluster, atUs: inForce.atUs },
      world,
      `${nameOf(pod)}: ${machine.spec.name} ${what} under policy version ${terms.version}, but ${inForce.version} is in force`,
    );
  }
}

/** Returns until when the owner waits for a write. During that time, a host needs no lease to replicate the pod. */
function awaitedUntil({ podOwners }: World, { pod }: Pick<PodOffer, 'pod'>): number {
  // After a retry, one host may still be working on a write that another has acknowledged.
  const write = podOwners
    .podOf(pod)
    ?.requests.findLast(({ act, code, attempt }) => act === 'write' && (code !== OK || attempt > 1));
  return write === undefined ? 0 : expectBody(write, POD_WRITE).notAfterWallUs;
}

/** Returns true if the host and those that granted it leases are most of the counted hosts, or half including the first. */
function isMajority(world: World, machine: Machine, granters: readonly Machine[]): boolean {
  const { pods, self } = machine.node;
  const { set } = pods!.majority.current;
  if (set === null) return false;
  const agreeing = [self, ...granters.map(({ peer }) => ownPeerOf(world, machine, peer))];
  const hosts = [...new Set(set.disks.filter(isCounted).map(({ host }) => host))];
  const count = hosts.filter((host) => agreeing.includes(host)).length;
  return count === hosts.length || 2 * count + Number(agreeing.includes(hosts[0])) > hosts.length;
}

function listedDisksOf({ node }: Machine): HostDisk[] {
  return node.pods!.majority.current.set?.disks.filter((one) => !isRetired(one)) ?? [];
}

/** Like `isMajority`, but a host counts only with the disk that it really has, and pending changes count against it. */
function isSurelyMajority(world: World, machine: Machine, granters: readonly Machine[]): boolean {
  const listed = listedDisksOf(machine);
  const isAgreeing = (one: HostDisk): boolean =>
    isCounted(one) &&
    [machine, ...granters].some(
      ({ peer, node }) =>
        ownPeerOf(world, machine, peer) === one.host && node.pods?.majority.disk === one.disk,
    );
  return (
    listed.length > 0 && 2 * listed.filter(isAgreeing).length + Number(isAgreeing(listed[0])) > listed.length
  );
}
