/** Sends one attempt of a search to a peer, within the limits on retries. */
import { noteRequest } from '../base/send.ts';
import { check } from '../kernel/check.ts';
import type { Kind, BodyFor } from '../kernel/payload.ts';
import type { Peer } from '../kernel/peers.ts';
import type { Now } from '../kernel/time.ts';
import { CROSS, NOTE_ASKED, RUN } from '../schema/kinds.ts';
import type { RequestSpec, Run } from '../schema/request-spec.ts';
import { assertAttempt } from './assertions.ts';
import { noteJob, recordAttempt } from './breaker.ts';
import type { Node, Step } from './node.ts';
import { awaitPeer, MAX_TRIED, SCOPE_ALL, type Search, type Searcher } from './search-state.ts';
import { isSpillingOver } from './spillover.ts';

/** Returns false if the retry limit or the retry budget is exhausted (R5.3-3). */
export function mayAttempt({ config: { parameters } }: Node, searcher: Searcher, search: Search): boolean {
  if (search.tries > 0 && !search.isRedirected) {
    const shareOfInFlight = Math.floor((searcher.searches.size * parameters.retryBudgetPpm) / 1_000_000);
    const budget = Math.max(parameters.retryBudgetLeast, shareOfInFlight);
    if (search.tries > parameters.retries || searcher.retriesInFlight >= budget) return false;
  }
  return search.tried.length < MAX_TRIED;
}

/** Sends the request to a peer. Returns false if no further attempt is allowed. */
export function ask<K extends Kind>(
  step: Step,
  searcher: Searcher,
  search: Search,
  asked: Peer,
  kind: K,
  body: BodyFor<K>,
): boolean {
  const { node, now, out } = step;
  const { parameters } = node.config;
  if (!mayAttempt(node, searcher, search)) return false;
  if (search.tries > 0 && !search.isRedirected) {
    search.isRetrying = true;
    searcher.retriesInFlight++;
  }
  // A spillover attempt does not count against the retry limit.
  if (!isSpillingOver(search)) {
    if (!search.isRedirected) search.tries++;
    search.isRedirected = false;
  }
  search.attempt = ++search.attempts;
  (kind === CROSS && search.scope === SCOPE_ALL ? search.crossed : search.tried).push(asked);
  recordAttempt(searcher.targets, asked, now.monoUs, parameters);
  if (kind === RUN) noteJob(searcher.targets, asked, 'sentUs', now.monoUs);
  out.send(kind, node.self, asked, search.origin, search.originBoot, search.n, search.attempt, body);
  awaitPeer(searcher, search, now, asked, parameters.silenceUs);
  if (check !== null) assertAttempt(searcher, search, now.monoUs, parameters);
  noteRequest(step, search, NOTE_ASKED, search.want.model, asked, search.stage, 0, search.rejected);
  return true;
}

/** Returns the request with its remaining time, for the next hop. */
export function forwarded(search: Search, now: Now): RequestSpec {
  return { ...search.want, timeLeftUs: search.deadlineUs - now.monoUs };
}

/** Copies field by field, which is faster than a spread. */
export function runOf(search: Search, now: Now): Run {
  const want = forwarded(search, now);
  return {
    model: want.model,
    prompt: want.prompt,
    contextTokens: want.contextTokens,
    maxTokens: want.maxTokens,
    minTrust: want.minTrust,
    allowedRegions: want.allowedRegions,
    pods: want.pods,
    timeLeftUs: want.timeLeftUs,
    notAfterWallUs: want.notAfterWallUs,
    priority: search.priority,
    isStreamed: want.isStreamed ?? null,
  };
}
