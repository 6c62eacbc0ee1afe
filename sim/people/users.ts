import { Digest, hexWords } from '../../core/kernel/digest.ts';
import type { Peer } from '../../core/kernel/peers.ts';
import type { Envelope } from '../../core/kernel/envelope.ts';
import {
  ANSWER,
  ASK,
  CANCEL,
  PIECE,
  REFUSED,
  WORKING,
  type Answer,
  type Refused,
} from '../../core/schema/kinds.ts';
import { COMPUTE_USE } from '../../core/schema/consent-documents.ts';
import {
  CONSENT_REQUIRED,
  ERROR_CODES,
  OK,
  UNKNOWN_OUTCOME,
  type ErrorCode,
} from '../../core/schema/outcomes.ts';
import type { RequestSpec } from '../../core/schema/request-spec.ts';
import { WALL_EPOCH_US } from '../base/clocks.ts';
import { OVERLONG } from '../devices/accelerator.ts';
import type { ConsentFlow } from './consent-flow.ts';
import { CONSENT_FLOW_BOOT } from './consent-requests.ts';
import type { Machine } from '../world/machine.ts';
import type { Population } from './population.ts';
import type { RequestId } from '../base/names.ts';
import type { ResolvedAsk, ResolvedWorkload } from '../scenario/resolved.ts';
import { drawKeyed, keyOfName, valueAtQuantile } from '../engine/seeds.ts';
import type { World } from '../world/world.ts';

/** One request, as its user sees it. */
export interface UserRequest {
  /** Its place in `requests`: the order of asking. */
  readonly index: number;
  readonly user: Peer;
  /** Numbers the requests of its user from 1: with the user, its id. */
  readonly n: number;
  readonly workload: number;
  readonly cluster: number;
  readonly want: RequestSpec;
  /** In which the owners of the pods that the model is given have consented. */
  readonly consentFlows: readonly ConsentFlow[];
  readonly askedUs: number;
  /** Which of the cluster's gateways is asked now, counted from the user's own. */
  gateway: number;
  attempt: number;
  lastHeardUs: number;
  /** Whether a gateway has said that it holds the request. */
  isHeld: boolean;
  /** When the first piece of a stream arrived, or its answer if that came first. Null if neither has. */
  firstTokenUs: number | null;
  /** When the user will cancel it, or null, and whether that has happened. */
  readonly cancelAtUs: number | null;
  isCancelled: boolean;
  endedUs: number;
  /** −1 while it is open, then OK or an error code. */
  code: number;
  answer: Answer | null;
  refused: Refused | null;
}

/** From asking to the first piece, in µs. Null if the request was not streamed, or if nothing of it arrived. */
export function timeToFirstToken({ askedUs, firstTokenUs }: UserRequest): number | null {
  return firstTokenUs === null ? null : firstTokenUs - askedUs;
}

/** A user asks again when its gateway has been silent for so long. */
const SILENCE_US = 3_000_000;
/** A user waits so much longer than the deadline before giving up. */
const PATIENCE_US = 5_000_000;

/** Words of chance of a request are told apart by these. */
const WORTH = 0;
const GAP = 1;
const WHO = 2;
const WHAT = 3;
const CONTEXT = 4;
const GENERATED = 5;
const POD = 6;
const STREAMED = 101;
const INVALID = 102;
const CANCELLED = 103;
const CANCEL_AFTER = 104;

/** What an owner is asked for holds so long. */
const CONSENT_US = 86_400_000_000;

/**
 * Users who ask. When they ask, and for what, depends on the seed and on nothing that the federation does.
 * Schedule slots: even ones are the next arrival of a workload, odd ones a look at an open request.
 */
export class Users implements Population {
  readonly requests: UserRequest[] = [];
  readonly digest = new Digest();
  open = 0;
  onEnded: ((request: UserRequest) => void) | null = null;
  private readonly world: World;
  private readonly workloads: readonly Group[];
  /** By user: the group, and the requests by n. */
  private readonly groups: number[] = [];
  private readonly ofUser: UserRequest[][] = [];
  readonly firstPeer: Peer;

  constructor(world: World) {
    this.world = world;
    this.firstPeer = world.identities.names.length;
    this.workloads = world.scenario.workloads.map((workload, i) => {
      const users = Array.from({ length: workload.users }, (_, u) => {
        this.groups.push(i);
        this.ofUser.push([]);
        return world.addPeer(`user ${u} of ${workload.cluster}, workload ${i}`);
      });
      const cluster = world.scenario.clusters.findIndex(({ name }) => name === workload.cluster);
      const region = world.regionOf(world.scenario.clusters[cluster].region);
      const totalWeight = workload.asks.reduce((sum, { weight }) => sum + weight, 0);
      const root = drawKeyed(world.roots.users, keyOfName(workload.cluster), i);
      return { workload, users, cluster, region, totalWeight, root, asked: 0 };
    });
  }

  start(): void {
    this.workloads.forEach((group, i) => {
      if (this.world.owns(group)) this.scheduleArrival(group, i, 0, group.workload.fromUs);
    });
  }

  /** Those of a cluster. */
  in(cluster: number): Peer[] {
    return this.workloads.filter((group) => group.cluster === cluster).flatMap(({ users }) => users);
  }

  regionOf(user: Peer): number {
    return this.workloads[this.groups[user - this.firstPeer]].region;
  }

  clusterOf(user: Peer): number {
    return this.workloads[this.groups[user - this.firstPeer]].cluster;
  }

  act(slot: number): void {
    if ((slot & 1) === 0) this.ask(slot >> 1);
    else this.look(this.requests[slot >> 1], slot);
  }

  receive(envelope: Envelope): void {
    if (envelope.originBoot === CONSENT_FLOW_BOOT) {
      this.world.consentFlows.receive(envelope);
      return;
    }
    const request = this.requestOf(envelope);
    if (request === null || request.code >= 0) return;
    request.lastHeardUs = this.world.nowUs;
    const hasTokens =
      envelope.kind === PIECE || (envelope.kind === ANSWER && request.want.isStreamed === true);
    if (hasTokens) request.firstTokenUs ??= this.world.nowUs;
    if (envelope.kind === WORKING || envelope.kind === PIECE) request.isHeld = true;
    else if (envelope.kind === ANSWER) this.end(request, OK, envelope.body as Answer, null);
    else if (envelope.kind === REFUSED) {
      const refused = envelope.body as Refused;
      this.end(request, refused.code, null, refused);
    }
  }

  /** Nothing listens there: unlike silence, that is known after a round trip. */
  onConnectionRefused(envelope: Envelope): void {
    if (envelope.originBoot === CONSENT_FLOW_BOOT) this.world.consentFlows.onConnectionRefused(envelope);
    const request = this.requestOf(envelope);
    if (request === null || request.code >= 0) return;
    // A gateway that held the request and is gone may have released the answer: nobody knows.
    const isLast = request.gateway + 1 >= this.world.client.countGateways(request.cluster);
    if (request.isHeld || request.isCancelled || isLast) {
      this.end(request, UNKNOWN_OUTCOME, null, null);
      return;
    }
    request.gateway++;
    this.send(request);
  }

  /** The gateway that a request was last sent to. */
  gatewayOf(request: UserRequest): Machine {
    return this.world.client.gatewayOf(request.user, request.cluster, request.gateway);
  }

  private ask(i: number): void {
    const group = this.workloads[i];
    const n = group.asked++;
    const draw = (what: number): number => drawKeyed(group.root, n, what);
    const user = group.users[Math.floor((draw(WHO) * group.users.length) / 4294967296)];
    const earlier = this.ofUser[user - this.firstPeer];
    const { want, podsAsked } = this.wantOf(group, draw);
    if (!this.world.payers.asks(user, group.cluster, want, () => draw(WORTH))) {
      this.scheduleArrival(group, i, n + 1, this.world.nowUs);
      return;
    }
    const consentFlows = podsAsked > 0 ? this.permitted(user, want.model, podsAsked, draw) : [];
    for (const { pod, permission } of consentFlows)
      want.pods.push({ owner: pod.owner, number: pod.number, plan: want.model, permission });
    const { cancelledPpm = 0, cancelWithinUs = 0 } = group.workload.streaming ?? {};
    const cancelAtUs = isDrawn(draw, CANCELLED, cancelledPpm)
      ? this.world.nowUs + Math.floor((draw(CANCEL_AFTER) * cancelWithinUs) / 4294967296)
      : null;
    const request: UserRequest = {
      index: this.requests.length,
      user,
      n: earlier.length + 1,
      workload: i,
      cluster: group.cluster,
      want,
      consentFlows,
      askedUs: this.world.nowUs,
      gateway: 0,
      attempt: 0,
      lastHeardUs: this.world.nowUs,
      isHeld: false,
      firstTokenUs: null,
      cancelAtUs,
      isCancelled: false,
      endedUs: 0,
      code: -1,
      answer: null,
      refused: null,
    };
    this.requests.push(request);
    earlier.push(request);
    this.open++;
    this.world.announce('request.asked', group.workload.cluster);
    this.send(request);
    this.scheduleLook(request);
    if (cancelAtUs !== null) this.world.schedulePlan(this, cancelAtUs, user, 2 * request.index + 1);
    this.scheduleArrival(group, i, n + 1, this.world.nowUs);
  }

  /**
   * Pods of others in the cluster that the user may have a model work with: drawn of those that have something in them. Whose owner has not
   * been asked yet is asked now, for another time.
   */
  private permitted(user: Peer, model: string, count: number, draw: (what: number) => number): ConsentFlow[] {
    const { podOwners, consentFlows, nowUs } = this.world;
    const left = podOwners.pods.filter((pod) => podOwners.isFilled(pod, this.clusterOf(user)));
    const found: ConsentFlow[] = [];
    for (let i = 0; i < count && left.length > 0; i++) {
      const [pod] = left.splice(Math.floor((draw(POD + i) * left.length) / 4294967296), 1);
      const last = consentFlows.all.findLast(
        (one) => one.pod === pod && one.proposer === user && one.wanted.plan === model,
      );
      if (last?.state === 'permitted') found.push(last);
      else if (last?.state !== 'open')
        consentFlows.begin(pod, user, podOwners.consentOf(pod), {
          use: COMPUTE_USE,
          plan: model,
          untilWallUs: WALL_EPOCH_US + nowUs + CONSENT_US,
        });
    }
    return found;
  }

  private wantOf({ workload, totalWeight }: Group, draw: (what: number) => number) {
    const ask = askAt(workload, (draw(WHAT) * totalWeight) / 4294967296);
    const contextTokens = valueAtQuantile(workload.contextTokens, draw(CONTEXT));
    const { streamedPpm = 0, invalidPpm = 0 } = workload.streaming ?? {};
    const hash = `${isDrawn(draw, INVALID, invalidPpm) ? OVERLONG : 'prompt'}-${hexWords(draw(WHO), draw(CONTEXT))}`;
    const want: RequestSpec = {
      model: ask.model,
      prompt: { hash, sizeBytes: contextTokens * workload.bytesPerToken, keyId: 0 },
      contextTokens,
      maxTokens: valueAtQuantile(workload.generatedTokens, draw(GENERATED)),
      minTrust: ask.minTrust,
      allowedRegions: ask.allowedRegions as string[],
      pods: [],
      timeLeftUs: workload.deadlineUs,
      notAfterWallUs: WALL_EPOCH_US + this.world.nowUs + workload.deadlineUs,
      isStreamed: isDrawn(draw, STREAMED, streamedPpm) ? true : null,
    };
    return { want, podsAsked: ask.pods ?? 0 };
  }

  private send(request: UserRequest): void {
    const { user, cluster, want, askedUs } = request;
    const timeLeftUs = Math.max(0, askedUs + want.timeLeftUs - this.world.nowUs);
    // To a gateway, another attempt would be another call, which may neither continue nor cancel this one.
    if (want.isStreamed === true || request.cancelAtUs !== null) request.attempt = 0;
    if (request.isCancelled) this.world.client.say(user, cluster, request, CANCEL, {});
    else this.world.client.say(user, cluster, request, ASK, { ...want, timeLeftUs });
  }

  /** Silence: ask the same gateway again, under the same id; at the end of patience, give up. One extra look is scheduled to cancel. */
  private look(request: UserRequest, slot: number): void {
    if (request.code >= 0) return;
    const { nowUs } = this.world;
    if (!request.isCancelled && nowUs >= (request.cancelAtUs ?? Infinity)) {
      request.isCancelled = true;
      this.send(request);
      return;
    }
    // A stream that has begun has no deadline, and its user does not ask again.
    const isStreaming = request.firstTokenUs !== null;
    const dueUs = isStreaming ? request.lastHeardUs : request.askedUs + request.want.timeLeftUs;
    if (nowUs >= dueUs + PATIENCE_US) {
      this.end(request, UNKNOWN_OUTCOME, null, null);
      return;
    }
    if (!isStreaming && nowUs - request.lastHeardUs >= SILENCE_US) this.send(request);
    this.world.schedulePlan(this, nowUs + SILENCE_US, request.user, slot);
  }

  private end(request: UserRequest, code: ErrorCode, answer: Answer | null, refused: Refused | null): void {
    request.code = code;
    request.endedUs = this.world.nowUs;
    request.answer = answer;
    request.refused = refused;
    if (code === OK) this.world.payers.note(request);
    this.open--;
    // What was withdrawn is asked for anew another time.
    if (code === CONSENT_REQUIRED) for (const flow of request.consentFlows) flow.state = 'refused';
    // A sum: who of two users that do not know of each other is counted first means nothing.
    const mark = new Digest().word(this.world.keyOf(request.user)).integer(request.n);
    mark.word(code).integer(this.world.nowUs);
    this.digest.add(mark.high, mark.low);
    this.onEnded?.(request);
    this.world.announce('request.outcome', ERROR_CODES[code]);
  }

  private scheduleLook(request: UserRequest): void {
    this.world.schedulePlan(this, this.world.nowUs + SILENCE_US, request.user, 2 * request.index + 1);
  }

  private scheduleArrival(group: Group, i: number, n: number, afterUs: number): void {
    const { workload } = group;
    const gapPpm = valueAtQuantile(workload.gapQuantiles, drawKeyed(group.root, n, GAP));
    const atUs = afterUs + Math.floor((gapPpm * workload.meanGapUs) / 1_000_000);
    if (atUs < workload.untilUs) this.world.schedulePlan(this, atUs, group.users[0], 2 * i);
  }

  /** The request that an envelope belongs to, by its id; null if it is no user's. */
  requestOf({ origin, originBoot, n }: RequestId): UserRequest | null {
    if (originBoot === CONSENT_FLOW_BOOT || origin < this.firstPeer) return null;
    return this.ofUser[origin - this.firstPeer]?.[n - 1] ?? null;
  }
}

interface Group {
  readonly workload: ResolvedWorkload;
  readonly users: readonly Peer[];
  readonly cluster: number;
  readonly region: number;
  readonly totalWeight: number;
  readonly root: number;
  asked: number;
}

function isDrawn(draw: (what: number) => number, what: number, ppm: number): boolean {
  return ppm > 0 && draw(what) * 1_000_000 < ppm * 4294967296;
}

function askAt(workload: ResolvedWorkload, at: number): ResolvedAsk {
  let upTo = 0;
  for (const ask of workload.asks) {
    upTo += ask.weight;
    if (at < upTo) return ask;
  }
  return workload.asks[workload.asks.length - 1];
}
