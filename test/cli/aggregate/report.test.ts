import { expect } from 'chai';
import { printAggregate } from '../../../cli/aggregate/report.ts';
import {
  AggregateSimulation,
  simulateAggregate,
  type AggregateResult,
} from '../../../sim/aggregate/simulation.ts';
import type { ResolvedScenario } from '../../../sim/scenario/resolved.ts';
import { load, TOWN } from '../../sim/aggregate/support.ts';

/** Two clusters that spend more than they earn, so that each receives the other's levy. */
const NEEDY = TOWN.replace(
  'parameters:',
  '  city: { region: eu/de, nodes: { door: 1, gpu: 2 } }\nparameters:',
)
  .replace('in: town', 'in: eu')
  .replace(
    'prepaid: 0,',
    'prepaid: 0, spending: [{ at: 1d, every: 1mo, for: operations, amount: 90000EUR }],',
  );

function reportOf(result: AggregateResult, scenario: ResolvedScenario): string[] {
  const printed: string[] = [];
  const { log } = console;
  console.log = (line = '') => printed.push(line);
  try {
    printAggregate(result, scenario, 'runs/x', 0);
  } finally {
    console.log = log;
  }
  return printed;
}

describe('the report of an aggregate run', () => {
  let lines: string[];
  before(() => {
    const scenario = load(
      NEEDY,
      'governance.proposals=[{ at: 1d, every: 1mo, prices: 200% }, { at: 2d, prices: 101%, when: { churnAbove: 99% } }]',
    );
    lines = reportOf(simulateAggregate(scenario), scenario);
  });

  it('opens with the verdict, the decision and the warnings', () => {
    const [, verdict, decision, warnings] = lines.join('\n').split('\n\n');
    expect(verdict).to.match(/^verdict {2}pass .*does not test the protocols\)$/);
    expect(decision).to.match(/^What happened /);
    expect(warnings).to.match(/^result {3}\S.*\n {9}\S/);
    expect(lines.filter((line) => line.includes('verdict'))).to.have.length(1);
  });

  it('gives the reason for stopping early once, at the top, and repeats the verdict at the end', () => {
    const scenario = load(TOWN);
    const simulation = new AggregateSimulation(scenario);
    simulation.step();
    const report = reportOf(simulation.result(), scenario).join('\n');
    expect(report.split('\n\n')[1]).to.match(
      /^verdict {2}unknown\n +· the run stopped after 1 of \d+ months$/,
    );
    expect(report.match(/stopped after/g)).to.have.length(1);
    expect(report).to.match(/\nThe verdict is "unknown"\. .*$/);
  });

  it('counts the reasons that it omits', () => {
    const scenario = load(TOWN);
    const reasons = Array.from({ length: 20 }, (_, i) => `money-conserved: month ${i + 1}`);
    const report = reportOf({ ...simulateAggregate(scenario), verdict: 'violated', reasons }, scenario);
    expect(report.join('\n')).to.match(
      /\nverdict {2}violated .*\n( +· .*\n){5} +and 15 more, in summary\.json\n/,
    );
  });

  it('lists each fault with its month and its duration within the run', () => {
    const scenario = load(
      TOWN,
      'faults=[{ at: 1.3mo, for: 10d, crash: town/gpu-1 }, { at: 2mo, crash: town/gpu-2 }]',
    );
    expect(reportOf(simulateAggregate(scenario), scenario).join('\n')).to.match(
      /^Faults\n {2}month 2, for 10 days: crash town\/gpu-1\n {2}month 3, until the end: crash town\/gpu-2$/m,
    );
  });

  it('says that the lowest cash is that of one cluster, and the closing cash that of all', () => {
    expect(lines.join('\n')).to.match(
      /closing cash of all clusters, EUR .*\n +lowest cash of any one cluster, EUR /,
    );
  });

  it('has a money table that adds up', () => {
    const header = lines.findIndex((line) => line.includes('closing cash'));
    let opening = 0;
    for (const line of lines.slice(header + 1, header + 4)) {
      const [, revenue, sales, costs, cash, fund] = line.trim().replaceAll(',', '').split(/ +/).map(Number);
      expect(costs).to.be.above(2_000_000);
      expect(opening + revenue + sales - costs).to.be.closeTo(cash + fund, 2);
      opening = cash + fund;
    }
  });

  it('prints a repeated warning once, so that the others remain visible', () => {
    const text = lines.join(' ').split('All clusters')[0].replace(/\s+/g, ' ');
    expect(text.match(/the tariff breaks/g)).to.have.length(1);
    expect(text).to.include('(and 1 similar').and.include('its condition never held');
  });

  it('gives a mean bill with the share that it covers', () => {
    expect(lines.join('\n')).to.match(/monthly bill, EUR +[\d.]+ +covers 9\d\.\d %/);
  });

  it('gives the basis of consumer surplus, in 80 columns', () => {
    expect(lines.join('\n')).to.match(/consumer surplus, EUR per person and month +-?\d/);
    expect(lines.filter((line) => line.length > 80)).to.deep.equal([]);
  });
});
