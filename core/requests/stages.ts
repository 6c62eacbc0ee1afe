import { NOBODY, type Peer } from '../kernel/peers.ts';
import { drawBelow } from '../kernel/rng.ts';
import type { Now } from '../kernel/time.ts';
import { isNonMember, membersOf, memberStateOf } from '../membership/members.ts';
import { DEAD, isLiveState, LEFT } from '../membership/member.ts';
import { isPathDoubtful } from '../membership/paths.ts';
import { choosePrice } from '../peering/prices.ts';
import { memoryOf } from '../models/registry.ts';
import {
  AGENT,
  CROSS,
  FIND,
  RUN,
  type Candidate,
  type Cross,
  type Find,
  type RejectedCandidate,
} from '../schema/kinds.ts';
import type { Node, Step } from './node.ts';
import { loadOf } from '../inference/load.ts';
import { ownTrust } from '../trust/attestation.ts';
import { findEjected } from './breaker.ts';
import { UNKNOWN_SERVICE_US } from './estimates.ts';
import { findLastTurn } from './history.ts';
import { chooseCrossing, type ClusterOption } from './bridge-choice.ts';
import {
  chooseNode,
  describeBorderRefusal,
  errorOfRejections,
  filterCandidates,
  type CallerState,
} from './decide.ts';
import { refusal, type Outcome } from '../base/request-outcome.ts';
import {
  DEADLINE_EXCEEDED,
  NOT_READY,
  OVERLOADED,
  STAGE_CLUSTER,
  STAGE_FEDERATION,
  STAGE_LOCAL,
  REJECTED_EJECTED,
  REJECTED_MODEL,
  REJECTED_SILENT,
  REJECTED_UNREACHABLE,
  type RejectionReason,
} from '../schema/outcomes.ts';
import { ask, forwarded, mayAttempt, runOf } from './attempts.ts';
import { cancelled } from './cancellation.ts';
import {
  awaitPeer,
  countUnreadTokens,
  hasStreamed,
  SCOPE_ALL,
  SCOPE_INWARD,
  SCOPE_OUTWARD,
  reject,
  type Search,
  type Searcher,
} from './search-state.ts';
import { detailOf } from './failures.ts';
import { fallBack } from './pauses.ts';
import { hasPlace, isAtLimit } from './peering-limit.ts';
import type { RoutingPure } from './router.ts';
import { endSpillover, keepOrSpill } from './spillover.ts';
import { findAnswer, nextIndex } from './index-cache.ts';
import { isTooLate } from '../schema/request-spec.ts';
import { trustCeilingOf } from '../trust/ruled-levels.ts';
import { forwardingOperation, isPermitted } from '../trust/permissions.ts';
import { hasApprovedVersion, needsApproval } from '../models/approval.ts';
import { because } from '../wording/reason.ts';
import { check } from '../kernel/check.ts';
import { assertEjections } from './assertions.ts';

/** Advances a search through its stages: this node, its cluster, then peered clusters. Returns null while it waits. */
export function advance(step: Step, searcher: Searcher, search: Search): Outcome | null {
  const { node, now } = step;
  if (search.isCancelled === true) return cancelled(search.rejected);
  if (isPastDeadline(search, now))
    return refusal(DEADLINE_EXCEEDED, because('no-answer-by-deadline'), search.rejected);
  const needsPlace = search.scope === SCOPE_INWARD && !hasPlace(search);
  if (needsPlace && isAtLimit(node.bridge!, search.path[0], search.priority)) return null;

  const local = search.stage === STAGE_FEDERATION ? null : candidateOfSelf(node, now, search.want.model);
  if (search.stage === STAGE_LOCAL) {
    const isFirst = local !== null && needsNoLookup(node, searcher, search, now, local);
    if (isFirst && askOneOf(step, searcher, search, [local])) return null;
    search.stage = STAGE_CLUSTER;
  }
  if (search.stage === STAGE_CLUSTER) {
    if (search.candidates === null && askIndex(step, searcher, search)) return null;
    if (search.candidates === null) useCachedAnswer(node, searcher, search, now);
    if (askInCluster(step, searcher, search, currentCandidates(node, search, now, local))) return null;
    search.stage = STAGE_FEDERATION;
  }
  if (search.scope === SCOPE_ALL && askBridge(step, searcher, search)) return null;
  if (search.scope === SCOPE_OUTWARD && askCluster(step, searcher, search)) return null;
  if (endSpillover(search)) return advance(step, searcher, search);
  if (fallBack(step, searcher, search)) return null;

  const hasNoLookupResult =
    search.scope !== SCOPE_OUTWARD && search.candidates === null && search.rejected.length === 0;
  if (hasNoLookupResult) return refusal(NOT_READY, because('index-timed-out'), search.rejected);
  // Without a live bridge, the offers of other clusters are unknown, so do not report that none has the model.
  if (search.scope === SCOPE_ALL && search.bridges.length === 0) reject(search, lostBridges(node));
  const isOfferedByNobody = search.rejected.length === 0;
  const detail = isOfferedByNobody
    ? because('no-reachable-node', search.want.model)
    : describeBorderRefusal(search.rejected);
  const code = errorOfRejections(search.rejected);
  const retryUs = code === OVERLOADED ? estimateRetryUs(search) : 0;
  return refusal(code, detailOf(search, code, detail), search.rejected, retryUs);
}

/**
 * Tries the candidates that this node reaches, then the next index node, and then the other candidates (R3-8). An index
 * node lists only the nodes whose heartbeats reach it, so one result does not show that the cluster cannot serve.
 */
function askInCluster(
  step: Step,
  searcher: Searcher,
  search: Search,
  candidates: readonly Candidate[],
): boolean {
  const { node, now } = step;
  const reached = candidates.filter(({ peer }) => !isPathDoubtful(node, now, peer));
  if (askOneOf(step, searcher, search, reached)) return true;
  // A request that is merely offered to another cluster already has a node at home.
  const isOffer = search.waitUs > 0;
  if (isOffer && search.scope === SCOPE_ALL) return false;
  if (!isOffer && mayAttempt(node, searcher, search) && askIndex(step, searcher, search)) return true;
  return reached.length < candidates.length && askOneOf(step, searcher, search, candidates);
}

/** An idle node with shorter jobs than this serves its own requests without comparing other nodes. */
const SHORT_JOB_US = 500_000;

function needsNoLookup(
  node: Node,
  { history }: Searcher,
  search: Search,
  now: Now,
  { peer, load }: Candidate,
): boolean {
  if (search.plan !== null) return true;
  const { nodeRouter, clusterRouter }: RoutingPure = node.pure;
  if ((nodeRouter ?? clusterRouter) !== undefined) return false;
  if (search.candidates !== null || search.waitUs > 0) return false;
  const isPrefixElsewhere = (findLastTurn(history, search.want, now.monoUs)?.peer ?? peer) !== peer;
  return load.running + load.queued === 0 && load.serviceUs < SHORT_JOB_US && !isPrefixElsewhere;
}

/** Returns the lookup's candidates with their present age, and this node with its present load. */
function currentCandidates(node: Node, search: Search, now: Now, local: Candidate | null): Candidate[] {
  const elapsedUs = now.monoUs - search.foundUs;
  const candidates = local === null ? [] : [local];
  for (const candidate of search.candidates ?? []) {
    const { peer, ageUs } = candidate;
    if (peer === local?.peer || search.tried.includes(peer)) continue;
    if (isStillMember(node, search, peer, REJECTED_SILENT))
      candidates.push(elapsedUs === 0 ? candidate : { ...candidate, ageUs: ageUs + elapsedUs });
  }
  return candidates;
}

/** Returns true if the deadline has passed by the monotonic clock or the wall clock (R5.3-3). */
export function isPastDeadline(search: Search, now: Now): boolean {
  return now.monoUs >= search.deadlineUs || (isTooLate(search.want, now) && !hasStreamed(search));
}

/** Sends a lookup to the next index node. Returns false if there is none left to ask. */
function askIndex({ node, now, out }: Step, searcher: Searcher, search: Search): boolean {
  const index = nextIndex(node, searcher.recall, now, search);
  if (index === NOBODY) return false;
  search.isFinding = true;
  const { model, minTrust, allowedRegions } = search.want;
  const body: Find = { model, withBridges: search.scope === SCOPE_ALL, minTrust, allowedRegions };
  search.attempt = ++search.attempts;
  out.send(FIND, node.self, index, search.origin, search.originBoot, search.n, search.attempt, body);
  awaitPeer(searcher, search, now, index, node.config.parameters.findTimeoutUs);
  return true;
}

function askOneOf(step: Step, searcher: Searcher, search: Search, candidates: readonly Candidate[]): boolean {
  const { node, now } = step;
  const required = memoryOf(node, search.want.model) ?? 0;
  const asker = callerStateOf(node, searcher, search, now);
  const allowed = applyDecisions(node, search.want.model, candidates);
  const able = search.plan === null ? allowed : ableFor(search, allowed, asker.cluster);
  const { eligible, rejected } = filterCandidates(search.want, required, able, asker);
  reject(search, rejected);
  const options = keepOrSpill(node, searcher, search, now, eligible);
  // A policy may have state, so it is asked only if its answer will be used.
  if (options.length === 0 || !mayAttempt(node, searcher, search)) return false;
  const { nodeRouter: router }: RoutingPure = node.pure;
  const chosen =
    router?.chooseNode(search, options, asker, node.random) ??
    chooseNode(options, [asker.turn?.peer ?? NOBODY, node.self], node.random);
  const { peer } = chosen.candidate;
  if (peer === node.self) search.stage = STAGE_LOCAL;
  if (search.plan !== null) return ask(step, searcher, search, peer, AGENT, search.plan);
  return ask(step, searcher, search, peer, RUN, runOf(search, now));
}

/** Applies this node's known trust rulings and governance decisions to the candidates from a lookup. */
export function applyDecisions(
  { config }: Node,
  model: string,
  candidates: readonly Candidate[],
): readonly Candidate[] {
  if (needsApproval(config) && !hasApprovedVersion(config, model)) return [];
  if (config.ruled === undefined) return candidates;
  return candidates.map((one) => ({ ...one, trust: Math.min(one.trust, trustCeilingOf(config, one.peer)) }));
}

/** Returns false if a candidate has died or left while other candidates were being tried. */
function isStillMember(node: Node, search: Search, peer: Peer, reason: RejectionReason): boolean {
  // On the first try, the index node's result is newer than this node's membership view.
  if (search.tried.length + search.crossed.length === 0 && !search.hasLeft) return true;
  return memberStateOf(node, peer) !== LEFT && isAlive(node, search, peer, reason);
}

function isAlive(node: Node, search: Search, peer: Peer, reason: RejectionReason): boolean {
  if (memberStateOf(node, peer) !== DEAD) return true;
  reject(search, [{ peer, cluster: node.config.manifest.cluster, reason }]);
  return false;
}

/** Falls back to a cached lookup result when no index node answers. */
function useCachedAnswer(node: Node, { recall }: Searcher, search: Search, now: Now): void {
  const answer = findAnswer(node, recall, now, search.want);
  if (answer === null) return;
  search.foundUs = answer.heardUs;
  // Skip the nodes that have since left, died or lost their admission.
  const mayAsk = (peer: Peer, reason: RejectionReason): boolean =>
    !isNonMember(node, peer) && isAlive(node, search, peer, reason);
  search.candidates = answer.found.candidates.filter(({ peer }) => mayAsk(peer, REJECTED_SILENT));
  search.bridges = answer.found.bridges.filter((bridge) => mayAsk(bridge, REJECTED_UNREACHABLE));
}

/** Returns the candidates that have the models for all steps of an agent. */
function ableFor(search: Search, candidates: readonly Candidate[], cluster: string): Candidate[] {
  const models = search.plan!.plan.steps.map(({ model }) => model);
  return candidates.filter(({ peer, load }) => {
    const hasModels = models.every((model) => load.installedModels.includes(model));
    if (!hasModels) reject(search, [{ peer, cluster, reason: REJECTED_MODEL }]);
    return hasModels;
  });
}

/** If the cluster has no live bridge, returns its dead bridges as rejected candidates. */
function lostBridges(node: Node): RejectedCandidate[] {
  const bridges = membersOf(node, 'bridge').map((peer) => ({ peer, state: memberStateOf(node, peer)! }));
  if (bridges.some(({ state }) => isLiveState(state))) return [];
  const { cluster } = node.config.manifest;
  return bridges
    .filter(({ state }) => state === DEAD)
    .map(({ peer }) => ({ peer, cluster, reason: REJECTED_UNREACHABLE }));
}

/** Asks a local bridge to forward the request to another cluster. */
function askBridge(step: Step, searcher: Searcher, search: Search): boolean {
  const { node, now } = step;
  const { manifest, parameters } = node.config;
  const { cluster } = manifest;
  const { targets } = searcher;
  const { monoUs } = now;
  const pool = search.bridges
    .filter(
      (peer) => !search.crossed.includes(peer) && isStillMember(node, search, peer, REJECTED_UNREACHABLE),
    )
    .filter((peer) =>
      isPermitted(trustCeilingOf(node.config, peer), forwardingOperation(search.want.minTrust)),
    )
    .map((peer) => ({ peer }));
  if (pool.length === 0) return false;

  const ejected = findEjected(pool, targets, monoUs, parameters);
  reject(
    search,
    ejected.map(({ peer }) => ({ peer, cluster, reason: REJECTED_EJECTED })),
  );
  const bridges = pool.filter((one) => !ejected.includes(one));
  if (check !== null) assertEjections(ejected, bridges, targets, monoUs, parameters);

  const last = findLastTurn(searcher.history, search.want, monoUs)?.peer;
  const reached = bridges.filter(({ peer }) => !isPathDoubtful(node, now, peer));
  const choices = reached.length > 0 ? reached : bridges;
  const { peer: bridge } =
    choices.find(({ peer }) => peer === last) ?? choices[drawBelow(node.random, choices.length)];
  const body: Cross = {
    want: forwarded(search, now),
    path: [],
    waitUs: search.waitUs || null,
    priority: search.priority,
    withinUs: search.withinUs || null,
  };
  return ask(step, searcher, search, bridge, CROSS, body);
}

function askCluster(step: Step, searcher: Searcher, search: Search): boolean {
  const { node, now } = step;
  const path = [...search.path, node.config.manifest.cluster];
  const { tried, want, priority } = search;
  const { clusterRouter: router }: RoutingPure = node.pure;
  // A policy's choice stands even if the chosen cluster is slower than this one.
  const { waitUs, withinUs } = router === undefined ? search : { waitUs: 0, withinUs: 0 };
  const choose =
    router !== undefined && mayAttempt(node, searcher, search)
      ? (all: readonly ClusterOption[]) => router.chooseCluster(search, all, node.random)
      : undefined;
  const { sessions, agreements } = node.bridge!;
  const { session, rejected } = chooseCrossing(
    node,
    sessions,
    now,
    { want, path, tried, withinUs },
    searcher,
    choose,
  );
  reject(search, rejected);
  if (session === null) return false;

  const { genesis, peeringVersion } = session;
  search.price = choosePrice(agreements.held.get(genesis)!, genesis, peeringVersion, now);
  // The remote cluster must be faster by more than the round trip to it.
  const lessTrip = (us: number): number | null => (us > 0 ? Math.max(1, us - session.rttUs) : null);
  const body: Cross = {
    want: forwarded(search, now),
    path,
    waitUs: lessTrip(waitUs),
    priority,
    withinUs: lessTrip(withinUs),
    price: search.price,
  };
  return ask(step, searcher, search, session.peer, CROSS, body);
}

function callerStateOf(node: Node, searcher: Searcher, search: Search, now: Now): CallerState {
  const { config } = node;
  return {
    cluster: config.manifest.cluster,
    tried: search.tried,
    inFlight: searcher.inFlight,
    unread: countUnreadTokens(searcher),
    turn: findLastTurn(searcher.history, search.want, now.monoUs),
    targets: searcher.targets,
    monoUs: now.monoUs,
    // A cluster that has timed no job accepts an offer, however short, if it has a free slot.
    unknownServiceUs: search.withinUs > 0 ? search.withinUs / 2 : UNKNOWN_SERVICE_US,
    parameters: config.parameters,
    priority: search.priority,
  };
}

/** Estimates when a full node will have capacity, from the retry delays and service times reported. 0 means unknown. */
export function estimateRetryUs({ retryAfterUs, candidates }: Search): number {
  let soonestUs = retryAfterUs;
  for (const { load } of candidates ?? []) {
    if (load.room > 0 || load.slots === 0) continue;
    const oneUs = Math.ceil(load.serviceUs / load.slots);
    if (oneUs > 0 && (soonestUs === 0 || oneUs < soonestUs)) soonestUs = oneUs;
  }
  return soonestUs;
}

/** This node as a candidate for its own request, or null if it does not offer the model. */
function candidateOfSelf(node: Node, now: Now, model: string): Candidate | null {
  const { manifest } = node.config;
  if (node.compute === null) return null;
  const load = loadOf(node, now);
  if (!load.installedModels.includes(model)) return null;
  return {
    peer: node.self,
    region: manifest.region,
    trust: ownTrust(node, now),
    gpuMemoryBytes: manifest.compute?.gpuMemoryBytes ?? 0,
    isOffered: true,
    isLoaded: load.loadedModels.includes(model),
    load,
    ageUs: 0,
  };
}
