import { NOBODY, type Peer } from '../kernel/peers.ts';
import { NEVER_US, type Now } from '../kernel/time.ts';
import { sessionWith } from '../peering/sessions.ts';
import type { Envelope } from '../kernel/envelope.ts';
import * as kinds from '../schema/kinds.ts';
import type { Node, Step } from './node.ts';
import { countRefusal, REFUSAL_REPLAYED } from '../base/refusals.ts';
import { note, noteRequest, reply } from '../base/send.ts';
import type { Plan } from '../schema/agent-plan.ts';
import { noteFailure, noteJob, noteSuccess } from './breaker.ts';
import {
  ANY_CLUSTER,
  recordLength,
  recordRemoteAnswer,
  recordRemoteOverload,
  recordTurn,
} from './history.ts';
import { errorOfRejections, rejectionOfCode } from './decide.ts';
import { bodyOf, kindOfOutcome, refusal, type Outcome } from '../base/request-outcome.ts';
import {
  CLUSTER_UNREACHABLE,
  CONSENT_REQUIRED,
  DEADLINE_EXCEEDED,
  INTERNAL,
  INVALID_REQUEST,
  NO_CAPABLE_NODE,
  NO_ELIGIBLE_NODE,
  NOT_READY,
  OVERLOADED,
  STAGE_FEDERATION,
  STAGE_LOCAL,
  REJECTED_SILENT,
  REJECTED_UNREACHABLE,
  REJECTED_UPSTREAM,
  TRUST_TOO_LOW,
  UNKNOWN_OUTCOME,
  type ErrorCode,
} from '../schema/outcomes.ts';
import {
  hasStreamed,
  prolongWait,
  releasePeer,
  SCOPE_ALL,
  SCOPE_INWARD,
  SCOPE_OUTWARD,
  reject,
  type Search,
  type Searcher,
} from './search-state.ts';
import { endSpillover, isSpillingOver } from './spillover.ts';
import { cacheLookup, mergeLookups, recordIndexTimeout } from './index-cache.ts';
import { advance, isPastDeadline, estimateRetryUs } from './stages.ts';
import { slotsFor, type Priority } from '../schema/priority.ts';
import { pauseLimitUs, STREAM_STALL_US, type RequestSpec } from '../schema/request-spec.ts';
import { abandonAttempt, cancelled } from './cancellation.ts';
import { detailOf, recordFailure, redactForExport } from './failures.ts';
import { onWorking } from './keep-alives.ts';
import {
  dropSuspended,
  fallBack,
  inquire,
  isLastResort,
  mayHavePaused,
  reportStall,
  suspendAttempt,
} from './pauses.ts';
import { MODEL_RESTARTED, brokenStream, expiredStream, takePiece } from './streams.ts';
import { boundGeneratedTokens, boundPromptTokens } from './token-bounds.ts';
import { because, codeOf, type Reason, type ReasonCode } from '../wording/reason.ts';
import { check } from '../kernel/check.ts';
import { assertBreaker, assertFailure } from './assertions.ts';

/** Such a node refuses every request, which would use up the retry budget although nothing has failed. */
const UNREADY_REASONS: (ReasonCode | null)[] = [
  'leaving',
  'shutting-down',
  'disk-stalled',
  'bridge-starting',
];

/** Opens a search. Returns its outcome if it ends immediately, or null while it continues. */
export function openSearch(
  step: Step,
  searcher: Searcher,
  envelope: Envelope,
  scope: number,
  want: RequestSpec,
  path: readonly string[],
  plan: Plan | null = null,
  offer: Pick<kinds.Cross, 'waitUs' | 'withinUs' | 'price'> | null = null,
  priority: Priority | null = null,
): Outcome | null {
  const { node, now } = step;
  const { searches } = searcher;
  const callerLostAtUs = now.monoUs + pauseLimitUs(node.config.parameters);
  if (searches.holds(envelope.origin, envelope.originBoot, envelope.n)) {
    const open = searches.get(envelope.origin, envelope.originBoot, envelope.n)!;
    if (mayTakeOver(node, open, envelope)) {
      // The remote cluster timed out and retried through another of its bridges, so send the answer to the new bridge.
      open.formerCaller = { asker: open.asker, attempt: open.askerAttempt };
      open.asker = envelope.from;
      open.askerAttempt = envelope.attempt;
      open.callerLostAtUs = callerLostAtUs;
    }
    if (open.asker === envelope.from) reply(step, envelope, kinds.WORKING, { by: node.self, ahead: 0 });
    else countRefusal(node, REFUSAL_REPLAYED);
    return null;
  }
  if (searches.size >= slotsFor(priority, node.config.parameters.maxSearches))
    return refusal(OVERLOADED, because('too-many-requests'), []);

  const search: Search = {
    key: searches.takeKey(),
    origin: envelope.origin,
    originBoot: envelope.originBoot,
    n: envelope.n,
    asker: envelope.from,
    askerAttempt: envelope.attempt,
    formerCaller: null,
    callerLostAtUs,
    scope,
    want,
    plan,
    path: path as string[],
    deadlineUs: now.monoUs + want.timeLeftUs,
    stage: scope === SCOPE_OUTWARD ? STAGE_FEDERATION : STAGE_LOCAL,
    asked: NOBODY,
    attempt: 0,
    silentAtUs: NEVER_US,
    peerLostAtUs: 0,
    paused: null,
    attempts: 0,
    askedUs: 0,
    retryAfterUs: 0,
    isFinding: false,
    indexTries: 0,
    tries: 0,
    isRedirected: false,
    waitUs: offer?.waitUs ?? 0,
    withinUs: offer?.withinUs ?? 0,
    hasLeft: false,
    isRetrying: false,
    tried: [],
    crossed: [],
    candidates: null,
    foundUs: now.monoUs,
    bridges: [],
    rejected: [],
    failure: '',
    priority,
    price: offer?.price ?? null,
    held: null,
    stream: null,
    isCancelled: null,
    acceptedWallUs: now.wallUs,
  };
  searches.add(search, search.deadlineUs);
  if (searcher.nextWorkingUs === NEVER_US)
    searcher.nextWorkingUs = now.monoUs + node.config.parameters.workingUs;

  reply(step, envelope, kinds.WORKING, { by: node.self, ahead: 0 });
  if (scope === SCOPE_ALL)
    noteRequest(step, search, kinds.NOTE_OPENED, want.model, envelope.from, search.stage, 0, []);
  return advance(step, searcher, search);
}

/** Returns the search that is waiting for exactly this peer and attempt, or null. */
export function findWaitingSearch(searcher: Searcher, envelope: Envelope): Search | null {
  const search = searcher.searches.get(envelope.origin, envelope.originBoot, envelope.n);
  if (search === undefined || search.asked !== envelope.from || search.attempt !== envelope.attempt)
    return null;
  return search;
}

export function onFound(
  step: Step,
  searcher: Searcher,
  search: Search,
  envelope: Envelope<typeof kinds.FOUND>,
): Outcome | null {
  if (!search.isFinding) return null;
  const found = mergeLookups(search, step.now, envelope.body);
  releasePeer(searcher, search);
  cacheLookup(step.node, searcher.recall, step.now, envelope.from, search.want, found);
  search.candidates = found.candidates;
  search.foundUs = step.now.monoUs;
  search.bridges = found.bridges;
  return advance(step, searcher, search);
}

export function onPiece(
  step: Step,
  searcher: Searcher,
  search: Search,
  envelope: Envelope<typeof kinds.PIECE>,
): Outcome | null {
  if (search.isFinding || search.want.isStreamed !== true) return null;
  if (isPastDeadline(search, step.now)) return tooLate(search, step.now, because('first-piece-late'));
  const outcome = takePiece(step, search, envelope.body);
  if (outcome !== null) return outcome;
  dropSuspended(search);
  // A piece counts as a keep-alive, but not as a round-trip sample.
  search.askedUs = 0;
  onWorking(step, searcher, search);
  return null;
}

function tooLate(search: Search, now: Now, detail: Reason): Outcome {
  return hasStreamed(search)
    ? expiredStream(search, now)
    : refusal(DEADLINE_EXCEEDED, detail, search.rejected);
}

export function onAnswer(
  node: Node,
  searcher: Searcher,
  search: Search,
  now: Now,
  envelope: Envelope<typeof kinds.ANSWER>,
): Outcome | null {
  if (search.isFinding) return null;
  const answer = envelope.body;
  learnFromAnswer(node, searcher, search, now, answer);
  noteSuccess(searcher.targets, search.asked);
  releasePeer(searcher, search);
  search.paused = null;
  if (check !== null) assertBreaker(searcher.targets.get(envelope.from), search.stage, 'answer');
  // A node that was paused may process a queued answer before its overdue deadline timer.
  if (isPastDeadline(search, now)) return tooLate(search, now, because('answer-late'));
  if (hasStreamed(search)) {
    if ((answer.run ?? 0) !== search.stream!.run) return brokenStream(search, MODEL_RESTARTED);
    // Allow time to store the usage record, even if the stream ended just before its limit.
    search.deadlineUs = now.monoUs + STREAM_STALL_US;
  }
  return { answer: forwardedAnswer(answer, search), refused: null, agent: null };
}

function learnFromAnswer(
  node: Node,
  { history, targets }: Searcher,
  search: Search,
  { monoUs }: Now,
  answer: kinds.Answer,
): void {
  const { want, asked, stage, scope } = search;
  recordTurn(history, want, asked, answer, monoUs);
  recordLength(history, want.model, answer);
  if (stage !== STAGE_FEDERATION) return noteJob(targets, asked, 'endedUs', monoUs);
  const cluster = scope === SCOPE_OUTWARD ? clusterOf(node, asked) : ANY_CLUSTER;
  const tookUs = Math.min(answer.queuedUs + answer.computedUs, monoUs - search.foundUs);
  recordRemoteAnswer(history, cluster, want.model, answer, tookUs, monoUs);
}

/** Copies field by field, because a spread gives the result a different V8 hidden class and slows down its readers. */
function forwardedAnswer(received: kinds.Answer, { want, stage }: Search): kinds.Answer {
  return {
    answer: received.answer,
    contextTokens: boundPromptTokens(want, received),
    generatedTokens: boundGeneratedTokens(want, received),
    servedBy: received.servedBy,
    cluster: received.cluster,
    region: received.region,
    stage,
    provider: received.provider,
    queuedUs: received.queuedUs,
    computedUs: received.computedUs,
    run: received.run ?? null,
  };
}

export function onAgentStarted(
  searcher: Searcher,
  search: Search,
  envelope: Envelope<typeof kinds.AGENT_STATE>,
): Outcome | null {
  if (search.isFinding) return null;
  noteSuccess(searcher.targets, search.asked);
  releasePeer(searcher, search);
  return { answer: null, refused: null, agent: envelope.body };
}

export function onRefused(
  step: Step,
  searcher: Searcher,
  search: Search,
  envelope: Envelope<typeof kinds.REFUSED>,
): Outcome | null {
  const { node, now } = step;
  const { code, rejected, retryAfterUs } = envelope.body;
  const detail = search.scope === SCOPE_INWARD ? redactForExport(envelope.body.detail) : envelope.body.detail;
  const isFinding = search.isFinding;
  if (!isFinding) noteRefusal(step, searcher, search, code);
  releasePeer(searcher, search);
  if (code === OVERLOADED && retryAfterUs > 0)
    search.retryAfterUs = Math.min(search.retryAfterUs || retryAfterUs, retryAfterUs);
  if (isFinding) return advance(step, searcher, search);

  if (check !== null) assertBreaker(searcher.targets.get(envelope.from), search.stage, code);
  if (code === INVALID_REQUEST) return refusal(code, detail, search.rejected);
  if (hasStreamed(search)) return endOfStream(search, code, detail);
  if (search.isCancelled === true) return cancelled(search.rejected);

  if (search.stage !== STAGE_FEDERATION) noteJob(searcher.targets, envelope.from, 'endedUs', now.monoUs);
  if (search.scope === SCOPE_OUTWARD && code === OVERLOADED)
    recordRemoteOverload(
      searcher.history,
      clusterOf(node, envelope.from),
      search.want.model,
      // A cluster that declined an offer stays slow until some of its jobs have ended.
      search.withinUs > 0 ? Math.ceil(search.withinUs / 4) : retryAfterUs,
      now.monoUs,
    );
  if (isSpillingOver(search)) {
    // If the local nodes turn out to be full, this bridge may still find a cluster that is slower but has room.
    if (code !== CLUSTER_UNREACHABLE && code !== NOT_READY) search.crossed.pop();
    noteRejected(step, search, envelope.from, code, rejected);
    endSpillover(search);
    return advance(step, searcher, search);
  }

  // Index nodes do not know where upstream servers run, so a refusal over the upstream's region is a redirect too.
  const isOfUpstream =
    code === NO_ELIGIBLE_NODE && rejected.some(({ reason }) => reason === REJECTED_UPSTREAM);
  search.isRedirected = code === OVERLOADED || isOfUpstream;
  if (UNREADY_REASONS.includes(codeOf(detail))) search.isRedirected = true;
  recordFailure(search, code, detail);
  const own = {
    peer: envelope.from,
    cluster: clusterOf(node, envelope.from),
    reason: rejected.find(({ peer }) => peer === envelope.from)?.reason ?? rejectionOfCode(code),
  };
  if (search.stage === STAGE_FEDERATION) {
    // If no other cluster offers the model, keep the local rejections, which are more informative.
    const isOfferedNowhere = code === NO_CAPABLE_NODE && rejected.length === 0;
    if (!isOfferedNowhere) reject(search, rejected.length === 0 ? [own] : rejected);
    // Another bridge would refuse for the same reason, so do not ask it.
    const isFinal = search.scope === SCOPE_ALL && code !== CLUSTER_UNREACHABLE && code !== NOT_READY;
    if (isFinal) {
      if (fallBack(step, searcher, search)) return null;
      const isOfRejections = [NO_CAPABLE_NODE, NO_ELIGIBLE_NODE, OVERLOADED, TRUST_TOO_LOW].includes(code);
      const named = isOfRejections ? errorOfRejections(search.rejected) : code;
      const retryUs = named === OVERLOADED ? estimateRetryUs(search) : 0;
      return refusal(named, detailOf(search, named, detail), search.rejected, retryUs);
    }
  } else {
    reject(search, [own]);
  }

  // Any other node would refuse for the same reason.
  if (code === DEADLINE_EXCEEDED || code === CONSENT_REQUIRED) return refusal(code, detail, search.rejected);
  noteRejected(step, search, envelope.from, code);
  return advance(step, searcher, search);
}

/** Returns the outcome of a partly delivered stream that the next hop has ended with a refusal. */
function endOfStream(search: Search, code: ErrorCode, detail: Reason): Outcome {
  const isPassedOn = [DEADLINE_EXCEEDED, CONSENT_REQUIRED, UNKNOWN_OUTCOME].includes(code);
  return isPassedOn ? refusal(code, detail, search.rejected) : brokenStream(search, detail);
}

/** Handles a bridge's report that its next hop is silent. The bridge keeps the request while this node tries others. */
export function onStalled(step: Step, searcher: Searcher, search: Search): Outcome | null {
  if (search.isFinding || search.stage !== STAGE_FEDERATION) return null;
  prolongWait(step, searcher, search);
  if (isLastResort(search)) {
    reportStall(step, search);
    return null;
  }
  suspendAttempt(searcher, search, step.now);
  endSpillover(search);
  return advance(step, searcher, search);
}

/** Handles a peer's timeout or the request's deadline. */
export function onSearchDue(step: Step, searcher: Searcher, search: Search): Outcome | null {
  const { node, now } = step;
  if (now.monoUs < search.deadlineUs && search.asked !== NOBODY) {
    if (isLastResort(search) && mayHavePaused(search, now)) {
      inquire(step, searcher, search);
      return null;
    }
    const reason = search.stage === STAGE_FEDERATION ? REJECTED_UNREACHABLE : REJECTED_SILENT;
    const silent = search.asked;
    const cluster = clusterOf(node, silent);
    const isFinding = search.isFinding;
    // The peer may still hear this node, and would then take its keep-alives for interest in the request.
    if (isLastResort(search)) abandonAttempt(step, search);
    suspendAttempt(searcher, search, now);
    if (!isFinding) recordPeerFailure(step, searcher, silent);
    // The host may have started the agent, so a retry could start it twice (R5.3-2).
    if (!isFinding && search.plan !== null)
      return refusal(UNKNOWN_OUTCOME, because('agent-host-timed-out'), search.rejected);
    if (hasStreamed(search)) return brokenStream(search, because('stream-source-timed-out'));
    if (isFinding) recordIndexTimeout(node, searcher.recall, now, silent);
    else {
      if (check !== null) assertBreaker(searcher.targets.get(silent), search.stage, 'timeout');
      // Do not try the unresponsive node again in either role, compute or bridge.
      for (const asked of [search.tried, search.crossed]) if (!asked.includes(silent)) asked.push(silent);
      reject(search, [{ peer: silent, cluster, reason }]);
      noteRejected(step, search, silent, 0);
      endSpillover(search);
    }
  }
  if (hasStreamed(search)) return expiredStream(search, now);
  return advance(step, searcher, search);
}

export function closeSearch(step: Step, searcher: Searcher, search: Search, outcome: Outcome): void {
  abandonAttempt(step, search);
  releasePeer(searcher, search);
  searcher.searches.delete(search);
  const { asker, origin, originBoot, n, askerAttempt } = search;
  step.out.send(
    kindOfOutcome(outcome),
    step.node.self,
    asker,
    origin,
    originBoot,
    n,
    askerAttempt,
    bodyOf(outcome),
  );
}

/** Returns the name of a peer's cluster, which is the local one unless the peer is a foreign bridge. */
function clusterOf(node: Node, asked: Peer): string {
  const session = node.bridge?.sessions.sessions.find(({ peer }) => peer === asked);
  return session === undefined ? node.config.manifest.cluster : session.cluster;
}

/** Returns true if another bridge of the caller's cluster retries the same request. No other node may take it over (R5.2-4). */
function mayTakeOver(node: Node, { asker, want }: Search, envelope: Envelope): boolean {
  if (envelope.kind !== kinds.CROSS || envelope.from === asker) return false;
  const { prompt } = envelope.body.want;
  return isOfOneCluster(node, asker, envelope.from) && prompt.hash === want.prompt.hash;
}

export function isOfOneCluster(node: Node, left: Peer, right: Peer): boolean {
  if (node.bridge === null) return false;
  const { sessions } = node.bridge;
  const genesis = sessionWith(sessions, left)?.genesis;
  return genesis !== undefined && sessionWith(sessions, right)?.genesis === genesis;
}

/** Counts a refusal against the peer's circuit breaker only if it indicates a fault of the peer. */
function noteRefusal(step: Step, searcher: Searcher, search: Search, code: ErrorCode): void {
  const isOwn = code === NO_CAPABLE_NODE && search.stage !== STAGE_FEDERATION;
  if (isOwn || code === NOT_READY || code === INTERNAL) recordPeerFailure(step, searcher, search.asked);
  else noteSuccess(searcher.targets, search.asked);
}

function noteRejected(
  step: Step,
  search: Search,
  asked: Peer,
  code: ErrorCode,
  rejected: readonly kinds.RejectedCandidate[] = search.rejected,
): void {
  noteRequest(step, search, kinds.NOTE_REJECTED, search.want.model, asked, search.stage, code, rejected);
}

function recordPeerFailure(step: Step, { targets }: Searcher, failed: Peer): void {
  const { node, now } = step;
  const before = check !== null && targets.has(failed) ? { ...targets.get(failed)! } : null;
  if (noteFailure(targets, failed, now.monoUs, node.config.parameters))
    note(step, null, kinds.NOTE_EJECTED, failed);
  if (before !== null) assertFailure(before, targets.get(failed)!, now.monoUs, node.config.parameters);
}
