import type { Envelope } from '../../../core/kernel/envelope.ts';
import { REFUSED, RUN, type Refused } from '../../../core/schema/kinds.ts';
import type { Search } from '../../../core/requests/search-state.ts';
import type { RequestSpec } from '../../../core/schema/request-spec.ts';
import type { UserRequest } from '../../people/users.ts';
import type { World } from '../../world/world.ts';
import { isPlain, ownLevelOf, trustOf } from '../trust/attested-trust.ts';
import { Invariant, isCovered, labelOf, trustFor } from '../invariant.ts';

/** Codes of refusals, on the wire. */
const NO_CAPABLE_NODE = 1;
const NO_ELIGIBLE_NODE = 2;
const OVERLOADED = 3;
const DEADLINE_EXCEEDED = 4;
const CLUSTER_UNREACHABLE = 5;
const TRUST_TOO_LOW = 6;
/** Those after which it may help to ask again: NOT_READY, UNKNOWN_OUTCOME and INTERNAL among them. */
const TO_BE_RETRIED: readonly number[] = [1, 3, 4, 5, 10, 11, 12];
/** The reasons for which candidates are passed over, by the error that they come to: the first that there is says most. */
const BY_REASON: readonly (readonly [code: number, reasons: readonly number[]])[] = [
  [OVERLOADED, [5, 6, 18, 19, 22, 23]],
  [CLUSTER_UNREACHABLE, [9]],
  [NO_CAPABLE_NODE, [7, 8, 10, 12]],
  [TRUST_TOO_LOW, [3]],
  [NO_ELIGIBLE_NODE, [2, 4, 14, 15, 16, 17, 20, 21]],
];
const TOO_LITTLE_MEMORY = 2;
/** Nobody is told to ask again sooner. */
const LEAST_WAIT_US = 1_000_000;
/** Wall clocks may differ by so much (R5.3-3). */
const SKEW_US = 30_000_000;
/** Of the places of a gateway the least protected may take so many. */
const LEAST_SHARE = 5 / 8;
/** What a gateway says to whoever has no account, when others have used up what there is for them. */
const STRANGER = 'who has no account';
const TRUST = 3;
const PEER = 2;
const COMMUNITY = 3;

/** R5.3-1. */
export class RefusalsTrue extends Invariant {
  readonly name = 'refusals-true';
  readonly tier = 'internal';
  readonly promise =
    'an error is the one that its reasons come to, each of them is so, and it says when to ask again';
  readonly watches = { handled: [RUN, REFUSED], sent: [REFUSED] } as const;
  /** What a node is asked to compute in this event; it may refuse others then, whose time is up. */
  private run: { readonly event: number; readonly asked: string; readonly want: RequestSpec } | null = null;
  /** By search: the soonest at which one that was full has advised to ask again. */
  private readonly soonestUs = new WeakMap<Search, number>();
  private last: { readonly event: number; readonly search: Search } | null = null;

  /** By request and gateway. */
  private readonly refused = new Set<number>();
  /** By gateway and question: until when nobody was to have room for it. */
  private readonly fullUntilUs = new Map<string, number>();

  override onHandled(world: World, envelope: Envelope): void {
    const { kind, from, attempt, body } = envelope;
    if (kind === RUN) {
      this.run = { event: world.events, asked: keyOf(envelope, from), want: body as RequestSpec };
      return;
    }
    const { code, retryAfterUs } = body as Refused;
    const search = searchOf(world, envelope.to, envelope);
    if (code !== OVERLOADED || retryAfterUs === 0 || search?.asked !== from || search.attempt !== attempt)
      return;
    this.soonestUs.set(search, Math.min(this.soonestUs.get(search) ?? Infinity, retryAfterUs));
    this.last = { event: world.events, search };
  }

  override onSent(world: World, envelope: Envelope): void {
    const request = world.users.requestOf(envelope);
    const { from, to } = envelope;
    if (request === null || from >= world.machines.length || world.machines[from].adversary !== null) return;
    const refused = envelope.body as Refused;
    const { run } = this;
    let fault: string | null = null;
    if (to === request.user)
      fault =
        faultToUser(world, request, from, refused) ??
        this.faultOfAdvice(world, refused) ??
        this.faultAtDoor(world, request, from, refused);
    else if (run?.event === world.events && run.asked === keyOf(envelope, to))
      fault = faultToAsker(world, from, refused.code, run.want);
    else return;
    this.checked++;
    if (fault !== null)
      this.violate(
        world,
        `${labelOf(request)}: ${world.machines[from].spec.name} refuses it ${fault}`,
        request,
      );
  }

  /** What is wrong with it that a gateway refuses a request for which it has passed over nobody, or null. */
  private faultAtDoor(
    world: World,
    { index, want }: UserRequest,
    gateway: number,
    refused: Refused,
  ): string | null {
    const { code, struck, retryAfterUs, detail } = refused;
    if (code !== OVERLOADED && code !== TRUST_TOO_LOW) return null;
    // A duplicate is told the same, whatever has changed.
    const key = index * world.machines.length + gateway;
    if (this.refused.has(key)) return null;
    this.refused.add(key);
    const machine = world.machines[gateway];
    if (code === TRUST_TOO_LOW) {
      const isWorth = trustFor(want) < PEER || ownLevelOf(world, machine) >= COMMUNITY;
      return struck.length === 0 && isWorth ? 'for want of trust in itself, and has it' : null;
    }
    const question = `${gateway} ${want.model} ${trustFor(want)} ${want.allowedRegions.join()}`;
    const untilUs = this.fullUntilUs.get(question) ?? 0;
    if (struck.length > 0 && want.pods.length === 0)
      this.fullUntilUs.set(question, Math.max(untilUs, world.nowUs + retryAfterUs * 1.001));
    if (struck.length > 0 || world.nowUs <= untilUs || detail.startsWith(STRANGER)) return null;
    const { gateway: own, config } = machine.node;
    // Where people pay, the last places are kept for those who are better protected.
    const share = world.treasurers.list.length > 0 ? LEAST_SHARE : 1;
    const isFull = own!.searcher.searches.size >= config.parameters.maxSearches * share;
    return isFull ? null : 'as too many, and has room, nor has the like of it found none lately';
  }

  /** The search has ended in this event, by the refusal that it had waited for. */
  private faultOfAdvice(world: World, { code, retryAfterUs }: Refused): string | null {
    const { last } = this;
    if (code !== OVERLOADED || last?.event !== world.events) return null;
    const mostUs = Math.max(LEAST_WAIT_US, this.soonestUs.get(last.search)!);
    return retryAfterUs <= mostUs ? null : `for ${retryAfterUs} µs, and somebody has room in ${mostUs} µs`;
  }
}

/** One try of a request, by whoever asks for it. */
function keyOf({ origin, originBoot, n, attempt }: Envelope, asker: number): string {
  return `${asker} ${origin} ${originBoot} ${n} ${attempt}`;
}

/** What a gateway does for a request, before it lets go of it. */
function searchOf(
  { machines }: World,
  node: number,
  { origin, originBoot, n }: Envelope,
): Search | undefined {
  const machine = machines[node];
  if (machine === undefined || machine.wire !== null) return undefined;
  return machine.node.gateway?.searcher.searches.get(origin, originBoot, n);
}

/** What is wrong with the refusal that a user gets, or null. */
function faultToUser(world: World, { want }: UserRequest, gateway: number, refused: Refused): string | null {
  const { code, struck, retryAfterUs } = refused;
  if (retryAfterUs > 0 !== TO_BE_RETRIED.includes(code))
    return `with code ${code}, and is to be asked again in ${retryAfterUs} µs`;
  const isOfReasons = BY_REASON.some(([named]) => named === code);
  if (!isOfReasons || struck.length === 0) return null;
  const [named] = BY_REASON.find(([, reasons]) => struck.some(({ reason }) => reasons.includes(reason))) ?? [
    NO_CAPABLE_NODE,
  ];
  if (named !== code) return `with code ${code}, and the reasons that it gives come to ${named}`;
  const required = world.scenario.models.find(({ name }) => name === want.model)?.requiredMemoryBytes ?? 0;
  for (const { peer, reason } of struck) {
    const machine = world.machines[peer];
    if (machine === undefined || machine.adversary !== null) continue;
    const { spec, cluster } = machine;
    const hasMemory = (spec.compute?.gpuMemoryBytes ?? 0) >= required;
    if (reason === TOO_LITTLE_MEMORY && hasMemory) return `for want of memory at ${spec.name}, which has it`;
    // What brings requests that are no tests must be of the community, whatever they ask for.
    const least = want.minTrust >= PEER ? Math.max(want.minTrust, COMMUNITY) : trustFor(want);
    const isTrusted = isPlain(world, peer) && trustOf(world, peer) >= least;
    if (reason === TRUST && isTrusted && cluster === world.machines[gateway].cluster)
      return `for want of trust in ${spec.name}, which has it`;
  }
  return null;
}

/** What is wrong with the refusal of a node that is to compute, or null. */
function faultToAsker(world: World, from: number, code: number, want: RequestSpec): string | null {
  const machine = world.machines[from];
  const { spec, node } = machine;
  const { compute } = node;
  if (compute === null) return null;
  const isInTime =
    want.timeLeftUs > 0 && world.stepper.clockOf(machine).wallUs < want.notAfterWallUs + SKEW_US;
  if (code === DEADLINE_EXCEEDED && isInTime) return 'as too late, and there is time';
  if (code === NO_ELIGIBLE_NODE && isCovered(spec.region, want.allowedRegions))
    return 'as not allowed in its region, and it is';
  const isFull = compute.jobs.length >= spec.slots + spec.queueLimit;
  if (code === OVERLOADED && !isFull && want.minTrust !== PEER) return 'as full, and has room';
  if (code === TRUST_TOO_LOW && ownLevelOf(world, machine) >= trustFor(want))
    return 'for want of trust, and has it';
  if (code === NO_CAPABLE_NODE && spec.installedModels.includes(want.model))
    return 'for want of its model, and has it';
  return null;
}
