import type { Envelope } from '../../../../core/kernel/envelope.ts';
import { expectBody } from '../../../../core/kernel/payload.ts';
import * as kinds from '../../../../core/schema/kinds.ts';
import type { PodConsent, PodCopy, PodMetadata, PodRule } from '../../../../core/schema/pod-records.ts';
import type { Version } from '../../../../core/schema/pod-version.ts';
import type { Machine } from '../../../world/machine.ts';
import type { OwnedPod } from '../../../people/pods/owned-pod.ts';
import type { World } from '../../../world/world.ts';
import { wasRolledBack, hasUnnoticedLoss } from '../../fault-model/history.ts';
import { ALWAYS } from '../../fault-model/limits.ts';
import { parameterRangesOf } from '../../support/node-conditions.ts';
import { keyOf, versionsIn } from '../support/envelopes.ts';
import { Guarantee, isCovered, OK, type Handled, type Sent } from '../../support/invariant.ts';
import {
  findLostFromCopy,
  findLostFromPolicies,
  holdsWrite,
  isSeenBy,
  latestOf,
} from '../support/record-order.ts';
import { findEligibleHosts } from '../support/replica-counts.ts';
import { nameOf, applicablePolicies } from '../../support/pod-policies.ts';
import { countCountedHosts } from '../support/removed-hosts.ts';
import { DRIFT_US, KEPT } from '../../support/constants.ts';
import { wasDemoted } from '../../trust/attested-trust.ts';
import { knownHostsOn, isLeaving, knowsGone, viewOf } from '../../support/host-views.ts';
import { PerBoot } from '../../support/per-boot.ts';
import { countedSinceUs } from '../../fault-model/clock-jumps.ts';
import { copyOn, podHostsOf, policiesOn, chunksOf, isSameDot } from '../../support/stored-data.ts';
import { mayBeExpired } from '../../fault-model/replicas.ts';

/** Marks a withdrawal of all consents, which is identified by its time. Other withdrawals are identified by their target. */
const EVERYTHING = 'everything';
/** Messages are forgotten after this time, when no reply can come any more. */
const FORGOTTEN_US = 120_000_000;

/** Data that a host received and must have on disk when it acknowledges. */
interface Received {
  readonly atUs: number;
  /** When any host first received the same request. A retry continues from that time. */
  readonly sinceUs: number;
  readonly copy: PodCopy | null;
  readonly policies: PodMetadata | null;
}

/** A host stores data before it acknowledges it (R6.1-3, R6.1-6). */
export class PodAcknowledgementsCheck extends Guarantee {
  readonly name = 'pods-confirmed';
  readonly holds = ALWAYS;
  override readonly subject = 'pods';
  readonly promise =
    'a pod host acknowledges only what is on its disk, and tells an owner that a write is safe or a change is in force only once other hosts have stored it too';
  readonly watches = {
    handled: [
      kinds.POD_COPY,
      kinds.POD_OFFER,
      kinds.POD_KEY_COPY,
      kinds.POD_METADATA,
      kinds.POD_CONSENT,
      kinds.POD_RULE,
      kinds.STORED,
      kinds.KEYS_DESTROYED,
      kinds.KEYS_VERIFIED,
    ],
    sent: [
      kinds.POD_OFFER,
      kinds.POD_COPY,
      kinds.POD_KEPT,
      kinds.POD_METADATA_STORED,
      kinds.POD_WRITTEN,
      kinds.POD_RULED,
      kinds.POD_CONSENTED,
      kinds.STORE,
      kinds.DESTROY_KEYS,
      kinds.VERIFY_KEYS,
    ],
    ticks: true,
  } as const;
  /** The sender's full replica, keyed by the body of an offer or a partial copy. */
  private readonly offered = new WeakMap<object, PodCopy>();
  /** Keyed by receiver and request, oldest first. */
  private readonly received = new Map<string, Received>();
  /** When a pod host first received each policy or consent change. */
  private readonly sent = new Map<string, number>();
  /** Versions by write request. Each host that accepts a write creates its own version. */
  private readonly versions = new Map<string, Version[]>();
  /** The pod of each unanswered request to a device, by request number. `before` is the replica that a write replaces. */
  private readonly pending = new PerBoot(
    () => new Map<number, { pod: string; before?: PodCopy | null; keys?: readonly number[] }>(),
  );

  override onHandled(world: World, envelope: Handled<PodAcknowledgementsCheck>): void {
    const { kind, to, body } = envelope;
    if (world.machines[to]?.spec.types.includes('pod-host') !== true) return;
    if (kind === kinds.STORED || kind === kinds.KEYS_DESTROYED || kind === kinds.KEYS_VERIFIED) {
      this.pending.of(world.machines[to]).delete(envelope.n);
      return;
    }
    const key = receivedKeyOf(to, envelope);
    // Boot numbers restart after a disk wipe, so a key may recur. The latest message counts.
    this.received.delete(key);
    let copy: PodCopy | null = null;
    let policies: PodMetadata | null = null;
    // If the receiver's disk may lose data, its acknowledgement covers only the part of the replica that was sent.
    if (kind === kinds.POD_COPY)
      copy = (wasRolledBack(world.machines[to]) ? undefined : this.offered.get(body)) ?? {
        ...body.copy,
        versions: versionsIn(body),
      };
    else if (kind === kinds.POD_OFFER) copy = this.offered.get(body) ?? null;
    else if (kind === kinds.POD_METADATA) policies = body.metadata;
    else if (kind === kinds.POD_CONSENT)
      policies = { pod: '', policy: null, deletion: null, consentLog: body.submitted } as PodMetadata;
    // A host acknowledges a listing without the versions that the sender cannot supply.
    if (kind === kinds.POD_COPY) copy = withoutDamaged(copy!, body.listing?.damaged ?? []);
    if (copy === null && policies === null && kind !== kinds.POD_RULE) return;
    const changeKey = kind === kinds.POD_RULE || kind === kinds.POD_CONSENT ? changeKeyOf(body) : '';
    const sinceUs = this.sent.get(changeKey) ?? world.nowUs;
    if (changeKey !== '') this.sent.set(changeKey, sinceUs);
    this.received.set(key, { atUs: world.nowUs, sinceUs, copy, policies });
  }

  override onSent(world: World, envelope: Sent<PodAcknowledgementsCheck>): void {
    const { kind, from, to, body } = envelope;
    const machine = world.machines[from];
    if (machine === undefined || !machine.spec.types.includes('pod-host')) return;
    // Record adversaries' writes too, because honest hosts may acknowledge them.
    if (kind === kinds.STORE) this.noteWrites(machine, envelope.n, body);
    if (machine.adversary !== null) return;
    switch (kind) {
      case kinds.DESTROY_KEYS:
        this.pending.of(machine).set(envelope.n, { pod: body.pod });
        return;
      case kinds.VERIFY_KEYS:
        this.pending.of(machine).set(envelope.n, body);
        return;
      case kinds.POD_OFFER:
        this.noteOffer(machine, body, body.pod);
        return;
      case kinds.POD_COPY:
        // A host that lacks only receipts is sent just those, and acknowledges the whole replica.
        this.noteOffer(machine, body, world.podOwners.findPod(body.policy.terms)?.id ?? '');
        return;
      case kinds.POD_KEPT:
        this.checkKept(world, machine, envelope);
        return;
      case kinds.POD_METADATA_STORED:
        this.checkPolicies(world, machine, envelope);
        return;
      case kinds.POD_WRITTEN:
        if (to < world.machines.length) this.checkWritten(world, machine, envelope);
        return;
      case kinds.POD_RULED:
      case kinds.POD_CONSENTED:
        if (to < world.machines.length) this.checkInForce(world, machine, envelope);
    }
  }

  override onTick({ nowUs }: World): void {
    for (const [key, { atUs }] of this.received) {
      if (nowUs - atUs < FORGOTTEN_US) return;
      this.received.delete(key);
    }
  }

  /** A host offers the replica that its disk has confirmed. */
  private noteOffer(machine: Machine, body: object, pod: string): void {
    // A host cannot offer a record that was already corrupt when it booted.
    let copy = machine.disk.unloaded.has(`pod/${pod}`) ? null : copyOn(machine, pod);
    for (const { pod: id, before } of this.pending.of(machine).values())
      if (id === pod && before !== undefined) copy = before;
    if (copy !== null) this.offered.set(body, copy);
  }

  private noteWrites(machine: Machine, n: number, { writes }: kinds.Store): void {
    for (const { key: name, record } of writes) {
      if (!name.startsWith('pod/')) continue;
      const pod = name.slice('pod/'.length);
      this.pending
        .of(machine)
        .set(n, { pod, before: machine.disk.isRotten(name) ? null : copyOn(machine, pod) });
      for (const version of (record?.pod?.copy.versions ?? []) as readonly Version[]) {
        if (version.dot.host !== machine.peer) continue;
        const key = writeKeyOf(version);
        const known = this.versions.get(key);
        // A write that was lost from disk is encrypted again on retry, and may get the same number.
        const isIt = ({ dot, content }: Version): boolean =>
          isSameDot(dot, version.dot) && content.hash === version.content.hash;
        if (known === undefined) this.versions.set(key, [version]);
        else if (!known.some(isIt)) known.push(version);
      }
    }
  }

  private checkKept(world: World, machine: Machine, envelope: Envelope<typeof kinds.POD_KEPT>): void {
    const { pod: id, keeping, keys } = envelope.body;
    const received = this.received.get(receivedKeyOf(machine.peer, envelope));
    const pod = world.podOwners.podOf(id);
    if (pod === undefined) return;
    const { name } = machine.spec;
    this.checked++;
    // Verification erases damaged keys too, and the host learns of that only from the result.
    const mayBeErased = (keyId: number): boolean =>
      [...this.pending.of(machine).values()].some(
        (one) => one.pod === id && one.before === undefined && (one.keys?.includes(keyId) ?? true),
      );
    if (keys.some((keyId) => machine.disk.keys.get(keyId) !== id && !mayBeErased(keyId)))
      this.violate(world, `${nameOf(pod)}: ${name} acknowledges a key that is not on its disk`);
    if (keeping !== KEPT || received === undefined || received.copy === null) return;
    const copy = copyOn(machine, id);
    const lacking = copy === null ? 'all of it' : findLostFromCopy(received.copy, copy);
    if (lacking !== null)
      this.violate(world, `${nameOf(pod)}: ${name} acknowledges a replica, but its disk lacks ${lacking}`);
  }

  private checkPolicies(
    world: World,
    machine: Machine,
    envelope: Envelope<typeof kinds.POD_METADATA_STORED>,
  ): void {
    const { pod: id, isDeleted, version } = envelope.body;
    const received = this.received.get(receivedKeyOf(machine.peer, envelope))?.policies ?? null;
    const pod = world.podOwners.podOf(id);
    if (pod === undefined) return;
    this.checked++;
    const { name } = machine.spec;
    const kept = policiesOn(machine, id);
    const { wallUs } = world.stepper.clockOf(machine);
    const unknown =
      kept === null || received === null ? null : findLostFromPolicies(world, received, kept, wallUs);
    const lacking = kept === null ? 'all of it' : unknown;
    if (lacking !== null)
      this.violate(world, `${nameOf(pod)}: ${name} acknowledges metadata, but its disk lacks ${lacking}`);
    if (!isDeleted && version > (kept?.policy?.terms.version ?? 0))
      this.violate(world, `${nameOf(pod)}: ${name} confirms a policy that is not on its disk`);
    if (isDeleted && (kept === null || kept.deletion === null || hasRemains(machine, id)))
      this.violate(world, `${nameOf(pod)}: ${name} confirms its deletion while data remains on its disk`);
  }

  private checkWritten(world: World, machine: Machine, envelope: Envelope<typeof kinds.POD_WRITTEN>): void {
    const request = world.podOwners.requestOf(envelope);
    const versions = this.versions.get(keyOf(envelope));
    if (request === null || request.act !== 'write') return;
    const { pod } = request;
    const { isFragile, primary, isSuperseded } = envelope.body;
    if (primary !== machine.peer) return;
    this.checked++;
    const { name } = machine.spec;
    if (versions === undefined) {
      this.violate(world, `${nameOf(pod)}: ${name} acknowledges a write that it has not made`);
      return;
    }
    const hosts = podHostsOf(world, machine.cluster);
    const holders = hosts.filter((host) => versions.some((version) => holdsWrite(host, pod.id, version)));
    // If another host has already acknowledged the write, this acknowledgement adds nothing.
    if (!holders.includes(machine) && request.code !== OK)
      this.violate(world, `${nameOf(pod)}: ${name} acknowledges a write that is not on its disk`);
    // During a write, the disk may be ahead of the host's state.
    const isStoring = [...this.pending.of(machine).values()].some((one) => one.pod === pod.id);
    const isCurrent = latestOf(copyOn(machine, pod.id)?.versions ?? []).some(
      (own) => writeKeyOf(own) === keyOf(envelope),
    );
    if (holders.includes(machine) && !isStoring && !isCurrent && isSuperseded !== true)
      this.violate(
        world,
        `${nameOf(pod)}: ${name} acknowledges a write without saying that it is superseded`,
      );
    const others = hosts.filter((host) => host !== machine);
    // A leaving host hands off its replicas at once, and this host learns of that only with its next lease.
    const isGoneUnnoticed = (host: Machine): boolean =>
      isLeaving(host) &&
      viewOf(machine, host.peer).reply?.isLeaving === false &&
      !knowsGone(machine, host.peer);
    const mayHaveHad = (host: Machine): boolean =>
      holders.includes(host) ||
      (host !== machine && (hasUnnoticedLoss(world, [host]) || isGoneUnnoticed(host)));
    // An overwritten version no longer needs to be durable, even if its successor is still being written.
    const isOverwritten = ({ dot }: Version): boolean =>
      pod.requests.some(
        (one) => one.act === 'write' && isSeenBy(expectBody(one, kinds.POD_WRITE).context, dot),
      );
    const isLast = copyOn(machine, pod.id)?.versions.some((own) =>
      versions.some(({ dot }) => isSameDot(own.dot, dot)),
    );
    if (
      isLast === true &&
      !isFragile &&
      hosts.filter((host) => isDurableAt(world, pod, host) && mayHaveHad(host)).length < 2 &&
      pod.deletedUs === Infinity &&
      !mayBeExpired(world, pod) &&
      !versions.some(isOverwritten)
    )
      this.violate(
        world,
        `${nameOf(pod)}: ${name} reports a write as safe with fewer than two durable replicas`,
      );
    const able =
      isFragile && parameterRangesOf(world)[0].podCopies > 1
        ? findEligibleHosts(world, machine, pod, others).find((host) => !wasDemoted(world, host))
        : undefined;
    if (able !== undefined)
      this.violate(
        world,
        `${nameOf(pod)}: ${name} reports a write as fragile although ${able.spec.name} could store it`,
      );
  }

  /** Checks that a policy or consent change is confirmed only once a majority of pod hosts know it. */
  private checkInForce(
    world: World,
    machine: Machine,
    envelope: Envelope<typeof kinds.POD_RULED | typeof kinds.POD_CONSENTED>,
  ): void {
    const { pod: id } = envelope.body;
    const pod = world.podOwners.podOf(id);
    const hosts = podHostsOf(world, machine.cluster);
    const asked = this.received.get(receivedKeyOf(machine.peer, envelope));
    const received = asked?.policies ?? null;
    // A query that changes nothing confirms nothing.
    if (envelope.kind === kinds.POD_CONSENTED && (received === null || saysNothing(received))) return;
    if (pod === undefined || hasUnnoticedLoss(world, hosts)) return;
    this.checked++;
    const { wallUs } = world.stepper.clockOf(machine);
    const knows = (host: Machine): boolean => {
      const kept = policiesOn(host, id);
      if (kept === null || kept.deletion !== null) return kept !== null;
      if (envelope.kind === kinds.POD_RULED)
        return (kept.policy?.terms.version ?? 0) >= envelope.body.version;
      return received === null || findLostFromPolicies(world, received, kept, wallUs) === null;
    };
    const knownHosts = knownHostsOn(machine);
    if (envelope.kind === kinds.POD_RULED) {
      const { missing } = envelope.body;
      const uninformed = hosts.find(
        (host) =>
          knownHosts.includes(host.peer) &&
          missing?.includes(host.peer) !== true &&
          !knows(host) &&
          !knowsGone(machine, host.peer),
      );
      if (uninformed !== undefined)
        this.violate(
          world,
          `${nameOf(pod)}: ${machine.spec.name} does not report that ${uninformed.spec.name} has yet to confirm a policy`,
        );
    }
    const knowing = hosts.filter(knows);
    if (knowing.length === 0 || knowing.length * 2 < countCountedHosts(knowing))
      this.violate(
        world,
        `${nameOf(pod)}: ${machine.spec.name} confirms a change that too few pod hosts know`,
      );
    const [{ podLeaseUs }] = parameterRangesOf(world);
    const unaware = hosts.find(
      (host) => knownHosts.includes(host.peer) && host.adversary === null && !knows(host),
    );
    if (
      asked !== undefined &&
      unaware !== undefined &&
      countedSinceUs(world, machine, asked.sinceUs) < podLeaseUs - DRIFT_US
    )
      this.violate(
        world,
        `${nameOf(pod)}: ${machine.spec.name} confirms a change after ${world.nowUs - asked.sinceUs} µs, while ${unaware.spec.name} lacks it and may still have a lease`,
      );
  }
}

/** Returns true if a replica on this host counts as durable (R6.1-6). Adversaries count, since regions cannot be verified. */
function isDurableAt(world: World, pod: OwnedPod, { spec, adversary }: Machine): boolean {
  return applicablePolicies(world, pod).some(({ document }) => {
    const { crossBorderAllowed, requiredRegion } = document.terms.policy;
    return (
      adversary !== null ||
      !crossBorderAllowed ||
      requiredRegion === null ||
      isCovered(spec.region, [requiredRegion])
    );
  });
}

/** Returns a key for a policy or consent change that is the same across retries and hosts. */
function changeKeyOf(body: PodRule | PodConsent): string {
  if ('policy' in body) {
    const { owner, number, version } = body.policy.terms;
    return `${owner} ${number} ${version}`;
  }
  const { owner, number, submitted: received } = body;
  const words = [
    ...received.matters.map(({ proposal, understood, decided }) => [
      proposal.signature,
      understood?.version,
      decided?.version,
    ]),
    ...received.patterns.map(({ authorised }) => authorised),
    ...received.withdrawals.map(({ target, wallUs }) => (target === EVERYTHING ? wallUs : target)),
  ];
  return JSON.stringify([owner, number, received.all?.wallUs, words]);
}

function withoutDamaged(copy: PodCopy, damaged: readonly string[]): PodCopy {
  const isIntact = (version: Version): boolean =>
    chunksOf(version).every(({ hash }) => !damaged.includes(hash));
  return { ...copy, versions: copy.versions.filter(isIntact) };
}

function saysNothing({ consentLog: { matters, patterns, withdrawals, all } }: PodMetadata): boolean {
  return matters.length + patterns.length + withdrawals.length === 0 && all === null;
}

function hasRemains({ disk }: Machine, id: string): boolean {
  return (
    disk.records.has(`pod/${id}`) ||
    disk.records.has(`pod-staged/${id}`) ||
    [...disk.keys.values()].includes(id)
  );
}

function writeKeyOf({ writer, writerBoot, n }: Version): string {
  return keyOf({ origin: writer, originBoot: writerBoot, n });
}

function receivedKeyOf(to: number, envelope: Envelope): string {
  return `${to} ${keyOf(envelope)}`;
}
