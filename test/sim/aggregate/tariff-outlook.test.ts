import { expect } from 'chai';
import { simulateAggregate, type AggregateResult } from '../../../sim/aggregate/simulation.ts';
import { simulateOutlook } from '../../../sim/aggregate/tariff-outlook.ts';
import { csvOfMembers, loadCoop, sampleMembers, TABLE } from './member-support.ts';

function startOfRise({ months }: AggregateResult): number {
  return months.find(({ tariff }) => tariff === 'rise')!.month;
}

describe('the outlook for a proposal with "prices"', () => {
  for (const [outcome, appeal] of Object.entries({ passes: 10, fails: -10 }))
    it(`waits for the notice period if the proposal ${outcome}`, () => {
      const scenario = loadCoop(
        csvOfMembers(sampleMembers(10)),
        `${TABLE}\ngovernance: { proposals: [{ name: rise, at: 1mo, prices: 110%, appeal: ${appeal} }] }`,
        'parameters.tariffNotice=90d',
      );
      const result = simulateAggregate(scenario);
      const [imposed] = simulateOutlook(scenario, result.tariffChoices!).imposed.get('rise')!;
      expect(startOfRise(imposed)).to.equal(5);
      if (appeal > 0) expect(startOfRise(result)).to.equal(5);
    });
});
