import type { Peer } from '../../../../core/kernel/peers.ts';
import type { Envelope } from '../../../../core/kernel/envelope.ts';
import * as kinds from '../../../../core/schema/kinds.ts';
import type { PodRead, Receipt } from '../../../../core/schema/pod-records.ts';
import type { Machine } from '../../../world/machine.ts';
import type { OwnedPod } from '../../../people/pods/owned-pod.ts';
import type { World } from '../../../world/world.ts';
import { hasUnnoticedLoss, hasLostData } from '../../fault-model/history.ts';
import { withinModel } from '../../fault-model/limits.ts';
import { isWithinNode, keyOf, versionsIn } from '../support/envelopes.ts';
import { parameterRangesOf } from '../../support/node-conditions.ts';
import { Guarantee, type Sent } from '../../support/invariant.ts';
import { findEligibleHosts, mayHaveDeclined } from '../support/replica-counts.ts';
import { isSeenBy } from '../support/record-order.ts';
import { nameOf, applicablePolicies } from '../../support/pod-policies.ts';
import { OVERLOADED } from '../../support/constants.ts';
import { isLeaving, knowsAlive, viewOf } from '../../support/host-views.ts';
import { wasDemoted } from '../../trust/attested-trust.ts';
import { copyOn, isSameDot } from '../../support/stored-data.ts';
import { mayBeExpired } from '../../fault-model/replicas.ts';
import { wereApart } from '../../fault-model/paths.ts';

const EXPLICIT = 0;
const EMERGENCY = 3;
/** Maximum receipts per reader. If a host has fewer receipts than this in total, they cannot explain an overload error. */
const MOST_OF_ONE = 128;
/** Interval at which a host repeats a replica offer. */
const REPORTED_US = 1_000_000;
/** After writing a receipt, a host serves or rejects the read within this time. */
const GIVING_US = 15_000_000;
/** Requests are forgotten after this time, which exceeds any lifetime including delays and clock skew. */
const FORGOTTEN_US = 600_000_000;

interface Asked {
  readonly read: PodRead;
  lastUs: number;
  /** Keyed by host. */
  readonly hosts: Map<number, AskedHost>;
}
interface AskedHost {
  /** The host's boot when it was asked. */
  readonly startCount: number;
  isRefused: boolean;
}

/** A receipt whose read has not been served yet. */
interface Pending {
  readonly asked: Asked;
  readonly host: Machine;
  readonly pod: OwnedPod;
  readonly startCount: number;
  readonly sinceUs: number;
}

interface Use {
  readonly pod: OwnedPod;
  readonly host: Machine;
  /** True if the receipt was on two disks when the read was served. Otherwise only the host's own copy is guaranteed. */
  readonly isDouble: boolean;
}

/** Checks stored receipts against the reads that were really served (R6.2-1, R6.2-4). */
export class PodReceiptsCheck extends Guarantee {
  readonly name = 'receipts-true';
  readonly holds = withinModel('pods');
  override readonly subject = 'pods';
  readonly promise =
    'every use of a pod by others leaves a receipt on two disks (or the only replica’s) until the owner collects it; receipts match real requests, and one reader’s cannot block another';
  readonly watches = {
    sent: [kinds.POD_READ, kinds.POD_FOUND, kinds.REFUSED, kinds.POD_OFFER],
    notes: [kinds.NOTE_SUSPECTED],
    ticks: true,
  } as const;

  /** Keyed by `keyOf`, least recently asked first. */
  private readonly asked = new Map<string, Asked>();
  /** Keyed by host and request. `fresh` has the reads since the last tick. `settled` has receipts whose read was never served. */
  private readonly given = new Map<string, Use>();
  private readonly fresh = new Set<string>();
  private readonly settled = new Set<string>();
  /** Number of disks that have each receipt. */
  private readonly counts = new Map<string, number>();
  private readonly pending = new Map<string, Pending>();
  /** The receipts last seen for each disk and pod. Lists are immutable, so identity detects changes. */
  private readonly seen = new Map<string, readonly Receipt[]>();
  /** When a host last sent each other host a replica offer, keyed by host and pod. */
  private readonly offered = new Map<string, Map<Peer, number>>();
  /** Nodes that have ever been suspected. */
  private readonly doubted = new Set<number>();

  override onNoted(_: World, { body }: Envelope<typeof kinds.NOTED>): void {
    this.doubted.add(body.chosen);
  }

  override onSent(world: World, envelope: Sent<PodReceiptsCheck>): void {
    if (isWithinNode(envelope)) return;
    const { kind, from, to, body } = envelope;
    if (kind === kinds.POD_OFFER) {
      const key = `${from} ${body.pod}`;
      if (!this.offered.has(key)) this.offered.set(key, new Map());
      this.offered.get(key)!.set(to, world.nowUs);
      return;
    }
    const request = keyOf(envelope);
    if (kind === kinds.POD_READ) {
      const asked = this.asked.get(request) ?? { read: body, lastUs: 0, hosts: new Map() };
      asked.lastUs = world.nowUs;
      // Reinsert the key to move it to the end.
      this.asked.delete(request);
      this.asked.set(request, asked);
      if (to < world.machines.length && !asked.hosts.has(to))
        asked.hosts.set(to, { startCount: world.machines[to].startCount, isRefused: false });
      return;
    }
    const asked = this.asked.get(request);
    if (asked === undefined || from >= world.machines.length || to >= world.machines.length) return;
    const host = world.machines[from];
    if (!host.spec.types.includes('pod-host')) return;
    if (kind === kinds.POD_FOUND) this.check(world, host, envelope, asked.read);
    else {
      if (asked.hosts.has(from)) asked.hosts.get(from)!.isRefused = true;
      this.checkRefusal(world, host, envelope, asked.read);
    }
  }

  /** A reader with no receipts at a host must not be rejected because of other readers' receipts. */
  private checkRefusal(
    world: World,
    host: Machine,
    { body }: Envelope<typeof kinds.REFUSED>,
    { permission }: PodRead,
  ): void {
    if (body.code !== OVERLOADED || permission === null || host.adversary !== null) return;
    const { pods, proposer } = permission.proposal.terms;
    const pod = world.podOwners.podOf(pods[0]);
    if (pod === undefined) return;
    const receipts = receiptsOn(host, pod);
    if (receipts.some(({ reader }) => reader === proposer)) return;
    this.checked++;
    if (receipts.length < MOST_OF_ONE) return;
    this.violateAlways(
      world,
      `${nameOf(pod)}: ${host.spec.name} has no room for a reader who has no receipts there`,
    );
  }

  private check(
    world: World,
    host: Machine,
    envelope: Envelope<typeof kinds.POD_FOUND>,
    { owner, permission }: PodRead,
  ): void {
    if (envelope.origin === owner || permission === null || host.adversary !== null) return;
    const { terms } = permission.proposal;
    const pod = world.podOwners.podOf(terms.pods[0]);
    if (pod === undefined) return;
    this.checked++;
    const request = keyOf(envelope);
    const hasIt = (machine: Machine): Receipt | undefined =>
      receiptsOn(machine, pod).find((one) => requestOf(one) === request && one.dot.host === host.peer);
    const versions = versionsIn(envelope.body);
    const coversChunk = (one: Receipt): boolean =>
      one.reader === terms.proposer && one.versions.some((named) => isSameDot(named, versions[0].dot));
    // The receipt of a read also covers the download of its chunks.
    if (
      world.podOwners.isChunkCall(envelope) &&
      hasIt(host) === undefined &&
      [...receiptsOn(host, pod), ...pod.log].some(coversChunk)
    )
      return;
    const isDouble = hostsOf(world, host).some((other) => other !== host && hasIt(other) !== undefined);
    const key = `${host.index} ${request}`;
    this.given.set(key, { pod, host, isDouble });
    this.fresh.add(key);
    const receipt = hasIt(host);
    // The owner may have just collected the receipt.
    if (receipt === undefined && pod.log.some((one) => keyIn(one) === key)) return;
    if (receipt === undefined) {
      this.violateAlways(world, `${nameOf(pod)}: ${host.spec.name} serves it without a receipt on its disk`);
      return;
    }
    if (!isDouble && (this.hadAnother(world, host, pod) || this.awaitsAnother(world, host, pod, receipt)))
      this.violateAlways(
        world,
        `${nameOf(pod)}: ${host.spec.name} serves it with the receipt on only one disk`,
      );
    const { pattern } = permission;
    const authorisation = pattern?.terms.authorisation ?? EXPLICIT;
    const isTrue =
      receipt.authorisation === authorisation &&
      (receipt.pattern === '') === (pattern === null) &&
      (receipt.permission !== null) === (authorisation === EMERGENCY) &&
      receipt.reader === terms.proposer &&
      receipt.use === terms.use &&
      receipt.purpose === terms.purpose &&
      versions.every(({ dot }) => receipt.versions.some((named) => isSameDot(named, dot)));
    if (!isTrue)
      this.violateAlways(world, `${nameOf(pod)}: the receipt on ${host.spec.name} does not match the read`);
  }

  /** Returns true if another replica certainly existed: no host has been away, and the policy has never changed. */
  private hadAnother(world: World, host: Machine, pod: OwnedPod): boolean {
    const hosts = hostsOf(world, host);
    const areHostsPresent = hosts.every(
      (one) =>
        one.isUp &&
        one.pauses === 0 &&
        one.adversary === null &&
        !this.doubted.has(one.index) &&
        !wereApart(world, host, one) &&
        !joinsOrLeaves(one.spec) &&
        !isLeaving(one) &&
        !wasDemoted(world, one) &&
        !world.writtenDecisions.wasRemoved(one, world.nowUs),
    );
    if (!areHostsPresent || pod.policies.length > 1) return false;
    return hosts.some((other) => {
      const copy = other.disk.records.under('pod', pod.id)?.pod?.copy;
      return other !== host && (copy?.versions.length ?? 0) > 0 && !mayHaveDeclined(world, other, pod);
    });
  }

  /**
   * Returns true if the host knows another live host that may have a replica or was just offered one. Unless the other
   * host is leaving, it must store the receipt before the read is served.
   */
  private awaitsAnother(world: World, host: Machine, pod: OwnedPod, { dot }: Receipt): boolean {
    const hosts = hostsOf(world, host);
    // The owner may have collected the receipt already.
    if (hosts.some((other) => isSeenBy(copyOn(other, pod.id)?.taken ?? [], dot))) return false;
    if (applicablePolicies(world, pod).length > 1 || hasUnnoticedLoss(world, hosts)) return false;
    const reported = this.offered.get(`${host.index} ${pod.id}`);
    // After a partition, a host may send pod messages before it has renewed the lease that makes it a holder again.
    const sinceUs = world.stepper.clockOf(host).monoUs - parameterRangesOf(world)[0].podRepairAfterUs;
    const isReported = ({ peer, adversary }: Machine): boolean => {
      const { reply, receivedUs } = viewOf(host, peer);
      if (world.nowUs - (reported?.get(peer) ?? -Infinity) >= REPORTED_US || adversary !== null) return false;
      return (
        knowsAlive(host, peer) && receivedUs > sinceUs && !reply!.isLeaving && reply!.isQuarantined !== true
      );
    };
    const others = hosts.filter((other) => other !== host && !mayHaveDeclined(world, other, pod));
    return others.some(isReported) || findEligibleHosts(world, host, pod, others).length > 0;
  }

  override onTick(world: World): void {
    if (this.asked.size === 0 && this.given.size === 0) return;

    for (const [key, { lastUs }] of this.asked) {
      if (world.nowUs - lastUs < FORGOTTEN_US) break;
      this.asked.delete(key);
    }
    const lost = new Set(this.fresh);
    this.fresh.clear();
    for (const machine of world.machines)
      if (machine.spec.types.includes('pod-host'))
        for (const pod of world.podOwners.pods) this.compare(world, machine, pod, lost);
    for (const key of lost) if (!this.counts.has(key)) this.checkLoss(world, key);
    for (const [key, known] of this.pending) this.checkPending(world, key, known);
  }

  /** Processes the receipts added to and removed from a disk since the last tick. */
  private compare(world: World, machine: Machine, pod: OwnedPod, lost: Set<string>): void {
    const place = `${machine.index} ${pod.index}`;
    const before = this.seen.get(place) ?? NONE;
    const receipts = receiptsOn(machine, pod);
    if (receipts === before) return;
    this.seen.set(place, receipts);
    for (const receipt of receipts) {
      const key = keyIn(receipt);
      const count = this.counts.get(key) ?? 0;
      this.counts.set(key, count + 1);
      if (receipt.dot.host === machine.peer && !before.some((one) => keyIn(one) === key))
        this.checkReceipt(world, machine, pod, key, receipt);
    }
    for (const receipt of before) {
      const key = keyIn(receipt);
      const count = this.counts.get(key)! - 1;
      if (count > 0) this.counts.set(key, count);
      else {
        this.counts.delete(key);
        lost.add(key);
      }
    }
  }

  private checkLoss(world: World, key: string): void {
    const use = this.given.get(key);
    if (use === undefined) return;
    const { pod, host, isDouble } = use;
    // Nothing is guaranteed for a deleted or expired pod, or if the only disk with the receipt was lost.
    if (pod.deletedUs < Infinity || mayBeExpired(world, pod)) {
      this.given.delete(key);
      this.pending.delete(key);
      return;
    }
    if (!isDouble && hasLostData(host)) return;
    this.checked++;
    if (pod.log.some((receipt) => keyIn(receipt) === key)) return;
    this.violateFor(
      { by: host.spec.cluster },
      world,
      `${nameOf(pod)}: the receipt of a use has disappeared from all disks`,
    );
  }

  private checkReceipt(world: World, host: Machine, pod: OwnedPod, key: string, receipt: Receipt): void {
    // An adversary's use of the data cannot be observed.
    if (host.adversary !== null || this.given.has(key) || this.settled.has(key)) return;
    const asked = this.asked.get(requestOf(receipt));
    if (asked === undefined) {
      this.violateAlways(
        world,
        `${nameOf(pod)}: ${host.spec.name} has a receipt for a read that was never requested`,
      );
      this.settled.add(key);
      return;
    }
    const startCount = asked.hosts.get(host.index)?.startCount ?? -1;
    if (!this.pending.has(key)) this.pending.set(key, { asked, host, pod, startCount, sinceUs: world.nowUs });
  }

  private checkPending(world: World, key: string, { asked, host, pod, startCount, sinceUs }: Pending): void {
    const isRefused = asked.hosts.get(host.index)?.isRefused === true;
    // A host that stopped in the meantime may never have served the read.
    const isStopped = startCount !== host.startCount || !host.isUp || host.pauses > 0;
    const isSettled = this.given.has(key) || isRefused || isStopped;
    if (!isSettled && world.nowUs < sinceUs + GIVING_US) return;
    this.pending.delete(key);
    if (this.given.has(key)) return;
    this.settled.add(key);
    if (!isSettled)
      this.violateAlways(
        world,
        `${nameOf(pod)}: ${host.spec.name} has a receipt for a read that it never served`,
      );
  }
}

const NONE: readonly Receipt[] = [];

function hostsOf({ machines }: World, { cluster }: Machine): Machine[] {
  return machines.filter((one) => one.cluster === cluster && one.spec.types.includes('pod-host'));
}

/** Returns true if the node joins late or leaves during the run. */
function joinsOrLeaves({ joinsUs, leavesUs }: Machine['spec']): boolean {
  return joinsUs !== undefined || leavesUs !== undefined;
}

function receiptsOn({ disk }: Machine, { id }: OwnedPod): readonly Receipt[] {
  return disk.records.under('pod', id)?.pod?.copy.receipts ?? NONE;
}

function keyIn(receipt: Receipt): string {
  return `${receipt.dot.host} ${requestOf(receipt)}`;
}

function requestOf({ asker, askerBoot, n }: Receipt): string {
  return keyOf({ origin: asker, originBoot: askerBoot, n });
}
