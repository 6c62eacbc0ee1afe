import { Digest } from '../../../core/kernel/digest.ts';
import type { Peer } from '../../../core/kernel/peers.ts';
import type { Envelope } from '../../../core/kernel/envelope.ts';
import * as kinds from '../../../core/schema/kinds.ts';
import { READING_USE } from '../../../core/schema/consent-documents.ts';
import { podIdOf } from '../../../core/schema/pod-documents.ts';
import type { DataLocationPolicy } from '../../../core/schema/location-policy.ts';
import { acknowledgeReceipts } from '../../../core/pods/base/receipts.ts';
import type { PodFound } from '../../../core/schema/pod-records.ts';
import type { Version } from '../../../core/schema/pod-version.ts';
import {
  CONSENT_REQUIRED,
  OK,
  OVERLOADED,
  UNKNOWN_OUTCOME,
  type ErrorCode,
} from '../../../core/schema/outcomes.ts';
import { WALL_EPOCH_US } from '../../base/clocks.ts';
import { findShortfall } from '../base/replies.ts';
import type { ConsentFlow } from '../consent/consent-flow.ts';
import { CONSENT_FLOW_BOOT } from '../consent/consent-requests.ts';
import { EXPONENTIAL_PPM } from '../../engine/exponential.ts';
import {
  goalOf,
  createPod,
  createPodRequest,
  type OwnedPod,
  type PodAction,
  type PodRequest,
} from './owned-pod.ts';
import {
  ALWAYS_CONSENT,
  bodyOf,
  chooseAction,
  CONSENT_US,
  KIND_OF_ACTION,
  signPolicy,
  nextPolicyStep,
  POD_TIMEOUT_US,
  fillWrite,
  firstGatewayOf,
} from './pod-actions.ts';
import { CALLS, CHUNK_BOOT, receiveReply, retryCall, RETRY_US, sendCall, startCalls } from './pod-calls.ts';
import { drawAbandonment, isWrittenAgain, hasConcurrentWrite, usesSecondDevice } from './pod-sampling.ts';
import { namePod } from './pod-names.ts';
import type { ResolvedConsent, ResolvedPods } from '../../scenario/pods/resolved-pods.ts';
import { drawKeyed, keyOfName, valueAtQuantile } from '../../engine/seeds.ts';
import type { Population } from '../population.ts';
import type { World } from '../../world/world.ts';
import { sendForgedChange } from './intruders.ts';

/** The delay before following up on an unfinished operation. */
const FOLLOW_UP_US = 5_000_000;
const MAX_JITTER_US = 1_000_000;
const NEXT_STEP_US = 100_000;
/** An owner acknowledges the access receipts once this many have accumulated. */
const MANY_USES = 64;

/** Salts for an operation's random samples. */
const GAP = 1;
const WHICH = 2;
const WHAT = 3;

/**
 * Simulates pod owners who write, read, change policies and delete, one operation per pod at a time. Arrivals depend
 * only on the seed. Even schedule slots start a group's next operation, and odd ones poll a request.
 */
export class PodOwners implements Population {
  readonly pods: OwnedPod[] = [];
  readonly requests: PodRequest[] = [];
  open = 0;
  onEnded: ((request: PodRequest) => void) | null = null;
  readonly firstPeer: Peer;
  /** The offset of the requests' numbers. */
  readonly offset: number;
  private readonly world: World;
  private readonly groups: readonly Group[];
  private readonly byPerson = new Map<Peer, { readonly group: number; readonly requests: PodRequest[] }>();
  private readonly byId = new Map<string, OwnedPod>();

  constructor(world: World) {
    this.world = world;
    this.firstPeer = world.identities.names.length;
    this.offset = world.members.offsetOf('pods');
    this.groups = (world.scenario.pods ?? []).map((pods, i) => {
      const cluster = world.scenario.clusters.findIndex(({ name }) => name === pods.cluster);
      const owners = Array.from({ length: pods.people }, (_, k) =>
        world.members.enlist('pods', cluster, `pod owner ${k} of ${pods.cluster}, pods ${i}`),
      );
      for (const owner of owners) this.byPerson.set(owner, { group: i, requests: [] });
      const region = world.regionOf(world.scenario.clusters[cluster].region);
      const root = drawKeyed(world.roots.users, keyOfName(`pods of ${pods.cluster}`), i);
      const group: Group = {
        pods,
        owners,
        cluster,
        region,
        root,
        first: this.pods.length,
        acts: 0,
      };
      for (const owner of owners) for (let k = 0; k < pods.each; k++) this.addPod(i, owner, k + 1, pods);
      return group;
    });
  }

  start(): void {
    this.groups.forEach((group, i) => {
      if (this.world.owns(group)) this.scheduleNext(group, i, group.pods.fromUs);
    });
  }

  regionOf(person: Peer): number {
    return this.groups[this.byPerson.get(person)!.group].region;
  }

  in(cluster: number): Peer[] {
    return this.groups.flatMap((group) => (group.cluster === cluster ? group.owners : []));
  }

  clusterOf(person: Peer): number {
    return this.groups[this.byPerson.get(person)!.group].cluster;
  }

  /** Returns the request that a message belongs to. The calls of a transfer belong to their read or write. */
  requestOf({ origin, originBoot, n }: Pick<Envelope, 'origin' | 'originBoot' | 'n'>): PodRequest | null {
    if (originBoot === CONSENT_FLOW_BOOT) return null;
    const number = originBoot === CHUNK_BOOT ? Math.floor(n / CALLS) : n - this.offset;
    return this.byPerson.get(origin)?.requests[number - 1] ?? null;
  }

  /** Returns true for the messages that move one chunk of an upload or download. */
  isChunkCall({ origin, originBoot }: Envelope): boolean {
    return originBoot === CHUNK_BOOT && this.byPerson.has(origin);
  }

  writeOf({ writer: origin, writerBoot: originBoot, n }: Version): PodRequest | null {
    return this.requestOf({ origin, originBoot, n });
  }

  consentOf({ group }: OwnedPod): ResolvedConsent {
    return this.groups[group].pods.consent ?? ALWAYS_CONSENT;
  }

  /** Returns the wall clock of the signing device. Owners alternate between two devices, one of which runs ahead. */
  deviceWallUs({ group }: OwnedPod, signing: number): number {
    const aheadUs = signing % 2 === 1 ? (this.groups[group].pods.clockAheadUs ?? 0) : 0;
    return WALL_EPOCH_US + this.world.nowUs + aheadUs;
  }

  /** Returns the owner's delegate: another owner in the same group, but not the proposer. */
  delegateOf({ owner, group }: OwnedPod, proposer: Peer): Peer {
    const { owners } = this.groups[group];
    const at = owners.indexOf(owner);
    const others = [...owners.slice(at + 1), ...owners.slice(0, at)];
    return others.findLast((one) => one !== proposer) ?? owner;
  }

  /** Returns the person who reads this pod: the next owner in its group. */
  visitorOf({ owner, group }: OwnedPod): Peer {
    const { owners } = this.groups[group];
    return owners[(owners.indexOf(owner) + 1) % owners.length];
  }

  /** Returns true if the pod is in this cluster and has been written successfully. */
  isFilled({ owner, requests }: OwnedPod, cluster: number): boolean {
    return (
      this.clusterOf(owner) === cluster && requests.some(({ act, code }) => act === 'write' && code === OK)
    );
  }

  podOf(id: string): OwnedPod | undefined {
    return this.byId.get(id);
  }

  findPod({ owner, number }: Pick<OwnedPod, 'owner' | 'number'>): OwnedPod | undefined {
    return this.pods.find((pod) => pod.owner === owner && pod.number === number);
  }

  act(slot: number): void {
    if ((slot & 1) === 0) this.begin(slot >> 1);
    else this.look(this.requests[slot >> 1]);
  }

  receive(envelope: Envelope): void {
    if (envelope.originBoot === CONSENT_FLOW_BOOT) {
      this.world.consentFlows.receive(envelope);
      return;
    }
    const request = this.requestOf(envelope);
    if (request === null || request.endedUs > 0 || envelope.to !== request.person) return;
    const code = receiveReply(this.world, request, envelope);
    if (code === null) return;
    if (code === OK) request.reason = findShortfall(envelope);
    else if (envelope.kind === kinds.REFUSED && envelope.body.code === code)
      request.reason = envelope.body.detail;
    this.end(request, code);
    if (envelope.kind !== kinds.POD_FOUND) return;
    const { copy } = request.transfer?.reply ?? envelope.body;
    if (copy.receipts.length >= MANY_USES) this.keepLog(request.pod, copy);
  }

  /** Stores and acknowledges the receipts, before hosts reach their limit and refuse further accesses. */
  private keepLog(pod: OwnedPod, { receipts, taken }: PodFound['copy']): void {
    pod.log.push(...receipts);
    pod.taken = acknowledgeReceipts(this.world.identities, taken, receipts);
    this.ask(pod, 'log', pod.owner, true);
  }

  /** Makes the next retry use another gateway. */
  onConnectionRefused(envelope: Envelope): void {
    if (envelope.originBoot === CONSENT_FLOW_BOOT) this.world.consentFlows.onConnectionRefused(envelope);
    const request = this.requestOf(envelope);
    if (request !== null) request.gateway++;
  }

  private addPod(group: number, owner: Peer, number: number, pods: ResolvedPods): void {
    const { cluster, policies, homeRegion, ageUs } = pods;
    const index = this.pods.length;
    const id = podIdOf(this.world.identities, owner, number);
    const pod = createPod({ index, name: namePod(cluster, index), group, owner, number, id });
    pod.policies.push({
      document: signPolicy(this.world, pod, 1, homeRegion, policies[0], ageUs),
      askedUs: 0,
      inForceUs: 0,
    });
    this.pods.push(pod);
    this.byId.set(pod.id, pod);
  }

  private begin(i: number): void {
    const group = this.groups[i];
    const { pods, first, owners } = group;
    const n = group.acts++;
    this.scheduleNext(group, i, this.world.nowUs);
    const draw = (what: number): number => drawKeyed(group.root, n, what);
    const pod = this.pods[first + Math.floor((draw(WHICH) * owners.length * pods.each) / 4294967296)];
    // Only one operation per pod may be open.
    if (pod.open !== null) return;
    const act = chooseAction(pods, pod, (draw(WHAT) * 1_000_000) / 4294967296);
    if (act === 'visit' || act === 'intrude') {
      const visitor = this.visitorOf(pod);
      if (act === 'visit' && pods.consent !== undefined) this.visit(pod, visitor, pods.consent);
      else this.ask(pod, 'read', visitor, act === 'visit');
    } else this.ask(pod, act, pod.owner, true);
  }

  /** Reads the pod under an existing consent, or else requests consent. */
  private visit(pod: OwnedPod, visitor: Peer, consent: ResolvedConsent): void {
    const { consentFlows, nowUs } = this.world;
    const last = consentFlows.all.findLast(
      (one) => one.pod === pod && one.proposer === visitor && one.wanted.use === READING_USE,
    );
    if (last?.state === 'permitted') this.ask(pod, 'read', visitor, true, last);
    else if (last?.state !== 'open') {
      const untilWallUs = WALL_EPOCH_US + nowUs + CONSENT_US;
      consentFlows.begin(pod, visitor, consent, { use: READING_USE, plan: '', untilWallUs });
    }
  }

  /**
   * Sets a policy, or deletes the pod if `policy` is null, through two gateways at once. Returns false if a request is
   * still open.
   */
  order(pod: OwnedPod, policy: DataLocationPolicy | null): boolean {
    if (pod.deletedUs < Infinity) return true;
    if (pod.open !== null) return false;
    if (policy !== null) this.addPolicy(pod, policy);
    this.ask(pod, policy === null ? 'delete' : 'rule', pod.owner, true);
    pod.open!.gateway++;
    sendCall(this.world, pod.open!);
    return true;
  }

  /** Sends an extra request through the gateway at this offset: as the owner, or under a visitor's consent. */
  probe(pod: OwnedPod, act: PodAction, gateway: number, flow: ConsentFlow | null = null): PodRequest {
    const { open } = pod;
    this.ask(pod, act, flow?.proposer ?? pod.owner, true, flow, gateway);
    const request = pod.open!;
    // The request does not hold up a deletion or a policy change.
    pod.open = open;
    return request;
  }

  /** Makes the owner send the pod's latest policy again, after its cluster has lost records. */
  resubmitPolicy(pod: OwnedPod): void {
    const { open } = pod;
    this.ask(pod, 'rule', pod.owner, true, null, 0);
    pod.open = open;
  }

  /** Makes a person read or write each of their pods that is in use and has no open request. */
  tryAgain(person: Peer, act: 'read' | 'write'): void {
    for (const pod of this.pods)
      if (pod.owner === person && pod.requests.length > 0 && pod.open === null)
        this.ask(pod, act, person, true);
  }

  private addPolicy(pod: OwnedPod, policy: DataLocationPolicy): void {
    const { homeRegion, ageUs } = this.groups[pod.group].pods;
    const document = signPolicy(this.world, pod, pod.policies.length + 1, homeRegion, policy, ageUs);
    pod.policies.push({ document, askedUs: this.world.nowUs, inForceUs: Infinity });
  }

  /** Sends the next request towards `aim`. A policy change can take several requests. */
  private ask(
    pod: OwnedPod,
    aim: PodAction,
    person: Peer,
    isConsented: boolean,
    flow: ConsentFlow | null = null,
    gateway?: number,
  ): void {
    const { nowUs } = this.world;
    const group = this.groups[pod.group];
    const own = this.byPerson.get(person)!.requests;
    const personKey = this.world.keyOf(person);
    const isProbe = gateway !== undefined;
    if (aim === 'rule' && !isProbe && pod.policies[pod.policies.length - 1].inForceUs < Infinity) {
      const { policies } = group.pods;
      this.addPolicy(pod, policies[pod.policies.length % policies.length]);
    }
    const act = aim === 'rule' ? nextPolicyStep(pod) : aim;
    const request = createPodRequest({
      index: this.requests.length,
      pod,
      act,
      kind: KIND_OF_ACTION[act],
      person,
      n: this.offset + own.length + 1,
      isConsented,
      flow,
      // Policy changes always use the first device.
      device: aim !== 'rule' && usesSecondDevice(group, personKey, own.length) ? 1 : 0,
      toward: aim === 'rule' ? pod.policies.length : 0,
      askedUs: nowUs,
      dueUs: nowUs + POD_TIMEOUT_US,
    });
    const known = pod.policies.filter(({ inForceUs }) => inForceUs <= nowUs);
    request.gateway = gateway ?? firstGatewayOf(request);
    const isUnderNext = aim === 'rule' && act !== 'read';
    const { document } = isUnderNext ? pod.policies[pod.policies.length - 1] : known[known.length - 1];
    request.policyVersion = document.terms.version;
    if (act === 'write') {
      fillWrite(request, group.pods);
      request.parents = pod.latest[request.device];
      if (aim === 'write' && !isProbe)
        request.abandonsAt = drawAbandonment(group, personKey, request.n, request.chunks.length);
    } else if (act === 'delete') pod.deletedUs = Math.min(pod.deletedUs, nowUs);
    const { region } = this.world.scenario.clusters[group.cluster];
    request.body = bodyOf(this.world, request, document, region);
    this.requests.push(request);
    pod.requests.push(request);
    own.push(request);
    pod.open = request;
    this.open++;
    startCalls(this.world, request);
    if (!isConsented) sendForgedChange(this.world, request);
    this.scheduleLook(request, RETRY_US + this.jitterUs(request));
    if (
      act === 'read' &&
      !isProbe &&
      isConsented &&
      person !== pod.owner &&
      hasConcurrentWrite(group, personKey, request.n)
    )
      this.ask(pod, 'write', pod.owner, true);
  }

  /**
   * Spreads the repetitions of a deletion that met a full table. With a fixed period, the same requests would displace
   * each other in every round, which people who repeat a command never achieve.
   */
  private jitterUs({ act, pod, person, n }: PodRequest): number {
    if (act !== 'delete') return 0;
    const last = pod.requests.findLast((one) => one.act === 'delete' && one.endedUs > 0);
    if (last?.code !== OVERLOADED && last?.code !== UNKNOWN_OUTCOME) return 0;
    return (drawKeyed(this.groups[pod.group].root, this.world.keyOf(person), n) >>> 0) % MAX_JITTER_US;
  }

  /** Retries or times out an open request, or continues an unfinished deletion or policy change. */
  private look(request: PodRequest): void {
    const { pod, person } = request;
    if (request.endedUs === 0) {
      const code = retryCall(this.world, request);
      if (code !== null) this.end(request, code);
      this.scheduleLook(request, RETRY_US);
      return;
    }
    // Repeat a deletion until it is certified, and a policy change until it is in force. Only the latest request
    // continues, because each is polled twice after its end and the repetitions would double.
    const aim = goalOf(request);
    if (pod.requests.findLast((one) => goalOf(one) === aim) !== request) return;
    const isUnfinished =
      aim === 'delete'
        ? pod.certifiedUs === Infinity
        : aim === 'rule' && pod.policies[pod.policies.length - 1].inForceUs === Infinity;
    if (!isUnfinished) return;
    if (pod.open === null) this.ask(pod, aim, person, true);
    else this.scheduleLook(request, FOLLOW_UP_US);
  }

  private end(request: PodRequest, code: ErrorCode): void {
    const { pod, act, flow } = request;
    // The consent was withdrawn, so the next visit requests it again.
    if (flow !== null && code === CONSENT_REQUIRED) flow.state = 'refused';
    request.code = code;
    request.endedUs = this.world.nowUs;
    // The owner may have started a write during another person's read.
    if (pod.open === request) pod.open = null;
    this.open--;
    // Outcomes are summed into the digest, so their order does not matter.
    const mark = new Digest().word(this.world.keyOf(request.person)).integer(request.n).word(code);
    mark.integer(this.world.nowUs);
    this.world.users.digest.add(mark.high, mark.low);
    this.onEnded?.(request);
    if (act === 'delete' || act === 'rule') this.scheduleLook(request, FOLLOW_UP_US);
    else if (request.toward > 0) this.scheduleLook(request, code === OK ? NEXT_STEP_US : FOLLOW_UP_US);
    else if (act === 'write' && code === OK) this.writeAgain(request);
    else if (flow !== null && code === OK) this.readAgain(request, flow);
  }

  private writeAgain({ pod, person, n }: PodRequest): void {
    const group = this.groups[pod.group];
    if (this.world.nowUs < group.pods.untilUs && isWrittenAgain(group, this.world.keyOf(person), n))
      this.ask(pod, 'write', person, true);
  }

  /** A visitor with a limited number of uses reads again at once, up to one read past the limit. */
  private readAgain({ pod, person }: PodRequest, flow: ConsentFlow): void {
    const { againPpm = 0, untilUs } = this.groups[pod.group].pods;
    if (againPpm === 0 || this.world.nowUs >= untilUs || pod.open !== null) return;
    const given = pod.requests.filter((one) => one.flow === flow && one.code === OK).length;
    if (given <= flow.wanted.uses) this.ask(pod, 'read', person, true, flow);
  }

  private scheduleLook(request: PodRequest, afterUs: number): void {
    this.world.schedulePlan(this, this.world.nowUs + afterUs, request.person, 2 * request.index + 1);
  }

  private scheduleNext(group: Group, i: number, afterUs: number): void {
    const { meanGapUs, untilUs } = group.pods;
    const gapPpm = valueAtQuantile(EXPONENTIAL_PPM, drawKeyed(group.root, group.acts, GAP));
    const atUs = afterUs + Math.floor((gapPpm * meanGapUs) / 1_000_000);
    if (atUs < untilUs) this.world.schedulePlan(this, atUs, group.owners[0], 2 * i);
  }
}

interface Group {
  readonly pods: ResolvedPods;
  readonly owners: readonly Peer[];
  readonly cluster: number;
  readonly region: number;
  readonly root: number;
  /** Index of the group's first pod in `pods`. */
  readonly first: number;
  acts: number;
}
