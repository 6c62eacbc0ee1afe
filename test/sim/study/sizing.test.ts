import { expect } from 'chai';
import { analyse, type AnalysisOptions } from '../../../sim/study/analysis.ts';
import { MINUTE_US } from '../../../core/kernel/time.ts';
import type { Warning, WarningType } from '../../../sim/base/warnings.ts';
import { executeRun } from '../../../sim/study/stored-run.ts';
import type { Variant } from '../../../sim/study/variant.ts';
import { describeWarnings } from '../../../sim/study/warnings.ts';
import { proportion } from '../../../sim/study/metric.ts';
import { reportStudy } from '../../../sim/study/report.ts';
import { compactResultOf, type VariantResults } from '../../../sim/study/results.ts';
import { findHeadline } from '../../../viz/study/headline.ts';
import { findFactors } from '../../../viz/study/labels.ts';
import { group, oneServer, randomTrace, runSeeds } from './study-support.ts';

const COUNT = 'clusters.town.nodes.gpu.count';

interface Tried {
  readonly count: number;
  /** The share within the objective, by seed. */
  readonly shares: readonly number[];
  /** That of the group `chat`, under every seed. */
  readonly chat?: number;
  readonly settings?: Record<string, string>;
  /** The number of requests in each run. */
  readonly requests?: number;
  /** The values of other metrics, under every seed. */
  readonly others?: Record<string, number>;
  /** The warnings, by seed. */
  readonly warnings?: readonly Warning[];
}

const around = (share: number): number[] => [-0.1, -0.05, 0, 0.05, 0.1].map((noise) => share + noise);
const fleet = (count: number, share: number, more: Partial<Tried> = {}): Tried => ({
  count,
  shares: around(share),
  ...more,
});

const perfect = (count: number, more: Partial<Tried> = {}): Tried =>
  fleet(count, 100, { shares: [100, 100, 100, 100, 100], ...more });
const warned = (kind: string, type: WarningType = 'result'): Partial<Tried> => ({
  warnings: [{ type, kind, text: `${kind}: details` }],
});

function sweep(tried: readonly Tried[], options: AnalysisOptions = {}) {
  const variants = tried.map(({ count, settings }, i) => ({
    name: `${i}`,
    settings: settings ?? { [COUNT]: `${count}` },
    scenario: oneServer({}, { count }),
  }));
  const results = tried.map(({ shares, chat, requests = 100_000, others = {}, warnings = [] }) =>
    shares.map((share, seed) =>
      compactResultOf({
        run: 'r',
        seed,
        digest: '',
        verdict: 'pass',
        reason: '',
        warnings: warnings.slice(seed, seed + 1),
        measurements: [
          ...(chat === undefined ? [] : [proportion('chat: demand within objective, %', chat, 100)]),
          proportion('demand within objective, %', (share * requests) / 100, requests),
          ...Object.entries(others).map(([name, value]) => proportion(name, value, 100)),
        ],
      }),
    ),
  );
  return answer(variants, results, options);
}

/** Simulates fleets of two and three servers, for each share of cancelled requests. */
function sweepCancelling(shares: readonly string[], options: AnalysisOptions = {}) {
  const variants = shares.flatMap((cancelled) =>
    [2, 3].map((count) => ({
      name: `${cancelled} ${count}`,
      settings: { 'users.0.cancelled': cancelled, [COUNT]: `${count}` },
      scenario: oneServer(
        {
          warmUp: '20s',
          objective: { latency: '2s' },
          users: [group({ name: 'chat', rate: '30/min', cancelled, cancelWithin: '1s' })],
        },
        { count },
      ),
    })),
  );
  return answer(
    variants,
    variants.map(({ scenario }) => runSeeds(scenario, 1)),
    options,
  );
}

function answer(variants: Variant[], results: VariantResults[], options: AnalysisOptions) {
  const progress = { done: 1, total: 1, precision: null };
  const study = { build: '', variants, results, seeds: { from: 1, to: 5 }, progress };
  const report = reportStudy(study, analyse(variants, results, { intervals: 't', ...options }));
  const {
    text,
    answers = [],
    remarks = [],
  } = findHeadline(report, String, findFactors(variants, variants, new Map()));
  return {
    sizing: report.sizing,
    warnings: describeWarnings(report, String),
    variants: report.variants,
    text: [text, ...answers, ...remarks].join(' ').replaceAll('\u00a0', ''),
  };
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

  it('tells an overloaded fleet from a slow node, although the share is flat in both', () => {
    const explain = (before: Partial<Tried>, last: Partial<Tried>): string =>
      sweep([fleet(1, 1, before), fleet(2, 1, last)]).text;
    const changing = (name: string, from: number, to: number): string =>
      explain({ others: { [name]: from } }, { others: { [name]: to } });
    const full = { others: { 'utilisation, %': 95, 'slot occupancy, %': 90 } };
    const unpowered = { ...warned('memory'), others: { 'GPU hours': 1 } };
    for (const [text, advice] of [
      [changing('answered, %', 41, 63), 'overloaded: it answers 63 % of requests, up from 41 %. Try larger'],
      [explain({}, warned('memory')), 'overloaded: requests wait for KV cache memory'],
      [explain(full, full), 'overloaded: its slots are full'],
      [changing('half answered within, s', 30, 20), 'only if an idle one meets the objective'],
      [explain(unpowered, unpowered), 'never powered on'],
      [explain({}, warned('prompts-refused')), 'Prompts were refused as too long'],
      [explain({}, warned('stream-limit')), 'Streams failed at the time limit'],
      [explain({}, warned('answers-cut')), 'Answers were also cut short'],
    ])
      expect(text).to.contain(advice).and.not.contain('idle node');
    expect(changing('half answered within, s', 30, 29.9)).to.contain('idle node');
  });

  it('says how many requests it takes to show the goal', () => {
    const sample = (requests: number, goal = 99) =>
      sweep([perfect(1, { requests }), perfect(2, { requests })], { goal });
    const { text, sizing } = sample(8);
    expect(text)
      .to.match(/^Provisional, because too few requests were measured: the smallest fleet/)
      .and.contain('only 40 of the 381 requests needed to show the goal. Measure 10 times as many requests');
    expect(sizing!.answers[0]).to.deep.include({
      smallest: 1,
      smallestClear: null,
      doubts: ['few-requests'],
    });
    expect(sample(80).sizing!.answers[0]).to.deep.include({ smallestClear: 1, doubts: [] });
    expect(sample(80, 99.9).text).to.contain('Measure 10 times');
    expect(sample(80, 100).text)
      .to.match(/^Provisional, because the goal leaves no margin: .* choose a lower goal/)
      .and.not.contain('too few');
    const withMisses = sweep([fleet(1, 20), fleet(2, 99.3, { requests: 100 })]);
    expect(withMisses.sizing!.answers[0].doubts).to.deep.equal(['few-requests']);
  });

  it('gives no smallest fleet if one seed of that fleet or of a smaller one is invalid', () => {
    for (const share of [20, 99.8]) {
      const { text, sizing } = sweep([fleet(1, share, warned('answers-cut', 'invalid')), perfect(2)]);
      expect(text)
        .to.match(/^The study cannot tell the smallest fleet/)
        .and.contain('a fleet of 1 are invalid, because answers were cut short. A fleet of 2 meets the goal');
      expect(sizing!.answers[0]).to.deep.include({ smallest: null, smallestClear: null, isWithheld: true });
    }
    expect(sweep([fleet(1, 20), fleet(2, 30, warned('too-short', 'invalid'))]).text).not.to.contain(
      'No fleet',
    );
  });

  it('keeps the answer and the valid comparisons if only a larger fleet is invalid', () => {
    const { text, variants } = sweep([
      fleet(1, 20),
      perfect(2),
      fleet(3, 50, warned('too-short', 'invalid')),
    ]);
    expect(text)
      .to.match(/^The smallest fleet .* is 2 × gpu/)
      .and.not.contain('misses the goal');
    const share = 'demand within objective, %';
    expect(variants.map(({ isInvalid }) => isInvalid)).to.deep.equal([undefined, undefined, true]);
    expect(variants[1].differences![share]).to.include({ isSignificant: true });
    expect(variants[2].differences![share]).to.equal(null);
    expect(variants[2].measures[share]).to.include({ count: 5 });
  });

  it('gives times that cover all runs that were too short', () => {
    const short = (answer: number, warmUp: number | null, until: number, duration: number): Warning => ({
      type: 'invalid',
      kind: 'too-short',
      text: `about ${answer}: details`,
      advice: {
        answerUs: answer * MINUTE_US,
        ...(warmUp !== null && { warmUpUs: warmUp * MINUTE_US }),
        untilUs: until * MINUTE_US,
        durationUs: duration * MINUTE_US,
        isEndEarly: warmUp === null,
        senders: 'users',
      },
    });
    const { text, warnings } = sweep([
      fleet(1, 20, { warnings: [short(1, null, 3, 27), short(3, 13, 31, 43)] }),
      perfect(2, { warnings: [short(2, 9, 21, 33)] }),
    ]);
    expect(text).to.contain('Sweep again with "warmUp: 13min", "until: 31min" and "duration: 55min".');
    expect(warnings.map(({ type }) => type)).to.deep.equal(['invalid']);
    expect(warnings[0].text)
      .to.match(/^0 \(2 of 5 runs\), 1 \(1 of 5 runs\): .* about 3min: the load .*; requests are still open/)
      .and.contain('Set "warmUp: 13min" and "duration: 55min", and give the users "until: 31min"');
  });

  it('says that a fleet may suffice only if it is near the goal, and names the nearest', () => {
    const single = [4, 8].map((count) => ({ count, shares: [0] }));
    for (const goal of [90, 99]) expect(sweep(single, { goal }).text).not.to.contain('may suffice');
    const noisy = [
      { count: 1, shares: [0, 43, 71] },
      { count: 2, shares: [50, 100, 100] },
      { count: 3, shares: [70, 100, 100] },
    ];
    const { text, sizing } = sweep([...noisy, perfect(4)]);
    expect(text).to.contain('A fleet of 3 may suffice: it reaches 90 %');
    expect(sizing!.answers[0].fleets.map(({ isClear }) => isClear)).to.deep.equal([true, false, false, true]);
  });

  it('does not say that a fleet may suffice if its runs flatter it', () => {
    const building = fleet(1, 98.998, warned('overloaded'));
    expect(sweep([building, perfect(2)]).text).not.to.contain('may suffice');
    expect(sweep([building, perfect(2)], { goal: 90 }).text).to.match(
      /^Provisional, because the load was still/,
    );
  });

  it('names a group that no fleet serves, instead of asking for more seeds', () => {
    expect(sweep([1, 2].map((count) => fleet(count, 98.998, { chat: 0 }))).text)
      .to.contain('The requests of chat alone reach only 0 %, at every size.')
      .and.not.match(/may suffice|add seeds/);
  });

  it('says first that only part of a trace was replayed', () => {
    for (const [seconds, fields, doubts] of [
      [200, {}, ['partial-trace']],
      [50, { start: '20s' }, ['partial-trace']],
      [50, {}, []],
    ] as const) {
      const { warnings = [] } = executeRun(oneServer({ traces: [randomTrace(1, seconds, fields)] }), 1);
      const { text, sizing } = sweep([perfect(1, { warnings }), perfect(2, { warnings })]);
      expect(sizing!.answers[0].doubts).to.deep.equal(doubts);
      if (doubts.length > 0)
        expect(text).to.match(
          /^Provisional, because only part of the trace was replayed: .* Replay the whole/,
        );
    }
  });

  it('leaves out the requests that users cancelled before they were late', () => {
    for (const metrics of [[], ['chat:']]) {
      const { text, sizing } = sweepCancelling(['0%', '50%'], { metrics });
      expect(sizing!.answers.map(({ smallest }) => smallest)).to.deep.equal([2, 2]);
      expect(text)
        .to.contain('net demand within objective”, which leaves out')
        .and.not.contain('alone reach');
    }
  });

  it('words the agreement of two seeds', () => {
    const tried = [1, 2].map((count) => ({ count, shares: [100, 100] }));
    expect(sweep(tried).text).to.contain('100 % in both seeds');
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
    expect(sweep([perfect(1), perfect(2)]).text).not.to.contain('No smaller fleet');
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
