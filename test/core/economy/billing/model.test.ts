import { expect } from 'chai';
import fc from 'fast-check';
import { billsOf } from '../../../../core/economy/billing/bill.ts';
import { collectRecords } from '../../../../core/economy/ledger/records.ts';
import { chargesOf, microsOf } from '../../../../sim/invariants/economy/support/charges.ts';
import { itProperty } from '../../../support/property.ts';
import { blocksOf, tariffOf, subscriptionOf, ANN, useOf, documentOf, cast } from '../fixtures.ts';

const BILLING = { billingDayUs: 100, billingMonthUs: 300 };
const END_US = 2 * BILLING.billingMonthUs - 1;

/** The first, second or last microsecond of a day. */
const wallUs = fc
  .tuple(fc.nat(5), fc.constantFrom(0, 1, 99))
  .map(([day, us]) => day * BILLING.billingDayUs + us);
/** Prices are per thousand, so these amounts fall on both sides of each rounding step, tier and allowance. */
const amount = fc.constantFrom(0, 1, 999, 1_000, 1_001, 2_000);
const distinct = <T extends { fromWallUs: number }>(items: fc.Arbitrary<T>): fc.Arbitrary<T[]> =>
  fc.uniqueArray(items, { minLength: 1, maxLength: 3, selector: ({ fromWallUs }) => fromWallUs });

const ledgers = fc.record({
  tariffs: distinct(
    fc
      .record({
        fromWallUs: wallUs,
        fixedMicros: amount,
        lifelineRequests: fc.nat(2),
        storageMicros: fc.option(amount),
        blocks: fc
          .tuple(amount, amount)
          .map(([end, price]) => blocksOf([end, price], [end + 1_000, price + 1], [0, price + 999])),
      })
      .map(tariffOf),
  ),
  subscriptions: distinct(
    fc
      .tuple(wallUs, fc.constantFrom(1, 2, 100, END_US, END_US), amount)
      .map(([fromWallUs, lastsUs, prepaidTokens]) =>
        subscriptionOf(ANN, { fromWallUs, untilWallUs: fromWallUs + lastsUs, prepaidTokens }),
      ),
  ),
  usage: fc.array(fc.record({ wallUs, units: amount, isStorage: fc.constantFrom(false, false, true) }), {
    minLength: 10,
    maxLength: 30,
  }),
});

describe('bills against an independent model', () => {
  itProperty(
    'each month costs what the model says, at the boundaries of days, tiers, tariffs and subscriptions',
    ledgers,
    ({ tariffs, subscriptions, usage }) => {
      const uses = usage.map(({ units, isStorage, ...date }, i) =>
        useOf(ANN, '2026-01-01', isStorage ? 0 : units, {
          ...date,
          id: `${i}`,
          mibHours: isStorage ? units : null,
        }),
      );
      const documents = [
        ...tariffs.map((tariff) => documentOf({ tariff })),
        ...subscriptions.map((subscription) => documentOf({ subscription })),
      ];
      const bills = billsOf(collectRecords(cast, documents, uses), BILLING, ANN, END_US)!;
      const inForce = byDate(tariffs).map((tariff) => ({ tariff, fromWallUs: tariff.fromWallUs }));
      const expected = chargesOf(BILLING, inForce, byDate(subscriptions), uses, END_US).map(microsOf);
      expect(bills.filter(({ tariff }) => tariff !== null).map(({ micros }) => micros)).to.deep.equal(
        expected,
      );
      return expected.some((micros) => micros > 0);
    },
    { seed: 1, runs: 1_000 },
  );
});

function byDate<T extends { fromWallUs: number }>(items: readonly T[]): T[] {
  return items.toSorted((left, right) => left.fromWallUs - right.fromWallUs);
}
