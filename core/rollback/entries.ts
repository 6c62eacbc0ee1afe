/** The rules for ledger entries that operators resubmit. rollback.ts has their safety argument. */
import { acceptDocument, ledger } from '../economy/ledger.ts';
import { isOperator } from '../economy/ledger/accounts.ts';
import type { LedgerDocument } from '../economy/ledger/documents.ts';
import { nameOfDocument } from '../economy/ledger/names.ts';
import { findDocumentError, findEntryError } from '../economy/ledger/validation.ts';
import { Step } from '../feature/feature.ts';
import type { Node } from '../feature/node.ts';
import { Digest } from '../kernel/digest.ts';
import type { Peer } from '../kernel/peers.ts';

import { termsOf } from '../trust/genesis.ts';
import { because, type Reason } from '../wording/reason.ts';
import { NOTHING_SAVED, presentTermOf, rollbackStatusOf, type RollbackStep } from './state.ts';

/** Applies an entry, or holds it until the cluster opens. Returns the error, or null. */
export function resubmitEntry(step: RollbackStep, sender: Peer, document: LedgerDocument): Reason | null {
  const { node } = step;
  if (!isOperator(node, sender)) return because('resubmit-operator-only');
  if (node.config.isClosed !== true)
    return applyEntry(step, document, rollbackStatusOf(node)?.missing.includes(sender) === true);
  if (document.kind === 'lock' || document.kind === 'block') return applyEntry(step, document, true);
  const name = nameOfDocument(node.pure, document);
  if (hasEntry(node, sender, name)) return null;
  const error = findSignatureError(node, document, 0);
  if (error !== null) return error;
  const { held } = step.state!;
  if (held.size >= node.config.parameters.maxLedger * node.config.genesis.operators.length)
    return because('ledger-full');
  const key = heldKey(node, sender, name);
  held.set(key, { sender, document });
  step.keep(key, { ...NOTHING_SAVED, held: { sender, document } });
  return null;
}

/** Returns true if the ledger has the entry with this hash, or the node holds it for this operator. */
export function hasEntry(node: Node, operator: Peer, name: string): boolean {
  const { features } = node;
  if (features.ledger?.documents.has(name) === true) return true;
  return features.rollback?.held.has(heldKey(node, operator, name)) === true;
}

function heldKey({ pure }: Node, sender: Peer, name: string): string {
  return `held/${new Digest().text(pure.idOf(sender)).hex()}/${name}`;
}

/** Applies the held entries of the operators in office, reversals first, and drops the others. */
export function releaseEntries(step: RollbackStep): void {
  const { held } = step.state!;
  const entries = [...held.values()].filter(({ sender }) => isOperator(step.node, sender));
  for (const { document } of entries) if (document.kind === 'reversal') applyEntry(step, document, true);
  for (const { document } of entries) if (document.kind !== 'reversal') applyEntry(step, document, true);
  for (const key of held.keys()) step.keep(key, null);
  held.clear();
}

/** `isAwaited` is true for an entry that arrived while the cluster was closed, or still waited for its sender. */
function applyEntry(step: RollbackStep, document: LedgerDocument, isAwaited: boolean): Reason | null {
  return acceptDocument(new Step(ledger, step), document, (node, wallUs) => {
    const status = rollbackStatusOf(node);
    // A tariff's date is only the latest at which it may have been announced, and that can pass while the cluster is closed.
    const mayBeEarlier = isAwaited && document.kind === 'tariff';
    if (status === null || (dateOf(document) > status.wallUs && !mayBeEarlier))
      return findEntryError(node, wallUs, document);
    // An entry from before a rollback was checked against the clock and the operators of its time, as a gossiped one was.
    if (needsFreshSignature(node, document)) return because('needs-fresh-signature');
    return findSignatureError(node, document, isAwaited ? status.firstTerm : presentTermOf(node));
  });
}

function findSignatureError(
  { pure, config }: Node,
  document: LedgerDocument,
  firstTerm: number,
): Reason | null {
  const terms = termsOf(config.genesis).slice(firstTerm);
  return findDocumentError(pure, config.genesis, config.decided?.tariffs ?? null, document, terms);
}

/** Returns true for an entry that a missing operator may have cancelled, and that would do harm if it was revived. */
export function needsFreshSignature(node: Node, document: LedgerDocument): boolean {
  const rollback = node.features.rollback?.rollback ?? null;
  if (rollback === null || rollback.waived.every((one) => rollback.resubmitted.includes(one))) return false;
  const isLifting = document.kind === 'reversal' && ['lock', 'block'].includes(document.entryKind);
  const isErasing = document.kind === 'notice' || document.kind === 'order';
  return (isLifting || isErasing) && document.wallUs <= rollback.wallUs;
}

function dateOf(document: LedgerDocument): number {
  if (document.kind === 'tariff') return document.fromWallUs - document.noticeUs;
  return document.kind === 'subscription' ? document.fromWallUs : document.wallUs;
}
