import type { Envelope } from '../../../../core/kernel/envelope.ts';
import {
  POD_CONSENT,
  POD_CONSENTED,
  POD_COPY,
  POD_KEPT,
  POD_KEY_COPY,
  POD_LAW,
  POD_LAW_KEPT,
  POD_OFFER,
  POD_RULE,
  POD_RULED,
  POD_WRITTEN,
  STORE,
  type Store,
} from '../../../../core/schema/kinds.ts';
import type {
  PodConsent,
  PodCopied,
  PodCopy,
  PodKept,
  PodMetadata,
  PodMetadataKept,
  PodMetadataTold,
  PodOffer,
  PodRule,
  PodRuled,
  PodWritten,
} from '../../../../core/schema/pod-records.ts';
import type { Version } from '../../../../core/schema/pod-version.ts';
import type { Machine } from '../../../world/machine.ts';
import type { OwnedPod } from '../../../people/owned-pod.ts';
import type { World } from '../../../world/world.ts';
import { isAlive, LEFT, ownPeerOf } from '../../support/node-conditions.ts';
import { keyOf } from '../access/consent.ts';
import { Invariant, isCovered, mayRegress, OK } from '../../invariant.ts';
import {
  copyOn,
  findLostFromCopy,
  findLostFromPolicies,
  holdsWrite,
  isHarmedLately,
  isSameDot,
  podHostsOf,
  policiesOn,
} from './record-order.ts';
import { findAble } from './replica-counts.ts';
import { nameOf, standing } from '../policy/data-residency.ts';
import { mayBeOver } from '../policy/retention-period.ts';

const KEPT = 0;
/** What is withdrawn with everything else goes by its time, all other things by their name. */
const EVERYTHING = 'everything';
/** What was told so long ago nobody answers any more. */
const FORGOTTEN_US = 120_000_000;

/** Steady clocks may differ by so much over a lease. */
const DRIFT_US = 10_000;

/** What a host was told, and has to have on disk when it says that it keeps it. */
interface Told {
  readonly atUs: number;
  /** When any host was first told the same: who asks again goes on from there. */
  readonly sinceUs: number;
  readonly copy: PodCopy | null;
  readonly policies: PodMetadata | null;
}

/** R6.1-3, R6.1-6: storage comes before the word for it. */
export class PodsConfirmed extends Invariant {
  readonly name = 'pods-confirmed';
  readonly tier = 'guarantee';
  override readonly subject = 'pods';
  readonly promise =
    'what a pod host confirms is on its disk, and what an owner is told to be safe or in force is on those of others, too';
  readonly watches = {
    handled: [POD_COPY, POD_OFFER, POD_KEY_COPY, POD_LAW, POD_CONSENT, POD_RULE],
    sent: [POD_OFFER, POD_COPY, POD_KEPT, POD_LAW_KEPT, POD_WRITTEN, POD_RULED, POD_CONSENTED, STORE],
    ticks: true,
  } as const;
  /** By the body of an offer, or of a copy of which only a part goes along: what its sender had. */
  private readonly offered = new WeakMap<object, PodCopy>();
  /** By who was told it, and under which number, in their order. */
  private readonly told = new Map<string, Told>();
  /** By what owners and others say of policies and consent: when a pod host first heard it. */
  private readonly said = new Map<string, number>();
  /** By the request that wrote them: each host that takes a write makes a version of its own. */
  private readonly versions = new Map<string, Version[]>();

  override onHandled(world: World, envelope: Envelope): void {
    const { kind, to, body } = envelope;
    if (world.machines[to]?.spec.types.includes('pod-host') !== true) return;
    const key = toldKeyOf(to, envelope);
    // A wiped disk counts its boots anew: what is told under one number may be told again, and the last counts.
    this.told.delete(key);
    let copy: PodCopy | null = null;
    let policies: PodMetadata | null = null;
    // Where a disk loses what it had, what went along is all that its host can surely say to have.
    if (kind === POD_COPY)
      copy =
        (mayRegress(world, world.machines[to].spec.name) ? undefined : this.offered.get(body as object)) ??
        (body as PodCopied).copy;
    else if (kind === POD_OFFER) copy = this.offered.get(body as object) ?? null;
    else if (kind === POD_LAW) policies = (body as PodMetadataTold).law;
    else if (kind === POD_CONSENT)
      policies = { pod: '', policy: null, deletion: null, book: (body as PodConsent).told } as PodMetadata;
    if (copy === null && policies === null && kind !== POD_RULE) return;
    const said = kind === POD_RULE || kind === POD_CONSENT ? wordsIn(body as PodRule | PodConsent) : '';
    const sinceUs = this.said.get(said) ?? world.nowUs;
    if (said !== '') this.said.set(said, sinceUs);
    this.told.set(key, { atUs: world.nowUs, sinceUs, copy, policies });
  }

  override onSent(world: World, envelope: Envelope): void {
    const { kind, from, to, body } = envelope;
    const machine = world.machines[from];
    if (machine === undefined || !machine.spec.types.includes('pod-host')) return;
    // What an adversary has taken others may acknowledge.
    if (kind === STORE) this.noteWrites(machine, body as Store);
    if (machine.adversary !== null) return;
    switch (kind) {
      case POD_OFFER: {
        const { pod } = body as PodOffer;
        const copy = copyOn(machine, pod);
        // While a STORE is under way the disk may be ahead of what is told.
        if (copy !== null && machine.node.pods?.entries.get(pod)?.storing === 0)
          this.offered.set(body as object, copy);
        return;
      }
      case POD_COPY: {
        // Who has all but the records of uses is sent these alone, and confirms the whole.
        const { policy, revision } = body as PodCopied;
        const entry = machine.node.pods?.entries.get(world.podOwners.findPod(policy.terms)?.id ?? '');
        const copy = entry?.revision === revision && machine.wire === null ? entry.copy : null;
        if (copy !== null) this.offered.set(body as object, copy);
        return;
      }
      case POD_KEPT:
        this.judgeKept(world, machine, envelope);
        return;
      case POD_LAW_KEPT:
        this.judgePolicies(world, machine, envelope);
        return;
      case POD_WRITTEN:
        if (to < world.machines.length) this.judgeWritten(world, machine, envelope);
        return;
      case POD_RULED:
      case POD_CONSENTED:
        if (to < world.machines.length) this.judgeInForce(world, machine, envelope);
    }
  }

  override onTick({ nowUs }: World): void {
    for (const [key, { atUs }] of this.told) {
      if (nowUs - atUs < FORGOTTEN_US) return;
      this.told.delete(key);
    }
  }

  private noteWrites({ peer }: Machine, { writes }: Store): void {
    for (const { record } of writes) {
      for (const version of (record?.pod?.copy.versions ?? []) as readonly Version[]) {
        if (version.dot.host !== peer) continue;
        const key = writeKeyOf(version);
        const known = this.versions.get(key);
        // What a disk has lost is sealed anew when its owner asks again, and may get the same number.
        const isIt = ({ dot, content }: Version): boolean =>
          isSameDot(dot, version.dot) && content.hash === version.content.hash;
        if (known === undefined) this.versions.set(key, [version]);
        else if (!known.some(isIt)) known.push(version);
      }
    }
  }

  private judgeKept(world: World, machine: Machine, envelope: Envelope): void {
    const { pod: id, keeping, keys } = envelope.body as PodKept;
    const told = this.told.get(toldKeyOf(machine.peer, envelope));
    const pod = world.podOwners.podOf(id);
    if (pod === undefined) return;
    const { name } = machine.spec;
    this.checked++;
    const isDestroying = (machine.node.pods?.entries.get(id)?.destroying ?? 0) !== 0;
    if (!isDestroying && keys.some((keyId) => machine.platter.keys.get(keyId) !== id))
      this.violate(world, `${nameOf(pod)}: ${name} says that it has a key which is not on its disk`);
    if (keeping !== KEPT || told === undefined || told.copy === null) return;
    const copy = copyOn(machine, id);
    const lacking = copy === null ? 'anything of it' : findLostFromCopy(told.copy, copy);
    if (lacking !== null)
      this.violate(
        world,
        `${nameOf(pod)}: ${name} says that it keeps a copy, and has not ${lacking} on its disk`,
      );
  }

  private judgePolicies(world: World, machine: Machine, envelope: Envelope): void {
    const { pod: id, isDeleted, version } = envelope.body as PodMetadataKept;
    const told = this.told.get(toldKeyOf(machine.peer, envelope))?.policies ?? null;
    const pod = world.podOwners.podOf(id);
    if (pod === undefined) return;
    this.checked++;
    const { name } = machine.spec;
    const kept = policiesOn(machine, id);
    const { wallUs } = world.stepper.clockOf(machine);
    const unknown = kept === null || told === null ? null : findLostFromPolicies(told, kept, wallUs);
    const lacking = kept === null ? 'anything of it' : unknown;
    if (lacking !== null)
      this.violate(
        world,
        `${nameOf(pod)}: ${name} confirms what its owner has said, and has not ${lacking} on its disk`,
      );
    if (!isDeleted && version > (kept?.policy?.terms.version ?? 0))
      this.violate(world, `${nameOf(pod)}: ${name} confirms a policy that is not on its disk`);
    if (isDeleted && (kept === null || kept.deletion === null || hasRemains(machine, id)))
      this.violate(
        world,
        `${nameOf(pod)}: ${name} confirms its deletion, and something of it is on its disk`,
      );
  }

  private judgeWritten(world: World, machine: Machine, envelope: Envelope): void {
    const request = world.podOwners.requestOf(envelope);
    const versions = this.versions.get(keyOf(envelope));
    if (request === null || request.act !== 'write') return;
    const { pod } = request;
    const { isFragile, primary } = envelope.body as PodWritten;
    if (primary !== machine.peer) return;
    this.checked++;
    const { name } = machine.spec;
    if (versions === undefined) {
      this.violate(world, `${nameOf(pod)}: ${name} acknowledges a write that it has not made`);
      return;
    }
    const hosts = podHostsOf(world, machine.cluster);
    const holders = hosts.filter((host) => versions.some((version) => holdsWrite(host, pod.id, version)));
    // Whom another host has told before is told nothing new.
    if (!holders.includes(machine) && request.code !== OK)
      this.violate(world, `${nameOf(pod)}: ${name} acknowledges a write that is not on its disk`);
    const others = hosts.filter((host) => host !== machine);
    // One that leaves hands its copies on at once, and this host hears of that with its next lease.
    const isGoneUnheard = (host: Machine): boolean =>
      (host.node.affiliation?.leaving ?? null) !== null &&
      isAlive(world, machine, host.peer) &&
      machine.node.pods?.peerHosts.get(ownPeerOf(world, machine, host.peer))?.isLeaving === false;
    const mayHaveHad = (host: Machine): boolean =>
      holders.includes(host) || (host !== machine && (isHarmedLately(world, [host]) || isGoneUnheard(host)));
    // What its owner has written after it is to be safe, and no more what it has replaced.
    // That may still be on its way to the disk.
    const own = (machine.node.pods?.entries.get(pod.id)?.wanted ?? copyOn(machine, pod.id))?.versions ?? [];
    const isLast = own.some(({ dot }) => versions.some((version) => isSameDot(version.dot, dot)));
    if (
      isLast &&
      !isFragile &&
      hosts.filter((host) => isDurableAt(world, pod, host) && mayHaveHad(host)).length < 2 &&
      pod.deletedUs === Infinity &&
      !mayBeOver(world, pod)
    )
      this.violate(
        world,
        `${nameOf(pod)}: ${name} says that a write is safe, and it is on one disk that counts`,
      );
    const able = isFragile
      ? findAble(world, machine, pod, others).find((host) => isAlive(world, machine, host.peer))
      : undefined;
    if (able !== undefined)
      this.violate(
        world,
        `${nameOf(pod)}: ${name} says that nobody else can have a write, and ${able.spec.name} is there`,
      );
  }

  /** A policy, or what was said of consent: most pod hosts know it, or nobody is told that it is in force. */
  private judgeInForce(world: World, machine: Machine, envelope: Envelope): void {
    const { pod: id } = envelope.body as PodRuled;
    const pod = world.podOwners.podOf(id);
    const hosts = podHostsOf(world, machine.cluster);
    const asked = this.told.get(toldKeyOf(machine.peer, envelope));
    const told = asked?.policies ?? null;
    // Whoever only asks how it stands is not told that anything is in force.
    if (envelope.kind === POD_CONSENTED && (told === null || saysNothing(told))) return;
    if (pod === undefined || isHarmedLately(world, hosts)) return;
    this.checked++;
    const { wallUs } = world.stepper.clockOf(machine);
    const knows = (host: Machine): boolean => {
      const kept = policiesOn(host, id);
      if (kept === null || kept.deletion !== null) return kept !== null;
      if (envelope.kind === POD_RULED)
        return (kept.policy?.terms.version ?? 0) >= (envelope.body as PodRuled).version;
      return told === null || findLostFromPolicies(told, kept, wallUs) === null;
    };
    const circle = machine.platter.records.get('pods')?.circle?.hosts ?? [];
    if (envelope.kind === POD_RULED) {
      const { missing } = envelope.body as PodRuled;
      const table = machine.node.membership?.table;
      const hasLeft = (host: Machine): boolean =>
        table?.stateAt(table.find(ownPeerOf(world, machine, host.peer))) === LEFT;
      const untold = hosts.find(
        (host) =>
          circle.includes(host.peer) &&
          missing?.includes(host.peer) !== true &&
          !knows(host) &&
          !hasLeft(host),
      );
      if (untold !== undefined)
        this.violate(
          world,
          `${nameOf(pod)}: ${machine.spec.name} does not say that ${untold.spec.name} has yet to confirm a policy`,
        );
    }
    if (hosts.filter(knows).length * 2 < circle.length)
      this.violate(
        world,
        `${nameOf(pod)}: ${machine.spec.name} says that something is in force, and few pod hosts know it`,
      );
    const { podLeaseUs } = machine.node.config.parameters;
    const unaware = hosts.find(
      (host) => circle.includes(host.peer) && host.adversary === null && !knows(host),
    );
    if (asked !== undefined && unaware !== undefined && world.nowUs - asked.sinceUs < podLeaseUs - DRIFT_US)
      this.violate(
        world,
        `${nameOf(pod)}: ${machine.spec.name} says that something is in force ${world.nowUs - asked.sinceUs} µs after it was said, and ${unaware.spec.name}, which has not heard of it, may have a lease for longer`,
      );
  }
}

/** R6.1-6: whether a copy there counts for its owner, by one of the policies that may be acted on; where an adversary lies others cannot know. */
function isDurableAt(world: World, pod: OwnedPod, { spec, adversary }: Machine): boolean {
  return standing(world, pod).some(({ document }) => {
    const { crossBorderAllowed, requiredRegion } = document.terms.policy;
    return (
      adversary !== null ||
      !crossBorderAllowed ||
      requiredRegion === null ||
      isCovered(spec.region, [requiredRegion])
    );
  });
}

/** What somebody says of a pod, whenever and to whomever it is said again. */
function wordsIn(body: PodRule | PodConsent): string {
  if ('policy' in body) {
    const { owner, number, version } = body.policy.terms;
    return `${owner} ${number} ${version}`;
  }
  const { owner, number, told } = body;
  const words = [
    ...told.matters.map(({ proposal, understood, decided }) => [
      proposal.signature,
      understood?.version,
      decided?.version,
    ]),
    ...told.patterns.map(({ authorised }) => authorised),
    ...told.withdrawals.map(({ target, wallUs }) => (target === EVERYTHING ? wallUs : target)),
  ];
  return JSON.stringify([owner, number, told.all?.wallUs, words]);
}

function saysNothing({ book: { matters, patterns, withdrawals, all } }: PodMetadata): boolean {
  return matters.length + patterns.length + withdrawals.length === 0 && all === null;
}

function hasRemains({ platter }: Machine, id: string): boolean {
  return platter.records.has(`pod/${id}`) || [...platter.keys.values()].includes(id);
}

function writeKeyOf({ writer, writerBoot, n }: Version): string {
  return keyOf({ origin: writer, originBoot: writerBoot, n });
}

function toldKeyOf(to: number, envelope: Envelope): string {
  return `${to} ${keyOf(envelope)}`;
}
