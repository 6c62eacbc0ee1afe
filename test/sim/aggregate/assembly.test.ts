import { fileURLToPath } from 'node:url';
import { expect } from 'chai';
import { sumsOver } from '../../../sim/aggregate/records.ts';
import { AggregateSimulation, simulateAggregate } from '../../../sim/aggregate/simulation.ts';
import { zoomIn } from '../../../sim/aggregate/zoom.ts';
import { loadScenario } from '../../../sim/run/load.ts';
import { load, town, TOWN } from './support.ts';

/** A monthly fee in EUR, and a price per request of 1,000 tokens. */
type Terms = readonly [fixed: number, price: number];
const FLAT: Terms = [10, 0];
const METERED: Terms = [2, 0.01];
const WORTH = 0.1;

/** The textbook surplus under the demand curve exp(-price / worth). It shares no code with the simulator. */
const surplusOf = (daily: number, [fixed, price]: Terms) =>
  daily * (730 / 24) * WORTH * Math.exp(-price / WORTH) - fixed;

const group = (name: string, people: number, daily: number, more = 'in: town') =>
  `{ ${more}, name: ${name}, people: ${people}, rate: ${people * daily}/d, demand: even, asks: [{ model: m }] }`;
const users = (...groups: string[]) => `users=[${groups.join()}]`;
const offer = (menu: Record<string, Terms>) =>
  `economy.tariffs={ ${Object.entries(menu)
    .map(
      ([name, [fixed, price]]) =>
        `${name}: { from: 3mo, fixed: ${fixed}EUR, blocks: [{ price: ${price}EUR }] }`,
    )
    .join()} }`;
const rule = (setting: string) => `governance.assembly.${setting}`;

const BASE = [
  'duration=4mo',
  'demands.even={ gaps: [0%, 29%, 69%, 139%, 326%], contextTokens: [999, 999], generatedTokens: [1, 1] }',
  'economy.fixed=10EUR',
  'economy.blocks.0.price=0EUR',
  'economy.people={ inequality: 0%, spends: 100% }',
  'aggregate.churn=none',
  'governance.assembly={ limitsRises: false }',
  offer({ metered: METERED }),
  users(group('light', 600, 10), group('heavy', 400, 60)),
];
/** Later settings replace earlier ones with the same path. */
const settingsOf = (set: string[]) => [
  ...new Map([...BASE, ...set].map((one) => [one.split('=')[0], one])).values(),
];

function meet(...set: string[]) {
  const run = town(...settingsOf(set));
  const of = (name: string) => sumsOver(run.assembly!.filter((one) => one.group === name));
  return {
    ...run,
    of,
    vote: run.votes[0],
    adopted: run.months.at(-1)!.tariff,
    warned: run.warnings.join('\n'),
  };
}

describe("a members' assembly", function () {
  this.timeout(120_000);

  it('lets light users outvote heavy ones who lose more, and forecasts the bills that follow', () => {
    const { vote, of, adopted, months, warnings } = meet();
    expect(vote).to.include({ outcome: 'passed', yes: 600, no: 400, electorate: 1000, wantedBy: 600 });
    expect(vote.utility).to.be.below(0);
    expect(adopted).to.equal('metered');
    expect(of('light')('gain') / 600).to.be.closeTo(surplusOf(10, METERED) - surplusOf(10, FLAT), 0.001);
    expect(of('heavy')('gain') / 400).to.be.closeTo(surplusOf(60, METERED) - surplusOf(60, FLAT), 0.001);
    expect(of('light')('billsAfter') + of('heavy')('billsAfter')).to.be.closeTo(months[3].charged, 1);
    expect(warnings).to.deep.equal([]);
  });

  it("adopts the median user's favourite tariff, in every order of the proposals", () => {
    const menu: Record<string, Terms> = { first: FLAT, a: [7, 0.002], b: [4, 0.006], c: [1, 0.015] };
    const favourites = [5, 20, 35, 70].map((median) => {
      const [favourite] = Object.keys(menu).sort(
        (x, y) => surplusOf(median, menu[y]) - surplusOf(median, menu[x]),
      );
      const people = users(group('low', 20, 2), group('median', 1, median), group('high', 20, 200));
      for (const order of ['abc', 'acb', 'bac', 'bca', 'cab', 'cba']) {
        const run = meet(
          people,
          offer(Object.fromEntries(order.split('').map((name) => [name, menu[name]]))),
        );
        expect(run.adopted, `${median} a day, ${order}`).to.equal(favourite);
        expect(run.metric(`adopted ${favourite}, %`)).to.equal(100);
        expect(run.warned).not.to.contain('order of votes');
      }
      return favourite;
    });
    expect(favourites).to.deep.equal(['c', 'b', 'a', 'first']);
  });

  it('gives metering the share of votes that log-logistic use predicts, so unequal use helps it pass', () => {
    const breakEven = (FLAT[0] - METERED[0]) / (surplusOf(1, [0, 0]) - surplusOf(1, [0, METERED[1]]));
    const outcomes = [0.05, 0.15, 0.3, 0.45].map((gini) => {
      const median = (30 * Math.sin(Math.PI * gini)) / (Math.PI * gini);
      const { vote } = meet(users(group('all', 640, 30)), `aggregate.spread=${Math.round(100 * gini)}%`);
      expect(vote.yes / 640).to.be.closeTo(1 / (1 + (median / breakEven) ** (1 / gini)), 0.02);
      expect(vote.outcome === 'passed').to.equal(median < breakEven);
      return vote.outcome;
    });
    expect(outcomes).to.deep.equal(['rejected', 'rejected', 'passed', 'passed']);
  });

  it('adopts metering in the example, unless use is equal', () => {
    const file = fileURLToPath(new URL('../../../examples/assembly/metering.yaml', import.meta.url));
    const { months, warnings, assembly } = simulateAggregate(loadScenario(file));
    expect(months.at(-1)!.tariff).to.equal('metered');
    expect(warnings).to.deep.equal([]);
    expect(sumsOver(assembly!.filter(({ useQuintile }) => useQuintile === 1))('no')).to.equal(0);
    const equal = loadScenario(file, { settings: [{ path: 'aggregate.spread', value: '0%' }] });
    expect(simulateAggregate(equal).months.at(-1)!.tariff).to.equal('first');
  });

  it('warns if majorities form a cycle', () => {
    // At 10, 30 and 90 requests a day, a costs about 9, 9 and 13 EUR, and b costs 7, 11 and 11 EUR.
    const a = 'fixed: 9EUR, blocks: [{ upTo: 1000000, price: 0EUR }, { price: 0.0023EUR }]';
    const b = 'fixed: 5EUR, blocks: [{ upTo: 850000, price: 0.007EUR }, { price: 0EUR }]';
    const people = users(group('x', 10, 10), group('y', 10, 30), group('z', 10, 90));
    const run = meet(people, `economy.tariffs={ a: { from: 3mo, ${a} }, b: { from: 3mo, ${b} } }`);
    expect(run.votes[1].note).to.equal('tariff starts in month 4, instead of a');
    expect(run.warned).to.contain('adopted b, but the current tariff would beat it');
  });

  it('counts newcomers, but not people who have left or have yet to join', () => {
    const people = users(
      group('old', 500, 10),
      group('gone', 100, 10, 'in: town, until: 1mo'),
      group('new', 70, 60, 'in: town, from: 2mo'),
      group('future', 900, 60, 'in: town, from: 3mo'),
    );
    const { vote, months } = meet(people, 'aggregate.churn={ name: dissatisfaction, base: 0.2 }');
    expect(vote).to.include({ month: 3, electorate: months[2].subscribers, no: 70 });
    expect(vote.yes).to.be.within(280, 370);
    expect(meet(users(group('future', 9, 9, 'in: town, from: 3mo'))).warned).to.contain('has no members');
  });

  it('lets heavy users win if light users stay at home, unless these give proxies', () => {
    const apathy = rule('groups={ light: { turnout: 20% } }');
    const low = meet(apathy);
    expect(low.vote.yes).to.be.within(90, 150);
    expect(low.metric('blocked, %')).to.equal(100);
    const proxies = meet(apathy, rule('proxies=100%'));
    expect(proxies.vote).to.include({ yes: 600, no: 400 });
    expect(proxies.of('light')('indirect')).to.equal(600 - low.vote.yes);
    const limited = meet(apathy, rule('proxies=100%'), 'governance.delegateLimit=1');
    expect(limited.vote.yes).to.equal(2 * low.vote.yes);
    expect(limited.warned).to.contain(`${600 - limited.vote.yes} were lost`);
    expect(meet(rule('minStake=6EUR')).vote).to.include({ yes: 0, no: 400 });
  });

  it("applies the track's quorum and threshold, and the voters' weights", () => {
    expect(meet(rule('turnout=20%')).vote.outcome).to.equal('no quorum');
    expect(meet(rule('turnout=20%')).warned).to.contain('missed the quorum');
    expect(meet('governance.passes=2/3').vote.outcome).to.equal('rejected');
    expect(meet(rule('groups={ heavy: { weight: 1.5 } }')).vote).to.include({
      yes: 600,
      no: 600,
      outcome: 'rejected',
    });
  });

  it("lets a representative vote by its group's mean gain", () => {
    expect(meet(rule('represented=true')).vote).to.include({ yes: 600, no: 400 });
    expect(meet(rule('groups={ light: { represented: true, weight: 3 } }')).vote).to.include({
      yes: 3,
      no: 400,
    });
    const one = meet(rule('represented=true'), users(group('all', 600, 10), group('all', 400, 60)));
    expect(one.vote).to.include({ yes: 0, no: 1000, wantedBy: 600 });
    expect(one.of('all')('indirect')).to.equal(1000);
  });

  it('counts unaffected members towards the quorum, but not as opponents', () => {
    const run = meet(
      users(group('light', 900, 10), group('heavy', 100, 60)),
      'economy.prepaid=500000',
      'economy.blocks.0.price=0.002EUR',
      offer({ cheaper: [10, 0.001] }),
    );
    expect(run.vote).to.include({ yes: 100, no: 0, turnout: 1000, outcome: 'passed' });
    expect(run.metric('proposals that most oppose')).to.equal(0);
  });

  it('votes for lost revenue with a warning, unless the members expect to cover it', () => {
    const cut = [
      'economy.blocks.0.price=0.01EUR',
      'economy.tariffs={}',
      'governance.proposals=[{ at: 1d, name: cut, every: 1mo, prices: 60% }]',
    ];
    expect(meet(...cut).vote.yes).to.equal(1000);
    expect(meet(...cut).metric('adopted cut, %')).to.equal(100);
    expect(meet(...cut).warned).to.contain('lost revenue');
    expect(meet(...cut, rule('sharesRevenue=true')).vote).to.include({ yes: 400, no: 600 });
  });

  it('limits a rise against the tariff in force, not against a replaced rival', () => {
    const refused = meet('governance.assembly={}');
    expect(refused.adopted).to.equal('first');
    expect(refused.warned).to.contain('"limitsRises: false"');
    const rivals = offer({ a: [10, 0.005], b: [5, 0.011] });
    expect(meet('governance.assembly={}', 'economy.blocks.0.price=0.01EUR', rivals).adopted).to.equal('b');
  });

  it('meets in each cluster separately, and leaves other proposals to the operators', () => {
    const two = [
      'clusters.city={ region: eu/de, nodes: { door: 1, gpu: 1 } }',
      users(group('light', 60, 10), group('heavy', 40, 60, 'in: city')),
      'governance.proposals=[{ at: 1d, exports: { m: false } }]',
    ];
    const { metric, votes } = meet(...two);
    expect(['', 'town: ', 'city: '].map((prefix) => metric(`${prefix}adopted metered, %`))).to.deep.equal([
      50, 100, 0,
    ]);
    expect(votes.map(({ electorate }) => electorate)).to.deep.equal([30, 1, 60, 40]);
    expect(metric('welfare')).to.equal(meet(...two, 'economy.tariffs={}').metric('welfare'));
    expect(meet(...two, 'clusters.city.governance={ assembly: { enabled: false } }').votes[3]).to.include({
      yes: 1,
      no: 0,
    });
  });

  it('is decided by one vote among 200,001', () => {
    const { vote } = meet(users(group('light', 100_001, 10), group('heavy', 100_000, 60)));
    expect(vote).to.include({ yes: 100_001, no: 100_000, outcome: 'passed' });
  });

  it('is scaled down to operators in a zoom', () => {
    const simulation = new AggregateSimulation(load(TOWN, ...settingsOf([])));
    while (simulation.month < 3) simulation.step();
    const { scenario, notes } = zoomIn(simulation);
    expect(notes.join()).to.contain('the vote on metered is scaled');
    expect(load(JSON.stringify(scenario)).clusters[0].governance!.proposals).to.have.length(1);
  });

  for (const [setting, warning] of [
    ['economy.tariffs={}', 'none is proposed'],
    [offer({ same: FLAT }), 'no member gains or loses'],
    [rule('proxies=50%'), 'proxies: none are given'],
    ['governance.delegateLimit=2', 'delegateLimit: it has no effect'],
    ['governance.people=[{ operators: 1, are: absent }]', 'people: it applies only to operators'],
    ['governance.tires=5%', 'tires: it applies only to operators'],
    ['aggregate.opinion={ name: retrospective, surplus: 3 }', 'opinion: it applies only to operators'],
    ['governance.proposals=[{ at: 1d, tariff: metered, appeal: 0, for: 1 }]', 'ignore "appeal", "for"'],
  ])
    it(`warns: ${warning}`, () => {
      expect(meet(setting).warned).to.contain(warning);
    });

  for (const [error, ...settings] of [
    ['did you mean "heavy"', rule('groups={ haevy: { weight: 2 } }')],
    ['an amount in USD', rule('minStake=1USD')],
    ['does not support "assembly"', 'fidelity=message'],
    ['500001 members', users(group('all', 500_001, 1))],
    [
      'need up to',
      users(group('all', 400_000, 1)),
      'duration=5y',
      'governance.proposals=[{ at: 1d, every: 1mo, prices: 99% }]',
    ],
  ])
    it(`refuses with: ${error}`, () => {
      expect(() => load(TOWN, ...settingsOf(settings))).to.throw(error);
    });
});
