import type { Peer } from '../../kernel/peers.ts';
import type { Now } from '../../kernel/time.ts';
import { hashDocument } from '../../kernel/document-codec.ts';
import type { Envelope } from '../../kernel/envelope.ts';
import { POD_CONSENTED, type POD_CONSENT } from '../../schema/kinds.ts';
import type { Node, Step } from '../node.ts';
import { reply } from '../../base/send.ts';
import {
  findLogError,
  isEmptyLog,
  mergeLogs,
  pruneLog,
  visibleLog,
  withoutVoidPatterns,
} from '../../consent/consent-log.ts';
import {
  consentLogShape,
  EMPTY_CONSENT_LOG,
  WITHDRAW_ALL,
  MAX_CONSENT_US,
  type ConsentLog,
  type ConsentRequest,
} from '../../schema/consent-documents.ts';
import { podIdOf } from '../../schema/pod-documents.ts';
import {
  CONSENT_REQUIRED,
  DEADLINE_EXCEEDED,
  NO_CAPABLE_NODE,
  NO_ELIGIBLE_NODE,
  NOT_ADMITTED,
} from '../../schema/outcomes.ts';
import { WALL_SKEW_BOUND_US } from '../../schema/request-spec.ts';
import { mergeReplicas } from '../base/merge.ts';
import { capacityError, podError, GONE, refuse, type PodError } from '../base/errors.ts';
import { consentStateFor } from '../access/reads.ts';
import { goneError, isDeletedOrExpired, learnMetadata } from '../metadata/metadata.ts';
import { EMPTY_COPY, type PodConsent, type PodMetadata } from '../../schema/pod-records.ts';
import { CONSENTING } from '../base/request-state.ts';
import { hasLegalHold, type PodEntry, type PodHost } from '../base/state.ts';
import { createOperation } from '../operations/operations.ts';
import { continueWhenStored } from '../operations/progress.ts';
import { because, type Reason } from '../../wording/reason.ts';

/**
 * Handles a consent update or query from a proposer, owner or delegate (R6.2-4). As with a policy, an update is
 * acknowledged only when no pod host can still act without knowing it.
 */
export function onPodConsent(step: Step, pods: PodHost, envelope: Envelope<typeof POD_CONSENT>): void {
  const { node, now } = step;
  const request = envelope.body;
  const pod = podIdOf(node.pure, request.owner, request.number);
  const entry = pods.entries.get(pod);
  const problem = findError(node, now, request, envelope.origin, entry);
  if (problem !== null || entry === undefined) {
    refuse(step, envelope, problem ?? GONE);
    return;
  }
  if (isEmptyLog(request.submitted) && request.taken.length === 0) {
    reply(step, envelope, POD_CONSENTED, consentStateFor(node, entry, envelope.origin));
    return;
  }
  const { policy } = entry.metadata;
  const update = { pod, policy, deletion: null, consentLog: request.submitted } as PodMetadata;
  if (learnMetadata(step, pods, update) === null) {
    refuse(step, envelope, podError(NOT_ADMITTED, because('consent-signature')));
    return;
  }
  if (request.taken.length > 0 && entry.wanted !== null) {
    const taking = { ...EMPTY_COPY, taken: request.taken };
    entry.wanted = mergeReplicas(
      node,
      entry.wanted,
      taking,
      hasLegalHold(entry.metadata),
    ) as PodEntry['wanted'];
  }
  const operation = createOperation(pods, now, envelope, CONSENTING, pod, request);
  operation.metadataVersion = entry.metadataSeq;
  operation.logHash = hashOf(node, request.submitted);
  continueWhenStored(step, pods, entry, operation);
}

/** Returns a hash that identifies retries of a consent update. It omits the date of a targeted (permanent) withdrawal. */
function hashOf({ pure }: Node, update: ConsentLog): string {
  const withdrawals = update.withdrawals.map((one) =>
    one.target === WITHDRAW_ALL ? one : { ...one, wallUs: 0, signature: '' },
  );
  return hashDocument(pure, consentLogShape, { ...update, withdrawals });
}

function findError(
  node: Node,
  now: Now,
  { owner, submitted, taken, notAfterWallUs }: PodConsent,
  origin: Peer,
  entry: PodEntry | undefined,
): PodError | null {
  if (now.wallUs >= notAfterWallUs + WALL_SKEW_BOUND_US)
    return podError(DEADLINE_EXCEEDED, because('signed-request-expired'));
  const isAsking = isEmptyLog(submitted) && taken.length === 0;
  if (isAsking && origin !== owner && !isInvolved(node, entry, owner, origin)) return NOT_INVOLVED;
  if (entry === undefined || (entry.metadata.policy === null && entry.metadata.deletion === null))
    return podError(NO_CAPABLE_NODE, because('unknown-pod'));
  if (isDeletedOrExpired(entry, now)) return goneError(node, entry, now);
  // The owner reads the receipts from the reply, and they are stored with the replica. A withdrawal must not wait for one.
  if (origin === owner && entry.copy === null && !onlyWithdraws(submitted, taken))
    return podError(NO_CAPABLE_NODE, because('no-replica-or-log'));
  const needsOwner =
    submitted.patterns.length + submitted.withdrawals.length + taken.length > 0 || submitted.all !== null;
  if (needsOwner && origin !== owner) return podError(NOT_ADMITTED, because('owner-only'));
  const delegates = entry.metadata.consentLog.patterns.map(({ terms }) => terms.delegate);
  for (const request of submitted.matters) {
    const signerError = findSignerError(request, owner, origin, delegates);
    if (signerError !== null) return podError(NOT_ADMITTED, signerError);
    if (request.proposal.terms.untilWallUs > now.wallUs + MAX_CONSENT_US)
      return podError(NO_ELIGIBLE_NODE, because('consent-too-long'));
  }
  const log = pruneLog(withoutVoidPatterns(entry.metadata.consentLog, node.config), now.wallUs);
  const full = findLogError(log, submitted, mergeLogs(node.pure, owner, log, submitted));
  return full === null ? null : capacityError(full);
}

function onlyWithdraws(submitted: ConsentLog, taken: PodConsent['taken']): boolean {
  return !isEmptyLog(submitted) && submitted.matters.length + submitted.patterns.length + taken.length === 0;
}

/** The reply to a caller that has nothing to do with the pod. It does not reveal whether the pod exists. */
const NOT_INVOLVED = podError(CONSENT_REQUIRED, because('consent-missing'));

/** Returns true if the caller has made a proposal for the pod or is named in one of its patterns. */
function isInvolved(node: Node, entry: PodEntry | undefined, owner: Peer, asker: Peer): boolean {
  const { matters, patterns } = visibleLog(
    node.pure,
    owner,
    entry?.metadata.consentLog ?? EMPTY_CONSENT_LOG,
    asker,
  );
  return matters.length + patterns.length > 0;
}

/** Checks that only the owner or a delegate signed the locks, and that the sender signed part of the request. */
function findSignerError(
  { proposal, understood, decided }: ConsentRequest,
  owner: Peer,
  origin: Peer,
  delegates: readonly Peer[],
): Reason | null {
  const words = [understood, decided].filter((word) => word !== null);
  if (words.some(({ by }) => by !== owner && !delegates.includes(by))) return because('signer-not-delegate');
  const isOfOrigin = proposal.terms.proposer === origin || words.some(({ by }) => by === origin);
  return isOfOrigin ? null : because('sender-not-signer');
}
