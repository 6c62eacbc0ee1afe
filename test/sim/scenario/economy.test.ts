import { expect } from 'chai';
import { SECOND_US } from '../../../core/kernel/time.ts';
import type { ResolvedEconomy } from '../../../sim/scenario/economy/resolved-economy.ts';
import { smallScenarioWith, load, problemsOf, problemLinesOf } from '../support/scenario-text.ts';

const forAll = (economy: string): string => smallScenarioWith('expect:', `economy: { ${economy} }\nexpect:`);
const resolved = (economy: string): ResolvedEconomy => load(forAll(economy)).clusters[0]!.economy!;

describe('the economy section of a scenario', () => {
  it('uses defaults if empty, and resolves to no economy if missing', () => {
    expect(load(smallScenarioWith('expect:', 'expect:')).clusters[0]).not.to.have.property('economy');
    const { tariffs, currency } = resolved('');
    expect(currency).to.equal('EUR');
    expect(tariffs).to.have.length(1);
    expect(tariffs[0]).to.include({ fixedMicros: 3_000_000, lifelineRequests: 20 });
  });

  it('sorts later tariffs by start time and lets them inherit omitted values', () => {
    const later = 'dear: { from: 90s, announced: 30s, fixed: 5KES }, cheap: { from: 60s, fixed: 0.5KES }';
    const text = forAll(
      `lifeline: 27, fixed: 2KES, blocks: [{ price: 1KES }], people: { income: 900KES, worth: 9KES }, tariffs: { ${later} }`,
    );
    const { tariffs, currency } = load(`${text}parameters: { tariffNotice: 20s }\n`).clusters[0]!.economy!;
    expect(currency).to.equal('KES');
    expect(
      tariffs.map(({ name, fromUs, announcedUs, fixedMicros, lifelineRequests }) => [
        name,
        fromUs / SECOND_US,
        announcedUs / SECOND_US,
        fixedMicros,
        lifelineRequests,
      ]),
    ).to.deep.equal([
      ['first', 0, 0, 2_000_000, 27],
      ['cheap', 60, 30, 500_000, 27],
      ['dear', 90, 30, 5_000_000, 27],
    ]);
  });

  describe('with rival tariffs', () => {
    const RIVALS = ['dear: { from: 60s, fixed: 5EUR, lifeline: 40 }', 'lean: { from: 60s, jobs: 1% }'];
    const ORDERS = [RIVALS, RIVALS.toReversed()];
    const withTariffs = (...tariffs: string[]): string =>
      `${forAll(`fixed: 2EUR, tariffs: { early: { from: 40s, lifeline: 30 }, ${tariffs.join(', ')} }`)}parameters: { tariffNotice: 20s }\n`;
    const tariffOf = (name: string, ...tariffs: string[]) =>
      load(withTariffs(...tariffs)).clusters[0]!.economy!.tariffs.find((one) => one.name === name);

    it('lets each inherit from the tariff before them all', () => {
      for (const rivals of ORDERS) {
        expect(tariffOf('lean', ...rivals)).to.include({ fixedMicros: 2e6, lifelineRequests: 30 });
        expect(tariffOf('dear', ...rivals)).to.include({ jobsPpm: 300_000 });
      }
    });

    it('lets a later tariff inherit only the keys on which they agree', () => {
      for (const rivals of ORDERS) {
        expect(() => tariffOf('next', ...rivals, 'next: { from: 90s, fixed: 3EUR }')).to.throw(
          /next follows rivals .* that differ in "lifeline", "jobs"/,
        );
        const next = 'next: { from: 90s, fixed: 3EUR, lifeline: 30, jobs: 2% }';
        expect(tariffOf('next', ...rivals, next)).to.include({ levyPpm: 50_000 });
      }
    });
  });

  it('rejects a first tariff with falling block prices, which nodes would not accept', () => {
    const blocks = (price: string): string =>
      forAll(`blocks: [{ upTo: 10, price: 2EUR }, { price: ${price} }]`);
    expect(() => load(blocks('1EUR'))).to.throw(/costs less than the one before/);
    expect(load(blocks('2EUR')).clusters[0]!.economy!.tariffs[0]!.blocks).to.have.length(2);
  });

  it('lets a cluster override global settings and add to global spending', () => {
    const spending = (amount: string): string => `spending: [{ at: 9s, for: jobs, amount: ${amount} }]`;
    const own = `    economy: { fixed: 1EUR, people: { late: 0% }, ${spending('2EUR')} }\n`;
    const text = forAll(`fixed: 4EUR, people: { never: 5% }, ${spending('7EUR')}`);
    const [france, us] = load(text.replace('    region: eu/fr\n', `    region: eu/fr\n${own}`)).clusters;
    expect(france!.economy!.tariffs[0]!.fixedMicros).to.equal(1_000_000);
    expect(france!.economy!.people).to.include({ latePpm: 0, neverPpm: 50_000 });
    expect(france!.economy!.spending.map(({ micros }) => micros)).to.deep.equal([7_000_000, 2_000_000]);
    expect(us!.economy!.spending).to.have.length(1);
  });

  it('defaults to short billing periods, which parameters can override', () => {
    const billingOf = (text: string): number[] => {
      const { billingDayUs, billingMonthUs, tariffNoticeUs } = load(text).parameters;
      return [billingDayUs, billingMonthUs, tariffNoticeUs].map((us) => us / SECOND_US);
    };
    expect(billingOf(smallScenarioWith('expect:', 'expect:')).slice(0, 2)).to.deep.equal([0, 0]);
    expect(billingOf(forAll(''))).to.deep.equal([60, 300, 300]);
    const text = `${forAll('')}parameters: { billingMonth: 30s, billingDay: 10s }\n`;
    expect(billingOf(text)).to.deep.equal([10, 30, 30]);
  });

  it('resolves a peering’s price for each direction', () => {
    const priceOf = (price: string): unknown => {
      const peerings = `peerings: [{ between: [us-east, france], price: ${price} }]`;
      return load(smallScenarioWith('peerings: full-mesh', peerings)).peerings[0]!.price;
    };
    expect(priceOf('0.5EUR')).to.deep.equal({ currency: 'EUR', micros: [500_000, 500_000] });
    expect(priceOf('{ us-east: 2EUR }')).to.deep.equal({ currency: 'EUR', micros: [0, 2_000_000] });
    const wrong = 'peerings: [{ between: [us-east, france], price: { us-east: 2EUR, spain: 1KES } }]';
    expect(
      problemsOf(smallScenarioWith('peerings: full-mesh', wrong)).map(({ found }) => found),
    ).to.deep.equal(['amounts in two currencies', 'there is no cluster "spain"']);
  });

  for (const [title, economy, problem] of [
    ['an amount without its currency', 'fixed: 3', '36:19: fixed is 3'],
    ['amounts in two currencies', 'fixed: 3EUR, people: { income: 9KES }', '36:43: an amount in KES'],
    [
      'a budget above 100% of income',
      'jobs: 60%, levy: 50%',
      '36:10: renewal, jobs and levy are 130% of the income',
    ],
    ['a lifeline that nodes would refuse', 'lifeline: 5', '36:22: a lifeline of 5 requests a day'],
    [
      'an upper limit on the last block',
      'blocks: [{ upTo: 5, price: 1EUR }]',
      '36:21: the last block has an upper limit',
    ],
    [
      'a block limit below the previous one',
      'blocks: [{ upTo: 5, price: 1EUR }, { upTo: 4, price: 1EUR }, { price: 1EUR }]',
      '36:47: a block up to 4',
    ],
    [
      'a tariff after the end',
      'tariffs: { late: { from: 1h } }',
      '36:37: this time is not before the end of the run',
    ],
    [
      'a tariff without notice',
      'tariffs: { late: { from: 1min, announced: 50s } }',
      '36:37: the tariff starts 10s after it is announced',
    ],
    ['a payout to owners', 'spending: [{ at: 9s, for: owners, amount: 1EUR }]', '36:38: for is "owners"'],
    ['spending without an amount', 'spending: [{ at: 9s, for: jobs }]', '36:23: this payment has no amount'],
    [
      'spending with both an amount and a price',
      'spending: [{ at: 9s, for: jobs, amount: 1EUR, price: 1EUR }]',
      '36:23: this payment has several amounts',
    ],
    [
      'an unknown operator',
      'spending: [{ at: 9s, for: jobs, share: 5%, by: 2 }]',
      '36:59: there is no operator 2',
    ],
  ])
    it(`rejects ${title}`, () => {
      const text = forAll(economy!);
      expect(
        problemsOf(text)
          .map(({ line, column, found }) => `${line}:${column}: ${found}`)
          .join('\n'),
      ).to.include(problem);
      expect(problemLinesOf(text)).not.to.include('undefined');
    });
});
