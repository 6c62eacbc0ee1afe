import { expect } from 'chai';
import { printAggregate } from '../../../cli/aggregate/report.ts';
import { simulateAggregate } from '../../../sim/aggregate/simulation.ts';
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

describe('the report of an aggregate run', () => {
  const lines: string[] = [];
  before(() => {
    const scenario = load(
      NEEDY,
      'governance.proposals=[{ at: 1d, every: 1mo, prices: 200% }, { at: 2d, prices: 101%, when: { churnAbove: 99% } }]',
    );
    const { log } = console;
    console.log = (line = '') => lines.push(line);
    try {
      printAggregate(simulateAggregate(scenario), scenario, 'runs/x', 0);
    } finally {
      console.log = log;
    }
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
