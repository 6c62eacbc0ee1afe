/** The scenario that `cluster export --members` writes, for months that a short live test cannot produce. */
import { mkdtempSync, rmSync, writeFileSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { expect } from 'chai';
import { monthOf } from '../../../core/economy/billing/calendar.ts';
import type { Subscription, Tariff } from '../../../core/economy/ledger/documents.ts';
import { collectRecords } from '../../../core/economy/ledger/records.ts';
import { DEFAULT_PARAMETERS } from '../../../core/schema/parameters.ts';
import { LiveIds } from '../../../live/base/identity.ts';
import type { LedgerReport } from '../../../live/client/ledger-client.ts';
import { writeMembersScenario, writeMembersTable } from '../../../live/recording/members-export.ts';
import { simulateAggregate } from '../../../sim/aggregate/simulation.ts';
import { loadScenario } from '../../../sim/run/load.ts';
import { at, blocksOf, documentOf, subscriptionOf, tariffOf } from '../../core/economy/fixtures.ts';

const PRICES = { fromWallUs: at('2026-01-01'), blocks: blocksOf([0, 10_000]) };
/** All 31 days of the lifeline, and 100,000 more tokens, which cost 1 EUR. */
const ROW = {
  requests: 720,
  contextTokens: 600_000,
  generatedTokens: 120_000,
  lifelineRequests: 620,
  lifelineTokens: 620_000,
  prepaidTokens: 0,
};

describe("the scenario of a pilot's members", () => {
  const folder = mkdtempSync(join(tmpdir(), 'watershed-members-'));
  after(() => rmSync(folder, { recursive: true, force: true }));

  /** Exports March on 10 April, and runs the result. Each account has one subscription. */
  function exportMarch(
    prices: Partial<Tariff>[],
    accounts: Partial<Subscription>[] = [{}],
    storageMicros = 0,
  ) {
    const ids = new LiveIds([]);
    const tariffs = prices
      .map((one) => tariffOf({ ...PRICES, ...one }))
      .map((tariff, i) => ({ name: `${i}`, tariff, fromWallUs: tariff.fromWallUs }));
    const documents = accounts.map((terms, i) =>
      documentOf({
        subscription: subscriptionOf(ids.peerOf(String(i).repeat(64)), {
          fromWallUs: at('2026-01-01'),
          ...terms,
        }),
      }),
    );
    const ledger: LedgerReport = {
      node: 'one',
      wallUs: at('2026-04-10'),
      cluster: 'town',
      genesis: '',
      billing: DEFAULT_PARAMETERS,
      tariffs,
      incomplete: null,
      prices: {},
      balances: null,
      records: { ...collectRecords(ids, documents), tariffs },
      documents: new Map(),
      bills: [],
      memos: [],
      charges: new Map(),
      silent: [],
    };
    const use = {
      month: monthOf(DEFAULT_PARAMETERS, at('2026-03-01')),
      accounts: [ROW, { ...ROW, prepaidTokens: 40_000 }],
      fixedMicros: 10e6,
      requestMicros: 1.6e6,
      storageMicros,
      incomplete: null,
    };
    const file = join(folder, 'town.yaml');
    writeFileSync(join(folder, 'a table.csv'), writeMembersTable(use));
    writeFileSync(file, writeMembersScenario({ ledger, use, parameters: DEFAULT_PARAMETERS }, 'a table.csv'));
    const scenario = loadScenario(file);
    return { about: scenario.about, ...simulateAggregate(scenario) };
  }

  for (const currency of ['EUR', 'CHF', 'Taler'])
    it(`keeps a whole month's charges in ${currency} for a year, without a caveat or a warning`, () => {
      const { about, months, warnings } = exportMarch([{ currency }]);
      expect(about).to.equal("The real use of town's members in 2026-03.");
      expect(months.map(({ revenue }) => revenue)).to.deep.equal(new Array(12).fill(11.6));
      expect(warnings).to.deep.equal([]);
    });

  it("starts with today's tariff, and lets members respond to a rise since the month", () => {
    const { about, months } = exportMarch([
      {},
      { fromWallUs: at('2026-04-01'), blocks: blocksOf([0, 11_000]) },
    ]);
    expect(about).to.contain('The tariff has changed since 2026-03');
    expect(months[0]!.charged).to.be.within(11.7, 11.759);
  });

  it('names each difference from the real bills', () => {
    const { about } = exportMarch(
      [{}, { fromWallUs: at('2026-03-15') }, { fromWallUs: at('2026-06-01') }],
      [{ fromWallUs: at('2026-03-20') }, { untilWallUs: at('2026-03-25') }, { fromWallUs: at('2026-04-02') }],
      250_000,
    );
    for (const caveat of [
      'The tariff changed during 2026-03',
      'The tariff that starts at 2026-06-01',
      'pod storage, 0.25 EUR in all',
      'less than a month of use: 1.',
      'closed now: 1.',
      'not in the table: 1.',
    ])
      expect(about).to.contain(caveat);
  });
});
