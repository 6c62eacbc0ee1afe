import { expect } from 'chai';
import fc from 'fast-check';
import { expectedJobUs, recordJob, typicalJobUs } from '../../../core/inference/service-times.ts';
import { FEDERATION, Rig } from '../../support/rig.ts';
import { testSeed } from '../../support/seeds.ts';

type Times = Parameters<typeof recordJob>[0];

describe('the estimate of service times', () => {
  const want = new Rig(FEDERATION).want({ maxTokens: 0 });

  it('learns that a larger batch is slower', () => {
    const times: Times = [];
    for (let i = 0; i < 100; i++)
      recordJob(times, want, { generatedTokens: 50, tookUs: 1e6 + (i % 8) * 1e5, otherJobs: i % 8 });
    expect(typicalJobUs(times, 0)).to.be.closeTo(1e6, 5e4);
    expect(typicalJobUs(times, 7)).to.be.closeTo(1.7e6, 5e4);
  });

  it('is a valid duration that never falls with the batch size, and ignores an excessive maxTokens', () => {
    const sample = fc.record({
      generatedTokens: fc.nat(100_000),
      tookUs: fc.integer({ min: 1, max: 2e9 }),
      otherJobs: fc.nat(255),
    });
    const property = fc.property(
      fc.array(sample, { minLength: 1, maxLength: 100, size: 'max' }),
      (samples) => {
        const times: Times = [];
        for (const one of samples) recordJob(times, want, one);
        expect(typicalJobUs(times, 0)).to.be.within(0, typicalJobUs(times, 255));
        expect(typicalJobUs(times, 255)).to.satisfy(Number.isSafeInteger);
        expect(expectedJobUs(times, { ...want, maxTokens: 1e6 }, 3)).to.equal(expectedJobUs(times, want, 3));
      },
    );
    fc.assert(property, { seed: testSeed(1) });
  });
});
