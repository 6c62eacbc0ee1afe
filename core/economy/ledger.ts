/**
 * The economy (R2) has five parts:
 * - ledger/ replicates operator-signed tariffs, subscriptions, payments and spending to every member, and redeems vouchers.
 * - usage/ meters answers and storage, replicates the usage records, and sets each request's priority.
 *   It also tells a gateway whether its bills are complete.
 * - billing/ has pure functions that derive bills and double-entry books from those two sets of documents.
 * - settlement/ lets the bridges of two clusters agree on what the clusters owe each other.
 * - erasure/ lets pod hosts erase pods on the operators' order, after notice.
 */
import { replyAddressOf, replyTo } from '../base/reply-address.ts';
import { mark } from '../kernel/marks.ts';
import { Step, type Feature } from '../feature/feature.ts';
import { check } from '../kernel/check.ts';
import type { Envelope } from '../kernel/envelope.ts';
import { namesAfter, nthNameAfter } from '../kernel/name-set.ts';
import type { Peer } from '../kernel/peers.ts';
import { list, optional, record, text, type Of } from '../kernel/shape.ts';
import { kindOf } from '../schema/kinds.ts';
import { CONTROL, REPLICATION } from '../schema/message-classes.ts';
import { catchUp, startCatchUp } from './usage/catch-up.ts';
import { isOperator } from './ledger/accounts.ts';
import { findDocumentError, findEntryError } from './ledger/validation.ts';
import { documentId, ledgerDocumentShape, type LedgerDocument } from './ledger/documents.ts';
import {
  startLedgerSync,
  onLedgerSync,
  ledgerSyncShape,
  LEDGER_SYNC,
  LEDGER_GOSSIP,
  gossipLedger,
  ledgerGossipShape,
  type LedgerSync,
  type LedgerGossip,
  isSyncAnswered,
  noteRepair,
} from './ledger/gossip.ts';
import {
  ledgerOf,
  ledgerShape,
  MAX_PER_MESSAGE,
  MAX_WAITING,
  namesOf,
  putDocument,
  type Ledger,
  type LedgerStep,
} from './ledger/state.ts';
import { namesVisibleTo } from './ledger/readers.ts';
import {
  publishRedemption,
  redeem,
  REDEEM,
  REDEEMED,
  redeemedShape,
  redeemShape,
  reusesVoucher,
  storeRedemption,
  type Redeem,
} from './ledger/vouchers.ts';
import { startCounting, storage } from './usage/storage-metering.ts';
import { because, type Reason } from '../wording/reason.ts';
import { reasonShape } from '../wording/reason-shape.ts';
import { erasure } from './erasure/erasure.ts';
import { updateTimers } from './erasure/timers.ts';
import { nameOfDocument } from './ledger/names.ts';

/** An operator submits documents to any node. The reply has an error for each, or '' once it is on disk. */
export const LEDGER_SUBMIT = kindOf('REQUEST', 11);
export const LEDGER_SUBMITTED = kindOf('RESPONSE', 28);
/** Paged reads. Operators see every document; others see the tariffs and their own documents. */
export const LEDGER_QUERY = kindOf('DISCOVER', 8);
export const LEDGER_PAGE = kindOf('RESPONSE', 26);

declare module '../kernel/payload.ts' {
  interface Bodies {
    [LEDGER_SUBMIT]: LedgerSubmit;
    [LEDGER_SUBMITTED]: LedgerSubmitted;
    [LEDGER_QUERY]: LedgerQuery;
    [LEDGER_PAGE]: Page;
  }
}

/** Documents per page. Kept small because anyone may ask, and the reply is larger than the request. */
const MAX_PAGE = 8;
/** Maximum number of ledger documents, visible or not, between a page's cursor and the next. */
const MAX_SPAN = 1_024;

export const submitShape = record({ documents: list(ledgerDocumentShape, MAX_PER_MESSAGE) });
export type LedgerSubmit = Readonly<Of<typeof submitShape>>;
const submittedShape = record({ faults: list(reasonShape(256), MAX_PER_MESSAGE) });
export type LedgerSubmitted = Readonly<Of<typeof submittedShape>>;
/** `after` is the hash of the last document already read, or '' for the first page. */
const queryShape = record({ after: text(128) });
type LedgerQuery = Readonly<Of<typeof queryShape>>;
const pageShape = record({
  documents: list(ledgerDocumentShape, MAX_PAGE),
  /** Cursor for the next page, or null on the last page. */
  next: optional(documentId),
});
export type Page = Readonly<Of<typeof pageShape>>;

declare module '../feature/node.ts' {
  interface FeatureStates {
    ledger: Ledger;
  }
}

/** The ledger feature. Every member of the cluster stores all ledger documents (R2-10). */
export const ledger: Feature<Ledger, LedgerDocument> = {
  name: 'ledger',
  state: ledgerShape,
  disk: ledgerDocumentShape,
  messages: [
    {
      kind: LEDGER_SUBMIT,
      operation: 'ledger',
      direction: 'operator → node',
      section: 'R2-10',
      body: submitShape,
      class: CONTROL,
      costUs: 200,
      sentBy: 'anybody',
      on: (step, { documents }: LedgerSubmit, envelope) => onSubmit(step, documents, envelope),
    },
    {
      kind: LEDGER_SUBMITTED,
      operation: 'ledger',
      direction: 'node → operator',
      section: 'R2-10',
      body: submittedShape,
      class: CONTROL,
      costUs: 10,
    },
    {
      kind: LEDGER_QUERY,
      operation: 'ledger',
      direction: 'anybody → node',
      section: 'R2-10',
      body: queryShape,
      class: CONTROL,
      costUs: 50,
      sentBy: 'anybody',
      on: (step, { after }: LedgerQuery, envelope) =>
        step.reply(envelope, LEDGER_PAGE, pageAfter(step, after, envelope.from)),
    },
    {
      kind: LEDGER_PAGE,
      operation: 'ledger-page',
      direction: 'node → anybody',
      section: 'R2-10',
      body: pageShape,
      class: CONTROL,
      costUs: 10,
    },
    {
      kind: LEDGER_GOSSIP,
      operation: 'ledger',
      direction: 'member → member',
      section: 'R2-10',
      body: ledgerGossipShape,
      class: REPLICATION,
      costUs: 300,
      sentBy: 'members',
      on: onGossip,
    },
    {
      kind: LEDGER_SYNC,
      operation: 'ledger-held',
      direction: 'member → member',
      section: 'R2-10',
      body: ledgerSyncShape,
      class: REPLICATION,
      costUs: 100,
      sentBy: 'members',
      on: (step, held: LedgerSync, { from }) => {
        onLedgerSync(step, from, held);
        check?.('ledgers-compared', isSyncAnswered(step, held), 'a different ledger gets no reply');
      },
    },
    {
      kind: REDEEM,
      operation: 'voucher',
      direction: 'user → gateway',
      body: redeemShape,
      class: CONTROL,
      costUs: 200,
      sentBy: 'users',
      on: (step, body: Redeem, envelope) => step.reply(envelope, REDEEMED, { fault: redeem(step, body) }),
    },
    {
      kind: REDEEMED,
      operation: 'voucher',
      direction: 'gateway → user',
      body: redeemedShape,
      class: CONTROL,
      costUs: 10,
    },
  ],
  onRestored(step, name, document) {
    const state = ledgerOf(step);
    state.documents.set(name, document);
    // A query that arrived during the paged restore may have filled these caches from partial data.
    state.names = null;
    state.reversedNames = null;
    state.records = null;
  },
  nextWakeUs: ({ nextPassUs, nextRoundUs }) => Math.min(nextPassUs, nextRoundUs),
  onWake: (step) => gossipLedger(step, step.state!),
  onKept: confirm,
  onSigned: storeRedemption,
  holdings: ({ documents }) => [
    { what: because('unmoved-ledger'), claims: [...documents.keys()].map((name) => [`ledger ${name}`]) },
  ],
};

function onSubmit(step: LedgerStep, documents: readonly LedgerDocument[], envelope: Envelope): void {
  if ((step.state?.waiting.length ?? 0) >= MAX_WAITING) {
    step.reply(envelope, LEDGER_SUBMITTED, {
      faults: documents.map(() => because('disk-busy')),
    });
    return;
  }
  const errors = documents.map((document) => acceptDocument(step, document) ?? '');
  const storing = new Set(step.state?.storing.values());
  const names = documents.map((document, i) => {
    const name = errors[i] === '' ? nameOfDocument(step.node.pure, document) : '';
    return storing.has(name) ? name : '';
  });
  if (names.every((name) => name === '')) step.reply(envelope, LEDGER_SUBMITTED, { faults: errors });
  else step.state!.waiting.push({ to: replyAddressOf(envelope), faults: errors, names });
}

/** Validates and stores a submitted document. Returns the error, or null. */
export function acceptDocument(
  step: LedgerStep,
  document: LedgerDocument,
  findError = findEntryError,
): Reason | null {
  const { node, now, state } = step;
  const { pure } = node;
  if (state?.documents.has(nameOfDocument(pure, document))) return null;
  const error = findError(node, now.wallUs, document);
  if (error !== null) return error;
  if (reusesVoucher(node, document)) return because('voucher-used');
  if (isFull(step)) return because('ledger-full');
  put(step, nameOfDocument(pure, document), document, true);
  return null;
}

function put(step: LedgerStep, name: string, document: LedgerDocument, isNews: boolean): void {
  putDocument(step, name, document, isNews);
  startCatchUp(new Step(catchUp, step));
  if (document.kind === 'tariff') startCounting(new Step(storage, step));
}

function isFull({ state, node }: LedgerStep): boolean {
  return state !== null && state.documents.size >= node.config.parameters.maxLedger;
}

function onGossip(step: LedgerStep, { documents, isNews }: LedgerGossip, { from }: Envelope): void {
  const { pure, config } = step.node;
  let hasReceived = false;
  for (const document of documents) {
    if (isFull(step)) return;
    const name = nameOfDocument(pure, document);
    if (step.state?.documents.has(name)) continue;
    const error = findDocumentError(pure, config.genesis, config.decided?.tariffs ?? null, document);
    if (error !== null) continue;
    if (reusesVoucher(step.node, document)) continue;
    put(step, name, document, isNews);
    hasReceived = true;
  }
  if (!isNews && hasReceived) noteRepair(step.state!);
  // More documents may be missing, so repeat anti-entropy immediately for as long as it makes progress.
  if (mark('ledger-repaired', !isNews && hasReceived)) startLedgerSync(step, step.state!, from);
}

const REFUSED_BY_DISK = because('disk-write-failed');

/** Handles a finished write. A failed write is retried, and waiting operators are warned of the failure. */
function confirm(step: LedgerStep, n: number, isKept: boolean): void {
  if (isKept) publishRedemption(step, n);
  const state = step.state!;
  const name = state.storing.get(n);
  if (name === undefined) return;
  if (isKept) state.storing.delete(n);
  if (isKept && state.documents.get(name)!.kind === 'notice') updateTimers(new Step(erasure, step));
  for (const one of state.waiting) {
    const isMatch = one.names.map((other) => other === name);
    one.names = one.names.map((other, i) => (isMatch[i] ? '' : other));
    if (!isKept) one.faults = one.faults.map((error, i) => (isMatch[i] ? REFUSED_BY_DISK : error));
  }
  const isDone = ({ names }: Ledger['waiting'][number]): boolean => names.every((one) => one === '');
  for (const { to, faults: errors } of state.waiting.filter(isDone))
    replyTo(step, to, LEDGER_SUBMITTED, { faults: errors });
  state.waiting = state.waiting.filter((one) => !isDone(one));
}

function pageAfter({ state, node }: LedgerStep, after: string, reader: Peer): Page {
  const all = namesOf(state);
  if (state === null || nthNameAfter(all, after, 1) === null) return { documents: [], next: null };
  const spanEnd = nthNameAfter(all, after, MAX_SPAN);
  const names = isOperator(node, reader)
    ? namesAfter(all, after, MAX_PAGE)
    : namesVisibleTo(state.documents, reader)
        .filter((name) => name > after && (spanEnd === null || name <= spanEnd))
        .sort((left, right) => (left < right ? -1 : 1))
        .slice(0, MAX_PAGE);
  const last = names.length === MAX_PAGE ? names[MAX_PAGE - 1] : spanEnd;
  return {
    documents: names.map((name) => state.documents.get(name)!),
    next: last === null || nthNameAfter(all, last, 1) === null ? null : last,
  };
}
