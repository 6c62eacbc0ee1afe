/**
 * Admission to a gateway's or host's table of open pod requests (`maxPodRequests`).
 *
 * While a pod host is down, deletions and consent updates stay open for a long time, and their callers repeat them. They
 * can keep the table full indefinitely, so an owner's request displaces an open request instead of being refused.
 */
import type { Envelope } from '../../kernel/envelope.ts';
import type { Payload } from '../../kernel/payload.ts';
import type { ConsentLog } from '../../schema/consent-documents.ts';
import { POD_CONSENT, POD_DELETE, POD_READ, POD_RULE, type PodRequestKind } from '../../schema/kinds.ts';
import { OVERLOADED, UNKNOWN_OUTCOME } from '../../schema/outcomes.ts';
import { podError, type PodError } from './errors.ts';
import type { Node } from '../node.ts';
import { CONSENTING, DELETING, SETTING_POLICY, UPLOADING, WRITING, type Operation } from './request-state.ts';
import type { PodHost } from './state.ts';
import { because } from '../../wording/reason.ts';

/**
 * Request classes, in ascending priority. `OWNER_DATA` is an owner's read or write: an owner needs both to encrypt a pod
 * before its policy can require encryption. `RESTRICTION` is a policy change or a withdrawal of consent.
 */
const OTHER = 0;
const OWNER_DATA = 1;
const DELETION = 2;
const RESTRICTION = 3;

function hasWithdrawal({ withdrawals, all }: ConsentLog): boolean {
  return withdrawals.length > 0 || all !== null;
}

export function classOfRequest({ kind, body }: Payload<PodRequestKind>, origin: number): number {
  if (kind === POD_DELETE) return body.deletion.owner === origin ? DELETION : OTHER;
  if (kind === POD_READ) return body.owner === origin ? OWNER_DATA : OTHER;
  if (kind === POD_CONSENT) {
    const { owner, submitted: consentLog } = body;
    return owner === origin && hasWithdrawal(consentLog) ? RESTRICTION : OTHER;
  }
  if (body.policy.terms.owner !== origin) return OTHER;
  return kind === POD_RULE ? RESTRICTION : OWNER_DATA;
}

/** An operation does not keep its consent update, so an owner's update counts as a withdrawal if the pod's consent log has one. */
export function classOfOperation({ entries }: PodHost, { what, pod, origin, read }: Operation): number {
  if (what === DELETING) return DELETION;
  if (what === SETTING_POLICY) return RESTRICTION;
  if (what === WRITING || what === UPLOADING || read?.owner === origin) return OWNER_DATA;
  const metadata = what === CONSENTING ? entries.get(pod)?.metadata : undefined;
  return metadata?.policy?.terms.owner === origin && hasWithdrawal(metadata.consentLog) ? RESTRICTION : OTHER;
}

/**
 * Decides how a new request gets a slot. Returns null if it must be refused. Otherwise `displaced` is the open request
 * that must end to make room, if any: the oldest one of the lowest class.
 *
 * Deletions and restrictions always get a slot. Deletions take at most half of the slots, and beyond that they displace
 * each other.
 *
 * While one caller holds more than half of a full table, only its requests are displaced, and a request of any class
 * from another caller displaces one of them.
 */
export function findSlot<Request extends OpenRequest>(
  { config }: Node,
  open: { readonly size: number; entries(): readonly Request[] },
  classOf: (request: Request) => number,
  envelope: Envelope<PodRequestKind>,
): { readonly displaced: Request | null } | null {
  const { maxPodRequests } = config.parameters;
  if (maxPodRequests === 0) return null;
  const wanted = classOfRequest(envelope, envelope.origin);
  if (wanted === DELETION && 2 * open.size >= maxPodRequests) {
    const deletions = open.entries().filter((one) => classOf(one) === DELETION);
    if (2 * deletions.length >= maxPodRequests)
      return { displaced: (ofDominantCaller(deletions) ?? deletions)[0] };
  }
  if (open.size < maxPodRequests) return { displaced: null };
  const all = open.entries();
  const dominant = ofDominantCaller(all);
  const lowest = (dominant ?? all).reduce((best, one) => (classOf(one) < classOf(best) ? one : best));
  const isCrowdedOut = dominant !== null && lowest.origin !== envelope.origin;
  return isCrowdedOut || wanted >= DELETION || classOf(lowest) < wanted ? { displaced: lowest } : null;
}

type OpenRequest = Pick<Envelope, 'origin'>;

/** Returns the requests of the caller that has more than half of them, and at least two. Null if there is none. */
function ofDominantCaller<Request extends OpenRequest>(requests: readonly Request[]): Request[] | null {
  const counts = new Map<number, number>();
  for (const { origin } of requests) {
    const count = (counts.get(origin) ?? 0) + 1;
    if (count > 1 && 2 * count > requests.length) return requests.filter((one) => one.origin === origin);
    counts.set(origin, count);
  }
  return null;
}

export const DISPLACED = because('pod-request-displaced');

/** Returns the error for a displaced request. */
export function displacedError(mayBeApplied: boolean): PodError {
  return podError(mayBeApplied ? UNKNOWN_OUTCOME : OVERLOADED, DISPLACED);
}
