/** Billing routes. Tariffs are public, an account is visible to its subscriber and operators, and the ledger to operators. */
import { pipeline } from 'node:stream/promises';
import { setImmediate as nextTurn } from 'node:timers/promises';
import type { Express, Request, Response } from 'express';
import { isOperator, recordsOf } from '../../../core/economy/ledger/accounts.ts';
import { monthOf, startOfMonth } from '../../../core/economy/billing/calendar.ts';
import {
  ledgerDocumentShape,
  paymentShape,
  spendingShape,
  subscriptionShape,
  tariffShape,
} from '../../../core/economy/ledger/documents.ts';
import { isMemo } from '../../../core/economy/ledger/memos.ts';
import type { Records } from '../../../core/economy/ledger/records.ts';
import { findKeepers, accountStatusOf, historyOf } from '../../../core/economy/usage/account-status.ts';
import { summariseBill, summariseBills } from '../../../core/economy/usage/charges.ts';
import { gatewaysOf } from '../../../core/economy/usage/state.ts';
import { END_US } from '../../../core/economy/usage/tables.ts';
import type { Peer } from '../../../core/kernel/peers.ts';
import type { Shape } from '../../../core/kernel/shape.ts';
import { genesisHash } from '../../../core/trust/genesis.ts';
import { toJson } from '../../base/json-shape.ts';
import { readMonth } from '../../base/months.ts';
import { isSigned } from '../../base/signed-request.ts';
import { memberUrlOf } from '../cluster/members-http.ts';
import type { LiveNode } from '../../node/live-node.ts';
import type { Bookkeeper } from './bookkeeper.ts';
import { nameOf, sendError } from '../base/http-replies.ts';
import type { Authenticator } from '../access/authenticator.ts';
import { awaitCatchUp, describeGap } from './billing-gap.ts';
import { findLines, itemise } from './itemised-bills.ts';
import { isMeasure } from '../../../core/economy/ledger/measures.ts';
import { shownDocumentsOf, shownSubscription } from './cleared-names.ts';
import { routeStanding } from './standing-http.ts';
import { routeOwnEntries } from './own-entries.ts';

/** With `?from=`, a response of `/v1/receipts` has at most this many receipts, unless they all belong to one month. */
const PAGE_RECEIPTS = 20_000;
const CHUNK_CHARACTERS = 1 << 17;

export function routeAccounts(
  app: Express,
  live: LiveNode,
  authenticator: Authenticator,
  bookkeeper: Bookkeeper,
): void {
  const answers = new AccountAnswers(live);
  routeStanding(app, live, authenticator);
  routeOwnEntries(app, live, authenticator);
  app.get('/v1/ledger', async (request, response) => {
    const visit = isSigned(request.get('Authorization'))
      ? authenticator.admitPerson(request, response)
      : undefined;
    if (visit === null) return;
    const mayReadAll = visit !== undefined && isOperator(live.driver.node, visit.person);
    const { asOfUs } = request.query;
    if (asOfUs !== undefined && !/^\d{1,16}$/.test(String(asOfUs)))
      return sendError(response, 400, 'BAD_REQUEST', 'asOfUs: microseconds since 1970 are expected');
    await awaitCatchUp(live);
    const gap = describeGap(live)?.message;
    const charges =
      mayReadAll && asOfUs !== undefined ? await bookkeeper.sumCharges(Number(asOfUs)) : undefined;
    const ledger = await describeLedger(live, bookkeeper, mayReadAll);
    response.json(
      mayReadAll
        ? { ...ledger, incomplete: ledger['incomplete'] ?? gap, memos: answers.memos(), charges }
        : ledger,
    );
  });
  app.get('/v1/account', (request, response) =>
    answers.serve(authenticator, request, response, (subscriber, wallUs) =>
      answers.account(subscriber, wallUs),
    ),
  );
  app.get('/v1/bill', (request, response) => {
    const { at } = request.query;
    if (at !== undefined && !(/^\d+$/.test(String(at)) && Number(at) < END_US))
      return sendError(response, 400, 'BAD_REQUEST', "at: a receipt's wallUs is expected");
    return answers.serve(authenticator, request, response, (subscriber, wallUs, month) =>
      at === undefined ? answers.bill(subscriber, wallUs, month) : answers.lines(subscriber, Number(at)),
    );
  });
  app.get('/v1/receipts', (request, response) => {
    const { from } = request.query;
    if (from !== undefined && !/^\d{1,12}$/.test(String(from)))
      return sendError(
        response,
        400,
        'BAD_REQUEST',
        'from: 0, or the `next` of the previous response, is expected',
      );
    return answers.serve(authenticator, request, response, (subscriber, wallUs) =>
      answers.receipts(subscriber, wallUs, from === undefined ? null : Number(from)),
    );
  });
}

/** @param mayReadAll adds the ledger's documents and the bills, which are only for operators */
export async function describeLedger(
  live: LiveNode,
  bookkeeper: Bookkeeper,
  mayReadAll: boolean,
): Promise<Record<string, unknown>> {
  const answers = new AccountAnswers(live);
  const { bills, books, accounts, kept, incomplete } = await bookkeeper.read();
  return {
    ...answers.describe(),
    accounts,
    kept,
    gateways: answers.gateways(),
    incomplete,
    balances: books === null ? null : Object.fromEntries(sumUpSubscribers(books.balances)),
    ...(mayReadAll ? { ...answers.documents(), bills } : {}),
  };
}

/** Joins pieces into chunks, and lets the node run after each chunk. */
async function* inChunks(pieces: Iterable<string>): AsyncGenerator<string> {
  let chunk = '';
  for (const piece of pieces) {
    if ((chunk += piece).length < CHUNK_CHARACTERS) continue;
    yield chunk;
    chunk = '';
    await nextTurn();
  }
  yield chunk;
}

/** Sums all subscriber balances into one, so that the public cannot see individual accounts. */
function sumUpSubscribers(balances: ReadonlyMap<string, number>): Map<string, number> {
  const sums = new Map<string, number>();
  for (const [account, micros] of balances) {
    const name = account.startsWith('subscriber ') ? 'subscribers' : account;
    sums.set(name, (sums.get(name) ?? 0) + micros);
  }
  return sums;
}

class AccountAnswers {
  private readonly live: LiveNode;

  constructor(live: LiveNode) {
    this.live = live;
  }

  describe(): object {
    const { node } = this.live.driver;
    const { billingDayUs, billingMonthUs } = node.config.parameters;
    return {
      format: 1,
      node: this.live.config.name,
      wallMs: Date.now(),
      cluster: node.config.genesis.cluster,
      genesis: genesisHash(node.pure, node.config.genesis),
      billing: { billingDayUs, billingMonthUs },
      tariffs: recordsOf(node).tariffs.map(({ name, fromWallUs, tariff }) => ({
        name,
        fromWallUs,
        tariff: this.toJson(tariffShape, tariff),
      })),
    };
  }

  /** Lists the cluster's gateways. Each stores only some accounts, so a client needs all of them for the full ledger. */
  gateways(): object[] {
    const { node } = this.live.driver;
    const peers = [...new Set([node.self, ...gatewaysOf({ node })])];
    return peers.map((peer) => ({
      name: nameOf(this.live, peer),
      url: memberUrlOf(this.live, peer),
    }));
  }

  /** Measures, reversed entries and reversals are listed apart, so `documents` has only what is in force. */
  documents(): { documents: unknown[]; reversed: unknown[]; measures: unknown[] } {
    const { node } = this.live.driver;
    const { reversed } = recordsOf(node);
    const page = { documents: [] as unknown[], reversed: [] as unknown[], measures: [] as unknown[] };
    for (const [name, document] of shownDocumentsOf(node)) {
      // A reversal without effect is left out.
      if (isMemo(document) || (document.kind === 'reversal' && reversed?.has(document.entry) !== true))
        continue;
      const fields = this.toJson(ledgerDocumentShape, document) as Record<string, unknown>;
      const list =
        document.kind === 'reversal' || reversed?.has(name) === true ? page.reversed : page.documents;
      (isMeasure(document) ? page.measures : list).push(
        Object.fromEntries(Object.entries(fields).filter(([, value]) => value !== null)),
      );
    }
    return page;
  }

  memos(): unknown[] {
    const documents = [...shownDocumentsOf(this.live.driver.node).values()];
    return documents.filter(isMemo).map((memo) => this.toJson(ledgerDocumentShape, memo));
  }

  /** Serves an account request if the caller is authorised and this gateway stores the account. */
  async serve(
    authenticator: Authenticator,
    request: Request,
    response: Response,
    tell: (subscriber: Peer, wallUs: number, month: number) => Iterable<string>,
  ): Promise<void> {
    const visit = authenticator.admitPerson(request, response);
    if (visit === null) return;
    const { node } = this.live.driver;
    const { person } = visit;
    const asked = request.query['subscriber'];
    const subscriber = asked === undefined ? person : this.live.ids.find(String(asked));
    if (subscriber !== person && !isOperator(node, person)) {
      const detail = 'only the subscriber and operators of the cluster may read this account';
      return sendError(response, 403, 'NOT_ADMITTED', detail);
    }
    await awaitCatchUp(this.live);
    const { cluster } = node.config.genesis;
    if (subscriber === null || !recordsOf(node).subscriptions.has(subscriber)) {
      const whom = asked === undefined ? 'you have' : `${String(asked).slice(0, 64)} has`;
      const gap = describeGap(this.live);
      const doubt = gap === null ? '' : `. If there is one, try again later: ${gap.message}`;
      const detail = `${whom} no account in ${cluster}: ask an operator to open one${doubt}`;
      return sendError(response, 404, 'ELSEWHERE', detail);
    }
    const keepers = findKeepers(node, subscriber);
    if (!keepers.includes(node.self)) {
      const names = keepers.map((keeper) => nameOf(this.live, keeper)).join(' and ');
      // Not 421: `fetch` would resend the same request, which would be rejected as a replay.
      return sendError(response, 404, 'ELSEWHERE', `the account is kept by ${names}: ask there`);
    }
    const wallUs = Date.now() * 1_000;
    const word = request.query['month'];
    const { parameters } = node.config;
    const month = word === undefined ? monthOf(parameters, wallUs) : readMonth(parameters, String(word));
    if (month === null) {
      const expected = parameters.billingMonthUs > 0 ? 'the number of a month' : 'a month such as 2026-12';
      return sendError(response, 400, 'BAD_REQUEST', `month: ${expected} is expected`);
    }
    try {
      await pipeline(inChunks(tell(subscriber, wallUs, month)), response.type('json'));
    } catch (error) {
      // A client may leave before the end.
      if ((error as NodeJS.ErrnoException).code !== 'ERR_STREAM_PREMATURE_CLOSE') throw error;
    }
  }

  account(subscriber: Peer, wallUs: number): string[] {
    const status = accountStatusOf(this.live.driver.node, subscriber, wallUs);
    const subscription =
      status.subscription &&
      this.toJson(subscriptionShape, shownSubscription(this.live.driver.node, status.subscription));
    return [JSON.stringify({ ...this.about(subscriber), ...status, subscription })];
  }

  /** Returns a month's bill with the receipts that it is based on (R2-8). */
  bill(subscriber: Peer, wallUs: number, month: number): Iterable<string> {
    const { node } = this.live.driver;
    const { parameters } = node.config;
    const records = recordsOf(node);
    const period = [startOfMonth(parameters, month), startOfMonth(parameters, month + 1)] as const;
    const isBilled =
      period[0] <= wallUs && summariseBill(historyOf(node, subscriber), records, parameters, month) !== null;
    const fields = { ...this.about(subscriber), ...this.signedAbout(records, subscriber) };
    return itemise(node, subscriber, { fields, period, months: isBilled ? [month] : [] });
  }

  lines(subscriber: Peer, atUs: number): string[] {
    const bills = [findLines(this.live.driver.node, subscriber, atUs)];
    return [JSON.stringify({ ...this.about(subscriber), bills })];
  }

  /** Returns the bills and receipts of all months, or one page of whole months that starts with month `from`. */
  receipts(subscriber: Peer, wallUs: number, from: number | null): Iterable<string> {
    const { node } = this.live.driver;
    const { parameters } = node.config;
    const records = recordsOf(node);
    const history = historyOf(node, subscriber);
    const first = from ?? 0;
    const fromUs = startOfMonth(parameters, first);
    const overflows = (month: number): boolean =>
      month > first && history.totals(fromUs, startOfMonth(parameters, month + 1)).records > PAGE_RECEIPTS;
    const next = from === null ? undefined : history.months(parameters).find(overflows);
    const bills = summariseBills(history, records, parameters, wallUs) ?? [];
    return itemise(node, subscriber, {
      fields: { ...this.about(subscriber), ...this.signedAbout(records, subscriber), next },
      period: [fromUs, next === undefined ? END_US : startOfMonth(parameters, next)],
      months: bills.map(({ month }) => month).filter((month) => month >= first && month < (next ?? Infinity)),
    });
  }

  private about(subscriber: Peer): object {
    const incomplete = describeGap(this.live)?.message;
    return { ...this.describe(), subscriber: this.live.ids.idOf(subscriber), incomplete };
  }

  /** Returns the operator-signed documents of an account. */
  private signedAbout(
    { subscriptions, payments, spendings, refunds = [] }: Records,
    subscriber: Peer,
  ): object {
    const { ids, driver } = this.live;
    const shown = (subscriptions.get(subscriber) ?? []).map((one) => shownSubscription(driver.node, one));
    const isOwn = (one: { readonly subscriber: Peer | null }): boolean => one.subscriber === subscriber;
    return {
      subscriptions: this.listJson(subscriptionShape, shown),
      payments: this.listJson(paymentShape, payments.filter(isOwn)),
      rebates: this.listJson(spendingShape, spendings.filter(isOwn)),
      refunds: refunds
        .filter(({ from, to }) => from === subscriber || to === subscriber)
        .map((one) => ({ ...one, from: ids.idOf(one.from), to: one.to === null ? null : ids.idOf(one.to) })),
    };
  }

  private listJson(shape: Shape, all: readonly unknown[]): unknown[] {
    return all.map((one) => this.toJson(shape, one));
  }

  private toJson(shape: Shape, value: unknown): unknown {
    return toJson(shape, value, (peer) => this.live.ids.idOf(peer));
  }
}
