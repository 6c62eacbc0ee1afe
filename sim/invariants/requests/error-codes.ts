import type { Envelope } from '../../../core/kernel/envelope.ts';
import { REFUSED, RUN, type Refused } from '../../../core/schema/kinds.ts';
import type { Search } from '../../../core/requests/search-state.ts';
import type { RequestSpec } from '../../../core/schema/request-spec.ts';
import type { UserRequest } from '../../people/users/user-request.ts';
import type { World } from '../../world/world.ts';
import { ALWAYS } from '../fault-model/limits.ts';
import { hasFixedTrust, ownLevelOf, trustOf } from '../trust/attested-trust.ts';
import {
  deleteKeysBelow,
  InternalCheck,
  isCovered,
  labelOf,
  trustFor,
  type Handled,
  type Sent,
} from '../support/invariant.ts';
import {
  CLUSTER_UNREACHABLE,
  COMMUNITY,
  DEADLINE_EXCEEDED,
  NO_CAPABLE_NODE,
  NO_ELIGIBLE_NODE,
  OVERLOADED,
  PEER,
  SKEW_US,
  RETRYABLE,
  TRUST_TOO_LOW,
} from '../support/constants.ts';
import { codeOf } from '../../../core/wording/reason.ts';
import { hasForgingIndex } from '../fault-model/attacks.ts';

/** Maps the reasons for skipping candidates to error codes. The first row that matches decides. */
const BY_REASON: readonly (readonly [code: number, reasons: readonly number[]])[] = [
  [OVERLOADED, [5, 6, 18, 19, 22, 23, 24]],
  [CLUSTER_UNREACHABLE, [9]],
  [NO_CAPABLE_NODE, [7, 8, 10, 12]],
  [TRUST_TOO_LOW, [3]],
  [NO_ELIGIBLE_NODE, [2, 4, 14, 15, 16, 17, 20, 21, 25]],
];
const TOO_LITTLE_MEMORY = 2;
/** The shortest retry delay that a user is given. */
const LEAST_WAIT_US = 1_000_000;
/** The share of a gateway's capacity that the lowest priority may use. */
const LEAST_SHARE = 5 / 8;
const TRUST = 3;
/** The documented number of jobs from which a node may suspect a queue inside its engine. */
const ENGINE_QUEUE_JOBS = 4;

/** Checks that each rejection has the right error code, reasons and retry delay (R5.3-1). */
export class RejectionCodesCheck extends InternalCheck {
  readonly name = 'refusals-true';
  readonly holds = ALWAYS;
  readonly promise =
    'an error’s code follows from its stated reasons, each reason is true, and a retry delay is given exactly when a retry may help';
  readonly watches = { handled: [RUN, REFUSED], sent: [REFUSED] } as const;
  /** The run that a node receives in this event. The node may also reject other, expired runs in the same step. */
  private run: { readonly event: number; readonly asked: string; readonly want: RequestSpec } | null = null;
  /** The shortest retry delay that an overloaded node has returned, by search. */
  private readonly soonestUs = new WeakMap<Search, number>();
  private last: { readonly event: number; readonly search: Search } | null = null;

  /** Keyed by request and gateway. */
  private readonly refused = new Set<number>();
  /** Until when all candidates are known to be full, keyed by gateway and lookup. */
  private readonly fullUntilUs = new Map<string, number>();

  override onHandled(world: World, envelope: Handled<RejectionCodesCheck>): void {
    const { kind, from, attempt, body } = envelope;
    if (kind === RUN) {
      this.run = { event: world.events, asked: keyOf(envelope, from), want: body };
      return;
    }
    const { code, retryAfterUs } = body;
    const search = searchOf(world, envelope.to, envelope);
    if (code !== OVERLOADED || retryAfterUs === 0 || search?.asked !== from || search.attempt !== attempt)
      return;
    this.soonestUs.set(search, Math.min(this.soonestUs.get(search) ?? Infinity, retryAfterUs));
    this.last = { event: world.events, search };
  }

  override onSent(world: World, envelope: Sent<RejectionCodesCheck>): void {
    const request = world.users.requestOf(envelope);
    const { from, to } = envelope;
    if (request === null || from >= world.machines.length || world.machines[from].adversary !== null) return;
    const refused = envelope.body;
    const { run } = this;
    let error: string | null = null;
    if (to === request.user)
      error =
        errorToUser(world, request, from, refused) ??
        this.errorOfRetryDelay(world, refused) ??
        this.errorWithoutSearch(world, request, from, refused);
    else if (run?.event === world.events && run.asked === keyOf(envelope, to))
      error = errorToAsker(world, from, refused, run.want);
    else return;
    this.checked++;
    if (error !== null)
      this.violate(
        world,
        `${labelOf(request)}: ${world.machines[from].spec.name} rejects it ${error}`,
        request,
      );
  }

  /** Checks a rejection for which the gateway considered no candidates. Returns the fault, or null. */
  private errorWithoutSearch(
    world: World,
    { index, want }: UserRequest,
    gateway: number,
    refused: Refused,
  ): string | null {
    const { code, rejected, retryAfterUs, detail } = refused;
    if (code !== OVERLOADED && code !== TRUST_TOO_LOW) return null;
    // A duplicate gets the same error, whatever has changed since.
    const key = index * world.machines.length + gateway;
    if (this.refused.has(key)) return null;
    this.refused.add(key);
    const machine = world.machines[gateway];
    if (code === TRUST_TOO_LOW) {
      const hasLevel = trustFor(want) < PEER || ownLevelOf(world, machine) >= COMMUNITY;
      return rejected.length === 0 && hasLevel ? 'for its own trust level, which is sufficient' : null;
    }
    const question = `${gateway} ${want.model} ${trustFor(want)} ${want.allowedRegions.join()}`;
    const untilUs = this.fullUntilUs.get(question) ?? 0;
    if (rejected.length > 0 && want.pods.length === 0)
      this.fullUntilUs.set(question, Math.max(untilUs, world.nowUs + retryAfterUs * 1.001));
    if (rejected.length > 0 || world.nowUs <= untilUs || codeOf(detail) === 'guest-quota') return null;
    // `capacity-used` checks this reason.
    if (codeOf(detail) === 'share-used') return null;
    const { gateway: own, config } = machine.node;
    // With billing, the last slots are reserved for higher priorities.
    const share = world.treasurers.list.length > 0 ? LEAST_SHARE : 1;
    const isFull = own!.searcher.searches.size >= config.parameters.maxSearches * share;
    return isFull ? null : 'as overloaded, although it has room and no similar request found the nodes full';
  }

  /** Checks the retry delay of a search that a rejection has ended in this event. */
  private errorOfRetryDelay(world: World, { code, retryAfterUs }: Refused): string | null {
    const { last } = this;
    if (code !== OVERLOADED || last?.event !== world.events) return null;
    const mostUs = Math.max(LEAST_WAIT_US, this.soonestUs.get(last.search)!);
    return retryAfterUs <= mostUs
      ? null
      : `with a retry delay of ${retryAfterUs} µs, although a node has room in ${mostUs} µs`;
  }

  override onReleased(requests: number, nodes: number): void {
    deleteKeysBelow(requests * nodes, this.refused);
  }
}

function keyOf({ origin, originBoot, n, attempt }: Envelope, asker: number): string {
  return `${asker} ${origin} ${originBoot} ${n} ${attempt}`;
}

function searchOf(
  { machines }: World,
  node: number,
  { origin, originBoot, n }: Envelope,
): Search | undefined {
  const machine = machines[node];
  if (machine === undefined || machine.wire !== null) return undefined;
  return machine.node.gateway?.searcher.searches.get(origin, originBoot, n);
}

/** Describes what is wrong with the error that a user gets, or returns null. */
function errorToUser(world: World, { want }: UserRequest, gateway: number, refused: Refused): string | null {
  const { code, rejected, retryAfterUs } = refused;
  if (retryAfterUs > 0 !== RETRYABLE.includes(code))
    return `with code ${code} and an inconsistent retry delay of ${retryAfterUs} µs`;
  const isOfReasons = BY_REASON.some(([named]) => named === code);
  if (!isOfReasons || rejected.length === 0) return null;
  const [named] = BY_REASON.find(([, reasons]) =>
    rejected.some(({ reason }) => reasons.includes(reason)),
  ) ?? [NO_CAPABLE_NODE];
  if (named !== code) return `with code ${code}, but its reasons imply code ${named}`;
  const required = world.scenario.models.find(({ name }) => name === want.model)?.requiredMemoryBytes ?? 0;
  for (const { peer, reason } of rejected) {
    const machine = world.machines[peer];
    if (machine === undefined || machine.adversary !== null) continue;
    const { spec, cluster } = machine;
    const hasMemory = (spec.compute?.gpuMemoryBytes ?? 0) >= required;
    if (reason === TOO_LITTLE_MEMORY && hasMemory)
      return `for lack of memory at ${spec.name}, which has enough`;
    // Unless a request accepts `experimental` nodes, a node that forwards it needs at least trust level `community`.
    const least = want.minTrust >= PEER ? Math.max(want.minTrust, COMMUNITY) : trustFor(want);
    const isTrusted = hasFixedTrust(world, peer) && trustOf(world, peer) >= least;
    if (
      reason === TRUST &&
      isTrusted &&
      cluster === world.machines[gateway].cluster &&
      !hasForgingIndex(world, cluster)
    )
      return `for the trust level of ${spec.name}, which is sufficient`;
  }
  return null;
}

/** Describes what is wrong with a compute node's rejection, or returns null. */
function errorToAsker(
  world: World,
  from: number,
  { code, detail }: Refused,
  want: RequestSpec,
): string | null {
  const machine = world.machines[from];
  const { spec, node } = machine;
  const { compute } = node;
  if (compute === null || codeOf(detail) === 'share-used') return null;
  const isInTime =
    want.timeLeftUs > 0 && world.stepper.clockOf(machine).wallUs < want.notAfterWallUs + SKEW_US;
  if (code === DEADLINE_EXCEEDED && isInTime) return 'as too late, although there is time';
  if (code === NO_ELIGIBLE_NODE && isCovered(spec.region, want.allowedRegions))
    return 'for its region, which is allowed';
  // Only a job that may have to wait is refused for its deadline: for a slot, or in the engine behind jobs without output.
  const { jobs } = compute;
  const isFull =
    codeOf(detail) === 'queue-too-slow'
      ? jobs.length >= spec.slots || jobs.filter(({ pieces }) => pieces === null).length >= ENGINE_QUEUE_JOBS
      : jobs.length >= spec.slots + spec.queueLimit;
  if (code === OVERLOADED && !isFull && want.minTrust !== PEER) return 'as overloaded, although it has room';
  if (code === TRUST_TOO_LOW && ownLevelOf(world, machine) >= trustFor(want))
    return 'for its trust level, which is sufficient';
  if (code === NO_CAPABLE_NODE && spec.installedModels.includes(want.model))
    return 'for lack of the model, which it has';
  return null;
}
