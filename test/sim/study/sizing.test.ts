import { expect } from 'chai';
import { analyse, type AnalysisOptions } from '../../../sim/study/analysis.ts';
import { proportion } from '../../../sim/study/metric.ts';
import { reportStudy } from '../../../sim/study/report.ts';
import { compactResultOf } from '../../../sim/study/results.ts';
import { findHeadline } from '../../../viz/study/headline.ts';
import { findFactors } from '../../../viz/study/labels.ts';
import { oneServer } from './study-support.ts';

const COUNT = 'clusters.town.nodes.gpu.count';

interface Tried {
  readonly count: number;
  /** The share within the objective, by seed. */
  readonly shares: readonly number[];
  /** That of the group `chat`, under every seed. */
  readonly chat?: number;
  readonly settings?: Record<string, string>;
}

const around = (share: number): number[] => [-0.1, -0.05, 0, 0.05, 0.1].map((noise) => share + noise);
const fleet = (count: number, share: number, more: Partial<Tried> = {}): Tried => ({
  count,
  shares: around(share),
  ...more,
});

function sweep(tried: readonly Tried[], options: AnalysisOptions = {}) {
  const variants = tried.map(({ count, settings }, i) => ({
    name: `${i}`,
    settings: settings ?? { [COUNT]: `${count}` },
    scenario: oneServer({}, { count }),
  }));
  const results = tried.map(({ shares, chat }) =>
    shares.map((share, seed) =>
      compactResultOf({
        run: 'r',
        seed,
        digest: '',
        verdict: 'pass',
        reason: '',
        measurements: [
          ...(chat === undefined ? [] : [proportion('chat: demand within objective, %', chat, 100)]),
          proportion('demand within objective, %', share, 100),
        ],
      }),
    ),
  );
  const progress = { done: 1, total: 1, precision: null };
  const study = { build: '', variants, results, seeds: { from: 1, to: 5 }, progress };
  const report = reportStudy(study, analyse(variants, results, { intervals: 't', ...options }));
  const {
    text,
    answers = [],
    remarks = [],
  } = findHeadline(report, String, findFactors(variants, variants, new Map()));
  return { sizing: report.sizing, text: [text, ...answers, ...remarks].join(' ').replaceAll('\u00a0', '') };
}

describe('a sweep over the size of a fleet', () => {
  it('opens with the smallest fleet that reaches the goal, whatever the order of the values', () => {
    const tried = [fleet(3, 99.8), fleet(1, 20), fleet(2, 96)];
    expect(sweep(tried).text)
      .to.match(
        /^The smallest fleet that meets the objective for 99 % of requests is 3 × gpu\. It reaches 99.8 % \(95 % interval 99.7 to 99.9\)\. The goal/,
      )
      .and.not.contain('add seeds');
    expect(sweep(tried, { goal: 95 }).sizing!.answers[0]).to.include({ smallest: 2, smallestClear: 2 });
  });

  it('says that no fleet passed, and whether the share still rises', () => {
    expect(sweep([fleet(1, 20), fleet(2, 60)]).text)
      .to.match(/^No fleet that was tried meets .* The best, 2 × gpu, reaches 60 %/)
      .and.not.contain('idle node');
    expect(sweep([fleet(1, 60), fleet(2, 60)]).text).to.contain('check that an idle node');
  });

  it('doubts the fleets whose intervals span the goal', () => {
    const { text, sizing } = sweep([fleet(1, 98.998), fleet(2, 99.05), fleet(3, 99.8)]);
    expect(sizing!.answers[0]).to.include({ smallest: 2, smallestClear: 3 });
    expect(text)
      .to.contain('so it may still miss the goal. A fleet of 3 clearly meets it.')
      .and.contain('A fleet of 1 may suffice: it reaches 98.998 %')
      .and.contain('add seeds');
  });

  it('takes neither one seed nor a distribution-free interval of five as proof', () => {
    const single = sweep([1, 2].map((count) => ({ count, shares: [50 * count] })));
    expect(single.text).to.contain('100 % with a single seed, so it may still miss');
    const bounded = sweep([fleet(1, 20), fleet(2, 99.8)], { intervals: 'auto' });
    expect(bounded.sizing!.answers[0]).to.include({ smallest: 2, smallestClear: null });
    expect(bounded.text).to.contain('--intervals t');
  });

  it('names the smaller fleets that were not tried', () => {
    expect(sweep([fleet(4, 99.8), fleet(5, 99.8)]).text).to.contain(
      'No smaller fleet was tried, so fewer may suffice.',
    );
    expect(sweep([fleet(4, 20), fleet(8, 99.8)]).text).to.contain('Fleets of 5 to 7 were not tried.');
    expect(sweep([{ count: 1, shares: [] }, fleet(2, 99.8)]).text).to.contain('no result for a fleet of 1');
  });

  it('names a larger fleet that misses the goal', () => {
    expect(sweep([fleet(1, 20), fleet(2, 99.8), fleet(3, 90)]).text).to.match(
      /is 2 × gpu\..* The larger fleet of 3 misses the goal: it reaches 90 %/,
    );
  });

  it('names a group that misses the goal, and sizes for a selected group', () => {
    const tried = [fleet(1, 99.5, { chat: 80 }), fleet(2, 99.8, { chat: 100 })];
    expect(sweep(tried).text).to.match(/is 1 × gpu\..* The requests of chat alone reach only 80 %/);
    expect(sweep(tried, { metrics: ['chat:'] }).text).to.contain('of the requests of chat is 2 × gpu');
  });

  it('answers for each value of another setting, even a whole number that comes first', () => {
    const tried = [10, 20, 30].flatMap((people) =>
      [1, 2].map((count) =>
        fleet(count, 10 * count >= people ? 99.8 : 10 * count, {
          settings: { 'users.0.people': `${people}`, [COUNT]: `${count}` },
        }),
      ),
    );
    const { text, sizing } = sweep(tried);
    expect(
      sizing!.answers.map(({ settings, smallest }) => [settings['users.0.people'], smallest]),
    ).to.deep.equal([
      ['10', 1],
      ['20', 2],
      ['30', null],
    ]);
    expect(text).to.match(/is 1 to 2 × gpu, but in 1 of 3 cases .* people=20: 2 × gpu\..* people=30: none\./);
  });

  it('has no answer if the varied number adds no compute nodes', () => {
    const tried = ['1', '2'].map((retries) =>
      fleet(1, 99.8, { settings: { 'parameters.retries': retries } }),
    );
    expect(sweep(tried).sizing).to.equal(undefined);
  });
});
