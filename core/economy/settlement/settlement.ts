import type { Envelope } from '../../kernel/envelope.ts';
import { drawSome } from '../../kernel/rng.ts';
import { NEVER_US, SECOND_US } from '../../kernel/time.ts';
import type { Feature } from '../../feature/feature.ts';
import { countRefusal, REFUSAL_MISPLACED, REFUSAL_UNPEERED } from '../../base/refusals.ts';
import { peeredKeys, type Agreements } from '../../peering/agreements.ts';
import { CONTROL, REPLICATION } from '../../schema/message-classes.ts';
import { LIFELINE } from '../../schema/priority.ts';
import {
  bringRemittance,
  hearNotice,
  judgeArrears,
  REMITTANCE,
  REMITTANCE_TAKEN,
  remittanceTakenShape,
  takeRemittance,
} from './remittances.ts';
import {
  bringEntries,
  compareEntriesWith,
  completeEntries,
  ENTRIES,
  ENTRIES_COMPARED,
  ENTRIES_KEPT,
  entriesComparedShape,
  entriesKeptShape,
  entriesShape,
  enterCrossing,
  noteCopy,
  openAccount,
  takeEntries,
  writeEntries,
  type Entries,
  type EntriesCompared,
  type EntriesKept,
} from './crossings.ts';
import { hearStatement, nextPeriodUs, onSigned, reconcile, takePage } from './reconciliation.ts';
import { remittanceShape, type Account, type Remittance } from './documents.ts';
import {
  SETTLEMENT_ASKED,
  SETTLEMENT_PAGE,
  SETTLEMENT_TOLD,
  settlementAskedShape,
  settlementPageShape,
  settlementToldShape,
  tell,
  tellAll,
  tellOtherSide,
  tellPage,
  type SettlementAsked,
  type SettlementPage,
  type SettlementTold,
} from './messages.ts';
import { isOwnBridge, isParty, mayRead } from './parties.ts';
import {
  accountBetween,
  accountsOf,
  keptShape,
  keyOf,
  rankBridges,
  settlementShape,
  unsettledOf,
  type Held,
  type Kept,
  type Settlement,
  type SettlementStep,
} from './state.ts';
import { dropBroken } from './statements.ts';

/** Polling interval while work is pending. ROUND_US is the anti-entropy interval. */
const STEP_US = SECOND_US;
const ROUND_US = 20 * SECOND_US;

/** Returns the account that a message concerns. If the sender is not entitled, counts a refusal and returns null. */
function findHeld(step: SettlementStep, account: Account, { from }: Envelope): Held | null {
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

/** The settlement feature: each answer served between two clusters is settled at most once (R2-9). */
export const settlement: Feature<Settlement, Kept> = {
  name: 'settlement',
  state: settlementShape,
  disk: keptShape,
  messages: [
    {
      ...{ kind: ENTRIES, operation: 'crossings', direction: 'bridge → bridge', section: 'R2-10' },
      ...{ body: entriesShape, class: REPLICATION, costUs: 100, saidBy: 'members' },
      on(step, entries: Entries, envelope) {
        const held = findHeld(step, entries.account, envelope);
        if (held !== null) takeEntries(step, held, entries, envelope.from);
      },
    },
    {
      ...{ kind: ENTRIES_KEPT, operation: 'crossings-kept', direction: 'bridge → bridge', section: 'R2-10' },
      ...{ body: entriesKeptShape, class: REPLICATION, costUs: 10, saidBy: 'members' },
      on(step, { account, kept }: EntriesKept, envelope) {
        const held = findHeld(step, account, envelope);
        if (held !== null) noteCopy(held, kept, envelope.from);
      },
    },
    {
      ...{ kind: ENTRIES_COMPARED, operation: 'crossings', direction: 'bridge → bridge', section: 'R2-10' },
      ...{ body: entriesComparedShape, class: REPLICATION, costUs: 100, saidBy: 'members' },
      on(step, compared: EntriesCompared, envelope) {
        const held = findHeld(step, compared.account, envelope);
        if (held === null) return;
        completeEntries(step, held, compared, envelope.from);
        act(step);
      },
    },
    {
      ...{ kind: SETTLEMENT_TOLD, operation: 'settlement', direction: 'bridge → bridge', section: 'R2-9' },
      ...{ body: settlementToldShape, class: REPLICATION, costUs: 200, saidBy: 'anybody' },
      on(step, { account, statement, remittances, arrears }: SettlementTold, envelope) {
        const held = findHeld(step, account, envelope);
        if (held === null) return;
        if (statement !== null) hearStatement(step, held, statement, envelope.from);
        for (const remittance of remittances) takeRemittance(step, held, remittance);
        if (!isOwnBridge(step, envelope.from)) hearNotice(step, held, arrears);
        act(step);
      },
    },
    {
      ...{ kind: SETTLEMENT_ASKED, operation: 'settlement', direction: 'bridge or operator → bridge' },
      ...{ section: 'R2-9', body: settlementAskedShape, class: REPLICATION, costUs: 200, saidBy: 'anybody' },
      on(step, asked: SettlementAsked, envelope) {
        const { node, state } = step;
        const isBridge = node.bridge !== null;
        if (!isBridge || !mayRead(step, asked.account, envelope.from)) countRefusal(node, REFUSAL_UNPEERED);
        else tellPage(step, state?.accounts.get(keyOf(asked.account)), asked, envelope);
      },
    },
    {
      ...{ kind: SETTLEMENT_PAGE, operation: 'settlement', direction: 'bridge → bridge or operator' },
      ...{ section: 'R2-9', body: settlementPageShape, class: REPLICATION, costUs: 500, saidBy: 'anybody' },
      on(step, page: SettlementPage, envelope) {
        const held = findHeld(step, page.account, envelope);
        if (held === null) return;
        takePage(step, held, page, envelope.from);
        if (page.remittance !== null) takeRemittance(step, held, page.remittance);
        act(step);
      },
    },
    {
      ...{ kind: REMITTANCE, operation: 'remittance', direction: 'operator → bridge', section: 'R2-9' },
      ...{ body: remittanceShape, class: CONTROL, costUs: 200, saidBy: 'anybody' },
      on(step, remittance: Remittance, envelope) {
        step.reply(envelope, REMITTANCE_TAKEN, { fault: bringRemittance(step, remittance) ?? '' });
      },
    },
    {
      ...{ kind: REMITTANCE_TAKEN, operation: 'remittance', direction: 'bridge → operator', section: 'R2-9' },
      ...{ body: remittanceTakenShape, class: CONTROL, costUs: 10 },
    },
  ],
  onRestored: restore,
  onReady: resume,
  nextWakeUs: ({ nextUs }) => nextUs,
  onWake: act,
  onKept(step, n, isKept) {
    const { state } = step;
    if (state === null || !isKept) return;
    const copied = state.copying.get(n);
    state.copying.delete(n);
    if (copied !== undefined)
      step.send(ENTRIES_KEPT, copied.to, { account: copied.account, kept: copied.kept });
    for (const held of accountsOf(state)) {
      if (held.writing !== n) continue;
      held.writing = 0;
      tellAll(step, held);
    }
  },
  onSigned(step, n, signature) {
    onSigned(step, n, signature);
    act(step);
  },
  onCrossed: enterCrossing,
  findExportFault({ state }, cluster, priority) {
    if (state === null || priority === LIFELINE) return null;
    for (const { account, isLimited } of state.accounts.values())
      if (isLimited && [account.left, account.right].includes(cluster))
        return 'the other cluster has not paid for what it was served';
    return null;
  },
};

function restore(step: SettlementStep, _: string, kept: Kept): void {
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
    dropBroken(step, held);
    const crossedUs = [...unsettledOf(held).entries.values()].map(({ wallUs }) => wallUs);
    held.idleWallUs = held.statements.at(-1)?.wallUs ?? Math.min(held.idleWallUs, ...crossedUs);
  }
  act(step);
}

/** Runs all due work and schedules the next wake-up. */
function act(step: SettlementStep): void {
  const { node, now, state } = step;
  if (state === null || node.bridge === null) return;
  const isRound = now.monoUs >= state.nextRoundUs;
  if (isRound) state.nextRoundUs = now.monoUs + ROUND_US;
  state.nextUs = Math.min(state.nextRoundUs, nextPeriodUs(step));
  for (const held of accountsOf(state)) {
    if (now.monoUs >= held.writeUs) writeEntries(step, held);
    if (isRound) compareWithOthers(step, held);
    reconcile(step, held);
    bringEntries(step, held);
    const isBusy = held.uncopied.length > 0 || held.reading !== null || held.offer !== null;
    const againUs = isBusy ? now.monoUs + STEP_US : NEVER_US;
    state.nextUs = Math.min(state.nextUs, held.writeUs, againUs, limitOf(step, held));
  }
}

/** Returns the monotonic time at which the notice period ends. If it has ended, applies the service limit. */
function limitOf(step: SettlementStep, held: Held): number {
  const { now } = step;
  if (held.arrears === null || held.isLimited) return NEVER_US;
  const leftUs = held.arrears.limitedWallUs - now.wallUs;
  if (leftUs > 0) return now.monoUs + leftUs;
  judgeArrears(step, held);
  return NEVER_US;
}

function compareWithOthers(step: SettlementStep, held: Held): void {
  const { node } = step;
  const { own } = node.bridge!.agreements;
  judgeArrears(step, held);
  const others = rankBridges(step, held.account, own).filter((bridge) => bridge !== node.self);
  for (const to of drawSome(node.random, others, 1)) {
    compareEntriesWith(step, held, to);
    tell(step, held, to);
  }
  if (held.statements.length > 0 || held.arrears !== null) tellOtherSide(step, held);
}
