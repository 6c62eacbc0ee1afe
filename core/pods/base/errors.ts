import type { Now } from '../../kernel/time.ts';
import { DISK_FULL } from '../../schema/disk-conditions.ts';
import type { Envelope } from '../../kernel/envelope.ts';
import type { Peer } from '../../kernel/peers.ts';
import { REFUSED } from '../../schema/kinds.ts';
import type { Node, Step } from '../node.ts';
import { countRefusal, REFUSAL_UNADMITTED } from '../../base/refusals.ts';
import { isDiskStalled } from '../../base/device-calls.ts';
import { reply } from '../../base/send.ts';
import { allowsStorage, isDurablePlace, type PlaceRule } from '../../schema/location-policy.ts';
import {
  NO_CAPABLE_NODE,
  NO_ELIGIBLE_NODE,
  NOT_ADMITTED,
  OVERLOADED,
  type ErrorCode,
} from '../../schema/outcomes.ts';
import { eligibleHosts, isAlive, canBeSecondReplica, mayHold, mayBePrimary, ownPlace } from './placement.ts';
import type { PodHost } from './state.ts';
import { because, type Reason } from '../../wording/reason.ts';
import { check } from '../../kernel/check.ts';

export interface PodError {
  readonly code: ErrorCode;
  readonly detail: Reason;
  /** Suggested retry delay, if it is not the default. */
  readonly retryAfterUs?: number;
}

export function podError(code: ErrorCode, detail: Reason): PodError {
  return { code, detail };
}

/** Waiting does not free storage or a pod's logs, so the retry delay is longer than any pod request's deadline. */
const ROOM_AFTER_US = 60_000_000;

export function capacityError(detail: Reason): PodError {
  return { code: OVERLOADED, detail, retryAfterUs: ROOM_AFTER_US };
}

export function diskError(condition: number): PodError {
  return condition === DISK_FULL
    ? capacityError(because('pod-disk-full'))
    : podError(OVERLOADED, because('pod-disk-failed'));
}

/** Returns true if a write has waited for the disk for as long as a gateway waits for a host. */
export function hasStalledDisk(node: Node, now: Now): boolean {
  return isDiskStalled(node, now, node.config.parameters.podSilenceUs);
}

export const GONE = podError(NO_ELIGIBLE_NODE, because('pod-deleted'));

export const RETRY_US = 500_000;

export function refuse(step: Step, envelope: Envelope, problem: PodError): void {
  const { code, detail, retryAfterUs = RETRY_US } = problem;
  if (code === NOT_ADMITTED) countRefusal(step.node, REFUSAL_UNADMITTED);
  reply(step, envelope, REFUSED, { code, retryAfterUs, detail, rejected: [] });
}

/** Returns null if this host is the pod's primary: the first eligible host that is neither suspected nor skipped. */
export function findPrimaryError(
  node: Node,
  pods: PodHost,
  now: Now,
  pod: string,
  rule: PlaceRule,
  skipped: readonly Peer[] = [],
): PodError | null {
  const { region } = node.config.manifest;
  const own = ownPlace(node, now);
  if (!allowsStorage(rule, region)) return podError(NO_CAPABLE_NODE, because('host-region'));
  if (rule.isSealed && !own.seals) return podError(NO_CAPABLE_NODE, because('encryption-unsupported'));
  if (!isDurablePlace(rule, region)) return podError(NO_CAPABLE_NODE, because('primary-region'));
  if (!mayHold(rule, own) || !mayBePrimary(rule, own))
    return podError(NO_CAPABLE_NODE, because('primary-trust', own.level));
  const places = eligibleHosts(node, pods.peerHosts, now, pod, rule).filter(
    ({ peer }) => peer === node.self || !skipped.includes(peer),
  );
  const first = places.find(({ peer }) => isAlive(node, peer));
  check?.(
    'primaries-found',
    first !== undefined && isAlive(node, first.peer),
    'the chosen primary is not alive',
  );
  if (first !== undefined && first.peer !== node.self)
    return podError(NO_CAPABLE_NODE, because('other-primary'));
  const hasSecond = places.some(
    (place) =>
      place.peer !== node.self && canBeSecondReplica(rule, place, rule.isSealed) && isAlive(node, place.peer),
  );
  if (rule.required === null || hasSecond) return null;
  return podError(
    NO_CAPABLE_NODE,
    because(rule.isSealed ? 'no-second-key-host' : 'no-second-host', rule.required),
  );
}
