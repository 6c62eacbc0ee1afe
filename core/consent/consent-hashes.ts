import type { Pure } from '../kernel/peers.ts';
import { hashDocument } from '../kernel/document-codec.ts';
import { integer, peer, record, text } from '../kernel/shape.ts';
import {
  FIRST_LOCK,
  hash,
  patternTermsShape,
  proposedShape,
  words,
  type Lock,
  type PatternTerms,
  type Proposed,
  type Withdrawal,
  type ConsentReply,
} from '../schema/consent-documents.ts';
import { podId } from '../schema/pod-terms.ts';

const lockDecisionShape = record({
  what: text(32),
  pod: podId,
  proposal: hash,
  by: peer,
  version: integer,
  decision: integer,
  authorisation: integer,
  detail: words,
  untilWallUs: integer,
  wallUs: integer,
});
const lockedPatternShape = record({ what: text(32), pattern: hash });
const signedWithdrawalShape = record({ what: text(32), pod: podId, target: hash, wallUs: integer });

/** Returns the hash that a proposer signs and that owners decide on. It covers the purpose, pods and dates. */
export function proposedHash(pure: Pure, terms: Proposed): string {
  return hashDocument(pure, proposedShape, terms);
}

const LOCKS = ['', 'understanding of proposal', 'decision on proposal'];

export function lockDecisionHash(
  pure: Pure,
  lock: Lock,
  pod: string,
  proposal: string,
  { by, version, decision, authorisation, detail, untilWallUs, wallUs }: Omit<ConsentReply, 'signature'>,
): string {
  const signedFields = {
    what: LOCKS[lock],
    pod,
    proposal,
    by,
    version,
    decision,
    authorisation,
    detail,
    untilWallUs,
    wallUs,
  };
  return hashDocument(pure, lockDecisionShape, signedFields);
}

export function patternHash(pure: Pure, terms: PatternTerms): string {
  return hashDocument(pure, patternTermsShape, terms);
}

/** Returns the hash that an owner signs to open one lock for a pattern. */
export function lockedPatternHash(pure: Pure, lock: Lock, pattern: string): string {
  const what = lock === FIRST_LOCK ? 'understanding of pattern' : 'authorisation of pattern';
  return hashDocument(pure, lockedPatternShape, { what, pattern });
}

export function withdrawalHash(
  pure: Pure,
  pod: string,
  { target, wallUs }: Omit<Withdrawal, 'signature'>,
): string {
  const document = { what: 'withdrawal of consent', pod, target, wallUs };
  return hashDocument(pure, signedWithdrawalShape, document);
}
