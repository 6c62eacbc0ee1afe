import type { Envelope } from '../../../../core/kernel/envelope.ts';
import { POD_COPY, POD_KEPT, POD_OFFER } from '../../../../core/schema/kinds.ts';
import type { PodCopied, PodKept, PodOffer } from '../../../../core/schema/pod-records.ts';
import type { Machine } from '../../../world/machine.ts';
import type { OwnedPod, OwnedPolicy } from '../../../people/pods/owned-pod.ts';
import type { World } from '../../../world/world.ts';
import { trustOf } from '../../trust/attested-trust.ts';
import { ALIVE, healthyForUs, ownPeerOf, READY } from '../../support/node-conditions.ts';
import { InternalCheck } from '../../support/invariant.ts';
import { copyOn, OLD_REQUESTS_US, podHostsOf, policiesOn } from '../support/record-order.ts';
import { allows, nameOf, applicablePolicies } from '../support/policies.ts';
import { mayBeExpired } from '../support/retention-period.ts';
import { COMMUNITY, KEPT, PEER } from '../../support/constants.ts';

/** An owner may wait this long for a write, during which the host replicates only that write. */
const WAITING_US = 12_000_000;
/** Interval at which keys are resent. */
const HANDED_US = 1_000_000;

/** One pod host's view of another. */
interface Heard {
  readonly other: Machine;
  /** How long the other host has been continuously reachable. `silentUs` is the time since its last message. */
  readonly thereUs: number;
  readonly silentUs: number;
}

/** Every holder of a pod maintains its replication factor, whichever hosts fail (R6.1-6). */
export class ReplicaRepairCheck extends InternalCheck {
  readonly name = 'copies-sought';
  override readonly subject = 'pods';
  readonly promise =
    'a host replicates each pod to enough reachable hosts, and replaces hosts that are gone or accept nothing';
  readonly watches = { sent: [POD_OFFER, POD_COPY], handled: [POD_KEPT], ticks: true } as const;
  /** Time of the last offer or reply, keyed by host, pod and other host. */
  private readonly toldUs = new Map<string, number>();
  /** Since when, and in which boot, the other host has accepted nothing. Same keys as `toldUs`. */
  private readonly untaken = new Map<string, { readonly life: number; readonly sinceUs: number }>();
  /** Since when one host has continuously heard from another. */
  private readonly heardSinceUs = new Map<number, number>();
  /** Since when a replica's requirements have been unchanged, keyed by host and pod. */
  private readonly sameSince = new Map<string, { readonly state: string; readonly sinceUs: number }>();
  /** The last event in which a host received a replica acknowledgement. */
  private answeredIn = -1;

  override onSent(world: World, { kind, from, to, body }: Envelope): void {
    const id =
      kind === POD_OFFER
        ? (body as PodOffer).pod
        : world.podOwners.findPod((body as PodCopied).policy.terms)?.id;
    if (id === undefined) return;
    // Keys accompany only a replica that is pushed for a pending write, and not a replica that is sent as a reply.
    if (kind === POD_COPY && (body as PodCopied).byWallUs > 0 && world.events !== this.answeredIn)
      this.checkKeys(world, world.machines[from], id, world.machines[to]);
    const key = `${from} ${id} ${to}`;
    // Restart the timer if either host restarts, or if the other host was skipped in a round and so was not a target.
    const life = world.machines[from].lives + world.machines[to].lives;
    const { podRepairUs } = world.machines[from].node.config.parameters;
    const isAgain = world.nowUs - (this.toldUs.get(key) ?? -Infinity) < 1.5 * podRepairUs;
    if (this.untaken.get(key)?.life !== life || !isAgain)
      this.untaken.set(key, { life, sinceUs: world.nowUs });
    this.toldUs.set(key, world.nowUs);
  }

  /** Checks that a replica is sent with any keys that the receiver lacks. Partitioned hosts may each have created a key. */
  private checkKeys(world: World, machine: Machine, id: string, holder: Machine): void {
    const { pods } = machine.node;
    const peer = ownPeerOf(world, machine, holder.peer);
    const entry = pods?.entries.get(id);
    const other = entry?.others.get(peer);
    if (entry === undefined || other === undefined || other.keys.length === 0) return;
    const trust = Math.min(trustOf(world, holder.peer), pods!.peerHosts.get(peer)?.trust ?? 0);
    if (trust < COMMUNITY || entry.destroying !== 0 || machine.adversary !== null) return;
    if (entry.keys.every((keyId) => other.keys.includes(keyId))) return;
    this.checked++;
    if (world.stepper.clockOf(machine).monoUs - other.keyToldUs > HANDED_US)
      this.violate(
        world,
        `${machine.spec.name} sends ${holder.spec.name} a replica without a key that it lacks`,
      );
  }

  /** A reply may be slow, so it counts from its arrival. */
  override onHandled({ nowUs, events }: World, { from, to, body }: Envelope): void {
    const { pod, keeping, revision } = body as PodKept;
    const key = `${to} ${pod} ${from}`;
    this.toldUs.set(key, nowUs);
    this.answeredIn = events;
    // An acknowledgement with revision 0 confirms a key and not the replica.
    if (keeping === KEPT && revision > 0) this.untaken.delete(key);
  }

  override onTick(world: World): void {
    const { pods } = world.podOwners;
    if (pods.length === 0) return;
    for (const machine of world.machines) {
      if (machine.spec.podStorage === null || machine.node.pods === null) continue;
      const peerHosts = podHostsOf(world, machine.cluster)
        .filter((other) => other !== machine)
        .map((other) => this.hear(world, machine, other));
      const roundsUs = roundsOf(machine);
      const isHealthy = machine.node.phase === READY && healthyForUs(world, machine) >= roundsUs;
      for (const pod of pods) {
        const sinceUs = this.sinceWhen(world, machine, pod);
        if (isHealthy && world.nowUs - sinceUs >= roundsUs) this.check(world, machine, pod, peerHosts);
      }
    }
  }

  private hear(world: World, machine: Machine, other: Machine): Heard {
    const { pods, membership, config } = machine.node;
    const key = machine.index * world.machines.length + other.index;
    const peer = ownPeerOf(world, machine, other.peer);
    const { heardUs = 0, isLeaving = false, isQuarantined = null } = pods!.peerHosts.get(peer) ?? {};
    const silentUs = world.stepper.clockOf(machine).monoUs - heardUs;
    const row = membership?.table.find(peer) ?? -1;
    const isThere =
      row >= 0 &&
      membership!.table.stateAt(row) === ALIVE &&
      !isLeaving &&
      // A quarantined host neither sends nor accepts replicas (R6.2-2).
      isQuarantined !== true &&
      !pods!.isQuarantined &&
      silentUs < 3 * config.parameters.podRenewUs;
    if (!isThere) this.heardSinceUs.delete(key);
    else if (!this.heardSinceUs.has(key)) this.heardSinceUs.set(key, world.nowUs);
    return { other, thereUs: isThere ? world.nowUs - this.heardSinceUs.get(key)! : 0, silentUs };
  }

  private sinceWhen(world: World, machine: Machine, pod: OwnedPod): number {
    const key = `${machine.index} ${pod.index}`;
    const copy = copyOn(machine, pod.id);
    // The host may learn of the latest policy long after the owner set it.
    const version = policiesOn(machine, pod.id)?.policy?.terms.version;
    const isHeld = copy !== null && pod.deletedUs === Infinity && version === pod.policies.length;
    // More hosts become eligible once no version is encrypted.
    const state = isHeld ? `${version} ${copy.versions.some(({ content }) => content.keyId !== 0)}` : '';
    const known = this.sameSince.get(key);
    if (isHeld && known?.state === state) return known.sinceUs;
    this.sameSince.set(key, { state, sinceUs: world.nowUs });
    return world.nowUs;
  }

  private check(world: World, machine: Machine, pod: OwnedPod, peerHosts: readonly Heard[]): void {
    const { podCopies, podRepairAfterUs } = machine.node.config.parameters;
    const [policy, ...doubtful] = applicablePolicies(world, pod);
    if (doubtful.length > 0 || mayBeExpired(world, pod)) return;
    // A policy that is corrupt on disk counts as unknown.
    if (
      machine.node.pods!.entries.get(pod.id)?.law.policy === null &&
      machine.platter.isRotten(`pod-law/${pod.id}`)
    )
      return;
    const roundsUs = roundsOf(machine);
    const hasSealed = copyOn(machine, pod.id)!.versions.some(({ content }) => content.keyId !== 0);
    const able = peerHosts.filter(
      ({ other }) => mayHold(policy, other) && (!hasSealed || other.spec.podStorage!.encryption),
    );
    const there = able.filter(({ thereUs }) => thereUs >= roundsUs);
    // A host that has been silent only briefly may return, and keeps its place.
    const isSettled = able.every((one) => there.includes(one) || one.silentUs >= podRepairAfterUs + roundsUs);
    // A host that lost its disk grants no lease until it has relearned the policies or enough time has passed.
    const sure = peerHosts.filter(
      ({ other, thereUs }) =>
        thereUs >= roundsUs && (other.diskLostUs < 0 || world.nowUs >= other.diskLostUs + OLD_REQUESTS_US),
    );
    const isSure = 2 * (1 + sure.length) > peerHosts.length + 1;
    if (!isSettled || !isSure) return;
    this.checked++;
    const sinceUs = world.nowUs - podRepairAfterUs - roundsUs;
    // No host accepts plaintext of a pod that must be encrypted.
    const isStuck =
      policy.document.terms.policy.encryptionRequired &&
      copyOn(machine, pod.id)!.versions.some(({ content }) => content.keyId === 0);
    const keyOf = ({ other }: Heard): string => `${machine.peer} ${pod.id} ${other.peer}`;
    const isTold = (one: Heard): boolean => (this.toldUs.get(keyOf(one)) ?? -1) >= sinceUs;
    // A host that accepts nothing still gets offers, but counts as no replica. The wait restarts when an absent host
    // returns.
    const lastCameUs = world.nowUs - Math.min(...there.map(({ thereUs }) => thereUs));
    const idleUs = (one: Heard): number =>
      Math.max(this.untaken.get(keyOf(one))?.sinceUs ?? Infinity, lastCameUs);
    const isIdle = (one: Heard): boolean => !isStuck && isTold(one) && idleUs(one) < sinceUs;
    const taking = there.filter((one) => !isIdle(one));
    const told = taking.filter(isTold);
    // An adversary may have been detected and excluded, or may have obtained a place by lying.
    const honest = taking.filter(({ other }) => other.adversary === null);
    const liars = peerHosts.filter(({ other }) => other.adversary !== null).length;
    const least = Math.min(podCopies - 1 - liars, honest.length);
    if (told.length < least)
      this.violate(
        world,
        `${nameOf(pod)}: ${machine.spec.name} has offered its replica to ${told.length} of the ${least} available hosts that need one`,
      );
  }
}

/** Returns the time for two repair rounds and their work. */
function roundsOf({ node }: Machine): number {
  return 2 * node.config.parameters.podRepairUs + WAITING_US;
}

function mayHold(policy: OwnedPolicy, { spec }: Machine): boolean {
  const isSealed = policy.document.terms.policy.encryptionRequired;
  const trust = Math.min(spec.claimedTrust, spec.attestedTrust);
  const isFit = isSealed ? spec.podStorage?.encryption === true && trust >= PEER : trust >= COMMUNITY;
  return isFit && allows(policy, spec.region);
}
