/** The documents that travel with a pod's archive: the owner's signed statements and the hosts' receipts. */
import type { Peer } from '../../core/kernel/peers.ts';
import { list, optional, record, type Of } from '../../core/kernel/shape.ts';
import { isLogSigned, lastRevocation } from '../../core/consent/consent-log.ts';
import {
  consentLogShape,
  EXECUTE,
  MAX_CONSENT_US,
  READING_USE,
  STANDING,
  UNDERSTOOD,
  type ConsentLog,
  type ConsentRequest,
  type Pattern,
} from '../../core/schema/consent-documents.ts';
import { patternHash, proposedHash } from '../../core/consent/consent-hashes.ts';
import { findPodPolicyError, isDeletionSigned, podIdOf } from '../../core/schema/pod-documents.ts';
import { podDeletionShape, podPolicyShape } from '../../core/schema/pod-terms.ts';
import { receiptShape } from '../../core/schema/pod-records.ts';
import { LiveIds } from '../base/identity.ts';
import { fromJson, JsonError, toJson } from '../base/json-shape.ts';
import { ArchiveError } from './archive-error.ts';
import type { ConsentedReader } from './solid-access.ts';
import { explain } from '../../core/wording/reason.ts';

/** Only the most recent receipts are archived. */
export const MAX_RECEIPTS = 65_536;

const documentsShape = record({
  /** Null if the pod is deleted. */
  policy: optional(podPolicyShape),
  /** Present if the pod is deleted, so that an import cannot resurrect it. */
  deletion: optional(podDeletionShape),
  /** Consents and withdrawals. They name the pod by owner and number, so they stay valid in any federation. */
  consent: consentLogShape,
  /** Access receipts from the pod's last hosts. Other hosts cannot verify them, so they are not imported. */
  receipts: list(receiptShape, MAX_RECEIPTS),
});
export type OwnerDocuments = Readonly<Of<typeof documentsShape>>;

export function documentsToJson(documents: OwnerDocuments, ids: LiveIds): unknown {
  return toJson(documentsShape, documents, (of) => ids.idOf(of));
}

/** Throws ArchiveError unless all documents are validly signed and belong to this pod. */
export function documentsFromJson(
  json: unknown,
  ids: LiveIds,
  owner: Peer,
  number: number,
  where: string,
): OwnerDocuments {
  let documents: OwnerDocuments;
  try {
    documents = fromJson(documentsShape, json, ids, where) as OwnerDocuments;
  } catch (error) {
    if (!(error instanceof JsonError)) throw error;
    throw new ArchiveError(where, error.message);
  }
  const problem = findDocumentError(documents, ids, owner, number);
  if (problem !== null) throw new ArchiveError(`${where}.${problem.field}`, problem.message);
  return documents;
}

interface DocumentError {
  readonly field: string;
  readonly message: string;
}

function findDocumentError(
  { policy, deletion, consent }: OwnerDocuments,
  ids: LiveIds,
  owner: Peer,
  number: number,
): DocumentError | null {
  if (policy !== null) {
    const isOfPod = policy.terms.owner === owner && policy.terms.number === number;
    const error = isOfPod ? findPodPolicyError(ids, policy) : 'belongs to another pod';
    if (error !== null) return { field: 'policy', message: explain(error) };
  }
  if (deletion !== null) {
    if (deletion.owner !== owner || deletion.number !== number)
      return { field: 'deletion', message: 'belongs to another pod' };
    if (!isDeletionSigned(ids, deletion))
      return { field: 'deletion', message: 'the owner has not signed it' };
  }
  if ((policy === null) === (deletion === null))
    return { field: 'policy', message: 'expected either a policy or a deletion record' };
  const pod = podIdOf(ids, owner, number);
  if (!isLogSigned(ids, owner, pod, consent))
    return { field: 'consent', message: 'an entry is not validly signed for this pod' };
  return null;
}

/** Returns the readers that the owner has authorised, with any restriction that a Solid server cannot enforce. */
export function authorisedReadersIn(
  { consent }: OwnerDocuments,
  ids: LiveIds,
  owner: Peer,
  number: number,
): ConsentedReader[] {
  const pod = podIdOf(ids, owner, number);
  return [
    ...consent.patterns
      .filter(({ terms }) => terms.pods.includes(pod))
      .flatMap((pattern) => ofPattern(pattern, consent, ids)),
    ...consent.matters.flatMap((request) => ofConsentRequest(request, consent, ids)),
  ];
}

function ofPattern({ terms }: Pattern, log: ConsentLog, ids: LiveIds): ConsentedReader[] {
  const { authorisation, proposer, use, uses, wallUs } = terms;
  if (authorisation !== STANDING || proposer === null || use !== READING_USE) return [];
  const revoked = lastRevocation(log);
  const isRevoked = revoked !== 0 && terms.number !== revoked;
  if (isRevoked || isWithdrawn(log, patternHash(ids, terms), wallUs)) return [];
  const untilWallUs = Math.min(terms.untilWallUs, wallUs + MAX_CONSENT_US);
  return [{ id: ids.idOf(proposer), untilWallUs, limit: uses > 0 ? COUNTED : null }];
}

function ofConsentRequest(
  { proposal: { terms }, understood, decided }: ConsentRequest,
  log: ConsentLog,
  ids: LiveIds,
): ConsentedReader[] {
  if (understood?.decision !== UNDERSTOOD || decided?.decision !== EXECUTE || terms.use !== READING_USE)
    return [];
  const isRevoked = lastRevocation(log) >= decided.version;
  if (isRevoked || isWithdrawn(log, proposedHash(ids, terms), decided.wallUs)) return [];
  const untilWallUs = Math.min(terms.untilWallUs, decided.untilWallUs, decided.wallUs + MAX_CONSENT_US);
  // A proposal is always restricted to the regions that it lists.
  const limit = terms.uses > 0 ? COUNTED : PLACED;
  return [{ id: ids.idOf(terms.proposer), untilWallUs, limit }];
}

const COUNTED = 'the consent is limited to a number of uses, which a Solid server cannot enforce';
const PLACED = 'the consent is limited to certain regions, which a Solid server cannot enforce';

function isWithdrawn({ withdrawals, all }: ConsentLog, hash: string, signedUs: number): boolean {
  return withdrawals.some(({ target }) => target === hash) || (all !== null && signedUs <= all.wallUs);
}
