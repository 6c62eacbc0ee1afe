import { readFileSync } from 'node:fs';
import { expect } from 'chai';
import fc from 'fast-check';
import { findLostMoney } from '../../../sim/aggregate/conservation.ts';
import { sumsOver } from '../../../sim/aggregate/records.ts';
import { AggregateSimulation, simulateAggregate } from '../../../sim/aggregate/simulation.ts';
import { zoomIn } from '../../../sim/aggregate/zoom.ts';
import { load, town, TOWN } from './support.ts';
import { testSeed } from '../../support/seeds.ts';

const example = (name: string) =>
  readFileSync(new URL(`../../../examples/clusters/${name}.yaml`, import.meta.url), 'utf8');

function run(text: string, ...set: string[]) {
  const result = simulateAggregate(load(text, ...set));
  expect(result.reasons).to.deep.equal([]);
  return {
    ...result,
    metric: (name: string) => result.measurements.find((one) => one.metric.name === name)!.value!,
    of: (name: string) => result.months.filter(({ cluster }) => cluster === name),
  };
}

/** The valley has no compute nodes, so the town serves it. */
const PAIR = [
  'duration=1y',
  'aggregate.churn=none',
  'economy.lifeline=5',
  'clusters.town.exports=all',
  'clusters.valley={ region: eu/de, nodes: { door: 1 } }',
  'users.0.in=eu',
  'users.0.asks.0.regions=anywhere',
  'peerings=[{ between: [town, valley], price: 0.001EUR }]',
];
const POOR =
  'clusters.valley.economy={ levy: 0%, spending: [{ at: 0s, every: 1mo, for: operations, amount: 6000EUR }] }';
const pair = (...set: string[]) => run(TOWN, ...PAIR, ...set);
const pays = (terms: string) => `peerings.0.pays={ valley: { ${terms} } }`;
const townVotes = (proposal: string) => `clusters.town.governance={ proposals: [{ at: 3mo, ${proposal} }] }`;

describe('clusters as actors', function () {
  this.timeout(60_000);

  it('limits a free rider to lifelines after the due date and the notice', () => {
    const fair = pair();
    const free = pair(pays('share: 0%'));
    const months = free.of('valley');
    expect(months[1].limited).to.equal(0);
    expect(months[2].limited).to.be.closeTo((2 * 730 - 720 - 336) / 730, 1e-6);
    expect(months[3].answered / ((300 * 5 * 730) / 24)).to.be.closeTo(1, 0.01);
    expect(months[0].owed).to.equal(fair.of('valley')[0].toOthers).and.be.above(100);
    expect(free.metric('unpaid between clusters, EUR')).to.equal(months[11].owed);
    expect(fair.events).to.deep.equal([]);
  });

  it('restores service when a debtor pays, and tolerates small or brief debts', () => {
    const late = pair(pays('from: 5.5mo'));
    expect(late.of('valley')[5]).to.include({ limited: 0.5, owed: 0 });
    expect(late.events.map(({ kind }) => kind)).to.deep.equal(['limited', 'restored']);
    for (const terms of ['share: 97%', 'after: 40d']) expect(pair(pays(terms)).events).to.deep.equal([]);
  });

  it("pays a debt from the creditor's levy only if the fund suffices", () => {
    const [first] = pair(pays('levy: true'), 'economy.levy=20%').of('valley');
    expect(first.levyReceived).to.equal(first.toOthers).and.be.above(100);
    expect(pair(pays('levy: true'), 'economy.levy=0%').events[0].kind).to.equal('limited');
  });

  it("keeps the federation's cost recovery and total money independent of the levy", () => {
    const costs = 'economy.spending=[{ at: 0s, every: 1mo, for: operations, amount: 900EUR }]';
    const [none, high] = ['0%', '20%'].map((levy) => pair(costs, `economy.levy=${levy}`));
    const [before, after] = [none, high].map(({ months }) => sumsOver(months.slice(-2)));
    expect(high.metric('costs covered, %')).to.be.closeTo(none.metric('costs covered, %'), 1e-9);
    expect(after('levyFund'))
      .to.be.above(1000)
      .and.closeTo(before('cash') - after('cash'), 1e-6);
  });

  it('stops the levy between clusters whose peering has ended', () => {
    expect(pair(POOR).of('valley')[3].levyReceived).to.be.above(0);
    for (const end of ['peerings.0.until=3mo', townVotes('peerings: { valley: false }')]) {
      const helped = pair(POOR, end)
        .of('valley')
        .filter(({ levyReceived }) => levyReceived > 0);
      expect(helped.map(({ month }) => month)).to.deep.equal([1, 2, 3]);
    }
  });

  it('ends the levy and the peerings of a cluster that votes to leave, and refunds its fund', () => {
    const { of, votes } = pair(townVotes('leave: true, every: 1mo'));
    expect(votes).to.have.length(1);
    expect(of('town')[3]).to.include({ status: 'left', levyFund: 0 });
    expect(of('town')[3].levyRefund).to.be.closeTo(sumsOver(of('town'))('levy'), 1e-6);
    expect(of('town')[4].answered).to.be.above(0);
    expect(of('valley')[4].answered).to.equal(0);
  });

  it('keeps the last member, but ends its levy', () => {
    const valleyLeaves = (at: string) =>
      pair(
        townVotes('leave: true, every: 1mo'),
        `clusters.valley.governance={ proposals: [{ at: ${at}, leave: true }] }`,
      );
    const { of, metric, votes, warnings } = valleyLeaves('1mo');
    expect(metric('clusters that left')).to.equal(1);
    expect(of('town')[11]).to.include({ status: 'member', levy: 0, levyFund: 0 });
    expect(votes).to.have.length(2);
    expect(warnings.join()).to.contain('the last member cannot leave');
    expect(valleyLeaves('3mo').metric('clusters that left')).to.equal(2);
  });

  it('warns of a price factor that looks like a rise', () => {
    const warnings = (prices: string) =>
      run(TOWN, 'duration=6mo', townVotes(`prices: ${prices}`)).warnings.join();
    expect(warnings('12%')).to.contain('12% cuts prices by 88%; for a rise, write 112%');
    expect(warnings('90%')).not.to.contain('cuts prices');
  });

  it('lets the levy change a vote on leaving', () => {
    const vote = [
      townVotes('leave: true, appeal: -2'),
      'aggregate.opinion={ name: retrospective, levy: 20 }',
    ];
    const outcomes = ['1%', '20%'].map((levy) => pair(...vote, `economy.levy=${levy}`).votes[0].outcome);
    expect(outcomes).to.deep.equal(['rejected', 'passed']);
  });

  it('lets the capital leave above its tolerance, after which the island closes', () => {
    const [low, high] = ['15%', '20%'].map((levy) => run(example('levy'), `economy.levy=${levy}`));
    expect(low.metric('clusters that left') + low.metric('clusters insolvent')).to.equal(0);
    expect(high.events[0]).to.include({ month: 12, cluster: 'capital', kind: 'left' });
    expect(high.metric('island: insolvent, %')).to.equal(100);
    expect(high.of('island')[59]).to.include({
      people: 500,
      subscribers: 0,
      nodes: 0,
      spent: 0,
      fromOthers: 0,
    });
    expect(high.metric('valley: monthly bill, EUR')).to.be.above(low.metric('valley: monthly bill, EUR'));
  });

  it('zooms in without closed clusters and ended peerings', () => {
    const simulation = new AggregateSimulation(load(example('levy'), 'economy.levy=20%'));
    while (simulation.month < 40) simulation.step();
    const { clusters, peerings } = load(JSON.stringify(zoomIn(simulation).scenario));
    expect(clusters.map(({ name }) => name)).to.deep.equal(['capital', 'harbour', 'valley']);
    expect(peerings).to.deep.equal([]);
  });

  it('sells spare nodes in a deficit, and pays interest on the rest', () => {
    const costly =
      'aggregate={ hardware: { price: 900EUR, upkeep: 2000EUR, resale: 100EUR }, divestment: { name: cover-deficit } }';
    const [first, second] = town(costly).months;
    expect(first).to.include({ nodes: 2, nodesSold: 1, sales: 100 });
    expect(second).to.include({ nodes: 1, nodesSold: 0 });
    expect(town(costly, 'aggregate.divestment.target=1%').metric('nodes sold')).to.equal(0);
    expect(town(costly, 'aggregate.interest=12%').months[1].spent - second.spent).to.be.closeTo(
      -first.cash / 100,
      1e-5,
    );
  });

  it('conserves money under random levies, debts, sales, closures and exits', () => {
    const seen = new Set<string>();
    const terms = fc.record({
      levy: fc.nat(40),
      share: fc.nat(100),
      days: fc.nat(90),
      byLevy: fc.boolean(),
      upkeep: fc.nat(400),
      credit: fc.nat(30),
    });
    fc.assert(
      fc.property(terms, ({ levy, share, days, byLevy, upkeep, credit }) => {
        const { months, events } = pair(
          POOR,
          `economy.levy=${levy}%`,
          pays(`share: ${share}%, after: ${days}d, levy: ${byLevy}`),
          `aggregate.hardware={ price: 900EUR, upkeep: ${upkeep}EUR, resale: 70EUR }`,
          'aggregate.interest=9%',
          'aggregate.divestment=cover-deficit',
          `aggregate.insolvency={ name: credit-limit, months: ${credit} }`,
          'aggregate.exit={ name: net-contribution, memory: 5 }',
        );
        const sum = sumsOver(months);
        const closing = sumsOver(months.slice(-2));
        const costs = sum('spent') - sum('levy') - sum('toOthers');
        expect(closing('cash') + closing('levyFund')).to.be.closeTo(
          sum('revenue') + sum('sales') - costs,
          1e-6,
        );
        for (const { kind } of events) seen.add(kind);
      }),
      { seed: testSeed(5), numRuns: 40 },
    );
    expect([...seen]).to.include.members(['left', 'insolvent', 'sold', 'limited']);
  });

  it('reports a violation if any reported amount is wrong by a millionth', () => {
    const [one, other] = pair().months;
    for (const field of [
      'cash',
      'revenue',
      'spent',
      'sales',
      'levy',
      'levyFund',
      'levyReceived',
      'toOthers',
    ] as const)
      expect(findLostMoney([], [{ ...one, [field]: one[field] + 1e-6 }, other]), field).not.to.deep.equal([]);
    const simulation = new AggregateSimulation(load(TOWN));
    simulation.clusters[0].treasury.levyFundMicros++;
    simulation.step();
    expect(simulation.result().verdict).to.equal('violated');
    expect(simulation.result().reasons[0]).to.contain('money-conserved');
  });
});

describe('representation in a council', function () {
  this.timeout(60_000);
  const council = (...set: string[]) => run(example('council'), 'duration=1y', ...set);
  const motion = (terms: string) =>
    `governance.council.proposals=[{ at: 6mo, by: 2, limits: { most: { tariffRise: 5% } }, ${terms} }]`;

  it('counts a decision against most represented operators as captured', () => {
    const { votes, metric } = council(motion('against: paris'));
    expect(votes[0]).to.include({ yes: 8, no: 4.47, electorate: 12.47, operators: 140, wantedBy: 40 });
    expect(['captured, %', 'paris: agreement, %', 'lyon: agreement, %'].map(metric)).to.deep.equal([
      100, 0, 100,
    ]);
    expect(metric('welfare')).to.be.below(0);
    expect(
      council(motion('against: paris'), 'clusters.paris.operators.count=3').metric('welfare'),
    ).to.be.above(0);
  });

  it('binds members to the majority of their cluster or region', () => {
    const against = (mandate: string) =>
      council(motion('against: [paris, 9]'), `aggregate.mandate=${mandate}`).votes[0].no;
    expect(['free', 'cluster', 'region'].map(against)).to.deep.equal([5.47, 4.47, 6.47]);
  });

  it('warns if weights or cluster mandates apply to unequal numbers of seats', () => {
    const warnings = (...set: string[]) =>
      council(...set)
        .warnings.filter((one) => one.includes('seat'))
        .join();
    const fourth = 'clusters.bonn={ region: eu/de, nodes: { door: 1 } }';
    const free = 'aggregate.mandate=free';
    const unweighted = 'governance.council.people.0.weight=1';
    expect(warnings()).to.equal('');
    expect(warnings(fourth, free, unweighted)).to.equal('');
    for (const other of [free, unweighted]) expect(warnings(fourth, other)).to.contain('(bonn has 0)');
    expect(warnings('clusters.perth.region=eu/de')).to.contain('(osaka has 2, perth has 0)');
  });

  it('removes the seat and the operators of a cluster that has left', () => {
    const { votes } = council(
      motion('appeal: 1'),
      'clusters.paris.governance={ proposals: [{ at: 1mo, leave: true }] }',
    );
    expect(votes[1]).to.include({ electorate: 8, operators: 40 });
  });

  it('meets a threshold exactly with fractional weights', () => {
    const people =
      '[{ operators: 1, weight: 0.1 }, { operators: 2, weight: 0.7 }, { operators: 3, weight: 0.8, are: absent }]';
    const { votes } = town(
      'clusters.town.operators.count=3',
      `governance={ quorum: 50%, people: ${people}, proposals: [{ at: 1mo, prices: 99% }] }`,
    );
    expect(votes[0]).to.include({ outcome: 'passed', yes: 0.8, electorate: 1.6 });
  });
});

describe('an appointed council in aggregate mode', () => {
  const council = (terms: string, ...set: string[]) =>
    run(
      example('appointed'),
      'duration=2y',
      `governance.council.proposals=[{ at: 6mo, limits: { most: { tariffRise: 5% } }, ${terms} }]`,
      ...set,
    );
  const lyonVotes = (terms: string) => `clusters.lyon.governance={ proposals: [{ at: 1mo, ${terms} }] }`;
  const TWO_SEATS = 'governance.council.seats=[brest, lyon]';

  it('weighs one seat per cluster, and represents all their operators', () => {
    const { votes, metric, warnings } = council('against: paris');
    expect(votes[0]).to.include({ outcome: 'passed', yes: 4, no: 1, operators: 123, wantedBy: 42 });
    expect(metric('captured, %')).to.equal(100);
    expect(warnings.filter((one) => !one.includes('limits.tariffRise'))).to.deep.equal([]);
    expect(council('against: paris', 'governance.council.people.0.weight=4').votes[0]).to.include({
      outcome: 'rejected',
      yes: 4,
      no: 4,
    });
  });

  it('binds a holder to its mandate', () => {
    const against = (mandate: string) =>
      council('against: [paris, 5]', `aggregate.mandate=${mandate}`).votes[0].no;
    expect(['free', 'cluster', 'region'].map(against)).to.deep.equal([2, 1, 5]);
  });

  it('omits clusters that have left or have no seat', () => {
    expect(council('', lyonVotes('leave: true')).votes[1]).to.include({ electorate: 4, operators: 98 });
    expect(council('', TWO_SEATS).votes[0]).to.include({ electorate: 2, operators: 28 });
  });

  it('limits the prices of seated clusters only', () => {
    const raise = [
      'economy={ fixed: 3EUR }',
      'clusters.paris.governance={ proposals: [{ at: 14mo, prices: 110% }] }',
    ];
    expect(council('', ...raise).votes[1].note).to.contain('is not applied');
    expect(council('parameters: { tariffRise: 12% }', ...raise).votes[1].note).to.contain('tariff starts');
    expect(council('', ...raise, TWO_SEATS).votes[1].note).to.contain('tariff starts');
  });

  it('refuses a proposal that lets a minority decide', () => {
    const lowered = 'governance.council.proposals.0.tracks={ policy: { yes: 10% } }';
    expect(() => council('', lowered)).to.throw('Keep "yes" above 50%');
  });

  for (const [setting, warning] of [
    [TWO_SEATS, 'paris, seat: it has none'],
    ['governance.council.reviewers=2', 'governance.council.reviewers:'],
    ['governance.council.implementations=3', 'governance.council.implementations:'],
    ['governance.regions={ eu: { proposals: [{ at: 1mo, elect: [1, 2, 3] }] } }', 'elections and recalls'],
    [lyonVotes('seat: 2'), 'governance.proposals.seat:'],
    [lyonVotes('remove: 1'), 'operator 1 keeps it'],
  ])
    it(`warns of ${setting}`, () => {
      expect(council('', setting).warnings.join()).to.contain(warning);
    });
});
