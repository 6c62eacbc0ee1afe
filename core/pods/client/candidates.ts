import type { Now } from '../../kernel/time.ts';
import type { Payload } from '../../kernel/payload.ts';
import { POD_READ, POD_WRITE } from '../../schema/kinds.ts';
import type { Node } from '../node.ts';
import { compilePolicy, isDurablePlace } from '../../schema/location-policy.ts';
import { NO_ELIGIBLE_NODE, NOT_READY, TRUST_TOO_LOW } from '../../schema/outcomes.ts';
import { podError, type PodError } from '../base/errors.ts';
import {
  countUnreported,
  placesOfPeerHosts,
  isAlive,
  mayHold,
  mayBePrimary,
  ownPlace,
  rankHosts,
  type PlacementHost,
} from '../base/placement.ts';
import { BULK_BYTES, isRemote, nearestFirst } from '../base/distance.ts';
import { bytesOf, type PeerHosts } from '../base/state.ts';
import type { PodRead, PodWrite } from '../../schema/pod-records.ts';
import { because } from '../../wording/reason.ts';

/** Returns the hosts to try, in order. A write goes only to hosts that its policy allows (R6.1-3). */
export function candidatesFor(
  node: Node,
  peerHosts: PeerHosts,
  now: Now,
  pod: string,
  { kind, body }: Payload,
  isFirstTry: boolean,
): PlacementHost[] {
  const places = placesOfPeerHosts(node, peerHosts, now).filter(({ peer }) => isAlive(node, peer));
  if (node.pods !== null && node.podClient !== null) places.push(ownPlace(node, now));
  const ranked = rankHosts(node, pod, places);
  if (kind === POD_READ && isFirstTry && ranked.length > 1 && mayReadNearby(node, body)) {
    const nearest = nearestHolder(node, pod, ranked);
    return [nearest, ...ranked.filter((place) => place !== nearest)];
  }
  return kind === POD_WRITE ? primariesAmong(ranked, body) : ranked;
}

/** Returns the hosts that a write's policy allows to be its primary. */
export function primariesAmong(places: readonly PlacementHost[], write: PodWrite): PlacementHost[] {
  const { homeRegion, policy } = write.policy.terms;
  const rule = compilePolicy(homeRegion, policy);
  return places.filter((place) => mayHold(rule, place) && mayBePrimary(rule, place));
}

/**
 * Every host compares versions with the others before a read, and refuses if it is behind (R6.1-8). So a read may start
 * at any host, provided that it has time to try another, and that its reply can be marked as possibly stale.
 * Later rounds start at the primary, because by then a host that is behind replies instead of refusing.
 */
function mayReadNearby({ config }: Node, { options, timeLeftUs }: PodRead): boolean {
  return Boolean(options) && timeLeftUs > 2 * config.parameters.podSilenceUs;
}

/** Returns this node if it holds a large replica, and otherwise the nearest of the hosts that probably hold one. */
function nearestHolder(node: Node, pod: string, ranked: readonly PlacementHost[]): PlacementHost {
  const [primary] = ranked;
  const own = ranked.find(({ peer }) => peer === node.self);
  const ownBytes = bytesOf(node.pods?.entries.get(pod)?.copy ?? null);
  if (own !== undefined && ownBytes > 0) return ownBytes > BULK_BYTES ? own : primary;
  if (!isRemote(node, primary.peer)) return primary;
  const others = ranked.slice(1, node.config.parameters.podCopies).filter(({ peer }) => peer !== node.self);
  return nearestFirst(node, [primary, ...others])[0];
}

/** Explains why there is no candidate. The error is retryable if a suitable host may still respond. */
export function explainNoHost(node: Node, peerHosts: PeerHosts, now: Now, { kind, body }: Payload): PodError {
  const known = placesOfPeerHosts(node, peerHosts, now);
  const unreported = countUnreported(node, peerHosts);
  if (kind !== POD_WRITE || known.length === 0)
    return known.length + unreported === 0
      ? podError(NO_ELIGIBLE_NODE, because('no-pod-host'))
      : podError(NOT_READY, because('pod-hosts-timed-out'));
  const { homeRegion, policy } = body.policy.terms;
  const rule = compilePolicy(homeRegion, policy);
  const near = known.filter(({ region }) => isDurablePlace(rule, region));
  if (near.some((place) => mayHold(rule, place) && mayBePrimary(rule, place)))
    return podError(NOT_READY, because('primaries-timed-out'));
  if (unreported > 0) return podError(NOT_READY, HOSTS_UNKNOWN);
  if (near.length === 0) return podError(NO_ELIGIBLE_NODE, because('no-host-in-required-region'));
  const verified = near.filter((place) => mayBePrimary(rule, place));
  if (verified.length === 0) return podError(TRUST_TOO_LOW, because('no-verified-host'));
  return podError(NO_ELIGIBLE_NODE, because(rule.isSealed ? 'no-encrypting-host' : 'verified-hosts-leaving'));
}

export const HOSTS_UNKNOWN = because('host-regions-unknown');
