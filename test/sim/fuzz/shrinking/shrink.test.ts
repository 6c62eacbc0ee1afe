import { expect } from 'chai';
import { drawFaultSchedule, type Storm } from '../../../../sim/generators/fault-schedule.ts';
import { smallerSchedules } from '../../../../sim/fuzz/shrinking/smaller-schedules.ts';
import { shrinkSchedule, shrinkWhile } from '../../../../sim/fuzz/shrinking/shrink-schedule.ts';
import { tinyScenario } from '../../support/tiny-scenario.ts';
import { itLong } from '../../../support/long.ts';

const SEEDS = Array.from({ length: 100 }, (_, i) => i + 1);
const HARMFUL = SEEDS.map((seed) => drawFaultSchedule(tinyScenario(), seed));

describe('shrinking', () => {
  it('returns an empty schedule if every schedule fails', () => {
    for (const schedule of HARMFUL)
      expect(shrinkWhile(schedule, () => true).storm).to.deep.equal({
        faults: [],
        malice: [],
        orders: [],
        parameters: {},
        durationUs: 1_000_000,
      });
  });

  it('keeps only the fault or adversary that causes the failure', () => {
    const crashes = (schedule: Storm): boolean => schedule.faults.some(({ kind }) => kind === 'crash');
    const isBetrayed = (schedule: Storm): boolean => schedule.malice.length > 0;
    for (const schedule of HARMFUL.filter(crashes)) {
      const { faults, malice: adversaries } = shrinkWhile(schedule, crashes).storm;
      expect([faults.length, adversaries.length]).to.deep.equal([1, 0]);
      const [fault] = faults;
      if (fault.kind !== 'crash') throw new Error('expected a crash fault');
      expect(fault.nodes).to.have.length(1);
      expect(fault.untilUs! - fault.atUs).to.be.at.most(1_000);
      expect(fault.flap).to.equal(undefined);
    }
    for (const schedule of HARMFUL.filter(isBetrayed))
      expect(shrinkWhile(schedule, isBetrayed).storm)
        .to.deep.include({ faults: [], orders: [] })
        .and.have.nested.property('malice.length', 1);
    expect(
      [HARMFUL.filter(crashes).length, HARMFUL.filter(isBetrayed).length].every((count) => count > 3),
    ).to.equal(true);
  });

  itLong('proposes no larger schedule and no fault without a target', () => {
    for (const schedule of HARMFUL) {
      const size = JSON.stringify(schedule).length;
      for (const smaller of smallerSchedules(schedule)) {
        expect(JSON.stringify(smaller).length).to.be.at.most(size + 1);
        for (const fault of smaller.faults) {
          if ('nodes' in fault) expect(fault.nodes).to.have.length.greaterThan(0);
          if ('from' in fault)
            expect([fault.from.length > 0, fault.to.length > 0]).to.deep.equal([true, true]);
        }
      }
    }
  });

  it('returns null for a seed that does not fail', () => {
    expect(shrinkSchedule(tinyScenario(), 1)).to.equal(null);
  });
});
