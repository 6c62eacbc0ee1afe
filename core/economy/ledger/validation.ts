import type { Node } from '../../feature/node.ts';
import type { Peer, Pure } from '../../kernel/peers.ts';
import { HOUR_US } from '../../kernel/time.ts';
import type { Genesis } from '../../schema/admission-documents.ts';
import type { DecidedTariffs } from '../../schema/config.ts';
import { genesisHash, termAt, termsOf } from '../../trust/genesis.ts';
import { countSigners } from '../../trust/signatures.ts';
import { isExact } from './amounts.ts';
import { recordsOf, tariffsOf, totalOf } from './accounts.ts';
import {
  ENTRY_KINDS,
  PURPOSES,
  type LedgerDocument,
  type Reversal,
  type Spending,
  type Tariff,
} from './documents.ts';
import {
  needsVote,
  hasOneField,
  nameOfDocument,
  entryKindOf,
  subscriberOf,
  type Records,
} from './records.ts';
import { findTariffError, type TariffInForce } from './tariffs.ts';
import { isRedeemed } from './vouchers.ts';
import { because, type Reason } from '../../wording/reason.ts';
import { readMeasure, type Action } from './measures.ts';
import { findOrderError, hasGround } from './notices.ts';
import { measuresOf } from './standing.ts';

/**
 * Validates a document from any source, and returns the error or null. The result does not depend on the clock: by
 * default, signatures from the operators of any term, past or present, are accepted.
 */
export function findDocumentError(
  pure: Pure,
  genesis: Genesis,
  decided: DecidedTariffs | null,
  document: LedgerDocument,
  terms: readonly Pick<Genesis, 'operators' | 'threshold'>[] = termsOf(genesis),
): Reason | null {
  const { tariff, subscription, payment, spending, reversal } = document;
  if (!hasOneField(document)) return because('not-one-entry');
  const { genesis: cluster, signatures } = (tariff ?? subscription ?? payment ?? spending ?? reversal)!;
  if (cluster !== genesisHash(pure, genesis)) return because('document-other-cluster');
  const account = subscriberOf(document);
  if (account !== null && account < 0) return because('invalid-subscriber');
  if (subscription !== null && subscription.untilWallUs <= subscription.fromWallUs)
    return because('ends-before-start');
  if (subscription?.redemption) {
    const operators = terms.flatMap((term) => term.operators);
    return isRedeemed(pure, operators, subscription) ? null : because('voucher-damaged');
  }
  const error = spending === null ? null : findSpendingError(spending);
  if (error !== null) return error;
  // One operator's signature is enough for a tariff that goes to a vote.
  const isDecided = tariff !== null && decided !== null && needsVote(tariff, decided);
  const isEntry = takesOneSignature(document) || isDecided;
  const name = nameOfDocument(pure, document);
  const isSigned = terms.some(
    (term) => countSigners(pure, term, name, signatures) >= (isEntry ? 1 : term.threshold),
  );
  return isSigned ? null : because('too-few-signers');
}

/** Any one operator may enter a subscription or a payment, or reverse one. */
export function takesOneSignature(document: LedgerDocument): boolean {
  const sort = ENTRY_KINDS[document.reversal?.sort ?? entryKindOf(document)];
  return sort === 'subscription' || sort === 'payment';
}

/**
 * R2-8: subscribers rely on a tariff once it is in force. So only the latest tariff can be reversed, and only before it begins or before the
 * first account is opened.
 */
export function findReversalError(
  { sort, entry }: Pick<Reversal, 'sort' | 'entry'>,
  { tariffs, subscriptions, reversed }: Pick<Records, 'tariffs' | 'subscriptions' | 'reversed'>,
  decided: DecidedTariffs | null,
  wallUs: number,
): Reason | null {
  if (ENTRY_KINDS[sort] !== 'tariff' || reversed?.has(entry) === true) return null;
  const last = tariffs.at(-1);
  if (last?.name !== entry) return because('tariff-not-latest');
  if (decided !== null && needsVote(last.tariff, decided)) return because('tariff-voted');
  const hasAccounts =
    subscriptions.size > 0 ||
    [...(reversed?.values() ?? [])].some(({ document }) => document.subscription !== null);
  return hasAccounts && last.fromWallUs <= wallUs ? because('tariff-in-use') : null;
}

/** Checks that only rebates go to subscribers, and that reserved funds stay in the region (R2-3, R2-4). */
export function findSpendingError({ purpose, subscriber, isImport }: Spending): Reason | null {
  const name = PURPOSES[purpose];
  if ((name === 'rebate') !== (subscriber !== null)) return because('rebate-subscriber');
  const mayLeave = name === 'operations' || name === 'infrastructure';
  return isImport && !mayLeave ? because('spending-region', name) : null;
}

/**
 * Validates a newly submitted document. Checks that depend on the clock or on parameters run only here, so a document
 * that one node has accepted stays valid for replication.
 */
export function findEntryError(node: Node, wallUs: number, document: LedgerDocument): Reason | null {
  const { pure } = node;
  const { genesis, decided } = node.config;
  const now = [termAt(genesis, wallUs)];
  const error = findDocumentError(pure, genesis, decided?.tariffs ?? null, document, now);
  return error ?? findTermsError(node, wallUs, document);
}

/** Checks a new document against the ledger and the clock, regardless of its signatures. */
export function findTermsError(node: Node, wallUs: number, document: LedgerDocument): Reason | null {
  const { parameters, decided } = node.config;
  const { tariff, payment, spending, reversal } = document;
  const action = readMeasure(reversal);
  if (action !== null)
    return findMeasureError(node.pure, recordsOf(node), reversal!.subscriber!, action, wallUs);
  if (reversal) return findReversalError(reversal, recordsOf(node), decided?.tariffs ?? null, wallUs);
  if (tariff !== null) {
    const tariffs = tariffsOf(node);
    const isLate = wallUs > announcedUntil(tariff, tariffs.length === 0);
    return isLate ? because('tariff-notice') : findTariffError(tariff, tariffs, parameters);
  }
  const entry = payment ?? spending;
  if (entry === null) return null;
  const sum = totalOf(node, payment !== null ? 'paidMicros' : 'spentMicros') + entry.micros;
  return isExact(sum) ? null : because('total-overflow');
}

export function findMeasureError(
  pure: Pure,
  records: Records,
  account: Peer,
  action: Action,
  wallUs: number,
): Reason | null {
  if (action.kind === 'order') return findOrderError(pure, records, account, action, wallUs);
  if (action.kind === 'notice')
    return hasGround(pure, records, account, action, wallUs) ? null : because('notice-groundless');
  if (action.kind !== 'refund') return null;
  return action.serial < measuresOf(records, account, 'refund').length ? because('refund-outdated') : null;
}

/** Returns the submission deadline. The first tariff gets an extra hour for signing, since it replaces no price. */
export function announcedUntil({ fromWallUs, noticeUs }: Tariff, isFirst: boolean): number {
  return fromWallUs - noticeUs + (isFirst ? HOUR_US : 0);
}

/** Names a tariff that a charter of this date would cancel, because the tariff would then have needed a vote. */
export function findCancelledTariff(
  tariffs: readonly TariffInForce[],
  charterWallUs: number,
  wallUs: number,
): Reason | null {
  const findFrom = (sinceWallUs: number): string | undefined =>
    tariffs.find(({ tariff }) => needsVote(tariff, { sinceWallUs, fromWallUs: new Map() }))?.name.slice(0, 8);
  const cancelled = findFrom(charterWallUs);
  const future = findFrom(wallUs);
  if (cancelled === undefined) return null;
  return future === undefined
    ? because('cancels-tariff', cancelled)
    : because('cancels-future-tariff', future);
}

/** A tariff copies the prices that it does not change from `basis`, so it would undo any change since then. */
export function findChangedBasis(tariffs: readonly TariffInForce[], basis: string): Reason | null {
  const latest = tariffs.at(-1)?.name ?? '';
  if (latest === basis) return null;
  const isReversed = basis !== '' && tariffs.every(({ name }) => name !== basis);
  return isReversed
    ? because('restores-tariff', basis.slice(0, 8))
    : because('replaces-tariff', latest.slice(0, 8));
}
