import type { Peer } from '../kernel/peers.ts';
import { drawBelow } from '../kernel/rng.ts';
import type { Now } from '../kernel/time.ts';
import type { Node } from './node.ts';
import { isSessionLive, type Sessions, type SessionState } from '../peering/sessions.ts';
import type { RejectedCandidate } from '../schema/kinds.ts';
import {
  REJECTED_EJECTED,
  REJECTED_REGION,
  REJECTED_TRUST,
  REJECTED_UNREACHABLE,
} from '../schema/outcomes.ts';
import { isRegionAllowed } from '../schema/regions.ts';
import type { RequestSpec } from '../schema/request-spec.ts';
import { findEjected, type Targets } from './breaker.ts';
import { trustCeilingOf } from '../trust/ruled-levels.ts';
import { forwardingOperation, isPermitted } from '../trust/permissions.ts';
import { EXPERIMENTAL } from '../trust/attestation.ts';
import { check } from '../kernel/check.ts';
import { assertEjections } from './assertions.ts';

/** The chosen remote bridge (or null), and the reasons why other bridges that offer the model were rejected. */
export interface Crossing {
  readonly session: SessionState | null;
  readonly struck: readonly RejectedCandidate[];
}

/**
 * Chooses a bridge of another cluster: the faster of two random eligible ones.
 *
 * An eligible bridge exports the model, is untried, live and not ejected. Its own region must be allowed, even if it
 * knows nodes in allowed regions, because contacting it already exports the prompt (R5.3-4).
 */
export function chooseCrossing(
  node: Node,
  sessions: Sessions,
  now: Now,
  spec: RequestSpec,
  path: readonly string[],
  tried: readonly Peer[],
  targets: Targets,
): Crossing {
  const struck: RejectedCandidate[] = [];
  let eligible: SessionState[] = [];
  for (const session of sessions.sessions) {
    const { peer, cluster, region } = session;
    if (path.includes(cluster) || tried.includes(peer) || !session.models.includes(spec.model)) continue;
    if (!isRegionAllowed(spec.allowedRegions, region))
      struck.push({ peer, cluster, reason: REJECTED_REGION });
    else if (!mayForward(node, session, spec)) struck.push({ peer, cluster, reason: REJECTED_TRUST });
    else if (!isSessionLive(node, session, now)) struck.push({ peer, cluster, reason: REJECTED_UNREACHABLE });
    else eligible.push(session);
  }
  const ejected = findEjected(eligible, targets, now.monoUs, node.config.parameters);
  if (ejected.length > 0) {
    eligible = eligible.filter((session) => !ejected.includes(session));
    for (const { peer, cluster } of ejected) struck.push({ peer, cluster, reason: REJECTED_EJECTED });
  }
  if (check !== null) assertEjections(ejected, eligible, targets, now.monoUs, node.config.parameters);
  if (eligible.length === 0) return { session: null, struck };
  const first = eligible[drawBelow(node.random, eligible.length)];
  const second = eligible[drawBelow(node.random, eligible.length)];
  return { session: second.rttUs < first.rttUs ? second : first, struck };
}

/** A remote bridge that either cluster has demoted gets only test requests (R8.1-5). */
function mayForward(node: Node, { peer, genesis }: SessionState, { minTrust }: RequestSpec): boolean {
  const level = node.hooks.isReportedDemoted(node, genesis, peer)
    ? EXPERIMENTAL
    : trustCeilingOf(node.config, peer);
  return isPermitted(level, forwardingOperation(minTrust));
}
