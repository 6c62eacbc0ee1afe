import { expect } from 'chai';
import fc from 'fast-check';
import { billOf, billsOf, type Bill } from '../../../../core/economy/billing/bill.ts';
import { ACCOUNTS, deriveBooks } from '../../../../core/economy/billing/bookkeeping.ts';
import {
  PURPOSES,
  type LedgerDocument,
  type UsageRecord,
} from '../../../../core/economy/ledger/documents.ts';
import {
  collectRecords,
  tokensOf,
  withDocuments,
  type Records,
} from '../../../../core/economy/ledger/records.ts';
import { HOUR_US } from '../../../../core/kernel/time.ts';
import { DEFAULT_PARAMETERS } from '../../../../core/schema/parameters.ts';
import {
  at,
  blocksOf,
  cast,
  documentOf,
  JANUARY,
  paymentOf,
  spendingOf,
  subscriptionOf,
  tariffOf,
  useOf,
} from '../fixtures.ts';
import { itProperty } from '../../../support/property.ts';
import { nameOfDocument } from '../../../../core/economy/ledger/names.ts';

/** The generated usage covers two subscribers and the first ninety days of 2026. */
const START_US = at('2026-01-01');
const END_US = at('2026-04-01') - 1;
const wallUs = fc.integer({ min: 0, max: 90 * 24 - 1 }).map((hours) => START_US + hours * HOUR_US);
/** Usage is concentrated on a few days, so that it exceeds the daily lifeline quota. */
const useWallUs = fc
  .tuple(fc.constantFrom(0, 1, 31, 58, 59, 89), fc.integer({ min: 0, max: 23 }))
  .map(([day, hour]) => START_US + (24 * day + hour) * HOUR_US);
const subscriber = fc.integer({ min: 0, max: 1 });
const micros = fc.integer({ min: 0, max: 2_000_000 });
const ppm = fc.integer({ min: 0, max: 333_333 });

const tariffs = fc
  .record({
    fromWallUs: wallUs,
    fixedMicros: micros,
    lifelineRequests: fc.integer({ min: 0, max: 1 }),
    renewalPpm: ppm,
    jobsPpm: ppm,
    levyPpm: ppm,
    prices: fc.tuple(fc.integer({ min: 0, max: 3_000 }), fc.integer({ min: 0, max: 3_000 })),
    upToTokens: fc.integer({ min: 1, max: 5_000 }),
  })
  .map(({ prices: [price, rise], upToTokens, ...terms }) =>
    documentOf({ tariff: tariffOf({ ...terms, blocks: blocksOf([upToTokens, price], [0, price + rise]) }) }),
  );
const subscriptions = fc
  .record({ subscriber, fromWallUs: wallUs, prepaidTokens: fc.integer({ min: 0, max: 3_000 }) })
  .map((one) => documentOf({ subscription: subscriptionOf(one.subscriber, one) }));
const payments = fc
  .record({ subscriber, micros, wallUs })
  .map((one) => documentOf({ payment: paymentOf(one.subscriber, one.micros, one) }));
const spendings = fc
  .record({ purpose: fc.constantFrom(...PURPOSES), micros, wallUs, subscriber, isImport: fc.boolean() })
  .map((one) =>
    documentOf({
      spending: spendingOf(one.purpose, one.micros, { ...one, purpose: PURPOSES.indexOf(one.purpose) }),
    }),
  );
const uses = fc
  .record({
    subscriber,
    wallUs: useWallUs,
    tokens: fc.integer({ min: 0, max: 4_000 }),
    n: fc.integer({ min: 0, max: 60 }),
  })
  .map(({ tokens, n, ...one }) =>
    useOf(one.subscriber, '2026-01-01', tokens, { ...one, id: `${one.subscriber} ${n}` }),
  );

interface Case {
  readonly documents: readonly LedgerDocument[];
  readonly uses: readonly UsageRecord[];
  readonly order: readonly number[];
}

const cases: fc.Arbitrary<Case> = fc.record({
  documents: fc
    .tuple(
      fc.array(tariffs, { minLength: 1, maxLength: 3 }),
      fc.array(subscriptions, { minLength: 1, maxLength: 4 }),
      fc.array(fc.oneof(payments, spendings), { maxLength: 12 }),
    )
    .map((all) => all.flat()),
  uses: fc.array(uses, { minLength: 20, maxLength: 60 }),
  order: fc.array(fc.nat(1_000), { minLength: 60, maxLength: 60 }),
});

const recordsOf = ({ documents, uses: all }: Omit<Case, 'order'>): Records =>
  collectRecords(cast, documents, all);
const billsFor = (records: Records): Bill[] =>
  [0, 1].flatMap((one) => billsOf(records, DEFAULT_PARAMETERS, one, END_US)!);
const sumOf = (numbers: readonly number[]): number => numbers.reduce((sum, one) => sum + one, 0);

const dear = tariffOf({ lifelineRequests: 1, blocks: blocksOf([2_000, 1_000], [0, 1_500]) });
const accountOf = (person: number): LedgerDocument =>
  documentOf({ subscription: subscriptionOf(person, { prepaidTokens: 500 }) });

function shuffle<T>(items: readonly T[], order: readonly number[]): T[] {
  const placed = items.map((item, i) => ({ item, at: order[i % order.length] }));
  return placed.sort((left, right) => left.at - right.at).map(({ item }) => item);
}

describe('properties of billing', () => {
  itProperty(
    'R2-1: the books do not depend on the order or duplication of records',
    cases,
    (one) => {
      const again = {
        documents: shuffle([...one.documents, ...structuredClone(one.documents.slice(0, 5))], one.order),
        uses: shuffle([...one.uses, ...structuredClone(one.uses.slice(0, 9))], one.order),
      };
      const [books, same] = [one, again].map((all) =>
        deriveBooks(cast, recordsOf(all), DEFAULT_PARAMETERS, END_US),
      );
      expect(same).to.deep.equal(books);
      return books!.transactions.length > 0;
    },
    { seed: 1, runs: 150 },
  );

  itProperty(
    'R2-1: adding documents incrementally gives the same records as adding them at once',
    cases,
    ({ documents, order }) => {
      const named = new Map(documents.map((document) => [nameOfDocument(cast, document), document]));
      const shuffled = shuffle([...named.values()], order);
      for (const size of [1, 3]) {
        let records = collectRecords(cast, []);
        for (let i = 0; i < shuffled.length; i += size)
          records = withDocuments(cast, records, shuffled.slice(i, i + size), null);
        expect(records).to.deep.equal(collectRecords(cast, documents));
      }
      return named.size > 2;
    },
    { seed: 6, runs: 150 },
  );

  itProperty(
    'R2-1, R2-3: each transaction sums to zero, and no account pays out to owners',
    cases,
    (one) => {
      const { transactions, balances } = deriveBooks(cast, recordsOf(one), DEFAULT_PARAMETERS, END_US)!;
      for (const { entries } of transactions) expect(sumOf(entries.map((entry) => entry.micros))).to.equal(0);
      expect(sumOf([...balances.values()])).to.equal(0);
      const people = [0, 1].map((person) => `subscriber ${cast.idOf(person)}`);
      expect([...ACCOUNTS, ...people]).to.include.members([...balances.keys()]);
      return transactions.length > 2;
    },
    { seed: 2, runs: 150 },
  );

  itProperty(
    'R2-2: each usage record is billed exactly once, and a bill equals its fixed fee plus its lines',
    cases,
    (one) => {
      const records = recordsOf(one);
      const months = [0, 1, 2].map((month) => JANUARY + month);
      const bills = [0, 1].flatMap((person) =>
        months.map((month) => billOf(records, DEFAULT_PARAMETERS, person, month)!),
      );
      const lines = bills.flatMap((bill) => bill.lines);
      const known = [...records.uses.values()].flat();
      expect(lines.map(({ use }) => use.id).sort()).to.deep.equal(known.map(({ id }) => id).sort());
      for (const { use, freeTokens, prepaidTokens, meteredTokens } of lines)
        expect(freeTokens + prepaidTokens + meteredTokens).to.equal(tokensOf(use));
      for (const bill of bills)
        expect(bill.fixedMicros + sumOf(bill.lines.map((line) => line.micros))).to.equal(bill.micros);
      return lines.length > 0;
    },
    { seed: 3, runs: 150 },
  );

  itProperty(
    'R2-6: the rounding account holds the whole remainder, at most four micros per bill',
    cases,
    (one) => {
      const records = recordsOf(one);
      const { balances } = deriveBooks(cast, records, DEFAULT_PARAMETERS, END_US)!;
      const charged = billsFor(records).filter((bill) => bill.micros > 0);
      const spent = (account: string): number =>
        sumOf(
          [...records.spendings]
            .filter(({ purpose, isImport }) => PURPOSES[purpose] === account && !isImport)
            .map((spending) => spending.micros),
        );
      const kept = sumOf(
        ['income', 'renewal', 'jobs', 'levy'].map((account) => spent(account) - (balances.get(account) ?? 0)),
      );
      const rest = -(balances.get('rounding') ?? 0);
      expect(kept + rest).to.equal(sumOf(charged.map((bill) => bill.micros)));
      expect(rest).to.be.within(0, 4 * charged.length);
      return charged.length > 0;
    },
    { seed: 4, runs: 150 },
  );

  itProperty(
    'R2-2: more tokens or an extra request never lower the total charge',
    cases.map((one) => {
      const documents = [...one.documents, documentOf({ tariff: dear }), ...[0, 1].map(accountOf)];
      return { ...one, documents, more: one.uses[0] };
    }),
    (one) => {
      const totalOf = (all: readonly UsageRecord[]): number =>
        sumOf(billsFor(recordsOf({ ...one, uses: all })).map((bill) => bill.micros));
      const known = [...recordsOf(one).uses.values()].flat();
      const rest = known.filter(({ id }) => id !== one.more.id);
      const higher = { ...one.more, generatedTokens: one.more.generatedTokens + one.order[0] };
      const [without, before, after] = [rest, [...rest, one.more], [...rest, higher]].map(totalOf);
      expect(before).to.be.at.least(without);
      expect(after).to.be.at.least(before);
      return after > without;
    },
    { seed: 5, runs: 300 },
  );
});
