/**
 * Settlement between clusters (R2-9, R2-10).
 *
 * Bridges record each priced answer as an entry (`crossings.ts`), store the entries in batches (`batches.ts`), and copy
 * them to all bridges of both clusters (`copies.ts`, `sync.ts`). After each period (`periods.ts`), two bridges sign a
 * statement of the entries that their debtor has signed (`unsettled.ts`, `reconciliation.ts`, `statements.ts`). Creditors
 * confirm payments (`remittances.ts`, `payments.ts`), and limit the service of a cluster that does not pay (`arrears.ts`).
 */
import type { Envelope } from '../../kernel/envelope.ts';
import { NEVER_US, SECOND_US } from '../../kernel/time.ts';
import type { Feature } from '../../feature/feature.ts';
import { countRefusal, REFUSAL_MISPLACED, REFUSAL_UNPEERED } from '../../base/refusals.ts';
import { peeredKeys, type Agreement, type Agreements } from '../../peering/agreements.ts';
import type { ExportError } from '../../requests/node.ts';
import { CONTROL, REPLICATION } from '../../schema/message-classes.ts';
import { REJECTED_DEBT, REJECTED_UNSETTLED } from '../../schema/outcomes.ts';
import { LIFELINE, type Priority } from '../../schema/priority.ts';
import { genesisHash } from '../../trust/genesis.ts';
import { because } from '../../wording/reason.ts';
import { remittanceShape, type Account, type Remittance } from '../ledger/settlement-documents.ts';
import { adoptNotice, onArrearsNotice, updateArrears } from './arrears.ts';
import { dropFinishedBatches, onBatchWritten, putBatch } from './batches.ts';
import {
  acknowledgeBatch,
  batchCopyShape,
  countBatches,
  ENTRIES,
  ENTRIES_ACK,
  entriesAckShape,
  onBatchCopy,
  onBatchSigned,
  onEntriesAck,
  sendCopies,
  type BatchCopy,
  type EntriesAck,
} from './copies.ts';
import { noteIfFinal } from './completeness.ts';
import { forgetFailedAnswers, recordCrossing } from './crossings.ts';
import { handOverAccounts, settlementHoldings } from './handover.ts';
import {
  SETTLEMENT_QUERY,
  SETTLEMENT_PAGE,
  SETTLEMENT_STATUS,
  settlementQueryShape,
  settlementPageShape,
  settlementStatusShape,
  sendStatus,
  sendPage,
  type SettlementQuery,
  type SettlementPage,
  type SettlementStatus,
} from './messages.ts';
import {
  counterpartyOf,
  isOwnBridge,
  isOwnRecorder,
  isParty,
  isPeered,
  listConnected,
  mayRead,
  otherBridgesOf,
} from './parties.ts';
import { keyOfRemittance } from './payments.ts';
import { nextPeriodUs, reviewPeriod } from './periods.ts';
import { onStatement, onStatementSigned, reconcile, onPage } from './reconciliation.ts';
import {
  confirmRemittance,
  onRemittanceCopies,
  REMITTANCE,
  REMITTANCE_COPIES,
  REMITTANCE_RESULT,
  remittanceCopiesShape,
  remittanceResultShape,
  submitRemittance,
  type RemittanceCopies,
} from './remittances.ts';
import {
  accountBetween,
  accountsOf,
  keyOf,
  MAX_BATCHES,
  openAccount,
  settlementRecordShape,
  settlementShape,
  type AccountState,
  type SettlementRecord,
  type Settlement,
  type SettlementStep,
} from './state.ts';
import { dropIncomplete } from './statements.ts';
import {
  ACCOUNT_SYNC,
  accountSyncShape,
  isCaughtUp,
  onAccountSync,
  syncWith,
  type AccountSync,
} from './sync.ts';

/** Polling interval while work is pending. ROUND_US is the anti-entropy interval. */
const STEP_US = SECOND_US;
const ROUND_US = 20 * SECOND_US;

/** Returns the account that a message concerns. If the sender is not entitled, counts a refusal and returns null. */
function findAccountState(
  step: SettlementStep,
  account: Account,
  { from }: Envelope,
  isOwn = isOwnBridge,
): AccountState | null {
  const { node } = step;
  const { left, right } = account;
  const { own, held } = node.bridge?.agreements ?? { own: '', held: new Map() as Agreements['held'] };
  const agreement = held.get(left === own ? right : left);
  if (![left, right].includes(own) || left > right || agreement === undefined)
    countRefusal(node, REFUSAL_MISPLACED);
  else if (!isOwn(step, from) && !isParty(step, account, from)) countRefusal(node, REFUSAL_UNPEERED);
  else if (isOwn(step, from) || mayPartnerName(step, account, agreement)) return openAccount(step, account);
  else countRefusal(node, REFUSAL_MISPLACED);
  return null;
}

/**
 * Another cluster must not be able to create accounts in any number of currencies. It may name one that the peering does
 * not, because a bridge that has lost its disk cannot know the currency of earlier terms.
 */
function mayPartnerName(step: SettlementStep, account: Account, { peering }: Agreement): boolean {
  const { currency } = account;
  const agreed = peering.price?.currency;
  const others = accountsWith(step, counterpartyOf(step.node, account))
    .map((held) => held.account.currency)
    .filter((one) => one !== agreed);
  return (
    currency === agreed || others.includes(currency) || (others.length === 0 && /^[A-Z]{3}$/.test(currency))
  );
}

function accountsWith({ node, state }: SettlementStep, cluster: string): AccountState[] {
  return state === null
    ? []
    : accountsOf(state).filter(({ account }) => counterpartyOf(node, account) === cluster);
}

declare module '../../feature/node.ts' {
  interface FeatureStates {
    settlement: Settlement;
  }
}

export const settlement: Feature<Settlement, SettlementRecord> = {
  name: 'settlement',
  state: settlementShape,
  disk: settlementRecordShape,
  messages: [
    {
      kind: ENTRIES,
      operation: 'crossings',
      direction: 'bridge → bridge',
      section: 'R2-10',
      body: batchCopyShape,
      class: REPLICATION,
      costUs: 200,
      sentBy: 'anybody',
      on(step, copy: BatchCopy, envelope) {
        const isOwn = copy.signature === null ? isOwnRecorder : isOwnBridge;
        const held = findAccountState(step, copy.batch.account, envelope, isOwn);
        if (held !== null) onBatchCopy(step, held, copy, envelope.from);
      },
    },
    {
      kind: ENTRIES_ACK,
      operation: 'crossings-kept',
      direction: 'bridge → bridge',
      section: 'R2-10',
      body: entriesAckShape,
      class: REPLICATION,
      costUs: 10,
      sentBy: 'anybody',
      on(step, { account, kept }: EntriesAck, envelope) {
        const held = findAccountState(step, account, envelope);
        if (held !== null) onEntriesAck(step, held, kept, envelope.from);
      },
    },
    {
      kind: ACCOUNT_SYNC,
      operation: 'crossings',
      direction: 'bridge → bridge',
      section: 'R2-10',
      body: accountSyncShape,
      class: REPLICATION,
      costUs: 100,
      sentBy: 'anybody',
      on(step, sync: AccountSync, envelope) {
        const held = findAccountState(step, sync.account, envelope);
        if (held === null) return;
        onAccountSync(step, held, sync, envelope.from);
        noteIfFinal(step, held);
        runDueWork(step);
      },
    },
    {
      kind: SETTLEMENT_STATUS,
      operation: 'settlement',
      direction: 'bridge → bridge',
      section: 'R2-9',
      body: settlementStatusShape,
      class: REPLICATION,
      costUs: 200,
      sentBy: 'anybody',
      on(step, { account, statement, arrears }: SettlementStatus, envelope) {
        const held = findAccountState(step, account, envelope);
        if (held === null) return;
        if (statement !== null) onStatement(step, held, statement, envelope.from);
        if (!isOwnBridge(step, envelope.from)) onArrearsNotice(step, held, arrears);
        else if (arrears !== null) adoptNotice(step, held, arrears);
        runDueWork(step);
      },
    },
    {
      kind: SETTLEMENT_QUERY,
      operation: 'settlement',
      direction: 'bridge or operator → bridge',
      section: 'R2-9',
      body: settlementQueryShape,
      class: REPLICATION,
      costUs: 200,
      sentBy: 'anybody',
      on(step, asked: SettlementQuery, envelope) {
        const { node, state } = step;
        const held = state?.accounts.get(keyOf(asked.account));
        if (node.bridge === null || !mayRead(step, asked.account, envelope.from))
          countRefusal(node, REFUSAL_UNPEERED);
        // A bridge that is catching up would close the period without some of its entries.
        else if (asked.number > 0 || (held !== undefined && isCaughtUp(held)))
          sendPage(step, held, asked, envelope);
      },
    },
    {
      kind: SETTLEMENT_PAGE,
      operation: 'settlement',
      direction: 'bridge → bridge or operator',
      section: 'R2-9',
      body: settlementPageShape,
      class: REPLICATION,
      costUs: 500,
      sentBy: 'anybody',
      on(step, page: SettlementPage, envelope) {
        const held = findAccountState(step, page.account, envelope);
        if (held === null) return;
        onPage(step, held, page, envelope.from);
        runDueWork(step);
      },
    },
    {
      kind: REMITTANCE,
      operation: 'remittance',
      direction: 'operator → bridge',
      section: 'R2-9',
      body: remittanceShape,
      class: CONTROL,
      costUs: 200,
      sentBy: 'anybody',
      on(step, remittance: Remittance, envelope) {
        submitRemittance(step, remittance, envelope);
      },
    },
    {
      kind: REMITTANCE_COPIES,
      operation: 'remittances',
      direction: 'bridge → bridge',
      section: 'R2-9',
      body: remittanceCopiesShape,
      class: REPLICATION,
      costUs: 200,
      sentBy: 'anybody',
      on(step, copies: RemittanceCopies, envelope) {
        const held = findAccountState(step, copies.account, envelope);
        if (held !== null) onRemittanceCopies(step, held, copies);
      },
    },
    {
      kind: REMITTANCE_RESULT,
      operation: 'remittance',
      direction: 'bridge → operator',
      section: 'R2-9',
      body: remittanceResultShape,
      class: CONTROL,
      costUs: 10,
    },
  ],
  onRestored: restore,
  onReady: resume,
  onPeeringsSupplied: openPricedAccounts,
  onLeaving: handOverAccounts,
  holdings: settlementHoldings,
  nextWakeUs: ({ nextUs }) => nextUs,
  onWake: runDueWork,
  onKept(step, n, isKept) {
    if (step.state === null || !isKept) return;
    confirmRemittance(step, n);
    for (const held of accountsOf(step.state)) {
      const batch = onBatchWritten(step, held, n);
      if (batch !== null) acknowledgeBatch(step, held, batch);
      if (held.writing === n) announceStatement(step, held);
    }
  },
  onSigned(step, n, signature) {
    onBatchSigned(step, n, signature);
    onStatementSigned(step, n, signature);
    runDueWork(step);
  },
  holdsCrossing: recordCrossing,
  findExportError,
};

function findExportError(
  step: SettlementStep,
  cluster: string,
  priority: Priority | null,
): ExportError | null {
  const accounts = accountsWith(step, cluster);
  if (priority !== LIFELINE && accounts.some(({ isLimited }) => isLimited))
    return { reason: REJECTED_DEBT, detail: because('unpaid-bills') };
  const isFull = (held: AccountState): boolean =>
    Math.max(countBatches(held, true), countBatches(held, false)) >= MAX_BATCHES;
  return accounts.some(isFull) ? { reason: REJECTED_UNSETTLED, detail: because('rejected-unsettled') } : null;
}

function announceStatement(step: SettlementStep, held: AccountState): void {
  held.writing = 0;
  updateArrears(step, held);
  for (const to of otherBridgesOf(step, held.account)) sendStatus(step, held, to);
}

function restore(step: SettlementStep, _: string, kept: SettlementRecord): void {
  const { node } = step;
  // The node may have lost its bridge role since it stored this record.
  if (node.bridge === null) return;
  const { account, batch, batchSignature: signature, page, remittance, statement } = kept;
  const held = openAccount(step, account);
  if (batch !== null) {
    const isByLeft = (genesisHash(node.pure, node.config.genesis) === account.left) === (signature === null);
    putBatch(held, { ...batch, isByLeft, signature }).storedCount = batch.entries.length;
  }
  if (page !== null)
    held.settled.set(page.statement, [...(held.settled.get(page.statement) ?? []), page.items]);
  if (remittance !== null) held.remittances.set(keyOfRemittance(node.pure, remittance), remittance);
  held.finalVersion ??= kept.finalVersion;
  held.noticedWallUs ??= kept.noticedWallUs;
  if (statement?.number === held.statements.length + 1) held.statements = [...held.statements, statement];
}

/** A bridge that is new or has lost its disk then recovers the accounts by anti-entropy, also those of ended peerings. */
function openPricedAccounts(step: SettlementStep): void {
  const { agreements } = step.node.bridge!;
  for (const key of peeredKeys(agreements)) {
    const { price } = agreements.held.get(key)!.peering;
    if (price !== null) openAccount(step, accountBetween(agreements.own, key, price.currency));
  }
}

function resume(step: SettlementStep): void {
  if (step.node.bridge === null) return;
  openPricedAccounts(step);
  if (step.state === null) return;
  for (const held of accountsOf(step.state)) dropIncomplete(step, held);
  runDueWork(step);
}

function runDueWork(step: SettlementStep): void {
  const { node, now, state } = step;
  if (state === null || node.bridge === null) return;
  const isRound = now.monoUs >= state.nextRoundUs;
  if (isRound) state.nextRoundUs = now.monoUs + ROUND_US;
  state.nextUs = Math.min(state.nextRoundUs, nextPeriodUs(step));
  for (const held of accountsOf(state)) {
    if (isRound) runRound(step, held);
    reconcile(step, held);
    const againUs = held.reading !== null || held.offer !== null ? now.monoUs + STEP_US : NEVER_US;
    const catchUpUs = startCatchingUp(step, held);
    state.nextUs = Math.min(state.nextUs, sendCopies(step, held), againUs, catchUpUs, limitOf(step, held));
  }
}

function runRound(step: SettlementStep, held: AccountState): void {
  forgetFailedAnswers(step, held);
  // A restored bridge may have returned batches that are long settled.
  if (held.batches.size >= MAX_BATCHES) dropFinishedBatches(step, held);
  reviewPeriod(step, held);
  updateArrears(step, held);
  syncWith(step, held, otherBridgesOf(step, held.account), !isCaughtUp(held));
}

/** After a start, asks for the partner's list as soon as there is a session. Returns the time of the next attempt. */
function startCatchingUp(step: SettlementStep, held: AccountState): number {
  const { monoUs } = step.now;
  if (held.missing !== null || !isPeered(step, held.account)) return NEVER_US;
  if (monoUs >= held.nextListUs) {
    held.nextListUs = monoUs + STEP_US;
    syncWith(step, held, listConnected(step, held.account), true);
  }
  return held.nextListUs;
}

/** Returns the monotonic time at which the notice period ends. If it has ended, applies the service limit. */
function limitOf(step: SettlementStep, held: AccountState): number {
  const { now } = step;
  if (held.arrears === null || held.isLimited) return NEVER_US;
  const leftUs = held.arrears.limitedWallUs - now.wallUs;
  if (leftUs > 0) return now.monoUs + leftUs;
  updateArrears(step, held);
  return NEVER_US;
}
