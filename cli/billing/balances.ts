/** Reads balances from all gateways, before and after credit leaves an account. */
import type { LedgerEntry } from '../../core/economy/ledger/documents.ts';
import { nameOfDocument } from '../../core/economy/ledger/names.ts';
import { measuresInForce } from '../../core/economy/ledger/standing.ts';
import type { Peer } from '../../core/kernel/peers.ts';
import { TEMPORARY_REFUSAL } from '../../live/base/call-outcome.ts';
import { formatAmount } from '../../live/client/amount-text.ts';
import { Caller, CallFailed } from '../../live/client/caller.ts';
import { currencyOf, readLedger, type LedgerReport } from '../../live/client/ledger-client.ts';
import { Treasurer } from '../../live/client/treasurer.ts';
import { CommandFailed } from '../terminal/usage.ts';
import { labelOf } from './account-names.ts';
import { rowsOf } from './ledger-accounts.ts';
import type { Session } from './ledger-entry.ts';
import { entryId } from './ledger-format.ts';
import { ignoreFailedCall } from './measure-delivery.ts';

/** Returns null if a gateway may know of further charges or refunds, or the session was opened without charges. */
export function findBalance(session: Session, account: Peer): number | null {
  const { ledger, ids } = session;
  if (ledger.silent.length > 0 || ledger.incomplete !== null) return null;
  return rowsOf(session, ledger.wallUs).find(({ id }) => id === ids.idOf(account))?.balanceMicros ?? null;
}

/** Returns an account's balance. Throws if a gateway may know of further charges or refunds. */
export function requireBalance(session: Session, account: Peer): number {
  const { ledger } = session;
  const balanceMicros = findBalance(session, account);
  if (balanceMicros !== null) return balanceMicros;
  const gap = ledger.silent.length > 0 ? `${ledger.silent.join(', ')} did not answer` : ledger.incomplete;
  throw new CallFailed(
    `the balance may be incomplete, so no credit was moved: ${gap ?? 'no gateway reported its charges'}; retry when all gateways run`,
    TEMPORARY_REFUSAL,
  );
}

/** Returns an account's balance. Throws unless it covers a positive amount. */
export function requireCredit(session: Session, account: Peer, micros: number): number {
  const balance = requireBalance(session, account);
  if (micros > 0 && micros <= balance) return balance;
  throw new CallFailed(
    `${labelOf(session, account)} has too little credit: its balance is ${formatAmount(balance, currencyOf(session.ledger))}`,
  );
}

/**
 * Throws unless an entered refund is safe to pay out. The ledger counts the same credit only once, but it cannot stop
 * two bank transfers. Each command writes its refund to a gateway and then reads all gateways, so of two concurrent
 * commands at least one sees the other's refund.
 */
export async function checkSoleRefund(session: Session, refund: LedgerEntry<'refund'>): Promise<void> {
  const name = nameOfDocument(session.ids, refund);
  const after = await readAfterWriting(session, refund).catch(ignoreFailedCall);
  if (after === null || after.silent.length > 0)
    throw new CallFailed(
      `${entryId(name)} is entered, but a gateway has stopped answering, and may have another refund of this credit; before you pay it out, run \`watershed ledger reverse\` while all gateways run`,
      { retryable: true, definite: false },
    );
  const rival = measuresInForce(after.records!, refund.subscriber, 'refund').find(
    (one) => one.name !== name && one.serial === refund.serial,
  );
  if (rival !== undefined)
    throw new CommandFailed(
      `Do not pay this out, because ${entryId(rival.name)} was entered for the same account at the same time. To cancel your entry: watershed ledger reverse ${entryId(name)}`,
    );
}

async function readAfterWriting(session: Session, refund: LedgerEntry<'refund'>): Promise<LedgerReport> {
  const { caller, gatewayUrls, ids, log, ledger } = session;
  if (!caller.card.types.includes('gateway')) {
    const gateway = await Caller.open(gatewayUrls[0], caller.identity, ids);
    await new Treasurer(gateway, log, ledger.genesis).bring(refund).catch(ignoreOvertaken);
  }
  return readLedger(gatewayUrls, caller.identity, ids);
}

/** A gateway that has the other refund refuses this one, and then shows the other. */
function ignoreOvertaken(error: unknown): void {
  if (!(error instanceof CallFailed) || error.reason?.code !== 'refund-outdated') throw error;
}
