import type { Envelope } from '../../../core/kernel/envelope.ts';
import { ANSWER, ASK, CROSS, PIECE, REFUSED, RUN, WORKING, type Cross } from '../../../core/schema/kinds.ts';
import type { RequestSpec } from '../../../core/schema/request-spec.ts';
import { MAX_DRIFT_PPM } from '../../base/clocks.ts';
import type { UserRequest } from '../../people/users.ts';
import type { World } from '../../world/world.ts';
import { easeUs, LATE_US, rangesOf } from '../support/node-conditions.ts';
import { Invariant, labelOf, trustFor } from '../invariant.ts';

/** In which role a node holds a request: for somebody of its own cluster or of another, to be taken over a border, or to compute it. */
const SEARCHING = 0;
const CROSSING = 1;
const COMPUTING = 2;
const ROLES = 3;
/** A minute to the first piece, ten minutes of streaming, and a minute to store the usage record. */
const LONGEST_STREAM_US = 720_000_000;

/** What a node has been asked for, until it has answered. */
interface Holding {
  readonly request: UserRequest;
  readonly node: number;
  readonly role: number;
  readonly life: number;
  readonly takenUs: number;
  /** It grows to the limit of a stream when the first piece is passed on. */
  timeLeftUs: number;
  /** How well it is protected, as it was brought or first passed on; undefined: that is not known yet. */
  priority: number | null | undefined;
  /** Whether it is to be served abroad only by who has it sooner. */
  readonly isOffered: boolean;
  /** Under which attempts it was asked, and by whom: the answer goes to one of them. */
  readonly askers: number[];
  readonly attempts: number[];
  /** Whom it has asked, and for what: a bridge that computes may be asked once to do either. */
  readonly asked: number[];
  saidUs: number;
}

/** R5.3-1, R5.3-3: what every hop of a request owes to the one before. */
export class RequestsRelayed extends Invariant {
  readonly name = 'requests-relayed';
  readonly tier = 'internal';
  readonly promise =
    'who holds a request passes it on unchanged, with the time that is left, to each node once and to no more than it may, says that it holds it, and answers in time';
  readonly watches = {
    handled: [ASK, RUN, CROSS],
    sent: [RUN, CROSS, WORKING, PIECE, ANSWER, REFUSED],
    ticks: true,
  } as const;
  /** By request, node and role. */
  private readonly holdings = new Map<number, Holding>();
  /** Those that have ended: a duplicate may have been refused while the request itself went on. */
  private readonly ended = new Set<number>();

  override onHandled(world: World, envelope: Envelope): void {
    const { kind, from, to, attempt, body } = envelope;
    const request = world.users.requestOf(envelope);
    if (request === null || to >= world.machines.length) return;
    // What has come in a circle is refused, whatever else is held under its id.
    if (kind === CROSS && (body as Cross).path.length > 1) return;
    const isOutward = kind === CROSS && (body as Cross).path.length === 0;
    const role = kind === RUN ? COMPUTING : isOutward ? CROSSING : SEARCHING;
    const key = keyOf(world, request, to, role);
    const life = world.machines[to].lives;
    const before = this.holdings.get(key);
    if (before?.life === life) {
      before.askers.push(from);
      before.attempts.push(attempt);
      return;
    }
    const { timeLeftUs } = kind === CROSS ? (body as Cross).want : (body as RequestSpec);
    this.holdings.set(key, {
      request,
      node: to,
      role,
      life,
      timeLeftUs,
      priority: kind === CROSS ? ((body as Cross).priority ?? null) : undefined,
      isOffered: isOutward && (body as Cross).waitUs !== null,
      takenUs: world.nowUs,
      saidUs: world.nowUs,
      askers: [from],
      attempts: [attempt],
      asked: [],
    });
  }

  override onSent(world: World, envelope: Envelope): void {
    const { kind, from, to, attempt, body } = envelope;
    const request = world.users.requestOf(envelope);
    if (request === null || from >= world.machines.length || world.machines[from].adversary !== null) return;
    if (kind === RUN || kind === CROSS) {
      const isAbroad = kind === CROSS && (body as Cross).path.length > 0;
      const key = keyOf(world, request, from, isAbroad ? CROSSING : SEARCHING);
      const holding = this.holdings.get(key);
      if (holding === undefined && this.ended.has(key)) return;
      const isOffer = kind === CROSS && !isAbroad && (body as Cross).waitUs !== null;
      this.judge(
        world,
        envelope,
        request,
        holding,
        kind === RUN ? (body as RequestSpec) : (body as Cross).want,
        isOffer,
      );
      return;
    }
    for (let role = 0; role < ROLES; role++) {
      const key = keyOf(world, request, from, role);
      const holding = this.holdings.get(key);
      if (holding === undefined || !isAsker(holding, to, attempt)) continue;
      if (kind === WORKING) holding.saidUs = world.nowUs;
      else if (kind === PIECE) holding.timeLeftUs = LONGEST_STREAM_US;
      else {
        this.holdings.delete(key);
        this.ended.add(key);
      }
    }
  }

  /** Whoever runs without harm says every so often that it holds a request, and lets go of it when its time is up. */
  override onTick(world: World): void {
    const [, { workingUs }] = rangesOf(world);
    for (const [key, holding] of this.holdings) {
      const { node, life, role, request, takenUs, timeLeftUs, saidUs } = holding;
      const machine = world.machines[node];
      if (machine.lives !== life) {
        this.holdings.delete(key);
        continue;
      }
      this.checked++;
      if (easeUs(world, machine) <= LATE_US) continue;
      // What waits in the queue of a node that computes is looked at when its turn comes.
      const isLate = role !== COMPUTING && world.nowUs > takenUs + timeLeftUs + LATE_US;
      const isSilent = world.nowUs > saidUs + workingUs + LATE_US;
      if (!isSilent && !isLate) continue;
      const how = isSilent ? 'and does not say so' : 'beyond its deadline';
      this.violate(world, `${labelOf(request)}: ${machine.spec.name} holds it ${how}`);
      this.holdings.delete(key);
    }
  }

  private judge(
    world: World,
    { kind, from, to, body }: Envelope,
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
    if (holding === undefined || holding.life !== world.machines[from].lives) {
      complain(', and was not asked itself');
      return;
    }
    const { asked, takenUs, timeLeftUs } = holding;
    const leftUs = takenUs + timeLeftUs - world.nowUs;
    const driftUs = 2 + Math.ceil(((world.nowUs - takenUs) * MAX_DRIFT_PPM) / 1_000_000);
    const { retries } = world.machines[from].node.config.parameters;
    const priority = (body as Cross).priority ?? null;
    if (holding.priority === undefined) holding.priority = priority;
    const question = 2 * to + Number(kind === RUN);
    if (asked.includes(question)) complain(' a second time');
    else if (asked.length > retries)
      complain(`, after ${asked.length} others, at most ${retries + 1} are allowed`);
    else if (Math.abs(passed.timeLeftUs - leftUs) > driftUs)
      complain(` with ${passed.timeLeftUs} µs left, of which ${leftUs} µs are true`);
    else if (!isSame(passed, request.want)) complain(' for something else');
    else if (priority !== holding.priority) complain(' with another priority');
    else if (holding.role === CROSSING && holding.isOffered !== ((body as Cross).waitUs !== null))
      complain(', and not for what it was asked: whether somebody has it sooner, or at all');
    // To ask whether others have it sooner uses up no try.
    if (!isOffer) asked.push(question);
  }
}

function isAsker({ askers, attempts }: Holding, peer: number, attempt: number): boolean {
  for (let i = 0; i < askers.length; i++) if (askers[i] === peer && attempts[i] === attempt) return true;
  return false;
}

/** All that a request is, but for the time that is left. */
function isSame(passed: RequestSpec, spec: RequestSpec): boolean {
  const [here, there] = [passed.allowedRegions, spec.allowedRegions];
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
