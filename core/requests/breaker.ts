import type { Peer } from '../kernel/peers.ts';
import type { Parameters } from '../schema/parameters.ts';
import { flag, integer, list, peer, record, table, type Of } from '../kernel/shape.ts';

const MAX_RECENT = 16;

/** A caller's circuit breaker and latency estimate for one peer. */
const targetShape = record({
  /** The smoothed time until the peer acknowledges a request, or 0 if unknown. */
  rttUs: integer,
  /** The number of failures and timeouts since the last success. */
  failures: integer,
  /** The number of ejections since the last success. Each one lasts longer. */
  ejections: integer,
  /** The peer is skipped until this time; 0 if it is not ejected. */
  ejectedUntilUs: integer,
  /** The half-open state: one trial request is in flight, and other requests skip the peer. */
  isOnTrial: flag,
  lastAskedUs: integer,
  /** When the latest requests to the peer were sent and ended. They correct a load report that is older. */
  sentUs: list(integer, MAX_RECENT),
  endedUs: list(integer, MAX_RECENT),
});
export type Target = Of<typeof targetShape>;

/** Holds at most `maxTargets` peers. Untracked peers have no latency estimate and are never ejected. */
export const targetsShape = table(peer, targetShape);
export type Targets = Of<typeof targetsShape>;

/** Records a request to a peer. If the peer's ejection has expired, this request is the half-open trial. */
export function recordAttempt(targets: Targets, asked: Peer, monoUs: number, parameters: Parameters): void {
  let target = targets.get(asked);
  if (target === undefined) {
    if (!makeRoom(targets, monoUs, parameters)) return;
    target = {
      rttUs: 0,
      failures: 0,
      ejections: 0,
      ejectedUntilUs: 0,
      isOnTrial: false,
      lastAskedUs: monoUs,
      sentUs: [],
      endedUs: [],
    };
    targets.set(asked, target);
  }
  target.lastAskedUs = monoUs;
  if (target.ejections === 0 || monoUs < target.ejectedUntilUs) return;
  target.isOnTrial = true;
  // The trial times out if no result is recorded.
  target.ejectedUntilUs = monoUs + parameters.silenceUs;
}

/** Records that a compute node was sent a job, or has answered or refused one. */
export function noteJob(targets: Targets, node: Peer, event: 'sentUs' | 'endedUs', monoUs: number): void {
  const timesUs = targets.get(node)?.[event];
  if (timesUs !== undefined && timesUs.push(monoUs) > MAX_RECENT) timesUs.shift();
}

/** Records a failure. Returns true if that ejects the peer: after enough failures in a row, or a failed trial (R5.3-3). */
export function noteFailure(targets: Targets, failed: Peer, monoUs: number, parameters: Parameters): boolean {
  const target = targets.get(failed);
  if (target === undefined) return false;
  // Do not count late failures of requests that were sent before the ejection.
  if (!target.isOnTrial && monoUs < target.ejectedUntilUs) return false;
  target.failures++;
  if (!target.isOnTrial && target.failures < parameters.breakerFailures) return false;
  target.isOnTrial = false;
  target.ejectedUntilUs = monoUs + ejectionUs(target.ejections, parameters);
  target.ejections++;
  return true;
}

export function noteSuccess(targets: Targets, succeeded: Peer): void {
  const target = targets.get(succeeded);
  if (target === undefined) return;
  target.failures = 0;
  target.ejections = 0;
  target.ejectedUntilUs = 0;
  target.isOnTrial = false;
}

/** Updates the moving average of the round-trip time, with a weight of 1/8. */
export function noteRoundTrip(targets: Targets, measured: Peer, tookUs: number): void {
  const target = targets.get(measured);
  if (target === undefined) return;
  target.rttUs = target.rttUs === 0 ? tookUs : target.rttUs + Math.round((tookUs - target.rttUs) / 8);
}

/** Returns the ejection time, which doubles with each previous ejection. */
export function ejectionUs(ejections: number, { breakerLeastUs, breakerMostUs }: Parameters): number {
  let us = breakerLeastUs;
  for (let i = 0; i < ejections && us < breakerMostUs; i++) us *= 2;
  return Math.min(us, Math.max(breakerLeastUs, breakerMostUs));
}

export function isEjected(target: Target | undefined, monoUs: number): boolean {
  return target !== undefined && monoUs < target.ejectedUntilUs;
}

const NONE: readonly never[] = [];

/** Returns the ejected peers to skip (R5.3-3): none if all are ejected, and only a limited share of a small pool. */
export function findEjected<T extends { readonly peer: Peer }>(
  pool: readonly T[],
  targets: Targets,
  monoUs: number,
  { breakerPool, breakerSharePpm }: Parameters,
): readonly T[] {
  if (targets.size === 0) return NONE;
  let ejected: T[] | null = null;
  for (const item of pool) if (isEjected(targets.get(item.peer), monoUs)) (ejected ??= []).push(item);
  if (ejected === null || ejected.length === pool.length) return NONE;
  const most =
    pool.length < breakerPool ? Math.floor((pool.length * breakerSharePpm) / 1_000_000) : pool.length;
  if (ejected.length <= most) return ejected;
  const untilUs = ({ peer }: T): number => targets.get(peer)!.ejectedUntilUs;
  return ejected.sort((left, right) => untilUs(right) - untilUs(left)).slice(0, most);
}

/** If the table is full, drops the peers that have been unused for a long time. Returns false if it is still full. */
function makeRoom(targets: Targets, monoUs: number, { maxTargets, targetForgetUs }: Parameters): boolean {
  if (targets.size < maxTargets) return true;
  for (const [peer, { lastAskedUs }] of targets) {
    if (monoUs - lastAskedUs >= targetForgetUs) targets.delete(peer);
  }
  return targets.size < maxTargets;
}
