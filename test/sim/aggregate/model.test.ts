import { expect } from 'chai';
import { exp, log } from '../../../sim/base/arithmetic.ts';
import { answeredShare } from '../../../sim/aggregate/queue.ts';
import { AggregateSimulation } from '../../../sim/aggregate/simulation.ts';
import { zoomIn } from '../../../sim/aggregate/zoom.ts';
import { simulate } from '../../../sim/run/simulate.ts';
import type { ScenarioError } from '../../../sim/scenario/scenario-error.ts';
import { formatProblems } from '../../../formats/problem-report.ts';
import { load, town, TOWN } from './support.ts';

const OUTAGE = 'faults=[{ at: 12.2mo, for: 20d, crash: town/gpu }]';
const RAISE = 'governance.proposals=[{ name: raise, at: 14mo, prices: 110%, appeal: -1 }]';
const VALLEY = ['clusters.valley={ region: eu/de, exports: all, nodes: { door: 1, gpu: 2 } }'];

function refusal(...set: string[]): string {
  try {
    load(TOWN, ...set);
  } catch (error) {
    return formatProblems((error as ScenarioError).problems);
  }
  return 'accepted';
}

describe('aggregate mode', function () {
  this.timeout(60_000);

  it('computes exp and log like the engine, and a queue without waiting room like Erlang B', () => {
    for (const x of [1e-9, 0.3, 1, 7.5, 400]) {
      expect(exp(-x) / Math.exp(-x)).to.be.closeTo(1, 1e-9);
      expect(log(x)).to.be.closeTo(Math.log(x), 1e-9);
    }
    expect(answeredShare({ slots: 2, queue: 0, times: [1], deadline: 99 }, 0.5)).to.be.closeTo(0.8, 1e-12);
  });

  it('is deterministic, and shares random numbers between variants', () => {
    const plain = town();
    expect(plain.verdict).to.equal('pass');
    expect(town().digest).to.equal(plain.digest);
    expect(town('seed=2').digest).not.to.equal(plain.digest);
    expect(town(OUTAGE).months.slice(0, 12)).to.deep.equal(plain.months.slice(0, 12));
  });

  it('cuts use when prices rise, by the given elasticity', () => {
    const use = [
      'aggregate={ use: { name: constant-elasticity, elasticity: 0.5 } }',
      'economy.people={ spends: 100%, inequality: 0% }',
    ];
    const sent = (price: string) => town(...use, `economy.blocks.0.price=${price}`).months[0].sent;
    expect(sent('0.04EUR') / sent('0.01EUR')).to.be.closeTo(0.5, 0.001);
  });

  it('loses subscribers in an outage, which then changes a vote and the tariff', () => {
    const faultless = town(RAISE);
    const hit = town(RAISE, OUTAGE);
    expect(hit.months[12].answered / hit.months[12].sent).to.be.closeTo(1 - 480 / 730, 0.01);
    expect(hit.months[12].left).to.be.above(faultless.months[12].left + 20);
    expect([faultless.votes[0].outcome, hit.votes[0].outcome]).to.deep.equal(['rejected', 'passed']);
    expect(hit.months.slice(14, 16).map(({ tariff }) => tariff)).to.deep.equal(['first', 'raise']);
    expect(town(RAISE, OUTAGE, 'aggregate.opinion=none').votes[0].outcome).to.equal('rejected');
  });

  it('submits triggered and recurring proposals, and reports a tariff beyond the limits', () => {
    const triggered =
      'governance.proposals=[{ name: p, at: 1mo, when: { answeredBelow: 90% }, prices: 105% }]';
    expect(town(triggered).warnings).to.deep.equal([
      'town, p: this proposal was never made, because its condition never held',
    ]);
    expect(town(triggered, OUTAGE).votes.map(({ month }) => month)).to.deep.equal([14]);
    const { votes, warnings } = town('governance.proposals=[{ name: p, at: 1mo, every: 6mo, prices: 110% }]');
    expect(votes.map(({ month }) => month)).to.deep.equal([2, 8, 14, 20, 26, 32]);
    expect(warnings[0]).to.contain("town, p: the tariff breaks the protocol's limits");
  });

  it('buys nodes as demand grows', () => {
    const growing = [
      'aggregate={ growth: 100%, hardware: { price: 1000EUR, delivery: 2mo } }',
      'users.0.rate=30000/d',
      'economy.blocks.0.price=0.001EUR',
    ];
    const bought = town(...growing);
    const fixed = town(...growing, 'aggregate.investment=none');
    const first = bought.months.findIndex(({ nodesBought }) => nodesBought > 0);
    expect(bought.months.slice(first + 2, first + 4).map(({ nodes }) => nodes > 2)).to.deep.equal([
      false,
      true,
    ]);
    expect(bought.metric('answered, %')).to.be.above(fixed.metric('answered, %') + 10);
  });

  it('weighs votes, including delegated ones', () => {
    const people =
      'people: [{ operators: [1], weight: 20 }, { operators: [2], weight: 15, are: delegating, to: 1 }]';
    const [vote] = town(
      `governance={ ${people}, proposals: [{ at: 1mo, prices: 99%, appeal: -10, for: [1] }] }`,
    ).votes;
    expect(vote).to.include({
      yes: 35,
      no: 28,
      electorate: 63,
      operators: 30,
      wantedBy: 1,
      outcome: 'passed',
    });
  });

  it('elects council members', () => {
    const { votes } = town('governance.regions={ eu: { proposals: [{ at: 1mo, elect: [1, 2, 3, 4, 5] }] } }');
    expect(votes[0].note).to.match(/^elected (operator [1-5] of town(, )?){3}$/);
  });

  it('sends requests to a peer during an outage, and covers a deficit from the levy', () => {
    const peered = town(
      OUTAGE,
      ...VALLEY,
      'peerings=[{ between: [town, valley], price: 0.001EUR }]',
      'users.0.asks.0.regions=anywhere',
    );
    expect(peered.metric('answered, %')).to.be.above(99);
    expect(peered.months[25].fromOthers).to.be.above(50);
    const poor = [
      ...VALLEY,
      'clusters.valley.economy={ spending: [{ at: 0s, for: operations, amount: 500EUR }] }',
    ];
    expect(town(...poor).months.at(-1)!.cash).to.equal(0);
    expect(town(...poor, 'economy.levy=0%').months.at(-1)!.cash).to.equal(-500);
  });

  it('rejects features that a fidelity does not support', () => {
    const falling = 'economy.blocks=[{ upTo: 1000, price: 2EUR }, { price: 1EUR }]';
    expect(refusal(falling)).to.equal('accepted');
    expect(refusal('fidelity=message')).to.contain('365d').and.contain('from 1 to 16');
    expect(refusal('fidelity=message', RAISE)).to.contain('does not support "prices"');
    expect(refusal('duration=101y')).to.contain('100y');
    expect(refusal('duration=50y', 'users.0.people=1000000')).to.contain('250 million person-months');
    expect(refusal('aggregate.churn=disatisfaction')).to.contain('dissatisfaction');
    expect(() => simulate(load(TOWN))).to.throw('simulateAggregate');
  });

  it("writes a valid message-level scenario for a month's critical hour", () => {
    const simulation = new AggregateSimulation(load(TOWN, OUTAGE, RAISE.replace('14mo', '12mo')));
    while (simulation.month < 13) simulation.step();
    const zoom = zoomIn(simulation);
    const { faults, clusters, durationUs } = load(JSON.stringify(zoom.scenario));
    expect(durationUs).to.equal(3_600e6);
    expect(faults).to.have.length(1);
    expect(faults[0]).to.include({ kind: 'crash', atUs: 600e6 });
    expect(zoom.answered).to.be.closeTo(1 / 6, 0.01);
    expect(clusters[0].governance!.proposals[0].name).to.equal('raise');
    expect(clusters[0].economy!.tariffs.map(({ fixedMicros }) => fixedMicros)).to.deep.equal([3e6, 3.3e6]);
  });
});
