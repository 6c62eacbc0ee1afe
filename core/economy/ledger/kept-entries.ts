/** Which ledger entries an operator keeps, and in which order it resubmits them to a cluster that has lost them (R6.1-14). */
import type { LedgerDocument } from './documents.ts';
import { isAccountClosure } from './records.ts';

/**
 * An operator keeps every entry that it has read, because the signer may be removed or lose its key, and cannot resubmit
 * then. The exception is an account that a gateway has opened for an invitation.
 */
export function isKeptByOperators(document: LedgerDocument): boolean {
  return document.kind !== 'subscription' || !document.redemption;
}

function isRestriction(document: LedgerDocument): boolean {
  if (document.kind === 'subscription') return isAccountClosure(document);
  return ['lock', 'block', 'revocation'].includes(document.kind);
}

function isCancellation(document: LedgerDocument): boolean {
  return ['reversal', 'withdrawal'].includes(document.kind) || isClearing(document);
}

export function isClearing(document: LedgerDocument): boolean {
  return document.kind === 'name' && document.name === '';
}

/**
 * Splits entries into stages. A client sends a stage only after the node has answered for the previous one.
 *
 * Safety: a resubmission may stop after any entry. Restrictions precede the entries that lift them, so no account is
 * more open than it last was. A reversal precedes its entry, so nothing is revived. Erasures come last, after
 * everything that can void them.
 */
export function inResubmissionStages(documents: readonly LedgerDocument[]): LedgerDocument[][] {
  const sorted = documents.toSorted((left, right) => dateOf(left) - dateOf(right));
  return STAGES.map((stage) => sorted.filter((document) => stageOf(document) === stage));
}

const STAGES = ['restrictions', 'cancellations', 'others', 'liftings', 'erasures'] as const;

function stageOf(document: LedgerDocument): (typeof STAGES)[number] {
  if (isRestriction(document)) return 'restrictions';
  if (document.kind === 'reversal' && ['lock', 'block'].includes(document.entryKind)) return 'liftings';
  if (isCancellation(document)) return 'cancellations';
  return ['notice', 'order'].includes(document.kind) ? 'erasures' : 'others';
}

function dateOf(document: LedgerDocument): number {
  return 'wallUs' in document ? document.wallUs : document.fromWallUs;
}

/** Returns the name of a person that a memo contains, or ''. */
export function personalNameIn(document: LedgerDocument): string {
  if (document.kind === 'name') return document.name;
  return document.kind === 'invitation' ? document.invitee : '';
}
