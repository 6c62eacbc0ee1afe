import { expect } from 'chai';
import { sumsOver } from '../../../sim/aggregate/records.ts';
import { load, town, TOWN } from './support.ts';

const FLAT = ['aggregate.spread=50%', 'economy.fixed=20EUR', 'economy.blocks.0.price=0EUR'];
const group = (fields: string) =>
  `{ in: town, ${fields}, demand: azure-conversation-2023, asks: [{ model: m }] }`;
const spending = (fields: string) => [
  'economy.jobs=0%',
  'economy.levy=0%',
  `economy.spending=[{ for: operations, ${fields} }]`,
];
const CLOSING = [...spending('at: 11mo, amount: 900000EUR'), 'aggregate.insolvency=credit-limit'];

describe('the populations of aggregate metrics', () => {
  it('keeps every denominator under any policy, or names the share that it covers', () => {
    const [base, ...others] = [[], FLAT.slice(1), CLOSING].map((set) => town(FLAT[0], ...set));
    const fixed = base.measurements.filter(({ metric }) => !metric.coverage && metric.per !== 'spending');
    for (const { measurements } of others)
      for (const { metric, denominator } of fixed)
        expect(
          measurements.find((one) => one.metric.name === metric.name)!.denominator,
          metric.name,
        ).to.equal(denominator);
    expect(fixed.map(({ metric }) => metric.name)).to.include.members(
      base.measurements.flatMap(({ metric }) => metric.coverage ?? []),
    );
    expect(base.measurements[0].metric.name).to.equal('demand met, %');
  });

  it('counts people who left as unserved', () => {
    const { metric } = town(...FLAT);
    expect(metric('poorest served, %')).to.be.above(99);
    expect(metric('poorest demand met, %')).to.be.below(80);
    expect(metric('light-use subscription rate, %')).to.be.below(60);
    expect(metric('heavy-use subscription rate, %')).to.be.above(90);
  });

  it('counts the people of a closed cluster as unserved', () => {
    const { metric } = town(...CLOSING, 'aggregate.churn=none', 'economy.blocks.0.price=0EUR');
    expect(metric('demand met, %')).to.be.closeTo(100 / 3, 0.01);
    expect(metric('subscription rate, %')).to.be.closeTo(100 / 3, 1e-9);
  });

  it('measures named groups, and ranks use across them', () => {
    const groups = [
      'name: batch, people: 20, rate: 2000/d',
      'people: 60, rate: 600/d',
      'name: idle, people: 20, rate: 0/d',
      'name: nobody, people: 0, rate: 9/d',
    ];
    const { metric, cohorts, months, warnings } = town(`users=[${groups.map(group).join()}]`);
    expect(warnings.map((one) => one.split(':')[0])).to.deep.equal(['town, baseline of idle']);
    expect(metric('batch: monthly bill, EUR'))
      .to.equal(metric('heavy-use monthly bill, EUR'))
      .and.be.above(10);
    expect(metric('idle: monthly bill, EUR')).to.equal(3);
    expect(metric('idle: demand met, %')).to.equal(null);
    for (const field of ['demand', 'answered', 'charged', 'surplus'] as const)
      expect(sumsOver(cohorts)(field)).to.be.closeTo(sumsOver(months)(field), 20);
  });

  it('runs without compute nodes, people or requests', () => {
    const bare = town('clusters.town.nodes.gpu=0', 'aggregate.hardware={ price: 1EUR }');
    expect(bare.metric('demand met, %')).to.equal(0);
    expect(bare.warnings.join()).to.include('town, investment');
    const empty = town('users.0.people=0', ...spending('at: 0s, amount: 5EUR'));
    expect(empty.metric('closing cash, EUR')).to.equal(-5);
    expect(town('users.0.rate=0/s', 'aggregate.churn=none').metric('consumer surplus, EUR')).to.equal(-3);
  });

  it('omits a warm-up from the metrics, but not from the months', () => {
    const set = ['aggregate.churn=none', 'faults=[{ at: 1mo, for: 10mo, crash: town/gpu }]'];
    const warm = town(...set, 'warmUp=1y');
    const faultless = town(set[0]);
    expect(warm.months).to.deep.equal(town(...set).months);
    for (const name of [
      'demand met, %',
      'poorest demand met, %',
      'consumer surplus, EUR',
      'monthly bill, EUR',
    ])
      expect(warm.metric(name), name).to.be.closeTo(faultless.metric(name), 0.01);
    expect(town('warmUp=40d').warnings.join()).to.include('rounded to 1 of');
  });

  it('warns of closed loops and latency objectives', () => {
    const { warnings } = town(`users=[${group('people: 5, think: 1min, objective: { latency: 5s }')}]`);
    expect(warnings.join()).to.include('users.think').and.include('users.objective');
  });
});

describe('opening cash and temporary spending in aggregate mode', () => {
  it('lets opening cash prevent an insolvency', () => {
    const runs = [town(...CLOSING), town(...CLOSING, 'economy.cash=900000EUR')];
    expect(runs.map(({ metric }) => metric('clusters insolvent'))).to.deep.equal([1, 0]);
    expect(runs[1].metric('lowest cash, EUR') - runs[0].metric('lowest cash, EUR')).to.be.closeTo(
      900_000,
      0.01,
    );
    expect(runs[1]).to.deep.include({ verdict: 'pass', warnings: [] });
  });

  for (const cost of ['amount: 9EUR', 'share: 10%', 'price: 0.001EUR'])
    it(`pays "${cost}" only for the months from at to until`, () => {
      const [always, shock] = ['at: 0s', 'at: 1y, until: 18mo'].map((times) =>
        town(...spending(`${times}, every: 1mo, ${cost}`)).months.map(({ spent }) => spent),
      );
      expect(shock).to.deep.equal(always.map((spent, i) => (i >= 12 && i < 18 ? spent : 0)));
    });

  it('refuses an end that cannot apply, and notes a first payment for the whole past', () => {
    expect(() => town(...spending('at: 1y, until: 2y, amount: 1EUR'))).to.throw('does not repeat');
    expect(() => town(...spending('at: 1y, every: 1mo, until: 1mo, amount: 1EUR'))).to.throw('ends before');
    expect(load(TOWN, ...spending('at: 1y, every: 1mo, share: 1%')).notes!.join()).to.include(
      'whole run before',
    );
  });
});
