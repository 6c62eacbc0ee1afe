import { expect } from 'chai';
import fc from 'fast-check';
import { billsOf } from '../../../../core/economy/billing/bill.ts';
import { monthOf } from '../../../../core/economy/billing/calendar.ts';
import { CATCH_UP } from '../../../../core/economy/usage/catch-up.ts';
import type { UsageRecord } from '../../../../core/economy/ledger/documents.ts';
import { nameOf } from '../../../../core/economy/ledger/names.ts';
import { collectRecords, mergeUses } from '../../../../core/economy/ledger/records.ts';
import { findKeepers } from '../../../../core/economy/usage/account-status.ts';
import { summariseBills } from '../../../../core/economy/usage/charges.ts';
import { History } from '../../../../core/economy/usage/history.ts';
import { USES_PUSH } from '../../../../core/economy/usage/replication.ts';
import type { Usage } from '../../../../core/economy/usage/state.ts';
import { keyRangeBetween, END_US, UsageTables } from '../../../../core/economy/usage/tables.ts';
import { Digest } from '../../../../core/kernel/digest.ts';
import { HOUR_US, NEVER_US } from '../../../../core/kernel/time.ts';
import { DISK_FULL } from '../../../../core/schema/disk-conditions.ts';
import { archiveWrites, SimulatedArchive } from '../../../../sim/devices/archive.ts';
import { usesAt } from '../../../../sim/invariants/economy/support/accounts.ts';
import { itProperty } from '../../../support/property.ts';
import { envelopeOf, SECOND_US, type Rig } from '../../../support/rig.ts';
import { GATEWAYS, startMetered } from '../metered-rig.ts';
import {
  ANN,
  at,
  BEN,
  blocksOf,
  cast,
  documentOf,
  subscriptionOf,
  tariffOf,
  useOf,
  writeOf,
} from '../fixtures.ts';

/** Dates on and around the boundaries of minutes, hours, days and months. */
const dates = fc
  .tuple(fc.constantFrom(0, 0, 1, 28, 90), fc.nat(1), fc.nat(1), fc.integer({ min: -1, max: 1 }))
  .map(
    ([days, hours, minutes, us]) => at('2026-02-01') + (24 * days + hours) * HOUR_US + minutes * 60e6 + us,
  );
const uses = fc
  .tuple(
    fc.nat(24),
    dates,
    fc.nat(900),
    fc.constantFrom('answer', 'answer', 'answer', 'cancelled', 'storage'),
  )
  .map(([n, wallUs, amount, sort]) =>
    useOf(n < 22 ? ANN : BEN, '2026-01-01', sort === 'answer' ? amount : 0, {
      id: `${n}`,
      wallUs,
      mibHours: sort === 'storage' ? amount : null,
    }),
  );
const changes = fc.array(fc.record({ use: uses, isDropped: fc.constantFrom(false, false, false, true) }));
const documents = fc
  .tuple(fc.boolean(), dates, fc.nat(3), fc.nat(999), fc.oneof(dates, fc.constant(NEVER_US)))
  .map(([isTariff, fromWallUs, lifelineRequests, amount, untilWallUs]) => {
    const prices = { blocks: blocksOf([500, amount], [0, 2 * amount]), storageMicros: amount };
    return isTariff
      ? documentOf({ tariff: tariffOf({ fromWallUs, lifelineRequests, ...prices }) })
      : documentOf({ subscription: subscriptionOf(ANN, { fromWallUs, untilWallUs, prepaidTokens: amount }) });
  });
const calendars = fc.constantFrom(
  { billingDayUs: 0, billingMonthUs: 0 },
  { billingDayUs: 97 * SECOND_US, billingMonthUs: 500 * HOUR_US },
);

describe('the usage history of an account', () => {
  itProperty(
    'R2-11: has the bills and checksums of its records, after late records, replacements and ledger changes',
    fc.tuple(
      calendars,
      fc.array(fc.tuple(changes, fc.array(documents, { maxLength: 1 }), dates), { minLength: 4 }),
    ),
    ([billing, steps]) => {
      const archive = new SimulatedArchive();
      const model = new Map<string, UsageRecord>();
      const tariff = tariffOf({ lifelineRequests: 1, blocks: blocksOf([0, 777]) });
      const ledger = [documentOf({ tariff }), documentOf({ subscription: subscriptionOf(ANN) })];
      for (const [batch, entered, cutUs] of steps) {
        ledger.push(...entered);
        for (const { use, isDropped } of batch)
          if (isDropped) model.delete(use.id);
          else model.set(use.id, use);
        const own = mergeUses(cast, model.values()).filter(({ subscriber }) => subscriber === ANN);
        const check = (unstored: typeof batch): void => {
          const history = new History(new UsageTables(archive, cast), ANN, unstored);
          expect([...history.walk(keyRangeBetween(0, END_US, 3))]).to.deep.equal(own);
          expect(history.months(billing)).to.deep.equal([
            ...new Set(own.map((use) => monthOf(billing, use.wallUs))),
          ]);
          for (const endUs of [cutUs, END_US]) {
            const early = own.filter(({ wallUs }) => wallUs < endUs);
            const records = collectRecords(cast, ledger, early);
            const bills = billsOf(records, billing, ANN, at('2026-06-01'))!.map(
              ({ lines: _, ...bill }) => bill,
            );
            expect(summariseBills(history, records, billing, at('2026-06-01'), endUs)).to.deep.equal(bills);
            // Gateways of release 0.2.0 compute this checksum.
            const terms = early.map(({ signature }) => new Digest().text(signature));
            const sum = terms.reduce((all, { high, low }) => all.add(high, low), new Digest());
            expect(history.totals(0, endUs).checksum).to.equal(sum.hex());
          }
        };
        check([...new Map(batch.map((change) => [change.use.id, change])).values()]);
        archive.apply(
          cast,
          batch.map(({ use, isDropped }) => ({ ...writeOf(use), ...(isDropped && { record: null }) })),
        );
        check([]);
      }
      return model.size > 3;
    },
    { seed: 1, runs: 160 },
  );

  it('has exact totals again once a record that overflowed them is replaced', () => {
    const archive = new SimulatedArchive();
    for (const [id, tokens] of [
      ['a', 2],
      ['b', Number.MAX_SAFE_INTEGER],
      ['b', 5],
    ] as const)
      archive.apply(cast, [writeOf(useOf(ANN, '2026-01-05', tokens, { id }))]);
    expect(new History(new UsageTables(archive, cast), ANN).totals(0, END_US).tokens).to.equal(7);
  });
});

describe('a keeper with a long usage history', () => {
  const usageAt = (rig: Rig, name: string): Usage => rig.node(name).features.usage!;
  const countAt = (rig: Rig, name: string): number => usesAt(rig.node(name), rig.peer('ann')).size;
  const keepersIn = (rig: Rig): string[] =>
    findKeepers(rig.node('front'), rig.peer('ann')).map((one) => rig.cast.nameOf(one));

  function oldUses(rig: Rig, count: number): UsageRecord[] {
    return Array.from({ length: count }, (_, i) => {
      const terms = { id: `${i}`, wallUs: rig.wallOffsetUs - HOUR_US + i, gateway: rig.peer('front') };
      const use = { ...useOf(ANN, '2026-01-01', 5), ...terms, subscriber: rig.peer('ann') };
      return { ...use, signature: rig.cast.sign(use.gateway, nameOf(rig.cast, 'use', use)) };
    });
  }

  function restartWith(rig: Rig, name: string, stored: readonly UsageRecord[]): void {
    const writes = stored.map((use) => writeOf(use, rig.cast));
    for (const { key, record } of writes) rig.station(name).disk.set(key, record);
    archiveWrites(rig.node(name), writes);
    rig.crash(name);
    rig.boot(name);
    rig.pump();
  }

  it('R2-11: hands it to the other keepers with only one page in memory', () => {
    const rig = startMetered();
    const keepers = keepersIn(rig);
    const former = GATEWAYS.find((name) => !keepers.includes(name))!;
    restartWith(rig, former, oldUses(rig, 700));
    let most = 0;
    rig.drops = () => (most = Math.max(most, usageAt(rig, former).fresh.size)) < 0;
    rig.advance(80 * SECOND_US);
    expect([former, ...keepers].map((name) => countAt(rig, name))).to.deep.equal([0, 700, 700]);
    expect(most).to.equal(128);
  });

  it('R2-11: repairs a recent gap without resending the whole month', () => {
    const rig = startMetered();
    const [first, second] = keepersIn(rig);
    const all = oldUses(rig, 1_000);
    rig.drops = ({ kind }) => kind === CATCH_UP;
    restartWith(rig, first, all);
    rig.advance(2 * SECOND_US);
    restartWith(rig, second, all.slice(0, -3));
    rig.drops = () => false;
    rig.advance(130 * SECOND_US);
    const resent = rig.sent.flatMap(({ kind, body }) => (kind === USES_PUSH ? body.uses : []));
    expect(countAt(rig, second)).to.equal(1_000);
    expect(resent.some(({ id }) => id === '0')).to.equal(false);
  });

  it('applies maxUses only to the records that wait for its disk', () => {
    const rig = startMetered({ parameters: { maxUses: 2 } });
    const [keeper, other] = keepersIn(rig);
    const all = oldUses(rig, 10);
    restartWith(rig, keeper, all.slice(0, 5));
    rig.advance(5 * SECOND_US);
    rig.failsToStore = () => DISK_FULL;
    rig.deliver(envelopeOf(USES_PUSH, rig.peer(other), rig.peer(keeper), { uses: all }));
    expect(countAt(rig, keeper)).to.equal(7);
  });
});
