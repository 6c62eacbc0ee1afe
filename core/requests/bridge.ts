import { NOBODY, type Peer } from '../kernel/peers.ts';
import { NEVER_US, type Now } from '../kernel/time.ts';
import { hasLeft, drainReasonOf } from '../membership/affiliation.ts';
import { agreementsShape, agreementWith, createAgreements, peeredKeys } from '../peering/agreements.ts';
import { onBorderAlarm, startBorder } from '../peering/border.ts';
import { clusterDirectoryShape, createClusterDirectory, recordOf } from '../peering/cluster-directory.ts';
import { indexNodesOf } from '../membership/members.ts';
import { createSessions, isExportedTo, sessionsShape, sessionWith, setOffers } from '../peering/sessions.ts';
import type { Envelope } from '../kernel/envelope.ts';
import { ANSWER, FIND_OFFERS, type CROSS, type OFFERED } from '../schema/kinds.ts';
import type { Answer, Cross } from '../schema/request-bodies.ts';
import { isPriceHonoured } from '../peering/prices.ts';
import type { AnsweredRequest, ExportError, Node, Step } from './node.ts';
import { countRefusal, REFUSAL_REPLAYED, REFUSAL_UNPEERED } from '../base/refusals.ts';
import { reply, send } from '../base/send.ts';
import { integer, list, peer, record, shared, table, type Of } from '../kernel/shape.ts';
import { MAX_MODELS, name } from '../schema/manifest.ts';
import { isRegionAllowed } from '../schema/regions.ts';
import {
  NOT_READY,
  REJECTED_CROSSED,
  REJECTED_PEERING_LIMIT,
  REJECTED_PODS,
  REJECTED_PRICE,
  REJECTED_REGION,
  REJECTED_UNEXPORTED,
  REJECTED_UNPEERED,
  REJECTED_UNREACHABLE,
  TRUST_TOO_LOW,
  type RejectionReason,
} from '../schema/outcomes.ts';
import { refusal, replyOutcome, type Outcome } from '../base/request-outcome.ts';
import {
  createDuplicateCache,
  findCachedOutcome,
  duplicateCacheShape,
  cacheOutcome,
  type CachedOutcome,
} from '../base/duplicate-cache.ts';
import { isStartingFor } from './bridge-start.ts';
import { abandonSearch } from './cancellation.ts';
import { errorOfRejections } from './decide.ts';
import { closeSearch, isOfOneCluster, onSearchDue, openSearch } from './search.ts';
import { findNextWaiting, findPeeredNamed, isAtLimit, mayWaitForPlace } from './peering-limit.ts';
import { findShareRefusal } from './shedding.ts';
import { advance } from './stages.ts';
import { onSearcherAlarm } from './keep-alives.ts';
import {
  createSearcher,
  SCOPE_INWARD,
  SCOPE_OUTWARD,
  searcherShape,
  type Search,
  type Searcher,
} from './search-state.ts';
import type { RequestSpec } from '../schema/request-spec.ts';
import { ownTrust, TRUST_LEVELS } from '../trust/attestation.ts';
import { forwardingOperation, isPermitted } from '../trust/permissions.ts';
import { because, type Reason } from '../wording/reason.ts';

/** A bridge, the only node type that communicates with other clusters (R5.2-4). */
export const bridgeShape = record({
  directory: clusterDirectoryShape,
  agreements: agreementsShape,
  sessions: sessionsShape,
  /** `outward` holds local requests that go to other clusters, and `inward` holds requests from other clusters. */
  outward: searcherShape,
  inward: searcherShape,
  nextOffersUs: integer,
  /** The models that each index node last listed. */
  offers: table(peer, record({ models: shared(list(name, MAX_MODELS)), heardUs: integer })),
  /** Recent answers in both directions. A request may arrive again as a duplicate or through another bridge (R5.2-4). */
  answered: duplicateCacheShape,
});
export type Bridge = Of<typeof bridgeShape>;

export function createBridge(): Bridge {
  return {
    directory: createClusterDirectory(),
    agreements: createAgreements(),
    sessions: createSessions(),
    outward: createSearcher(),
    inward: createSearcher(),
    nextOffersUs: NEVER_US,
    offers: new Map(),
    answered: createDuplicateCache(),
  };
}

export function startBridge(step: Step, bridge: Bridge): void {
  startBorder(step, bridge);
  bridge.nextOffersUs = step.now.monoUs + 1;
}

export function onCross(step: Step, bridge: Bridge, envelope: Envelope<typeof CROSS>): void {
  const { node, now } = step;
  const cross = envelope.body;
  const { want, path, priority = null } = cross;
  const isFromOutside = path.length > 0 || sessionWith(bridge.sessions, envelope.from) !== null;
  const refused =
    (want.pods.length > 0 ? refusalFor(node, REJECTED_PODS, because('pod-data-at-border')) : null) ??
    (isStartingFor(node, bridge, envelope.from, isFromOutside, want.model)
      ? refusalFor(node, REJECTED_UNREACHABLE, because('bridge-starting'))
      : null) ??
    (isFromOutside ? findBorderError(node, bridge, now, envelope.from, want, path) : null) ??
    findTrustError(node, now, want);
  if (refused !== null) {
    replyOutcome(step, envelope, refused);
    return;
  }

  const known = findCachedOutcome(bridge.answered, now, envelope);
  if (known !== undefined) {
    answerAgain(step, envelope, known);
    return;
  }

  const { origin, originBoot, n, from } = envelope;
  // A duplicate of an open request does not count against the limits.
  const isNew = !(isFromOutside ? bridge.inward : bridge.outward).searches.holds(origin, originBoot, n);
  // A rollback may have revived a peering that the operators have ended (R6.1-14).
  const isClosed = isFromOutside && node.config.isClosed === true;
  const unready = drainReasonOf(node) ?? (isClosed ? because('partner-closed') : null);
  if (isNew && unready !== null) {
    replyOutcome(step, envelope, refusal(NOT_READY, unready, []));
    return;
  }
  const claim = { origin, priority };
  const isBeyondLimit = isNew && isFromOutside && isAtLimit(bridge, path[0], priority);
  // An offered request can run at home, so it does not wait here.
  if (isBeyondLimit && ((cross.waitUs ?? 0) > 0 || !mayWaitForPlace(bridge, path[0], claim))) {
    const detail = because('peering-limit');
    replyOutcome(step, envelope, refusalFor(node, REJECTED_PEERING_LIMIT, detail));
    return;
  }
  const error = isNew && isFromOutside ? findAccountError(step, bridge, from, cross) : null;
  if (error !== null) {
    replyOutcome(step, envelope, refusalFor(node, error.reason, error.detail));
    return;
  }

  const searcher = isFromOutside ? bridge.inward : bridge.outward;
  const scope = isFromOutside ? SCOPE_INWARD : SCOPE_OUTWARD;
  const outcome =
    (isNew ? findShareRefusal(node, searcher, want, claim) : null) ??
    openSearch(step, searcher, envelope, scope, want, path, null, cross, priority);
  if (outcome === null) return;
  const search = searcher.searches.get(envelope.origin, envelope.originBoot, envelope.n);
  if (search !== undefined) endCrossing(step, bridge, searcher, search, outcome);
  else replyOutcome(step, envelope, outcome);
}

/** Returns a refusal that lists this bridge with a rejection reason, which is more specific than the error code. */
function refusalFor(node: Node, reason: RejectionReason, detail: Reason): Outcome {
  const rejected = [{ peer: node.self, cluster: node.config.manifest.cluster, reason }];
  return refusal(errorOfRejections(rejected), detail, rejected);
}

/** Returns the refusal for a request from another cluster, or null. A request refused here has had no effect. */
function findBorderError(
  node: Node,
  bridge: Bridge,
  now: Now,
  from: Peer,
  want: RequestSpec,
  path: readonly string[],
): Outcome | null {
  const session = sessionWith(bridge.sessions, from);
  if (session === null || agreementWith(node, bridge.agreements, session.genesis, now) === null) {
    countRefusal(node, REFUSAL_UNPEERED);
    return refusalFor(node, REJECTED_UNPEERED, because('no-peering'));
  }
  // A request may cross only one border, directly from its user's cluster.
  if (path.length !== 1 || path[0] !== session.cluster) {
    countRefusal(node, REFUSAL_REPLAYED);
    return refusalFor(node, REJECTED_CROSSED, because('already-forwarded'));
  }
  if (!isExportedTo(node, bridge, session, want.model, now))
    return refusalFor(node, REJECTED_UNEXPORTED, because('model-not-exported'));
  // Do not rely on the caller's residency check (R5.3-4).
  if (!isRegionAllowed(want.allowedRegions, node.config.manifest.region))
    return refusalFor(node, REJECTED_REGION, because('bridge-region'));
  return null;
}

/** Checks the price that another cluster's bridge names, and the state of the account with that cluster (R2-9). */
function findAccountError(
  step: Step,
  { sessions, agreements }: Bridge,
  from: Peer,
  cross: Cross,
): ExportError | null {
  const { price = null, priority = null } = cross;
  const cluster = sessionWith(sessions, from)!.genesis;
  if (!isPriceHonoured(agreements.held.get(cluster)!, agreements.own, price, step.now))
    return { reason: REJECTED_PRICE, detail: because('rejected-price') };
  return step.node.hooks.findExportFault(step, cluster, priority);
}

/** A bridge sees the prompts that it forwards, so it needs a sufficient trust level for all but tests (R8.1-2). */
function findTrustError(node: Node, now: Now, { minTrust }: RequestSpec): Outcome | null {
  // A departed bridge has not validated its attestations. It replies NOT_READY instead, so that the caller retries.
  if (hasLeft(node)) return null;
  const level = ownTrust(node, now);
  if (isPermitted(level, forwardingOperation(minTrust))) return null;
  return refusal(TRUST_TOO_LOW, because('bridge-tests-only', TRUST_LEVELS[level]), []);
}

/** Gives a cluster's free places to its waiting requests. */
function resumeWaiting(step: Step, bridge: Bridge, cluster: string): void {
  const { inward } = bridge;
  for (let next = findNextWaiting(bridge, cluster); next !== null; next = findNextWaiting(bridge, cluster))
    endCrossing(step, bridge, inward, next, advance(step, inward, next));
}

/** Completes a cross-cluster request, unless `outcome` is null. `by` is the peer that answered. */
export function endCrossing(
  step: Step,
  bridge: Bridge,
  searcher: Searcher,
  search: Search,
  outcome: Outcome | null,
  by: Peer = NOBODY,
): void {
  if (outcome === null) return;
  if (outcome.answer !== null && isHeldBack(step, bridge, search, outcome.answer, by)) {
    search.held = outcome.answer;
    searcher.searches.deadlines.set(search.key, search.deadlineUs);
  } else finish(step, bridge, searcher, search, outcome);
}

/** Reports a priced answer to the features. Returns true if one of them holds it back. */
function isHeldBack(step: Step, bridge: Bridge, search: Search, answer: Answer, by: Peer): boolean {
  const { price, scope, asker, path } = search;
  if (price === null) return false;
  const isServed = scope === SCOPE_INWARD;
  // A leaving bridge finishes its open requests after its cluster has stopped listing it.
  const cluster =
    findClusterOf(bridge, isServed ? asker : by) ??
    findPeeredNamed(bridge.agreements, isServed ? path[0] : answer.cluster);
  return (
    cluster !== null && step.node.hooks.holdsCrossing(step, search, answer, { cluster, isServed, price })
  );
}

/** Relays another cluster's answer that a feature has held back, unless the request has already failed. */
export function releaseCrossing(
  step: Step,
  { origin, originBoot, n }: Pick<AnsweredRequest, 'origin' | 'originBoot' | 'n'>,
): void {
  const bridge = step.node.bridge!;
  const search = bridge.outward.searches.get(origin, originBoot, n);
  if (search?.held)
    finish(step, bridge, bridge.outward, search, { answer: search.held, refused: null, agent: null });
}

function finish(step: Step, bridge: Bridge, searcher: Searcher, search: Search, outcome: Outcome): void {
  closeSearch(step, searcher, search, outcome);
  if (searcher === bridge.inward) resumeWaiting(step, bridge, search.path[0]);
  // Refusals are not cached, so that the request can be retried.
  if (outcome.answer !== null)
    cacheOutcome(bridge.answered, step.now, step.node.config.parameters, search, search.asker, outcome);
}

/** Resends a cached answer, but only to the original caller or another bridge of the same cluster. */
function answerAgain(step: Step, envelope: Envelope, { askers, answer }: CachedOutcome): void {
  const { from } = envelope;
  if (askers.some((asker) => asker === from || isOfOneCluster(step.node, asker, from)))
    reply(step, envelope, ANSWER, answer!);
  else replyOutcome(step, envelope, refusalFor(step.node, REJECTED_CROSSED, because('duplicate-route')));
}

/** Returns the genesis hash of a peered bridge's cluster, even if the peering and its session have just ended. */
function findClusterOf({ sessions, agreements, directory }: Bridge, peer: Peer): string | null {
  const session = sessionWith(sessions, peer);
  if (session !== null) return session.genesis;
  const listsSender = (key: string): boolean =>
    recordOf(directory, key)?.bridges.some((bridge) => bridge.peer === peer) === true;
  return peeredKeys(agreements).find(listsSender) ?? null;
}

/** Exports the models that any index node has listed in this round or the last, because one may miss a provider (R3-8). */
export function onOffered(step: Step, bridge: Bridge, envelope: Envelope<typeof OFFERED>): void {
  const { offers } = bridge;
  const { monoUs } = step.now;
  offers.set(envelope.from, { models: [...envelope.body.models], heardUs: monoUs });
  for (const [index, { heardUs }] of offers)
    if (monoUs - heardUs > 1.5 * step.node.config.parameters.offersUs) offers.delete(index);
  const models = [...new Set([...offers.values()].flatMap((one) => one.models))]
    .sort((left, right) => (left < right ? -1 : 1))
    .slice(0, MAX_MODELS);
  const withheld = step.node.config.decided?.withheldModels ?? [];
  const offered = models.filter((model) => !withheld.includes(model));
  setOffers(step, bridge, offered);
}

/** Ends the requests whose callers are gone; see `callers.ts`. */
function endOrphans(step: Step, bridge: Bridge, searcher: Searcher): void {
  const { node, now } = step;
  const isOrphan = ({ asker, callerLostAtUs, held }: Search): boolean =>
    asker !== node.self && now.monoUs >= callerLostAtUs && held === null;
  // Ending one request may end others that waited for its place, so each is looked up afresh.
  const findOrphan = (): Search | undefined => searcher.searches.entries().find(isOrphan);
  for (let orphan = findOrphan(); orphan !== undefined; orphan = findOrphan())
    endCrossing(step, bridge, searcher, orphan, abandonSearch(step, orphan));
}

export function onBridgeAlarm(step: Step, bridge: Bridge): void {
  const { node, now } = step;
  for (const searcher of [bridge.outward, bridge.inward]) {
    const { searches } = searcher;
    for (let due = searches.firstDue(now.monoUs); due !== undefined; due = searches.firstDue(now.monoUs)) {
      endCrossing(step, bridge, searcher, due, onSearchDue(step, searcher, due));
    }
    if (now.monoUs >= searcher.nextWorkingUs) endOrphans(step, bridge, searcher);
    onSearcherAlarm(step, searcher);
  }
  onBorderAlarm(step, bridge);
  if (now.monoUs < bridge.nextOffersUs) return;
  bridge.nextOffersUs = now.monoUs + node.config.parameters.offersUs;
  for (const index of indexNodesOf(node)) {
    send(step, FIND_OFFERS, index, {});
  }
}
