import { fileURLToPath } from 'node:url';
import { expect } from 'chai';
import { OK } from '../../../core/schema/outcomes.ts';
import { drawFaultSchedule, underSchedule } from '../../../sim/generators/fault-schedule.ts';
import { loadScenario, simulate } from '../../../sim/index.ts';

describe('fuzzing with long deadlines', () => {
  it('answers requests after more than a minute, and violates no invariant', function () {
    this.timeout(180_000);
    const loaded = loadScenario(fileURLToPath(new URL('../../../scenarios/streaming.yaml', import.meta.url)));
    const scenario = { ...loaded, durationUs: 420e6 };
    let slowAnswers = 0;
    // Every tenth seed has a long run.
    for (let seed = 10; seed <= 300 && slowAnswers < 3; seed += 10) {
      const schedule = drawFaultSchedule(scenario, seed);
      if ((schedule.askHabits?.deadlineUs ?? 0) <= 60e6) continue;
      const simulation = simulate(underSchedule({ ...scenario, seed }, schedule));
      expect(simulation.verdict(), `seed ${seed}`).to.deep.equal({ verdict: 'pass', reasons: [] });
      slowAnswers += simulation.world.users.requests.filter(
        ({ code, askedUs, endedUs }) => code === OK && endedUs - askedUs > 60e6,
      ).length;
    }
    expect(slowAnswers).to.be.at.least(3);
  });
});
