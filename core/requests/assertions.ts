/** Assertions about routing. They restate the rules without calling the code that they check. */
import { check } from '../kernel/check.ts';
import { NOBODY, type Peer } from '../kernel/peers.ts';
import { INTERNAL, NO_CAPABLE_NODE, NOT_READY, STAGE_FEDERATION } from '../schema/outcomes.ts';
import type { Parameters } from '../schema/parameters.ts';
import type { Target, Targets } from './breaker.ts';
import type { Search, Searcher } from './search-state.ts';

export function assertSearcher({ searches, inFlight, retriesInFlight }: Searcher, monoUs: number): void {
  let calls = 0;
  let retries = 0;
  let dueUs = Infinity;
  for (const { asked, isFinding, isRetrying, held, silentAtUs, deadlineUs } of searches.entries()) {
    dueUs = Math.min(dueUs, deadlineUs, held === null ? silentAtUs : Infinity);
    if (asked === NOBODY || isFinding) continue;
    calls++;
    if (isRetrying) retries++;
  }
  for (const count of inFlight.values()) calls -= count;
  check?.('counts-true', calls === 0, 'the count of requests in flight is wrong');
  check?.('counts-true', retries === retriesInFlight, 'the count of retries in flight is wrong');
  if (searches.size > 0 && dueUs > monoUs)
    check?.('counts-true', searches.deadlines.nextUs >= dueUs, 'a request would time out early');
}

/** Call this after sending a request to a peer. */
export function assertAttempt(
  searcher: Searcher,
  search: Search,
  monoUs: number,
  parameters: Parameters,
): void {
  const { searches, targets, retriesInFlight } = searcher;
  const { retryBudgetLeast, retryBudgetPpm, maxTargets, targetForgetUs } = parameters;
  const budget = Math.max(retryBudgetLeast, (searches.size * retryBudgetPpm) / 1_000_000);
  check?.('counts-true', !search.isRetrying || retriesInFlight <= budget, 'retries exceed their budget');
  const target = targets.get(search.asked);
  if (target !== undefined) {
    check?.(
      'breakers-true',
      target.ejections === 0 || target.ejectedUntilUs > monoUs,
      'a trial does not block other requests',
    );
    return;
  }
  const areRecent = [...targets.values()].every(({ lastAskedUs }) => monoUs - lastAskedUs < targetForgetUs);
  check?.('breakers-true', targets.size >= maxTargets && areRecent, 'a peer has no breaker despite room');
}

/** Compares a breaker before and after a failure. */
export function assertFailure(before: Target, after: Target, monoUs: number, parameters: Parameters): void {
  const { breakerFailures, breakerLeastUs, breakerMostUs } = parameters;
  const counts = before.isOnTrial || monoUs >= before.ejectedUntilUs;
  const ejects = counts && (before.isOnTrial || before.failures + 1 >= breakerFailures);
  const backoffUs = Math.min(
    breakerLeastUs * 2 ** Math.min(before.ejections, 64),
    Math.max(breakerLeastUs, breakerMostUs),
  );
  const untilUs = ejects ? monoUs + backoffUs : before.ejectedUntilUs;
  check?.('breakers-true', after.failures === before.failures + Number(counts), 'failures are miscounted');
  check?.('breakers-true', after.ejections === before.ejections + Number(ejects), 'ejections are miscounted');
  check?.('breakers-true', after.ejectedUntilUs === untilUs, 'an ejection has the wrong duration');
  check?.('breakers-true', !after.isOnTrial, 'a failed trial stays open');
}

/** Call this once a peer's answer, timeout or error code has been recorded. */
export function assertBreaker(
  target: Target | undefined,
  stage: number,
  result: 'answer' | 'timeout' | number,
): void {
  if (target === undefined) return;
  const { failures, ejections, ejectedUntilUs, isOnTrial } = target;
  const isOwnLack = result === NO_CAPABLE_NODE && stage !== STAGE_FEDERATION;
  if (result === 'timeout' || result === NOT_READY || result === INTERNAL || isOwnLack)
    check?.('breakers-true', failures > 0, 'a failure is not counted');
  else
    check?.(
      'breakers-true',
      failures + ejections + ejectedUntilUs === 0 && !isOnTrial,
      'a breaker is not reset',
    );
}

/** Checks how a pool was split into the peers to skip and those to choose from. */
export function assertEjections(
  skipped: readonly { readonly peer: Peer }[],
  kept: readonly { readonly peer: Peer }[],
  targets: Targets,
  monoUs: number,
  { breakerPool, breakerSharePpm }: Parameters,
): void {
  const isOpen = ({ peer }: { readonly peer: Peer }): boolean =>
    (targets.get(peer)?.ejectedUntilUs ?? 0) > monoUs;
  const size = skipped.length + kept.length;
  const open = skipped.length + kept.filter(isOpen).length;
  const most =
    open === size ? 0 : size < breakerPool ? Math.floor((size * breakerSharePpm) / 1_000_000) : size;
  check?.('breakers-bounded', skipped.length <= most, 'breakers eject too much of a pool');
  check?.(
    'breakers-true',
    skipped.every(isOpen) && skipped.length >= Math.min(open, most),
    'the wrong peers are skipped',
  );
}
