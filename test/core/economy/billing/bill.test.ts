import { expect } from 'chai';
import { balanceOf, billOf, billsOf, type Bill } from '../../../../core/economy/billing/bill.ts';
import { isExternalAccount, deriveBooks } from '../../../../core/economy/billing/bookkeeping.ts';
import type { LedgerDocument, UsageRecord } from '../../../../core/economy/ledger/documents.ts';
import { collectRecords } from '../../../../core/economy/ledger/records.ts';
import { DEFAULT_PARAMETERS } from '../../../../core/schema/parameters.ts';
import {
  ANN,
  at,
  BEN,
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

const tariff = tariffOf({
  lifelineRequests: 2,
  blocks: blocksOf([10_000, 1_001], [0, 2_500]),
  renewalPpm: 200_000,
  jobsPpm: 100_000,
  levyPpm: 10_000,
});
const subscription = subscriptionOf(ANN, { prepaidTokens: 1_000 });
const documents = [documentOf({ tariff }), documentOf({ subscription })];
const uses = [
  useOf(ANN, '2026-01-01T08:00', 500),
  useOf(ANN, '2026-01-01T09:00', 700),
  useOf(ANN, '2026-01-01T23:59', 1_500),
  useOf(ANN, '2026-01-02T00:00', 100),
  useOf(ANN, '2026-01-02T01:00', 100),
  useOf(ANN, '2026-01-02T02:00', 10_000),
  useOf(ANN, '2026-01-02T03:00', 1),
];

const billFor = (
  all: readonly UsageRecord[],
  month = JANUARY,
  of: readonly LedgerDocument[] = documents,
): Bill => billOf(collectRecords(cast, of, all), DEFAULT_PARAMETERS, ANN, month)!;
const balanceAt = (date: string, all: readonly LedgerDocument[]): number | null =>
  balanceOf(collectRecords(cast, all, uses), DEFAULT_PARAMETERS, ANN, at(date));

describe('bills and books', () => {
  it('R2-2: a bill applies daily lifeline requests first, then prepaid tokens, then rising price blocks', () => {
    const { lines, fixedMicros, micros, roundingMicros } = billFor(uses);
    expect(
      lines.map((line) => [line.freeTokens, line.prepaidTokens, line.meteredTokens, line.micros]),
    ).to.deep.equal([
      [500, 0, 0, 0],
      [700, 0, 0, 0],
      // 500 × 1.001 = 500.5
      [0, 1_000, 500, 501],
      [100, 0, 0, 0],
      [100, 0, 0, 0],
      // 9,500 × 1.001 + 500 × 2.5 = 10,759.5: together 11,260
      [0, 0, 10_000, 10_759],
      // 2.5: together 11,262.5
      [0, 0, 1, 3],
    ]);
    expect([fixedMicros, micros, roundingMicros]).to.deep.equal([5_000_000, 5_011_263, 1]);
  });

  it('R2-1, R2-8: storage is billed by MiB-hour and is not covered by the lifeline', () => {
    const priced = documentOf({ tariff: { ...tariff, storageMicros: 1_500 } });
    const stored = (day: number, mibHours: number): UsageRecord =>
      useOf(ANN, `2026-01-0${day}T23:59`, 0, { id: `pod ${day}`, mibHours });
    const all = [stored(1, 1), useOf(ANN, '2026-01-02T08:00', 500), stored(2, 2_000)];
    const { lines, roundingMicros } = billFor(all, JANUARY, [priced, documentOf({ subscription })]);
    // 1.5, and 3,000: together 3,001.5
    expect(lines.map((line) => [line.freeTokens, line.micros])).to.deep.equal([
      [0, 2],
      [500, 0],
      [0, 3_000],
    ]);
    expect(roundingMicros).to.equal(1);
    expect(billFor(all).micros, 'storage is free if the tariff has no price for it').to.equal(5_000_000);
  });

  it('R2-2: usage is billed in its own month, and price blocks reset monthly', () => {
    const later = useOf(ANN, '2026-02-01T00:00', 20_000);
    const all = [...uses, later, ...[1, 2].map((n) => useOf(ANN, '2026-02-01T00:00', 7, { id: `${n}` }))];
    expect(billFor(all)).to.deep.equal(billFor(uses));
    const { micros, lines } = billFor(all, JANUARY + 1);
    expect(lines.map(({ use }) => use.id)).to.deep.equal(['1', '2', later.id]);
    // 10,000 × 1.001 + 9,000 × 2.5
    expect(micros).to.equal(5_000_000 + 10_010 + 22_500);
  });

  it('R2-8: usage is priced by the tariff in force on its date', () => {
    const next = tariffOf({ ...tariff, fromWallUs: at('2026-01-02T02:30'), blocks: blocksOf([0, 7_000]) });
    const { lines, fixedMicros } = billFor(uses, JANUARY, [...documents, documentOf({ tariff: next })]);
    expect(lines.slice(-2).map(({ micros }) => micros)).to.deep.equal([10_759, 7]);
    expect(fixedMicros).to.equal(5_000_000);
  });

  it('nothing is charged without an account or without a tariff', () => {
    expect(billFor(uses, JANUARY, [documentOf({ tariff })]).micros).to.equal(0);
    expect(billFor(uses, JANUARY, [documentOf({ subscription })]).micros).to.equal(0);
    const brief = subscriptionOf(ANN, { untilWallUs: at('2026-01-02') });
    const { micros, lines } = billFor(uses, JANUARY, [
      documentOf({ tariff }),
      documentOf({ subscription: brief }),
    ]);
    expect([micros, lines.at(-1)!.freeTokens]).to.deep.equal([5_000_000 + 1_502, 1]);
    expect(
      billFor([], JANUARY + 1, [documentOf({ tariff }), documentOf({ subscription: brief })]).micros,
    ).to.equal(0);
  });

  it('charges stop when a replacement subscription ends', () => {
    const end = subscriptionOf(ANN, { fromWallUs: at('2026-01-02'), untilWallUs: at('2026-01-02T01:00') });
    const all = [...documents, documentOf({ subscription: end })];
    expect(
      billFor(uses, JANUARY, all)
        .lines.slice(-3)
        .map(({ freeTokens }) => freeTokens),
    ).to.deep.equal([100, 10_000, 1]);
    const bills = billsOf(collectRecords(cast, all, uses), DEFAULT_PARAMETERS, ANN, at('2026-06-01'))!;
    expect(bills.map(({ micros }) => micros)).to.deep.equal([5_000_501]);
    expect(billFor([], JANUARY + 1, all).micros).to.equal(0);
  });

  it('R2-1, R2-6: double-entry books balance exactly', () => {
    const all = [
      ...documents,
      documentOf({ payment: paymentOf(ANN, 6_000_000) }),
      documentOf({ payment: paymentOf(BEN, 50) }),
      documentOf({ spending: spendingOf('jobs', 400_000) }),
      documentOf({ spending: spendingOf('infrastructure', 900_000, { isImport: true }) }),
      documentOf({ spending: spendingOf('rebate', 30_000, { subscriber: ANN }) }),
    ];
    const { balances, transactions } = deriveBooks(
      cast,
      collectRecords(cast, all, uses),
      DEFAULT_PARAMETERS,
      at('2026-01-31'),
    )!;
    expect(Object.fromEntries(balances)).to.deep.equal({
      cash: 4_700_050,
      imports: 900_000,
      // Income is 5,011,262 minus shares of 20 %, 10 % and 1 %. Each amount is rounded down.
      income: -3_457_770,
      renewal: -1_002_252,
      jobs: 400_000 - 501_126,
      levy: -50_112,
      rounding: -3,
      rebate: 30_000,
      [`subscriber ${cast.idOf(ANN)}`]: 5_011_263 - 6_030_000,
      [`subscriber ${cast.idOf(BEN)}`]: -50,
    });
    expect(
      transactions.map(({ entries }) => entries.reduce((sum, { micros }) => sum + micros, 0)),
    ).to.deep.equal(transactions.map(() => 0));
  });

  it('R2-3: income is split into renewal, jobs and levy at the tariff’s rates', () => {
    const fixed = tariffOf({ fixedMicros: 1_000, renewalPpm: 300_000, jobsPpm: 200_000, levyPpm: 100_000 });
    const all = [documentOf({ tariff: fixed }), documentOf({ subscription })];
    const { transactions } = deriveBooks(
      cast,
      collectRecords(cast, all),
      DEFAULT_PARAMETERS,
      at('2026-01-31'),
    )!;
    expect(transactions.flatMap(({ entries }) => entries.map(({ micros }) => micros))).to.deep.equal([
      1_000, -400, -300, -200, -100,
    ]);
  });

  it('R2-4: only an import changes the sum over all accounts of the region', () => {
    const all = (['operations', 'infrastructure', 'jobs', 'levy', 'rebate'] as const).flatMap((purpose) =>
      [false, true].map((isImport) =>
        documentOf({
          spending: spendingOf(purpose, 10, { isImport, subscriber: purpose === 'rebate' ? ANN : null }),
        }),
      ),
    );
    const { transactions } = deriveBooks(
      cast,
      collectRecords(cast, all),
      DEFAULT_PARAMETERS,
      at('2026-01-31'),
    )!;
    const leaves = transactions.map(({ entries }) =>
      entries
        .filter(({ account }) => !isExternalAccount(account))
        .reduce((sum, { micros }) => sum + micros, 0),
    );
    expect(leaves.sort()).to.deep.equal([-10, -10, -10, -10, 0, 0, 0, 0, 0, 0]);
  });

  it('R2-8: a balance equals payments plus rebates minus charges', () => {
    const payments = [6_000_000, 1].map((micros) => documentOf({ payment: paymentOf(ANN, micros) }));
    const rebate = documentOf({ spending: spendingOf('rebate', 30_000, { subscriber: ANN }) });
    const all = [...documents, ...payments, rebate, payments[0]];
    expect(balanceAt('2026-01-04', all)).to.equal(-5_011_263);
    expect(balanceAt('2026-01-31', all)).to.equal(6_030_001 - 5_011_263);
    expect(balanceAt('2026-03-31', all)).to.equal(6_030_001 - 15_011_263);
  });

  it('R2-1: sums beyond the safe integer range are refused, not rounded', () => {
    const most = Number.MAX_SAFE_INTEGER;
    const paid = (...amounts: number[]): LedgerDocument[] => [
      documentOf({ subscription }),
      ...amounts.map((micros) => documentOf({ payment: paymentOf(ANN, micros) })),
    ];
    const given = documentOf({ spending: spendingOf('operations', 9) });
    expect(balanceAt('2026-01-31', paid(most - 3, 3))).to.equal(most);
    expect(balanceAt('2026-01-31', paid(most - 3, 4))).to.equal(null);
    for (const all of [paid(most, 9), paid(9, most)])
      expect(
        deriveBooks(cast, collectRecords(cast, [...all, given]), DEFAULT_PARAMETERS, at('2026-01-31')),
      ).to.equal(null);
    const dear = tariffOf({ lifelineRequests: 0, blocks: blocksOf([0, 1_000_000_000_000]) });
    const used = (tokens: number): Bill =>
      billFor([useOf(ANN, '2026-01-01T08:00', tokens)], JANUARY, [
        documentOf({ tariff: dear }),
        documentOf({ subscription }),
      ]);
    expect(used(9_000_000).micros).to.equal(8_999_000_000_000_000 + 5_000_000);
    expect(used(9_100_000)).to.equal(null);
  });
});
