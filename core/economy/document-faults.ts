import type { Pure } from '../kernel/peers.ts';
import { HOUR_US } from '../kernel/time.ts';
import type { Genesis } from '../schema/admission-documents.ts';
import type { DecidedTariffs, NodeConfig } from '../schema/config.ts';
import { genesisHash, termAt, termsOf } from '../trust/genesis.ts';
import { countSigners } from '../trust/signatures.ts';
import { isExact } from './amounts.ts';
import { PURPOSES, type LedgerDocument, type Spending, type Tariff } from './documents.ts';
import { isProposal, isStatement, nameOfDocument, subscriberOf, type Records } from './records.ts';
import { findTariffFault } from './tariffs.ts';

/**
 * What is wrong with a document, whoever tells of it, or null. All who have it find the same, at any time: it takes the signatures of those
 * who have been operators in one of the terms.
 */
export function findDocumentFault(
  pure: Pure,
  genesis: Genesis,
  decided: DecidedTariffs | null,
  document: LedgerDocument,
  terms: readonly Pick<Genesis, 'operators' | 'threshold'>[] = termsOf(genesis),
): string | null {
  const { tariff, subscription, payment, spending } = document;
  if (!isStatement(document)) return 'a document states one thing';
  const { genesis: cluster, signatures } = (tariff ?? subscription ?? payment ?? spending)!;
  if (cluster !== genesisHash(pure, genesis)) return 'it is of another cluster';
  const account = subscriberOf(document);
  if (account !== null && account < 0) return 'no device has an account';
  if (subscription !== null && subscription.untilWallUs <= subscription.fromWallUs)
    return 'it ends before it begins';
  const fault = spending === null ? null : findSpendingFault(spending);
  if (fault !== null) return fault;
  // Any operator enters who has an account and what has come in; and a tariff on which all decide together.
  const isDecided = tariff !== null && decided !== null && isProposal(tariff, decided);
  const isEntry = subscription !== null || payment !== null || isDecided;
  const name = nameOfDocument(pure, document);
  const isSigned = terms.some(
    (term) => countSigners(pure, term, name, signatures) >= (isEntry ? 1 : term.threshold),
  );
  return isSigned ? null : 'too few operators have signed it';
}

/** R2-3, R2-4. */
export function findSpendingFault({ purpose, subscriber, isImport }: Spending): string | null {
  const name = PURPOSES[purpose];
  if ((name === 'rebate') !== (subscriber !== null))
    return 'a rebate goes to a subscriber, and nothing else does';
  const mayLeave = name === 'operations' || name === 'infrastructure';
  return isImport && !mayLeave ? `what is spent on ${name} stays in the region` : null;
}

/** What is wrong with a document that an operator brings now: what has been taken is judged by no clock and no parameter any more. */
export function findEntryFault(
  pure: Pure,
  { genesis, parameters, decided }: NodeConfig,
  wallUs: number,
  document: LedgerDocument,
  { tariffs, payments, spendings }: Pick<Records, 'tariffs' | 'payments' | 'spendings'>,
): string | null {
  const now = [termAt(genesis, wallUs)];
  const fault = findDocumentFault(pure, genesis, decided?.tariffs ?? null, document, now);
  if (fault !== null) return fault;
  const { tariff, payment, spending } = document;
  if (tariff !== null) {
    const isLate = wallUs > announcedUntil(tariff, tariffs.length === 0);
    return isLate ? 'it should have been announced before' : findTariffFault(tariff, tariffs, parameters);
  }
  const others = payment !== null ? payments : spending !== null ? spendings : [];
  const sum = others.reduce((all, { micros }) => all + micros, (payment ?? spending)?.micros ?? 0);
  return isExact(sum) ? null : 'the sum would be more than can be counted exactly';
}

/** Nobody has relied on another price before the first tariff: it takes as long as it takes to sign it. */
function announcedUntil({ fromWallUs, noticeUs }: Tariff, isFirst: boolean): number {
  return fromWallUs - noticeUs + (isFirst ? HOUR_US : 0);
}
