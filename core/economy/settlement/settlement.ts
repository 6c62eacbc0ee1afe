import { check } from '../../kernel/check.ts';
import type { Envelope } from '../../kernel/envelope.ts';
import { sampleSlice } from '../../kernel/rng.ts';
import { NEVER_US, SECOND_US } from '../../kernel/time.ts';
import type { Feature } from '../../feature/feature.ts';
import { countRefusal, REFUSAL_MISPLACED, REFUSAL_UNPEERED } from '../../base/refusals.ts';
import { peeredKeys, type Agreements } from '../../peering/agreements.ts';
import { CONTROL, REPLICATION } from '../../schema/message-classes.ts';
import { LIFELINE } from '../../schema/priority.ts';
import {
  submitRemittance,
  onArrearsNotice,
  updateArrears,
  REMITTANCE,
  REMITTANCE_RESULT,
  remittanceResultShape,
  acceptRemittance,
} from './remittances.ts';
import {
  flushEntries,
  sendEntries,
  syncEntriesWith,
  onEntriesSync,
  ENTRIES,
  ENTRIES_SYNC,
  ENTRIES_ACK,
  entriesSyncShape,
  entriesAckShape,
  entriesShape,
  recordCrossing,
  onEntriesAck,
  openAccount,
  onEntries,
  writeEntries,
  type Entries,
  type EntriesSync,
  type EntriesAck,
} from './crossings.ts';
import { onStatement, nextPeriodUs, onSigned, reconcile, onPage } from './reconciliation.ts';
import { remittanceShape, type Account, type Remittance } from '../ledger/settlement-documents.ts';
import {
  SETTLEMENT_QUERY,
  SETTLEMENT_PAGE,
  SETTLEMENT_STATUS,
  settlementQueryShape,
  settlementPageShape,
  settlementStatusShape,
  sendStatus,
  broadcastStatus,
  sendToPeerCluster,
  sendPage,
  type SettlementQuery,
  type SettlementPage,
  type SettlementStatus,
} from './messages.ts';
import { handOverAccounts, settlementHoldings } from './handover.ts';
import { isOwnBridge, isParty, mayRead } from './parties.ts';
import {
  accountBetween,
  accountsOf,
  settlementRecordShape,
  keyOf,
  rankBridges,
  settlementShape,
  unsettledOf,
  type AccountState,
  type SettlementRecord,
  type Settlement,
  type SettlementStep,
} from './state.ts';
import { dropIncomplete } from './statements.ts';
import { because } from '../../wording/reason.ts';
import { isSessionLive } from '../../peering/sessions.ts';

/** Polling interval while work is pending. ROUND_US is the anti-entropy interval. */
const STEP_US = SECOND_US;
const ROUND_US = 20 * SECOND_US;

/** Returns the account that a message concerns. If the sender is not entitled, counts a refusal and returns null. */
function findAccountState(step: SettlementStep, account: Account, { from }: Envelope): AccountState | null {
  const { node, state } = step;
  const { left, right, currency } = account;
  const { own, held } = node.bridge?.agreements ?? { own: '', held: new Map() as Agreements['held'] };
  const agreement = held.get(left === own ? right : left);
  if (![left, right].includes(own) || agreement === undefined) countRefusal(node, REFUSAL_MISPLACED);
  else if (!isParty(step, account, from)) countRefusal(node, REFUSAL_UNPEERED);
  else if (
    state?.accounts.has(keyOf(account)) === true ||
    agreement.peering.price?.currency === currency ||
    isOwnBridge(step, from)
  )
    return openAccount(step, account);
  // Another cluster must not be able to create accounts in currencies that were never agreed.
  else countRefusal(node, REFUSAL_MISPLACED);
  return null;
}

declare module '../../feature/node.ts' {
  interface FeatureStates {
    settlement: Settlement;
  }
}

/** The settlement feature: each answer served between two clusters is settled at most once (R2-9). */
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
      body: entriesShape,
      class: REPLICATION,
      costUs: 100,
      sentBy: 'members',
      on(step, entries: Entries, envelope) {
        const held = findAccountState(step, entries.account, envelope);
        if (held !== null) onEntries(step, held, entries, envelope.from);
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
      sentBy: 'members',
      on(step, { account, kept }: EntriesAck, envelope) {
        const held = findAccountState(step, account, envelope);
        if (held !== null) onEntriesAck(held, kept, envelope.from);
      },
    },
    {
      kind: ENTRIES_SYNC,
      operation: 'crossings',
      direction: 'bridge → bridge',
      section: 'R2-10',
      body: entriesSyncShape,
      class: REPLICATION,
      costUs: 100,
      sentBy: 'members',
      on(step, compared: EntriesSync, envelope) {
        const held = findAccountState(step, compared.account, envelope);
        if (held === null) return;
        onEntriesSync(step, held, compared, envelope.from);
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
      on(step, { account, statement, remittances, arrears }: SettlementStatus, envelope) {
        const held = findAccountState(step, account, envelope);
        if (held === null) return;
        if (statement !== null) onStatement(step, held, statement, envelope.from);
        for (const remittance of remittances) acceptRemittance(step, held, remittance);
        if (!isOwnBridge(step, envelope.from)) onArrearsNotice(step, held, arrears);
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
        const isBridge = node.bridge !== null;
        if (!isBridge || !mayRead(step, asked.account, envelope.from)) countRefusal(node, REFUSAL_UNPEERED);
        else sendPage(step, state?.accounts.get(keyOf(asked.account)), asked, envelope);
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
        if (page.remittance !== null) acceptRemittance(step, held, page.remittance);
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
        step.reply(envelope, REMITTANCE_RESULT, { fault: submitRemittance(step, remittance) ?? '' });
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
  onLeaving: handOverAccounts,
  onStopping: flushEntries,
  holdings: settlementHoldings,
  nextWakeUs: ({ nextUs }) => nextUs,
  onWake: runDueWork,
  onKept(step, n, isKept) {
    const { state } = step;
    if (state === null || !isKept) return;
    const copied = state.copying.get(n);
    state.copying.delete(n);
    if (copied !== undefined)
      step.send(ENTRIES_ACK, copied.to, { account: copied.account, kept: copied.kept });
    for (const held of accountsOf(state)) {
      if (held.writing !== n) continue;
      held.writing = 0;
      broadcastStatus(step, held);
    }
  },
  onSigned(step, n, signature) {
    onSigned(step, n, signature);
    runDueWork(step);
  },
  onCrossed: recordCrossing,
  findExportError({ state }, cluster, priority) {
    if (state === null || priority === LIFELINE) return null;
    for (const { account, isLimited } of state.accounts.values())
      if (isLimited && [account.left, account.right].includes(cluster)) return because('unpaid-bills');
    return null;
  },
};

function restore(step: SettlementStep, _: string, kept: SettlementRecord): void {
  // The node may have lost its bridge role since it stored this record.
  if (step.node.bridge === null) return;
  const { account, batch, page, remittance, statement } = kept;
  const held = openAccount(step, account);
  if (batch !== null) held.batches.set(batch.name, batch.entries);
  if (page !== null)
    held.settled.set(page.statement, [...(held.settled.get(page.statement) ?? []), page.items]);
  if (remittance !== null) held.remittances.set(remittance.number, remittance);
  if (statement?.number === held.statements.length + 1) held.statements = [...held.statements, statement];
}

function resume(step: SettlementStep): void {
  const { bridge } = step.node;
  if (bridge === null) return;
  // Open every priced account, so that a bridge that lost its disk recovers its entries by anti-entropy.
  for (const key of peeredKeys(bridge.agreements)) {
    const { price } = bridge.agreements.held.get(key)!.peering;
    if (price !== null) openAccount(step, accountBetween(bridge.agreements.own, key, price.currency));
  }
  if (step.state === null) return;
  for (const held of accountsOf(step.state)) {
    dropIncomplete(step, held);
    const crossedUs = [...unsettledOf(held).entries.values()].map(({ wallUs }) => wallUs);
    held.idleWallUs = held.statements.at(-1)?.wallUs ?? Math.min(held.idleWallUs, ...crossedUs);
  }
  runDueWork(step);
}

function runDueWork(step: SettlementStep): void {
  const { node, now, state } = step;
  if (state === null || node.bridge === null) return;
  const isRound = now.monoUs >= state.nextRoundUs;
  if (isRound) state.nextRoundUs = now.monoUs + ROUND_US;
  state.nextUs = Math.min(state.nextRoundUs, nextPeriodUs(step));
  for (const held of accountsOf(state)) {
    if (now.monoUs >= held.writeUs) writeEntries(step, held);
    if (isRound) syncWithBridges(step, held);
    reconcile(step, held);
    sendEntries(step, held);
    const isBusy = held.uncopied.length > 0 || held.reading !== null || held.offer !== null;
    const againUs = isBusy ? now.monoUs + STEP_US : NEVER_US;
    state.nextUs = Math.min(state.nextUs, held.writeUs, againUs, limitOf(step, held));
    check?.(
      'state-consistent',
      held.unwritten.length === 0 || (now.monoUs < held.writeUs && state.nextUs <= held.writeUs),
      'no timer writes the buffered crossings',
    );
  }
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

/** The first round in contact does not count, so that the clusters can settle what accrued before this bridge started. */
function noteContact({ node, now }: SettlementStep, held: AccountState): void {
  const { left, right } = held.account;
  const isInContact = node.bridge!.sessions.sessions.some(
    (session) => [left, right].includes(session.genesis) && isSessionLive(node, session, now),
  );
  if (!isInContact) return;
  if (held.contactRounds > 0) held.contactWallUs = now.wallUs;
  held.contactRounds++;
}

function syncWithBridges(step: SettlementStep, held: AccountState): void {
  const { node } = step;
  const { own } = node.bridge!.agreements;
  noteContact(step, held);
  updateArrears(step, held);
  const others = rankBridges(step, held.account, own).filter((bridge) => bridge !== node.self);
  for (const to of sampleSlice(node.random, others, 1)) {
    syncEntriesWith(step, held, to);
    sendStatus(step, held, to);
  }
  if (held.statements.length > 0 || held.arrears !== null) sendToPeerCluster(step, held);
}
