import { expect } from 'chai';
import { underSchedule } from '../../../sim/generators/fault-schedule.ts';
import { checkProperty } from '../../../sim/fuzz/property/property.ts';
import { load, smallScenarioWith } from '../support/scenario-text.ts';

const expecting = (text: string) => load(smallScenarioWith('okAtLeast: 90%', text));

describe('expectations under random faults', () => {
  const forbidden = (text: string) =>
    underSchedule(expecting(text), { faults: [], malice: [] }).expectations.never;

  it('forbid INTERNAL, written defects and neverUnderFaults, but no other event of never', () => {
    expect(forbidden('never: []')).to.deep.equal(['INTERNAL']);
    expect(
      forbidden('never: [noted-dead, money-billed-twice], neverUnderFaults: [OVERLOADED]'),
    ).to.deep.equal(['INTERNAL', 'money-billed-twice', 'OVERLOADED']);
  });

  it('apply neverUnderFaults to ordinary runs and to checkProperty too', () => {
    const scenario = expecting('neverUnderFaults: [noted-joined]');
    expect(scenario.expectations.never).to.deep.equal(['INTERNAL', 'noted-joined']);
    expect(() => checkProperty(scenario, () => true, { runs: 1, kinds: [] })).to.throw(
      'noted-joined occurred',
    );
  }).timeout(60_000);
});
