import { expect } from 'chai';
import { DRAWN_KINDS } from '../../sim/generators/independent.ts';
import { INVARIANTS } from '../../sim/invariants/all.ts';
import { MALICIOUS_ROLES } from '../../sim/scenario/adversaries/resolved-adversaries.ts';
import { ScenarioFuzzReport, FUZZED_SCENARIOS, fuzzScenario } from './scenarios.ts';
import { describeLong } from '../support/long.ts';

/** Events per scenario: enough for about twenty fault schedules, so that every fault kind occurs somewhere. */
const EVENTS_OF_A_SCENARIO = 2_000_000;

describeLong('shipped scenarios under random faults (long)', function () {
  this.timeout(900_000);
  const report = new ScenarioFuzzReport();

  for (const scenario of FUZZED_SCENARIOS) {
    it(`${scenario} violates no invariant in ${EVENTS_OF_A_SCENARIO} events`, () => {
      fuzzScenario(scenario, EVENTS_OF_A_SCENARIO, report);
      expect(report.events.get(scenario)).to.be.at.least(EVENTS_OF_A_SCENARIO);
    });
  }

  it('cover every fault kind and at least half of the adversary roles', () => {
    for (const kind of DRAWN_KINDS) expect(report.faults.get(kind) ?? 0, kind).to.be.greaterThan(0);
    const harmful = MALICIOUS_ROLES.filter((role) => (report.roles.get(role) ?? 0) > 0);
    expect(harmful.length, harmful.join(', ')).to.be.at.least(MALICIOUS_ROLES.length / 2);
  });

  it('evaluate every invariant', () => {
    expect(INVARIANTS.filter((name) => (report.checked.get(name) ?? 0) === 0)).to.deep.equal([]);
  });
});
