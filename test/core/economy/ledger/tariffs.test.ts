import { expect } from 'chai';
import type { Tariff } from '../../../../core/economy/ledger/documents.ts';
import { nameOf } from '../../../../core/economy/ledger/names.ts';
import { collectRecords } from '../../../../core/economy/ledger/records.ts';
import { findTariffError, findTariff } from '../../../../core/economy/ledger/tariffs.ts';
import { HOUR_US, MINUTE_US } from '../../../../core/kernel/time.ts';
import { DEFAULT_PARAMETERS } from '../../../../core/schema/parameters.ts';
import { at, blocksOf, cast, documentOf, tariffOf } from '../fixtures.ts';
import { inEnglish } from '../../../support/reasons.ts';

const MONTH_US = 30 * 24 * HOUR_US;
const first = tariffOf({ blocks: blocksOf([1_000, 100], [0, 200]) });
const changed = (from: string, changes: Partial<Tariff> = {}): Tariff => ({
  ...first,
  fromWallUs: at(from),
  noticeUs: MONTH_US,
  ...changes,
});
const errorOf = (tariff: Tariff, ...before: Tariff[]): string | null =>
  inEnglish(
    findTariffError(
      tariff,
      collectRecords(
        cast,
        before.map((one) => documentOf({ tariff: one })),
      ).tariffs,
      DEFAULT_PARAMETERS,
    ),
  );

describe('a tariff', () => {
  it('R2-8: applies from its start date until the next tariff starts', () => {
    const next = changed('2026-06-01');
    const { tariffs } = collectRecords(
      cast,
      [next, first].map((tariff) => documentOf({ tariff })),
    );
    const held = ['2025-12-31', '2026-01-01', '2026-05-31', '2026-06-01'].map((date) =>
      findTariff(tariffs, at(date)),
    );
    expect(held).to.deep.equal([null, ...[first, first, next].map((tariff) => documentOf({ tariff }))]);
  });

  it('R2-8: needs 30 days of notice if it replaces another', () => {
    expect(errorOf(changed('2026-06-01'), first)).to.equal(null);
    expect(errorOf(changed('2026-06-01', { noticeUs: MONTH_US - 1 }), first)).to.include(
      'announced 720 h before',
    );
    expect(errorOf(changed('2026-06-01', { noticeUs: 0 }))).to.equal(null);
    expect(errorOf(changed('2026-06-01'), first, changed('2026-06-01', { currency: 'X' }))).to.not.equal(
      null,
    );
  });

  it('R2-8: raises no price by more than 15 % a year', () => {
    const dearer = (from: string, ...blocks: [number, number][]): Tariff =>
      changed(from, { blocks: blocksOf(...blocks) });
    expect(errorOf(dearer('2026-06-01', [1_000, 115], [0, 230]), first)).to.equal(null);
    expect(errorOf(dearer('2026-06-01', [1_000, 116], [0, 230]), first)).to.include('after 0 tokens');
    // Starting the more expensive block earlier also counts as a price rise.
    expect(errorOf(dearer('2026-06-01', [900, 115], [0, 230]), first)).to.include('after 900 tokens');
    const next = dearer('2026-06-01', [1_000, 115], [0, 230]);
    expect(errorOf(dearer('2027-05-31', [1_000, 116], [0, 230]), first, next)).to.not.equal(null);
    expect(errorOf(dearer('2027-06-01', [1_000, 132], [0, 264]), first, next)).to.equal(null);
    expect(errorOf(changed('2026-06-01', { fixedMicros: 5_750_000 }), first)).to.equal(null);
    expect(errorOf(changed('2026-06-01', { fixedMicros: 5_750_001 }), first)).to.include(
      '5750000 millionths',
    );
    const stored = (storageMicros: number): Tariff => changed('2026-06-01', { storageMicros });
    expect(errorOf(stored(115), { ...first, storageMicros: 100 })).to.equal(null);
    expect(errorOf(stored(116), { ...first, storageMicros: 100 })).to.include('MiB-hours can cost 115');
    expect(errorOf(stored(100), first), 'a first price for pods').to.equal(null);
    const generous = tariffOf({ lifelineRequests: 30 });
    expect(errorOf(changed('2026-06-01', { lifelineRequests: 29 }), generous)).to.include(
      'lifeline cannot fall',
    );
  });

  it('R2-8: measures the yearly price cap over twelve billing months of any length', () => {
    const limits = { ...DEFAULT_PARAMETERS, billingMonthUs: MINUTE_US, tariffNoticeUs: 0 };
    const known = [first, tariffOf({ fromWallUs: first.fromWallUs + 1, fixedMicros: 5_750_000 })];
    const { tariffs } = collectRecords(
      cast,
      known.map((tariff) => documentOf({ tariff })),
    );
    const after = (us: number): string | null =>
      inEnglish(
        findTariffError(
          tariffOf({ fromWallUs: first.fromWallUs + us, fixedMicros: 6_000_000 }),
          tariffs,
          limits,
        ),
      );
    expect(after(12 * MINUTE_US)).to.not.equal(null);
    expect(after(12 * MINUTE_US + 1)).to.equal(null);
  });

  it('R2-8: with the latest start date wins if one decision enacts several at once', () => {
    for (const fixedMicros of [1, 2, 3, 4]) {
      const early = changed('2026-02-01', { fixedMicros });
      const late = changed('2026-02-02');
      const decidedFrom = at('2026-03-01');
      const fromWallUs = new Map([early, late].map((one) => [nameOf(cast, 'tariff', one), decidedFrom]));
      const documents = [first, late, early].map((tariff) => documentOf({ tariff }));
      const { tariffs } = collectRecords(cast, documents, [], { sinceWallUs: at('2026-01-02'), fromWallUs });
      expect(findTariff(tariffs, decidedFrom + MONTH_US), `${fixedMicros}`).to.deep.include(late);
    }
  });

  it('R2-8: needs no vote if it was announced before the charter', () => {
    const announced = changed('2026-06-01');
    const later = changed('2026-07-01', { fixedMicros: 1 });
    const documents = [first, announced, later].map((tariff) => documentOf({ tariff }));
    const { tariffs } = collectRecords(cast, documents, [], {
      sinceWallUs: at('2026-05-20'),
      fromWallUs: new Map(),
    });
    expect(tariffs.map(({ tariff }) => tariff)).to.deep.equal(documents.slice(0, 2));
  });

  it('is rejected if its lifeline, price blocks or income shares are invalid', () => {
    const errors = [
      { lifelineRequests: 19 },
      { blocks: blocksOf([1_000, 2], [0, 1]) },
      { blocks: blocksOf([1_000, 1], [1_000, 2], [0, 3]) },
      { renewalPpm: 500_000, jobsPpm: 500_000, levyPpm: 1 },
    ];
    for (const error of errors) expect(errorOf(tariffOf(error)), Object.keys(error)[0]).to.not.equal(null);
  });
});
