import { expect } from 'chai';
import { MINUTE_US } from '../../core/kernel/time.ts';
import { upgradeRunWarnings, upgradeStudyWarnings } from '../../migrations/results/warnings.ts';
import type { Summary } from '../../sim/record/summary.ts';
import type { StudyFile } from '../../sim/study/study-folder.ts';
import { describeWarnings } from '../../sim/study/warnings.ts';

const TOO_SHORT =
  'the run is too short for answers that take up to about 3min: the load has too little time to build up, so the service may look too good. Set "warmUp: 13min" and "duration: 43min", and give the last traces "until: 31min" and rows for that time';

describe('the warnings that earlier releases stored as text', () => {
  it('get a type and a kind in a run', () => {
    const warnings = [
      TOO_SHORT,
      'memory was a limit in site: …',
      'a.csv: 3 of 9 rows are not replayed (…)',
      'routing policy "mine": it read maxTokens, which is 0 because …',
      'else',
    ];
    const { typedWarnings = [] } = upgradeRunWarnings({ warnings }) as Summary;
    expect(typedWarnings.map(({ type, kind }) => `${type} ${kind}`)).to.deep.equal([
      'invalid too-short',
      'result memory',
      'result partial-trace',
      'note routing-input',
      'note other',
    ]);
    expect(typedWarnings[0].advice).to.include({ warmUpUs: 13 * MINUTE_US, durationUs: 43 * MINUTE_US });
  });

  it('keep their advice in a study', () => {
    const stored = { variants: [{ runs: [{}], warnings: [{ text: TOO_SHORT, seed: 1, runs: 1 }] }] };
    expect(describeWarnings(upgradeStudyWarnings(stored as unknown as StudyFile), String)).to.deep.equal([
      { type: 'invalid', text: `every run: ${TOO_SHORT}` },
    ]);
  });
});
