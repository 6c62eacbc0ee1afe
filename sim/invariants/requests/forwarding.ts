import type { Envelope } from '../../../core/kernel/envelope.ts';
import { type Answer, ANSWER, ASK, CROSS, PIECE, REFUSED, RUN, WORKING } from '../../../core/schema/kinds.ts';
import type { RequestSpec } from '../../../core/schema/request-spec.ts';
import { MAX_DRIFT_PPM } from '../../base/clocks.ts';
import type { UserRequest } from '../../people/users/user-request.ts';
import { codeOf } from '../../../core/wording/reason.ts';
import type { World } from '../../world/world.ts';
import { onceSettled } from '../fault-model/limits.ts';
import { healthyForUs } from '../fault-model/settled.ts';
import { callsIn } from '../support/open-work.ts';
import { OVERLOADED } from '../support/constants.ts';
import { LATE_US, parameterRangesOf, hasClusterPolicy } from '../support/node-conditions.ts';
import {
  deleteKeysBelow,
  InternalCheck,
  labelOf,
  trustFor,
  type Handled,
  type Sent,
} from '../support/invariant.ts';
import { timerUs } from '../fault-model/clock-jumps.ts';

/** The roles in which a node holds a request: routing it, forwarding it to another cluster, or computing it. */
const SEARCHING = 0;
const CROSSING = 1;
const COMPUTING = 2;
const ROLES = 3;
/** After the first piece: ten minutes of streaming, and a minute to store the usage record. */
const LONGEST_STREAM_US = 660_000_000;
const UNREADY: readonly unknown[] = ['leaving', 'shutting-down', 'disk-stalled', 'bridge-starting'];

const RELAYED_FIELDS = [
  'contextTokens',
  'generatedTokens',
  'cluster',
  'region',
  'queuedUs',
  'computedUs',
] as const;

/** A request that a node has received and not answered. */
interface Holding {
  readonly request: UserRequest;
  readonly node: number;
  readonly role: number;
  readonly startCount: number;
  /** By `timerUs`. */
  readonly takenUs: number;
  /** Extended to the limit for streams when the first piece is forwarded. */
  timeLeftUs: number;
  /** The priority with which the request arrived or was first forwarded. Undefined until then. */
  priority: number | null | undefined;
  /** True if another cluster should serve the request only if it is faster than the home cluster. */
  readonly isOffered: boolean;
  /** The callers and their attempt numbers. The answer goes to one of them. */
  readonly askers: number[];
  readonly attempts: number[];
  /** The nodes called, with the role. A bridge that also computes may be called once in each role. */
  readonly asked: number[];
  /** The attempts that a full, draining or starting node refused, after which the next one is not a retry. */
  readonly redirects: number[];
  sentUs: number;
}

/** Checks what each hop of a request owes to its caller (R5.3-1, R5.3-3). */
export class ForwardingCheck extends InternalCheck {
  readonly name = 'requests-relayed';
  readonly holds = onceSettled();
  readonly promise =
    'a node forwards a request and its answer unchanged, with the remaining time, once per target and within the retry limit, sends keep-alives, and answers by the deadline';
  readonly watches = {
    handled: [ASK, RUN, CROSS, ANSWER, REFUSED],
    sent: [RUN, CROSS, WORKING, PIECE, ANSWER, REFUSED],
    ticks: true,
  } as const;
  /** Keyed by request, node and role. */
  private readonly holdings = new Map<number, Holding>();
  /** Keys of the requests that a node has finished in a role. A duplicate may be rejected while the original continues. */
  private readonly ended = new Set<number>();
  /** The last answer that a node received from an honest node. */
  private answered: { readonly event: number; readonly answer: Answer } | null = null;

  override onHandled(world: World, envelope: Handled<ForwardingCheck>): void {
    const { kind, from, to, attempt, body } = envelope;
    const request = world.users.requestOf(envelope);
    if (request === null || to >= world.machines.length) return;
    if (kind === ANSWER) {
      if (world.machines[from].adversary === null) this.answered = { event: world.events, answer: body };
      return;
    }
    if (kind === REFUSED) {
      const { code, detail } = body;
      if (code !== OVERLOADED && !UNREADY.includes(codeOf(detail))) return;
      for (const role of [SEARCHING, CROSSING]) {
        const { asked = [], redirects = [] } = this.holdings.get(keyOf(world, request, to, role)) ?? {};
        if (asked.at(-1)! >> 1 === from && !redirects.includes(asked.length)) redirects.push(asked.length);
      }
      return;
    }
    // A request that has looped is rejected, even if the node holds another request with the same id.
    if (kind === CROSS && body.path.length > 1) return;
    const isOutward = kind === CROSS && body.path.length === 0;
    const role = kind === RUN ? COMPUTING : isOutward ? CROSSING : SEARCHING;
    const key = keyOf(world, request, to, role);
    const startCount = world.machines[to].startCount;
    const before = this.holdings.get(key);
    if (before?.startCount === startCount) {
      before.askers.push(from);
      before.attempts.push(attempt);
      return;
    }
    const { timeLeftUs } = kind === CROSS ? body.want : body;
    this.holdings.set(key, {
      request,
      node: to,
      role,
      startCount,
      timeLeftUs,
      priority: kind === CROSS ? (body.priority ?? null) : undefined,
      isOffered: isOutward && body.waitUs !== null && !hasClusterPolicy(world.machines[to]),
      takenUs: timerUs(world, world.machines[to]),
      sentUs: world.nowUs,
      askers: [from],
      attempts: [attempt],
      asked: [],
      redirects: [],
    });
  }

  override onSent(world: World, envelope: Sent<ForwardingCheck>): void {
    const { kind, from, to, attempt, body } = envelope;
    if (kind === WORKING) return this.onKeepAlive(world, envelope);
    const request = world.users.requestOf(envelope);
    if (request === null || from >= world.machines.length || world.machines[from].adversary !== null) return;
    if (kind === RUN || kind === CROSS) {
      const isAbroad = kind === CROSS && body.path.length > 0;
      const key = keyOf(world, request, from, isAbroad ? CROSSING : SEARCHING);
      const holding = this.holdings.get(key);
      if (holding === undefined && this.ended.has(key)) return;
      const isOffer = kind === CROSS && !isAbroad && body.waitUs !== null;
      this.check(world, envelope, request, holding, kind === RUN ? body : body.want, isOffer);
      return;
    }
    if (kind === ANSWER && this.answered?.event === world.events) {
      const { answer } = this.answered;
      const field = RELAYED_FIELDS.find((name) => body[name] !== answer[name]);
      if (field !== undefined)
        this.violate(
          world,
          `${labelOf(request)}: ${world.machines[from].spec.name} alters ${field} of the answer`,
          request,
        );
    }
    for (let role = 0; role < ROLES; role++) {
      const key = keyOf(world, request, from, role);
      const holding = this.holdings.get(key);
      if (holding === undefined || !isAsker(holding, to, attempt)) continue;
      if (kind === PIECE) holding.timeLeftUs = request.want.timeLeftUs + LONGEST_STREAM_US;
      else {
        this.holdings.delete(key);
        this.ended.add(key);
      }
    }
  }

  private onKeepAlive(world: World, envelope: Envelope): void {
    const { from, to } = envelope;
    if (world.machines[from]?.adversary !== null) return;
    for (const call of callsIn(envelope)) {
      const request = world.users.requestOf(call);
      if (request === null) continue;
      for (let role = 0; role < ROLES; role++) {
        const holding = this.holdings.get(keyOf(world, request, from, role));
        if (holding !== undefined && isAsker(holding, to, call.attempt)) holding.sentUs = world.nowUs;
      }
    }
  }

  /** Checks that a healthy node sends keep-alives and ends a request at its deadline. */
  override onTick(world: World): void {
    const [, { workingUs }] = parameterRangesOf(world);
    for (const [key, holding] of this.holdings) {
      const { node, startCount, role, request, takenUs, timeLeftUs, sentUs } = holding;
      const machine = world.machines[node];
      if (machine.startCount !== startCount) {
        this.holdings.delete(key);
        continue;
      }
      this.checked++;
      if (healthyForUs(world, machine) <= LATE_US) continue;
      // A compute node checks a queued job's deadline only when the job's turn comes.
      const isLate = role !== COMPUTING && timerUs(world, machine) > takenUs + timeLeftUs + LATE_US;
      const isSilent = world.nowUs > sentUs + workingUs + LATE_US;
      if (!isSilent && !isLate) continue;
      const how = isSilent ? 'without sending keep-alives' : 'beyond its deadline';
      this.violate(world, `${labelOf(request)}: ${machine.spec.name} holds it ${how}`);
      this.holdings.delete(key);
    }
  }

  private check(
    world: World,
    { kind, from, to, body }: Envelope<typeof RUN | typeof CROSS>,
    request: UserRequest,
    holding: Holding | undefined,
    passed: RequestSpec,
    isOffer: boolean,
  ): void {
    this.checked++;
    const complain = (how: string): void => {
      const [asking, asked] = [from, to].map((peer) => world.machines[peer].spec.name);
      this.violate(world, `${labelOf(request)}: ${asking} asks ${asked}${how}`);
    };
    if (holding === undefined || holding.startCount !== world.machines[from].startCount) {
      complain(' without having received the request');
      return;
    }
    const { asked, takenUs, timeLeftUs } = holding;
    const heldUs = timerUs(world, world.machines[from]) - takenUs;
    const leftUs = timeLeftUs - heldUs;
    const driftUs = 2 + Math.ceil((heldUs * MAX_DRIFT_PPM) / 1_000_000);
    const { retries } = world.machines[from].node.config.parameters;
    const priority = body.priority ?? null;
    if (holding.priority === undefined) holding.priority = priority;
    const question = 2 * to + Number(kind === RUN);
    if (asked.includes(question)) complain(' a second time');
    else if (asked.length - holding.redirects.length > retries)
      complain(` after ${asked.length} others, but the limit is ${retries + 1} attempts`);
    else if (Math.abs(passed.timeLeftUs - leftUs) > driftUs)
      complain(` with ${passed.timeLeftUs} µs left instead of ${leftUs} µs`);
    else if (!isSame(passed, request.want)) complain(' with an altered request');
    else if (priority !== holding.priority) complain(' with another priority');
    else if (holding.role === CROSSING && holding.isOffered !== (kind !== CROSS || body.waitUs !== null))
      complain(' but changes whether the request is only an offer to serve it sooner');
    // Asking whether another cluster is faster does not use up an attempt.
    if (!isOffer) asked.push(question);
  }

  override onReleased(requests: number, nodes: number): void {
    deleteKeysBelow(requests * nodes * ROLES, this.holdings, this.ended);
  }
}

function isAsker({ askers, attempts }: Holding, peer: number, attempt: number): boolean {
  for (let i = 0; i < askers.length; i++) if (askers[i] === peer && attempts[i] === attempt) return true;
  return false;
}

/** Compares everything but the time left. */
function isSame(passed: RequestSpec, spec: RequestSpec): boolean {
  const here = passed.allowedRegions;
  const there = spec.allowedRegions;
  return (
    passed.model === spec.model &&
    passed.prompt.hash === spec.prompt.hash &&
    passed.contextTokens === spec.contextTokens &&
    passed.maxTokens === spec.maxTokens &&
    (passed.isStreamed === true) === (spec.isStreamed === true) &&
    passed.minTrust === trustFor(spec) &&
    passed.pods.length === spec.pods.length &&
    passed.notAfterWallUs === spec.notAfterWallUs &&
    (here === there || (here.length === there.length && here.every((region, i) => region === there[i])))
  );
}

function keyOf({ machines }: World, { index }: UserRequest, node: number, role: number): number {
  return (index * machines.length + node) * ROLES + role;
}
