import { Digest } from '../../../core/kernel/digest.ts';
import type { Peer } from '../../../core/kernel/peers.ts';
import type { Envelope } from '../../../core/kernel/envelope.ts';
import * as kinds from '../../../core/schema/kinds.ts';
import { COMPUTE_USE } from '../../../core/schema/consent-documents.ts';
import {
  CONSENT_REQUIRED,
  ERROR_CODES,
  OK,
  UNKNOWN_OUTCOME,
  type ErrorCode,
} from '../../../core/schema/outcomes.ts';
import { STREAM_STALL_US } from '../../../core/schema/request-spec.ts';
import { WALL_EPOCH_US } from '../../base/clocks.ts';
import { LENGTH_MARK, outputTokensOf } from '../../devices/accelerator.ts';
import type { ConsentFlow } from '../consent/consent-flow.ts';
import { CONSENT_FLOW_BOOT } from '../consent/consent-requests.ts';
import type { ResolvedAsk } from '../../scenario/resolved.ts';
import type { Machine } from '../../world/machine.ts';
import type { Population } from '../population.ts';
import type { RequestId } from '../../base/names.ts';
import { drawKeyed, keyOfName } from '../../engine/seeds.ts';
import type { World } from '../../world/world.ts';
import { TraceReplay } from '../../base/resampled-trace.ts';
import { isWarmUp } from '../../base/token-timings.ts';
import { Arrivals } from './arrivals.ts';
import { DemandTotals } from './demand-totals.ts';
import type { UserRequest } from './user-request.ts';
import { Conversations } from './conversations.ts';
import { Demand } from './demand.ts';
import { RequestLog } from './request-log.ts';
import {
  CANCEL_AFTER,
  CANCELLED,
  createProbe,
  FLOOD,
  isDrawn,
  POD,
  sampleRequest,
  WHO,
  WORTH,
  type Group,
} from './request-sampling.ts';
import { RequestTotals } from './request-totals.ts';
import { explain, reasonField } from '../../../core/wording/reason.ts';

/** A user retries after this long without a message from the gateway. */
const RETRY_US = 3_000_000;
/** Time past the deadline after which a user gives up. */
const GRACE_US = 5_000_000;

/** Requested lifetime of a consent. */
const CONSENT_US = 86_400_000_000;

/** Sends users' inference requests. Even schedule slots belong to `Arrivals`, and odd ones poll an open request. */
export class Users implements Population {
  readonly log: RequestLog;
  readonly totals: RequestTotals;
  /** The totals without the warm-up. */
  readonly measured: RequestTotals;
  readonly demand: DemandTotals;
  private readonly arrivals: Arrivals;
  /** The open requests that are `cacheable`, by prompt hash. Simulated prompts have no text, so accelerators look here. */
  readonly byPrompt = new Map<string, UserRequest>();
  readonly digest = new Digest();
  open = 0;
  onEnded: ((request: UserRequest) => void) | null = null;
  private readonly world: World;
  private readonly workloads: readonly Group[];
  /** Each user's workload index. */
  private readonly groups: number[] = [];
  readonly firstPeer: Peer;

  constructor(world: World) {
    this.world = world;
    this.firstPeer = world.identities.names.length;
    this.log = new RequestLog(this.firstPeer);
    this.totals = new RequestTotals(world);
    this.measured = world.scenario.warmUpUs === undefined ? this.totals : new RequestTotals(world);
    this.demand = new DemandTotals(world);
    this.workloads = world.scenario.workloads.map((workload, i) => {
      const users = Array.from({ length: workload.users }, (_, u) => {
        this.groups.push(i);
        this.log.addUser();
        return world.addPeer(`user ${u} of ${workload.cluster}, workload ${i}`);
      });
      const cluster = world.scenario.clusters.findIndex(({ name }) => name === workload.cluster);
      const region = world.regionOf(world.scenario.clusters[cluster].region);
      const totalWeight = workload.asks.reduce((sum, { weight }) => sum + weight, 0);
      const root = drawKeyed(world.roots.users, keyOfName(workload.cluster), workload.position ?? i);
      return {
        workload,
        users,
        cluster,
        region,
        totalWeight,
        root,
        demand: new Demand(world, workload, root),
        rows: new TraceReplay(workload, world.scenario.seed),
        row: undefined,
        conversations: new Conversations(workload, i),
      };
    });
    this.arrivals = new Arrivals(world, this.workloads);
  }

  /** Every request so far, in sending order. Throws if the run does not keep them. */
  get requests(): UserRequest[] {
    if (this.log.all === null)
      throw new Error('this run does not keep its requests; simulate it without keepsRequests: false');
    return this.log.all;
  }

  /** The number of requests so far. */
  get sent(): number {
    return this.log.released + this.log.recent.length;
  }

  openRequests(): UserRequest[] {
    return this.log.recent.filter(({ code }) => code < 0);
  }

  start(): void {
    this.arrivals.start();
  }

  in(cluster: number): Peer[] {
    return this.workloads.filter((group) => group.cluster === cluster).flatMap(({ users }) => users);
  }

  regionOf(user: Peer): number {
    return this.workloads[this.groups[user - this.firstPeer]].region;
  }

  /** Returns the gateway that the scenario names for a person, if they are one of these users. */
  gatewayNameOf(person: Peer): string | undefined {
    const i = this.workloadOf(person);
    return i === undefined ? undefined : this.workloads[i].workload.gateway;
  }

  /** Returns the index of a person's workload, if they are one of these users. */
  workloadOf(person: Peer): number | undefined {
    return person < this.firstPeer ? undefined : this.groups[person - this.firstPeer];
  }

  clusterOf(user: Peer): number {
    return this.workloads[this.groups[user - this.firstPeer]].cluster;
  }

  act(slot: number): void {
    if ((slot & 1) === 0) this.arrivals.act(slot >> 1);
    else this.look(this.log.at(slot >> 1), slot);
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
      envelope.kind === kinds.PIECE || (envelope.kind === kinds.ANSWER && request.want.isStreamed === true);
    if (hasTokens) request.firstTokenUs ??= this.world.nowUs;
    if (envelope.kind === kinds.PIECE) {
      request.streamedBytes += envelope.body.content.sizeBytes;
      request.lastPieceUs = this.world.nowUs;
    }
    if (envelope.kind === kinds.WORKING || envelope.kind === kinds.PIECE) request.isHeld = true;
    else if (envelope.kind === kinds.ANSWER) this.end(request, OK, envelope.body, null);
    else if (envelope.kind === kinds.REFUSED) {
      const refused = envelope.body;
      this.end(request, refused.code, null, refused);
    }
  }

  /** Fails over to the next gateway if that is safe. */
  onConnectionRefused(envelope: Envelope): void {
    if (envelope.originBoot === CONSENT_FLOW_BOOT) this.world.consentFlows.onConnectionRefused(envelope);
    const request = this.requestOf(envelope);
    if (request === null || request.code >= 0) return;
    // A gateway that accepted the request may have served it before crashing, so the outcome is unknown.
    const isLast = request.gateway + 1 >= this.world.client.countGateways(request.cluster);
    if (request.isHeld || request.isCancelled || isLast) {
      this.end(request, UNKNOWN_OUTCOME, null, null);
      return;
    }
    request.gateway++;
    this.send(request);
  }

  /** Returns true if an open request is late for its deadline, or its gateway has stopped sending keep-alives. */
  isStalled({ askedUs, want, firstTokenUs, lastHeardUs }: UserRequest): boolean {
    const { nowUs, scenario } = this.world;
    const isLate = firstTokenUs === null && nowUs > askedUs + want.timeLeftUs + RETRY_US;
    return isLate || nowUs - lastHeardUs > scenario.parameters.workingUs + this.retryUs;
  }

  private get retryUs(): number {
    return Math.max(RETRY_US, this.world.pace.minTimeoutUs);
  }

  gatewayOf(request: UserRequest): Machine {
    return this.world.client.gatewayOf(request.user, request.cluster, request.gateway);
  }

  /** Sends request number `n` of workload `i`. Returns null if the user forgoes it because of its price. */
  ask(i: number, n: number, person?: Peer): UserRequest | null {
    const group = this.workloads[i];
    const draw = (what: number): number => drawKeyed(group.root, n, what);
    const { row } = group;
    // All requests of a session come from one user.
    const who = row?.session === undefined ? draw(WHO) : drawKeyed(group.root, row.session, WHO);
    const isFlood = isDrawn(draw, FLOOD, group.workload.floodPpm ?? 0);
    const drawn = isFlood ? 0 : Math.floor((who * group.users.length) / 4294967296);
    const user = person ?? group.users[row?.user ?? drawn];
    const { want, podsAsked } = sampleRequest(this.world, group, user, n, draw);
    this.demand.onWanted(i);
    if (!this.world.payers.asks(user, group.cluster, want, () => draw(WORTH))) return null;
    const consentFlows = podsAsked > 0 ? this.permitted(user, want.model, podsAsked, draw) : [];
    for (const { pod, permission } of consentFlows)
      want.pods.push({ owner: pod.owner, number: pod.number, plan: want.model, permission });
    const { cancelledPpm = 0, cancelWithinUs = 0 } = group.workload.streaming ?? {};
    const cancelAtUs = isDrawn(draw, CANCELLED, cancelledPpm)
      ? this.world.nowUs + Math.floor((draw(CANCEL_AFTER) * cancelWithinUs) / 4294967296)
      : null;
    const cacheable = group.conversations.describe(user, want, row);
    return this.begin({
      user,
      workload: i,
      want,
      cacheable,
      consentFlows,
      cancelAtUs,
      first: null,
      retries: 0,
    });
  }

  /** Sends a one-token request through the gateway at this offset, outside the user's workload. */
  probe(user: Peer, ask: ResolvedAsk, gateway: number): UserRequest {
    const workload = this.groups[user - this.firstPeer];
    this.demand.onWanted(workload);
    const want = createProbe(this.world, ask, this.sent);
    const plain = { cacheable: undefined, consentFlows: [], cancelAtUs: null, first: null, retries: 0 };
    return this.begin({ user, workload, want, ...plain }, gateway);
  }

  /** Sends an extra request for a person, if they are one of these users. */
  tryAgain(person: Peer): void {
    const i = this.workloadOf(person);
    if (i !== undefined) this.probe(person, this.workloads[i].workload.asks[0], 0);
  }

  /** Sends a failed request again, with a new id and deadline. */
  repeat(failed: UserRequest): void {
    const { nowUs } = this.world;
    const first = failed.first ?? failed;
    const retries = failed.retries + 1;
    const { prompt, timeLeftUs } = first.want;
    // Invariants and accelerators identify a request by its prompt's hash, so each attempt has its own.
    const hash = prompt.hash.replace(LENGTH_MARK, `-${retries}${LENGTH_MARK}`);
    const want = {
      ...first.want,
      prompt: { ...prompt, hash },
      notAfterWallUs: WALL_EPOCH_US + nowUs + timeLeftUs,
    };
    const cancelAtUs = first.cancelAtUs === null ? null : nowUs + first.cancelAtUs - first.askedUs;
    this.begin({ ...first, want, cancelAtUs, first, retries });
  }

  private begin(attempt: Attempt, gateway = 0): UserRequest {
    const { user, workload, want, cacheable, consentFlows, cancelAtUs, first, retries } = attempt;
    const group = this.workloads[workload];
    const request: UserRequest = {
      index: this.sent,
      user,
      n: this.log.countOf(user) + 1,
      workload,
      cluster: group.cluster,
      want,
      outputTokens: outputTokensOf(want),
      cacheable,
      cachedTokens: 0,
      consentFlows,
      first,
      retries,
      askedUs: this.world.nowUs,
      gateway,
      attempt: 0,
      lastHeardUs: this.world.nowUs,
      isHeld: false,
      firstTokenUs: null,
      streamedBytes: 0,
      lastPieceUs: 0,
      cancelAtUs,
      isCancelled: false,
      sends: 0,
      endedUs: 0,
      code: -1,
      answer: null,
      isCut: false,
      refused: null,
    };
    this.log.add(request);
    if (request.cacheable !== undefined) this.byPrompt.set(want.prompt.hash, request);
    this.open++;
    this.world.autoscaler.count(group.cluster, 'sent');
    this.world.announce('request.asked', group.workload.cluster);
    this.send(request);
    this.scheduleLook(request);
    if (cancelAtUs !== null) this.world.schedulePlan(this, cancelAtUs, user, 2 * request.index + 1);
    return request;
  }

  /** Samples non-empty pods and returns the consent flows of those that the user may read. Requests consent for the others. */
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

  private send(request: UserRequest): void {
    const { user, cluster, want, askedUs } = request;
    const timeLeftUs = Math.max(0, askedUs + want.timeLeftUs - this.world.nowUs);
    request.sends++;
    // A gateway treats a new attempt number as a new call, which could neither resume nor cancel the original call.
    if (want.isStreamed === true || request.cancelAtUs !== null) request.attempt = 0;
    if (request.isCancelled) this.world.client.say(user, cluster, request, kinds.CANCEL, {});
    else this.world.client.say(user, cluster, request, kinds.ASK, { ...want, timeLeftUs });
  }

  /** Polls an open request: cancels it, times it out, or retries it at the same gateway with the same id. */
  private look(request: UserRequest | null, slot: number): void {
    if (request === null || request.code >= 0) return;
    const { nowUs } = this.world;
    if (!request.isCancelled && nowUs >= (request.cancelAtUs ?? Infinity)) {
      request.isCancelled = true;
      this.demand.onCancelled(request);
      this.send(request);
      return;
    }
    // Once a stream has started, it has only an idle timeout and is not retried.
    const isStreaming = request.firstTokenUs !== null;
    const dueUs = isStreaming ? request.lastHeardUs : request.askedUs + request.want.timeLeftUs;
    const graceUs = isStreaming && this.isConnected(request) ? STREAM_STALL_US : GRACE_US;
    if (nowUs >= dueUs + Math.max(graceUs, this.world.pace.minTimeoutUs)) {
      this.end(request, UNKNOWN_OUTCOME, null, null);
      return;
    }
    if (!isStreaming && nowUs - request.lastHeardUs >= this.retryUs) this.send(request);
    this.world.schedulePlan(this, nowUs + this.retryUs, request.user, slot);
  }

  /** Returns false if the gateway has stopped since its last message, which closes the user's connection. */
  private isConnected(request: UserRequest): boolean {
    const { isUp, anchorUs } = this.gatewayOf(request);
    return isUp && anchorUs <= request.lastHeardUs;
  }

  private end(
    request: UserRequest,
    code: ErrorCode,
    answer: kinds.Answer | null,
    refused: kinds.Refused | null,
  ): void {
    request.code = code;
    request.endedUs = this.world.nowUs;
    request.answer = answer;
    request.isCut = this.world.serving.contextLimitHits.recordCut(request);
    request.refused = refused && {
      ...refused,
      detail: explain(refused.detail),
      ...reasonField(refused.detail),
    };
    if (code === OK) this.world.payers.note(request);
    else if (!request.isCancelled) this.world.autoscaler.count(request.cluster, 'failed');
    this.open--;
    this.totals.add(request);
    if (!isWarmUp(request, this.world.scenario)) {
      if (this.measured !== this.totals) this.measured.add(request);
      this.demand.onEnded(request);
    }
    this.world.serving.onRequestEnded(request);
    this.byPrompt.delete(request.want.prompt.hash);
    // The consent was withdrawn, so a later request asks for it again.
    if (code === CONSENT_REQUIRED) for (const flow of request.consentFlows) flow.state = 'refused';
    // Outcomes are summed into the digest, so their order does not matter.
    const mark = new Digest().word(this.world.keyOf(request.user)).integer(request.n);
    mark.word(code).integer(this.world.nowUs);
    this.digest.add(mark.high, mark.low);
    this.onEnded?.(request);
    if (!this.world.retries.onEnded(request)) this.arrivals.onFinished(request);
    this.world.announce('request.outcome', ERROR_CODES[code]);
  }

  private scheduleLook(request: UserRequest): void {
    this.world.schedulePlan(this, this.world.nowUs + this.retryUs, request.user, 2 * request.index + 1);
  }

  requestOf({ origin, originBoot, n }: RequestId): UserRequest | null {
    if (originBoot === CONSENT_FLOW_BOOT || origin < this.firstPeer) return null;
    return this.log.find(origin, n);
  }
}

type Attempt = Pick<
  UserRequest,
  'user' | 'workload' | 'want' | 'cacheable' | 'consentFlows' | 'cancelAtUs' | 'first' | 'retries'
>;
