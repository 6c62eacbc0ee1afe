import type { Now } from '../kernel/time.ts';
import type { Envelope } from '../kernel/envelope.ts';
import { memoryOf } from '../models/registry.ts';
import { CLUSTERS, FIND_CLUSTERS, NOTE_OUTCOME, type ASK, type AGENT } from '../schema/kinds.ts';
import type { Node, Step } from './node.ts';
import { countRefusal, REFUSAL_FORGED } from '../base/refusals.ts';
import { optional, record, type Of } from '../kernel/shape.ts';
import { noteRequest, reply } from '../base/send.ts';
import { stallReasonOf } from '../base/device-calls.ts';
import { drainReasonOf } from '../membership/affiliation.ts';
import {
  CONSENT_REQUIRED,
  DEADLINE_EXCEEDED,
  INVALID_REQUEST,
  NOT_ADMITTED,
  NOT_READY,
  OK,
  OVERLOADED,
  STAGE_CLUSTER,
  TRUST_TOO_LOW,
  UNKNOWN_MODEL,
} from '../schema/outcomes.ts';
import { refusal, replyOutcome, type Outcome } from '../base/request-outcome.ts';
import { closeSearch, onSearchDue, openSearch } from './search.ts';
import { onSearcherAlarm } from './keep-alives.ts';
import { cancelled, cancelSearch, findSearchOfSender } from './cancellation.ts';
import {
  createSearcher,
  hasStreamed,
  SCOPE_AGENT,
  SCOPE_ALL,
  searcherShape,
  type Search,
} from './search-state.ts';
import {
  createDuplicateCache,
  findCachedOutcome,
  duplicateCacheShape,
  cacheOutcome,
  type CachedOutcome,
} from '../base/duplicate-cache.ts';
import { deadlineLimitUs, extraRememberUs, type RequestSpec } from '../schema/request-spec.ts';
import { findShareRefusal, findShedRefusal, overloadCacheShape, recordOverload } from './shedding.ts';
import { isPastDeadline } from './stages.ts';
import { ownTrust, TRUST_LEVELS } from '../trust/attestation.ts';
import { COMPUTE_USE } from '../schema/consent-documents.ts';
import { forwardingOperation, minTrustOf, isPermitted } from '../trust/permissions.ts';
import type { Plan } from '../schema/agent-plan.ts';
import { findPlanError, specOfPlan } from '../consent/agent-proposal.ts';
import { findPodsError } from '../consent/request-validation.ts';
import { because, codeOf } from '../wording/reason.ts';

/**
 * A gateway, the entry point for users. It gives each request one final outcome, and caches it for duplicates.
 *
 * Gateways and bridges (`bridge.ts`) route each request as a search (`search.ts`). A search tries the local node, the
 * cluster and then peered clusters (`stages.ts`). It picks nodes with `decide.ts`, skips failing ones with `breaker.ts`,
 * and calls them with `attempts.ts`. The other files add streaming, cancellation, load shedding and spillover.
 */
export const gatewayShape = record({
  searcher: searcherShape,
  remembered: duplicateCacheShape,
  full: optional(overloadCacheShape),
});
export type Gateway = Of<typeof gatewayShape>;

export function createGateway(): Gateway {
  return { searcher: createSearcher(), remembered: createDuplicateCache(), full: null };
}

export function onAsk(step: Step, gateway: Gateway, envelope: Envelope<typeof ASK>): void {
  const spec = envelope.body;
  const { pods } = spec;
  const minTrust = minTrustOf(spec.minTrust, pods.length > 0);
  acceptRequest(step, gateway, envelope, SCOPE_ALL, pods.length > 0 ? { ...spec, minTrust } : spec, null);
}

/** Handles an owner's request to start an agent. One host of this cluster starts it, at most once (R4-6). */
export function onAskAgent(step: Step, gateway: Gateway, envelope: Envelope<typeof AGENT>): void {
  const plan = envelope.body;
  acceptRequest(step, gateway, envelope, SCOPE_AGENT, specOfPlan(plan, step.now), plan);
}

function acceptRequest(
  step: Step,
  gateway: Gateway,
  envelope: Envelope,
  scope: number,
  spec: RequestSpec,
  plan: Plan | null,
): void {
  const { node, now } = step;
  const known = findCachedOutcome(gateway.remembered, now, envelope);
  if (envelope.from === envelope.origin && reusesStreamKey(gateway, envelope, known)) {
    replyOutcome(step, envelope, refusal(INVALID_REQUEST, KEY_IN_USE, []));
    return;
  }
  if (known !== undefined && envelope.from === envelope.origin) {
    // Answer a duplicate from the cache, so that the request does not run twice (R5.3-2).
    replyOutcome(step, envelope, known as Outcome);
    return;
  }
  const { origin, originBoot, n } = envelope;
  const error = findError(node, gateway, now, envelope, spec, plan);
  // A duplicate of an open request is not assigned a priority again.
  const isNew = error === null && !gateway.searcher.searches.holds(origin, originBoot, n);
  const ranked = isNew ? node.hooks.rank(step, { origin, originBoot, n, want: spec }) : null;
  const priority = ranked?.priority ?? null;
  const claim = { origin, priority };
  const outcome =
    error ??
    ranked?.refused ??
    findShedRefusal(gateway.full, now, spec, claim) ??
    (isNew ? findShareRefusal(node, gateway.searcher, spec, claim) : null);
  if (outcome !== null) answerImmediately(step, gateway, envelope, spec, outcome);
  else {
    const early = openSearch(step, gateway.searcher, envelope, scope, spec, [], plan, null, priority);
    const search = gateway.searcher.searches.get(origin, originBoot, n);
    if (early === null) return;
    if (search !== undefined) endSearch(step, gateway, search, early);
    else answerImmediately(step, gateway, envelope, spec, early);
  }
}

const KEY_IN_USE = because('stream-already-begun');

/** Returns true if a new call reuses the idempotency key of an open or cached stream (R5.3-5). */
function reusesStreamKey(gateway: Gateway, envelope: Envelope, known: CachedOutcome | undefined): boolean {
  const open = gateway.searcher.searches.get(envelope.origin, envelope.originBoot, envelope.n);
  const attempt = open === undefined ? (known?.streamAttempt ?? null) : streamAttemptOf(open);
  return attempt !== null && attempt !== envelope.attempt;
}

function streamAttemptOf(search: Search): number | null {
  return hasStreamed(search) ? search.askerAttempt : null;
}

/** A user cancels a request of their own (R5.3-6). */
export function onUserCancel(step: Step, gateway: Gateway, envelope: Envelope): void {
  const { searcher, remembered } = gateway;
  const search = findSearchOfSender(searcher, envelope);
  if (search !== null) {
    endSearch(step, gateway, search, cancelSearch(step, search));
    return;
  }
  const isOpen = searcher.searches.holds(envelope.origin, envelope.originBoot, envelope.n);
  if (isOpen || findCachedOutcome(remembered, step.now, envelope) !== undefined) return;
  // Cache the outcome in case the CANCEL overtook its ASK. Send no reply: the request may already have been answered.
  keep(step.node, gateway, step.now, envelope, null, cancelled([]));
}

/** Completes a search, unless `outcome` is null. A feature may hold the answer back. */
export function endSearch(step: Step, gateway: Gateway, search: Search, outcome: Outcome | null): void {
  if (outcome === null) return;
  if (outcome.answer !== null && step.node.hooks.holdsAnswer(step, search, outcome.answer)) {
    search.held = outcome.answer;
    gateway.searcher.searches.deadlines.set(search.key, search.deadlineUs);
  } else finish(step, gateway, search, withTrueCause(outcome));
}

/** A bridge's `no-reachable-node` describes only other clusters. It is not the cause if the local nodes were full. */
function withTrueCause(outcome: Outcome): Outcome {
  const { refused } = outcome;
  if (refused?.code !== OVERLOADED || codeOf(refused.detail) !== 'no-reachable-node') return outcome;
  return refusal(OVERLOADED, '', refused.rejected, refused.retryAfterUs);
}

/** Releases an answer that a feature has held back. Returns false if the request's deadline has already passed. */
export function releaseAnswer(
  step: Step,
  { origin, originBoot, n }: Pick<RequestId, 'origin' | 'originBoot' | 'n'>,
): boolean {
  const { gateway } = step.node;
  const search = gateway?.searcher.searches.get(origin, originBoot, n);
  if (gateway === null || search === undefined || search.held === null) return false;
  const isInTime = !isPastDeadline(search, step.now);
  finish(
    step,
    gateway,
    search,
    isInTime ? { answer: search.held, refused: null, agent: null } : heldTooLong(search),
  );
  return isInTime;
}

function heldTooLong({ rejected }: Search): Outcome {
  return refusal(DEADLINE_EXCEEDED, because('answer-held-back'), rejected);
}

function finish(step: Step, gateway: Gateway, search: Search, outcome: Outcome): void {
  const { node, now } = step;
  if (outcome.refused?.code === OVERLOADED) gateway.full = recordOverload(gateway.full, now, search);
  closeSearch(step, gateway.searcher, search, outcome);
  keep(node, gateway, now, search, search.want, outcome, streamAttemptOf(search));
  if (outcome.answer !== null) node.hooks.onAnswer(step, search, outcome.answer);
  noteOutcome(step, search, search.want, outcome);
}

export function onGatewayAlarm(step: Step, gateway: Gateway): void {
  const { searches } = gateway.searcher;
  for (
    let due = searches.firstDue(step.now.monoUs);
    due !== undefined;
    due = searches.firstDue(step.now.monoUs)
  ) {
    if (due.held !== null) finish(step, gateway, due, heldTooLong(due));
    else endSearch(step, gateway, due, onSearchDue(step, gateway.searcher, due));
  }
  onSearcherAlarm(step, gateway.searcher);
}

/** Forwards a cluster listing request to a local bridge, because gateways do not track other clusters (R5.1-5). */
export function relayFindClusters(step: Step, envelope: Envelope<typeof FIND_CLUSTERS>): void {
  const { from, origin, originBoot, n, attempt } = envelope;
  const bridges = step.node.config.record?.bridges ?? [];
  if (bridges.length === 0 || from !== origin) {
    // Reply with an empty list, so that the caller does not time out.
    reply(step, envelope, CLUSTERS, { clusters: [], total: 0 });
    return;
  }
  // A retry goes to the next bridge.
  const bridge = bridges[(n + attempt) % bridges.length];
  step.out.send(FIND_CLUSTERS, step.node.self, bridge.peer, origin, originBoot, n, attempt, envelope.body);
}

/** Forwards a bridge's cluster listing to the user. Returns false if the message is not such a reply. */
export function onClusters({ node, out }: Step, envelope: Envelope<typeof CLUSTERS>): boolean {
  const { from, origin, originBoot, n, attempt } = envelope;
  const isOfBridge = node.config.record?.bridges.some(({ peer }) => peer === from) === true;
  if (node.gateway === null || !isOfBridge || origin === node.self) return false;
  out.send(CLUSTERS, node.self, origin, origin, originBoot, n, attempt, envelope.body);
  return true;
}

type RequestId = Pick<Envelope, 'origin' | 'originBoot' | 'n' | 'attempt'>;

/** Answers a request that ended before a search was opened. */
function answerImmediately(
  step: Step,
  gateway: Gateway,
  envelope: Envelope,
  spec: RequestSpec,
  outcome: Outcome,
): void {
  replyOutcome(step, envelope, outcome);
  if (envelope.from === envelope.origin) keep(step.node, gateway, step.now, envelope, spec, outcome);
  noteOutcome(step, envelope, spec, outcome);
}

function findError(
  node: Node,
  gateway: Gateway,
  now: Now,
  envelope: Envelope,
  spec: RequestSpec,
  plan: Plan | null,
): Outcome | null {
  if (envelope.from !== envelope.origin) {
    countRefusal(node, REFUSAL_FORGED);
    return refusal(NOT_ADMITTED, because('sender-not-author'), []);
  }
  const { origin, originBoot, n } = envelope;
  if (gateway.searcher.searches.holds(origin, originBoot, n)) return null;
  const unready = drainReasonOf(node) ?? stallReasonOf(node, now, 'features');
  if (unready !== null) return refusal(NOT_READY, unready, []);
  if (memoryOf(node, spec.model) === null)
    return refusal(UNKNOWN_MODEL, because('unknown-model', spec.model), []);
  const limitUs = deadlineLimitUs(spec, node.config.parameters);
  if (spec.timeLeftUs > limitUs) return refusal(INVALID_REQUEST, because('deadline-too-long', limitUs), []);
  const level = ownTrust(node, now);
  if (!isPermitted(level, forwardingOperation(spec.minTrust)))
    return refusal(TRUST_TOO_LOW, because('gateway-tests-only', TRUST_LEVELS[level]), []);
  // Check consent here, because contacting a host already discloses the request's contents (R5.3-4).
  const error =
    plan === null
      ? findPodsError(node, now, spec, origin, COMPUTE_USE)
      : findPlanError(node.pure, now, plan, origin);
  return error === null ? null : refusal(CONSENT_REQUIRED, error, []);
}

function keep(
  node: Node,
  gateway: Gateway,
  now: Now,
  request: Pick<RequestId, 'origin' | 'originBoot' | 'n'>,
  spec: RequestSpec | null,
  outcome: Outcome,
  streamAttempt: number | null = null,
): void {
  const { parameters } = node.config;
  const extraUs = spec === null ? 0 : extraRememberUs(spec.notAfterWallUs - now.wallUs, parameters);
  cacheOutcome(gateway.remembered, now, parameters, request, request.origin, outcome, streamAttempt, extraUs);
}

function noteOutcome(step: Step, request: RequestId, spec: RequestSpec, outcome: Outcome): void {
  if (outcome.answer !== null) {
    const { servedBy, stage } = outcome.answer;
    noteRequest(step, request, NOTE_OUTCOME, spec.model, servedBy, stage, OK, []);
  } else if (outcome.agent !== null) {
    noteRequest(step, request, NOTE_OUTCOME, spec.model, outcome.agent.host, STAGE_CLUSTER, OK, []);
  } else {
    const { code, rejected } = outcome.refused;
    noteRequest(step, request, NOTE_OUTCOME, spec.model, step.node.self, 0, code, rejected);
  }
}
