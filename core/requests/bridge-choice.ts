import type { Now } from '../kernel/time.ts';
import type { Node } from './node.ts';
import { isSessionLive, type Sessions, type SessionState } from '../peering/sessions.ts';
import type { RejectedCandidate } from '../schema/kinds.ts';
import {
  REJECTED_EJECTED,
  REJECTED_NOT_SOONER,
  REJECTED_REGION,
  REJECTED_TRUST,
  REJECTED_UNREACHABLE,
} from '../schema/outcomes.ts';
import { isRegionAllowed } from '../schema/regions.ts';
import type { RequestSpec } from '../schema/request-spec.ts';
import { findEjected } from './breaker.ts';
import { clearlySoonerUs } from './estimates.ts';
import { findLastTurn, isRemoteBusy, remoteAnswerUs } from './history.ts';
import type { Search, Searcher } from './search-state.ts';
import { trustCeilingOf } from '../trust/ruled-levels.ts';
import { forwardingOperation, isPermitted } from '../trust/permissions.ts';
import { EXPERIMENTAL } from '../trust/attestation.ts';
import { check } from '../kernel/check.ts';
import { assertEjections } from './assertions.ts';

/** The chosen remote bridge (or null), and the reasons why other bridges that offer the model were rejected. */
export interface Crossing {
  readonly session: SessionState | null;
  readonly rejected: readonly RejectedCandidate[];
}

/** An eligible bridge of another cluster, as this bridge has observed it. */
export interface ClusterOption {
  readonly session: SessionState;
  /** The round trip plus the cluster's recent time per answer. An untried cluster looks fast, so that it gets measured. */
  readonly completionUs: number;
  /** True during the retry delay of the cluster's last OVERLOADED. */
  readonly isBusy: boolean;
  readonly inFlight: number;
  /** True if the bridge served the conversation's last turn. */
  readonly hasPrefix: boolean;
}

/** Each request in flight makes a bridge look slower by this share, which spreads a burst before any answer is back. */
const COST_IN_FLIGHT = 1 / 32;

/** Chooses the cluster that is expected to answer soonest (R3-6). Busy clusters come last. It reads only its argument. */
export function chooseCluster(options: readonly ClusterOption[]): ClusterOption {
  const costOf = ({ completionUs, inFlight, hasPrefix }: ClusterOption): number =>
    (hasPrefix ? clearlySoonerUs(completionUs) : completionUs) * (1 + inFlight * COST_IN_FLIGHT);
  return options.reduce((best, one) => {
    const isBetter = one.isBusy === best.isBusy ? costOf(one) < costOf(best) : best.isBusy;
    return isBetter ? one : best;
  });
}

/**
 * Filters the bridges of other clusters, and chooses one with `choose`, which may decline them all.
 *
 * An eligible bridge exports the model, is untried, live and not ejected. Its own region must be allowed, even if it
 * knows nodes in allowed regions, because contacting it already exports the prompt (R5.3-4).
 */
export function chooseCrossing(
  node: Node,
  sessions: Sessions,
  now: Now,
  { want: spec, path, tried, withinUs }: Pick<Search, 'want' | 'path' | 'tried' | 'withinUs'>,
  { targets, inFlight, history }: Searcher,
  choose: (options: readonly ClusterOption[]) => ClusterOption | null = chooseCluster,
): Crossing {
  const rejected: RejectedCandidate[] = [];
  let eligible: SessionState[] = [];
  for (const session of sessions.sessions) {
    const { peer, cluster, region } = session;
    if (path.includes(cluster) || tried.includes(peer) || !session.models.includes(spec.model)) continue;
    if (!isRegionAllowed(spec.allowedRegions, region))
      rejected.push({ peer, cluster, reason: REJECTED_REGION });
    else if (!mayForward(node, session, spec)) rejected.push({ peer, cluster, reason: REJECTED_TRUST });
    else if (!isSessionLive(node, session, now))
      rejected.push({ peer, cluster, reason: REJECTED_UNREACHABLE });
    else eligible.push(session);
  }

  const ejected = findEjected(eligible, targets, now.monoUs, node.config.parameters);
  if (ejected.length > 0) {
    eligible = eligible.filter((session) => !ejected.includes(session));
    for (const { peer, cluster } of ejected) rejected.push({ peer, cluster, reason: REJECTED_EJECTED });
  }
  if (check !== null) assertEjections(ejected, eligible, targets, now.monoUs, node.config.parameters);

  const turn = findLastTurn(history, spec, now.monoUs);
  const timesUs = eligible.map(({ cluster }) => remoteAnswerUs(history, cluster, spec.model, now.monoUs));
  const unknownUs = timesUs.some((us) => us > 0) ? 0.9 * Math.min(...timesUs.filter((us) => us > 0)) : 0;
  const options: ClusterOption[] = [];
  for (const [i, session] of eligible.entries()) {
    const { peer, cluster, rttUs } = session;
    const isBusy = isRemoteBusy(history, cluster, spec.model, now.monoUs);
    // A request that can also run at home does not spend a round trip on a likely refusal.
    if (withinUs > 0 && (isBusy || rttUs >= withinUs)) {
      rejected.push({ peer, cluster, reason: REJECTED_NOT_SOONER });
      continue;
    }
    const completionUs = rttUs + (timesUs[i] || unknownUs);
    options.push({
      session,
      completionUs,
      isBusy,
      inFlight: inFlight.get(peer) ?? 0,
      hasPrefix: turn?.peer === peer,
    });
  }

  const chosen = options.length === 0 ? null : choose(options);
  if (chosen !== null) return { session: chosen.session, rejected };
  for (const { session } of options)
    rejected.push({ peer: session.peer, cluster: session.cluster, reason: REJECTED_NOT_SOONER });
  return { session: null, rejected };
}

/** A remote bridge that either cluster has demoted gets only test requests (R8.1-5). */
export function mayForward(
  node: Node,
  { peer, genesis }: SessionState,
  { minTrust }: Pick<RequestSpec, 'minTrust'>,
): boolean {
  const level = node.hooks.isReportedDemoted(node, genesis, peer)
    ? EXPERIMENTAL
    : trustCeilingOf(node.config, peer);
  return isPermitted(level, forwardingOperation(minTrust));
}
