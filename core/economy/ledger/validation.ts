import type { Node } from '../../feature/node.ts';
import type { Pure } from '../../kernel/peers.ts';
import { HOUR_US } from '../../kernel/time.ts';
import type { Genesis } from '../../schema/admission-documents.ts';
import type { DecidedTariffs } from '../../schema/config.ts';
import type { Parameters } from '../../schema/parameters.ts';
import { genesisHash, termAt, termsOf } from '../../trust/genesis.ts';
import { countSigners } from '../../trust/signatures.ts';
import { isExact } from './amounts.ts';
import { recordsOf, tariffsOf, totalOf } from './accounts.ts';
import {
  PURPOSES,
  type LedgerDocument,
  type LedgerEntry,
  type Reversal,
  type Spending,
  type Tariff,
  type EntryKind,
} from './documents.ts';
import { needsVote, subscriberOf, type Records } from './records.ts';
import { isTransferPassedOn, sumRefunds } from './refunds.ts';
import { findTariffError, type TariffInForce } from './tariffs.ts';
import { isRedeemed } from './vouchers.ts';
import { because, type Reason } from '../../wording/reason.ts';
import { isMeasure } from './measures.ts';
import { findOrderError, hasGround } from './notices.ts';
import { measuresOf } from './standing.ts';
import { nameOfDocument } from './names.ts';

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
  const { genesis: cluster, signatures } = document;
  if (cluster !== genesisHash(pure, genesis)) return because('document-other-cluster');
  const account = subscriberOf(document);
  if (account !== null && account < 0) return because('invalid-subscriber');
  if (document.kind === 'subscription' && document.untilWallUs <= document.fromWallUs)
    return because('ends-before-start');
  if (document.kind === 'subscription' && document.redemption) {
    const operators = terms.flatMap((term) => term.operators);
    return isRedeemed(pure, operators, document) ? null : because('voucher-damaged');
  }
  if (document.kind === 'refund' && document.to !== null && !/^[0-9a-f]{64}$/.test(document.to))
    return because('invalid-subscriber');
  const error = document.kind === 'spending' ? findSpendingError(document) : null;
  if (error !== null) return error;
  // One operator's signature is enough for a tariff that goes to a vote.
  const isDecided = document.kind === 'tariff' && decided !== null && needsVote(document, decided);
  const isEntry = takesOneSignature(document) || isDecided;
  const name = nameOfDocument(pure, document);
  const isSigned = terms.some(
    (term) => countSigners(pure, term, name, signatures) >= (isEntry ? 1 : term.threshold),
  );
  return isSigned ? null : because('too-few-signers');
}

/** Every kind of entry, and whether it needs the signing threshold instead of one operator. */
const NEEDS_THRESHOLD: Readonly<Record<Exclude<EntryKind, 'reversal'>, boolean>> = {
  tariff: true,
  subscription: false,
  payment: false,
  spending: true,
  lock: false,
  block: false,
  revocation: false,
  refund: true,
  notice: true,
  order: true,
  name: false,
  invitation: false,
  withdrawal: false,
  assignment: false,
  replacement: false,
};

/** A reversal needs as many signatures as its entry, and the threshold if it names an unknown kind. */
export function takesOneSignature(document: LedgerDocument): boolean {
  const kind = document.kind === 'reversal' ? document.entryKind : document.kind;
  return (NEEDS_THRESHOLD as Record<string, unknown>)[kind] === false;
}

/**
 * R2-8: subscribers rely on a tariff once it is in force. So only the latest tariff can be reversed, and only before it begins or before the
 * first account is opened.
 */
function findReversalError(
  { entryKind, entry }: Pick<Reversal, 'entryKind' | 'entry'>,
  { tariffs, subscriptions, reversed }: Pick<Records, 'tariffs' | 'subscriptions' | 'reversed'>,
  decided: DecidedTariffs | null,
  wallUs: number,
): Reason | null {
  if (entryKind !== 'tariff' || reversed?.has(entry) === true) return null;
  const last = tariffs.at(-1);
  if (last?.name !== entry) return because('tariff-not-latest');
  if (decided !== null && needsVote(last.tariff, decided)) return because('tariff-voted');
  const hasAccounts =
    subscriptions.size > 0 ||
    [...(reversed?.values() ?? [])].some(({ document }) => document.kind === 'subscription');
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
  return error ?? findTermsError(ledgerStateOf(node), wallUs, document);
}

/** The ledger against which a new document is checked: that of one node, or the union that a client has read. */
export interface LedgerState {
  readonly pure: Pure;
  readonly parameters: Parameters;
  readonly decided: DecidedTariffs | null;
  has(name: string): boolean;
  /** These are functions, because a node derives them on demand. */
  tariffs(): readonly TariffInForce[];
  records(): Records;
  totalOf(total: 'paidMicros' | 'spentMicros'): number;
}

export function ledgerStateOf(node: Node): LedgerState {
  return {
    pure: node.pure,
    parameters: node.config.parameters,
    decided: node.config.decided?.tariffs ?? null,
    has: (name) => node.features.ledger?.documents.has(name) === true,
    tariffs: () => tariffsOf(node),
    records: () => recordsOf(node),
    totalOf: (total) => totalOf(node, total),
  };
}

/** Checks a new document against the ledger and the clock, regardless of its signatures. */
export function findTermsError(ledger: LedgerState, wallUs: number, document: LedgerDocument): Reason | null {
  const { pure, parameters, decided } = ledger;
  switch (document.kind) {
    case 'reversal':
      if (isTransferPassedOn(ledger.records(), document.entry)) return because('transfer-passed-on');
      return findReversalError(document, ledger.records(), decided, wallUs);
    case 'tariff': {
      const tariffs = ledger.tariffs();
      const isLate = wallUs > announcedUntil(document, tariffs.length === 0);
      return isLate ? because('tariff-notice') : findTariffError(document, tariffs, parameters);
    }
    case 'payment':
    case 'spending': {
      const sum =
        ledger.totalOf(document.kind === 'payment' ? 'paidMicros' : 'spentMicros') + document.micros;
      return isExact(sum) ? null : because('total-overflow');
    }
    default:
      return isMeasure(document) ? findMeasureError(pure, ledger.records(), document, wallUs) : null;
  }
}

function findMeasureError(
  pure: Pure,
  records: Records,
  document: LedgerDocument,
  wallUs: number,
): Reason | null {
  switch (document.kind) {
    case 'order':
      return findOrderError(pure, records, document, wallUs);
    case 'notice':
      return hasGround(pure, records, document, wallUs) ? null : because('notice-groundless');
    case 'refund':
      return isOvertaken(records, document) ? because('refund-outdated') : null;
    default:
      return null;
  }
}

/** Returns true if the ledger has a refund from this account that the signers did not know. */
function isOvertaken(
  records: Records,
  { subscriber, serial, micros, limit }: LedgerEntry<'refund'>,
): boolean {
  if (serial < measuresOf(records, subscriber, 'refund').length) return true;
  return limit !== null && sumRefunds(records.refunds ?? [], subscriber) + micros > limit.micros;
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
