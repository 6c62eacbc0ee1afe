import { expect } from 'chai';
import { JobTimes } from '../../../sim/invariants/requests/job-times.ts';

describe('the true durations of jobs', () => {
  it('do not get shorter through jobs that fail at once', () => {
    const job = { body: { model: 'chat', contextTokens: 10 } } as never;
    const times = new JobTimes();
    times.onStarted(1, job, 0);
    times.onEnded(1, { answer: {}, failure: 0, generatedTokens: 100 } as never, 4_000_000);
    const delayUs = times.longestDelayUs(job, [job], 1);
    times.onStarted(2, job, 5_000_000);
    times.onEnded(2, { answer: null, failure: 1, generatedTokens: 0 } as never, 5_000_001);
    expect(times.longestDelayUs(job, [job], 1))
      .to.equal(delayUs)
      .and.be.within(8_000_000, 30_000_000);
  });
});
