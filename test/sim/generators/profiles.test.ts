import { expect } from 'chai';
import { profileOf } from '../../../sim/generators/profiles.ts';
import { drawFaultSchedule } from '../../../sim/generators/fault-schedule.ts';
import { loadScenario } from '../../../sim/run/load.ts';
import type { ResolvedScenario } from '../../../sim/scenario/resolved.ts';

function seedsOf(name: string, changes: Partial<ResolvedScenario> = {}) {
  const scenario = { ...loadScenario(`scenarios/${name}.yaml`), ...changes };
  return Array.from({ length: 60 }, (_, seed) => ({
    ...profileOf(scenario, seed),
    ...drawFaultSchedule(scenario, seed),
  }));
}

describe('seed profiles', function () {
  this.timeout(60_000);

  it('give a quarter of the seeds with pods at most two faults and no adversary', () => {
    const quiet = seedsOf('small-world').filter(({ isQuiet }) => isQuiet);
    expect(quiet).to.have.length(15);
    expect(Math.max(...quiet.map(({ faults }) => faults.length))).to.equal(2);
    expect(quiet.flatMap(({ malice: adversaries }) => adversaries)).to.deep.equal([]);
  });

  it('concentrate on the scenario’s own feature, and add no other to those seeds', () => {
    for (const [name, own] of [
      ['billed-once', 'billing'],
      ['captured-key', 'governance'],
    ]) {
      const focused = seedsOf(name).filter(({ feature }) => feature === own);
      expect(focused.length).to.be.within(16, 24);
      for (const { economies, deciding } of focused)
        expect([economies !== undefined, deciding !== undefined]).to.deep.equal([
          own === 'billing',
          own === 'governance',
        ]);
    }
  });

  it('shorten a long scenario except in a tenth of the seeds, and never lengthen a short one', () => {
    const lengthsOf = (durationUs: number) =>
      seedsOf('pilot-three-clusters', { start: 'cold', durationUs }).map((one) => one.durationUs!);
    const lengths = lengthsOf(600e6);
    expect(new Set(lengths)).to.deep.equal(new Set([40e6, 90e6, 120e6, 600e6]));
    expect(lengths.filter((us) => us === 600e6)).to.have.length(6);
    expect(new Set(lengthsOf(30e6))).to.deep.equal(new Set([30e6]));
  });

  it('limit the long runs of a large federation to 30,000 node-seconds', () => {
    const scenario = { ...loadScenario('scenarios/quickstart.yaml'), durationUs: 1_200e6 };
    expect(drawFaultSchedule(scenario, 20).durationUs).to.equal(Math.floor(30_000e6 / scenario.nodes.length));
  });

  it('start about half of the seeds settled, unless the scenario sets start', () => {
    const countSettled = (changes: Partial<ResolvedScenario>) =>
      seedsOf('pilot-three-clusters', changes).filter(({ start }) => start === 'settled').length;
    expect(countSettled({})).to.be.within(20, 40);
    expect(countSettled({ start: 'cold' })).to.equal(0);
  });
});
