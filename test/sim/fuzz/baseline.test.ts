import { expect } from 'chai';
import { MetricsRecorder } from '../../../sim/fuzz/baseline.ts';

/** A campaign whose runs took 100 to 119 ms, times a factor. */
function campaignOf(runs: number, factor: number): MetricsRecorder {
  const recorder = new MetricsRecorder();
  for (let seed = 1; seed <= runs; seed++)
    recorder.add(seed, { ms: Math.round((100 + (seed % 20)) * factor) });
  return recorder;
}

describe('comparing a campaign with its baseline', () => {
  const usual = campaignOf(100, 1).keep('print');
  const found = (runs: number, factor: number): unknown[] =>
    campaignOf(runs, factor)
      .compare(usual)
      .map(({ name, isMore }) => [name, isMore]);

  it('tolerates a 10% increase, but reports a doubled or halved metric', () => {
    expect([1.1, 2, 0.5].map((factor) => found(60, factor))).to.deep.equal([
      [],
      [['ms', true]],
      [['ms', false]],
    ]);
  });

  it('needs at least 50 runs', () => {
    expect([found(49, 2), found(50, 2)]).to.deep.equal([[], [['ms', true]]]);
  });
});
