/** Describes a bridge's accounts with other clusters, from its own cluster's point of view (R2-9). */
import type { Arrears } from '../../../core/economy/ledger/settlement-documents.ts';
import { counterpartyName, isOwnLeft } from '../../../core/economy/settlement/parties.ts';
import {
  listPayments,
  listStanding,
  sumReceived,
  type Payment,
} from '../../../core/economy/settlement/payments.ts';
import type { AccountState } from '../../../core/economy/settlement/state.ts';
import { keyOfItem, listUnsettled } from '../../../core/economy/settlement/unsettled.ts';
import type { Node } from '../../../core/feature/node.ts';
import { SECOND_US } from '../../../core/kernel/time.ts';

/** The value of the service given to, and taken from, the other cluster. */
interface Served {
  readonly givenMicros: number;
  readonly takenMicros: number;
}

interface StatementReport extends Served {
  readonly number: number;
  /** The end of the statement's period. */
  readonly wallUs: number;
  /** How much of the net debt has been paid so far. Payments go to the oldest statements first. */
  readonly paidMicros: number;
  /** The last payment that went to this statement, or null. */
  readonly lastPaid: { readonly wallUs: number; readonly reference: string } | null;
}

export interface EntryReport {
  /** The first half of the request's id. */
  readonly id: string;
  /** When the answer crossed. Null once a later statement has been signed. */
  readonly time: string | null;
  /** True if this cluster served the answer. */
  readonly isGiven: boolean;
  readonly micros: number;
  /** `signed` is for the next statement. `disputed` is an amount that the consuming cluster has not signed. */
  readonly state: 'settled' | 'signed' | 'disputed';
  readonly statement: number | null;
}

export interface SettlementReport {
  /** The other cluster's name. */
  readonly cluster: string;
  readonly left: string;
  readonly right: string;
  readonly currency: string;
  /** True if this cluster is `left`. */
  readonly isLeft: boolean;
  /** The net amount that the other cluster owes under signed statements. It is negative if this cluster owes. */
  readonly outstandingMicros: number;
  readonly statements: readonly StatementReport[];
  /** Oldest first. */
  readonly payments: readonly Payment[];
  /** Usage that the serving cluster has recorded, and the consuming cluster has not signed. */
  readonly disputed: Served;
  /** Signed usage that no statement includes yet. */
  readonly running: Served;
  /** The other cluster's overdue amount, and the time from which it gets only lifeline service. Null if not overdue. */
  readonly arrears: Arrears | null;
  /** This cluster's arrears according to the other cluster. */
  readonly notice: Arrears | null;
  /** Only on request. */
  readonly entries?: readonly EntryReport[];
}

/** The debtor's signature for an answer normally arrives within this time, so a newer claim is not a dispute. */
const SIGNING_US = 5 * SECOND_US;

export function describeAccount(node: Node, held: AccountState, nowUs: number): SettlementReport {
  const { account, arrears, notice } = held;
  const isLeft = isOwnLeft(node, account);
  const payments = listPayments(held).sort(
    (one, other) => one.wallUs - other.wallUs || one.enteredWallUs - other.enteredWallUs,
  );
  const statements = describeStatements(held, isLeft, listStanding(payments));
  const billed = statements.reduce((sum, one) => sum + one.givenMicros - one.takenMicros, 0);
  const entries = describeUnsettled(held, isLeft, nowUs);
  const sumOf = (state: EntryReport['state'], isGiven: boolean): number =>
    entries.reduce(
      (sum, one) => (one.state === state && one.isGiven === isGiven ? sum + one.micros : sum),
      0,
    );
  return {
    cluster: counterpartyName(node, account),
    ...account,
    isLeft,
    outstandingMicros: billed - sumReceived(payments, isLeft) + sumReceived(payments, !isLeft),
    statements,
    payments,
    disputed: { givenMicros: sumOf('disputed', true), takenMicros: sumOf('disputed', false) },
    running: { givenMicros: sumOf('signed', true), takenMicros: sumOf('signed', false) },
    arrears,
    notice,
  };
}

function describeStatements(
  held: AccountState,
  isLeft: boolean,
  payments: readonly Payment[],
): StatementReport[] {
  const billed = { left: 0, right: 0 };
  const received = { left: sumReceived(payments, true), right: sumReceived(payments, false) };
  return held.statements.map(({ number, wallUs, leftMicros, rightMicros }) => {
    const isToLeft = leftMicros > rightMicros;
    const creditor = isToLeft ? 'left' : 'right';
    const beforeMicros = billed[creditor];
    billed[creditor] += Math.abs(leftMicros - rightMicros);
    const paidMicros = Math.max(0, Math.min(received[creditor], billed[creditor]) - beforeMicros);
    return {
      number,
      wallUs,
      givenMicros: isLeft ? leftMicros : rightMicros,
      takenMicros: isLeft ? rightMicros : leftMicros,
      paidMicros,
      lastPaid: paidMicros === 0 ? null : findPaymentReaching(payments, isToLeft, beforeMicros + paidMicros),
    };
  });
}

/** Returns the payment with which one side's receipts reached `micros`. */
function findPaymentReaching(
  payments: readonly Payment[],
  isToLeft: boolean,
  micros: number,
): StatementReport['lastPaid'] {
  let total = 0;
  const { wallUs, reference } = payments.find(
    (one) => one.isToLeft === isToLeft && (total += one.micros) >= micros,
  )!;
  return { wallUs, reference };
}

/** Lists the items of a statement, or the unsettled entries if `number` is 0. */
export function describeEntries(
  node: Node,
  held: AccountState,
  number: number,
  nowUs: number,
): EntryReport[] {
  const isLeft = isOwnLeft(node, held.account);
  if (number === 0) return describeUnsettled(held, isLeft, nowUs);
  const recorded = [...held.batches.values()].flatMap(({ entries }) => entries);
  const times = new Map(recorded.map((entry) => [keyOfItem(entry), entry.wallUs]));
  return (held.settled.get(number) ?? []).flat().map((item) => ({
    id: item.id,
    time: timeOf(times.get(keyOfItem(item))),
    isGiven: item.isLeft === isLeft,
    micros: item.micros,
    state: 'settled',
    statement: number,
  }));
}

function describeUnsettled(held: AccountState, isLeft: boolean, nowUs: number): EntryReport[] {
  return listUnsettled(held).flatMap((crossing) => {
    const { id, wallUs, signed, unsignedMicros } = crossing;
    const entry = { id, time: timeOf(wallUs), isGiven: crossing.isLeft === isLeft, statement: null };
    const entries: EntryReport[] = [];
    if (signed !== null) entries.push({ ...entry, micros: signed.micros, state: 'signed' });
    if (unsignedMicros > 0 && Math.abs(nowUs - wallUs) > SIGNING_US)
      entries.push({ ...entry, micros: unsignedMicros, state: 'disputed' });
    return entries;
  });
}

function timeOf(wallUs: number | undefined): string | null {
  return wallUs === undefined ? null : new Date(wallUs / 1_000).toISOString();
}
