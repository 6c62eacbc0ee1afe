import { expect } from 'chai';
import { TraceReplay } from '../../../sim/base/resampled-trace.ts';
import { compare, group, oneServer, randomTrace, runSeeds, town } from './study-support.ts';

const MEDIAN = 'half answered within, s';

describe('a resampled trace', () => {
  /** One row a second for 100 s, and then four. The prompt length numbers the rows. */
  const text = Array.from({ length: 501 }, (_, i) => `${i < 100 ? i : 75 + i / 4},${i},1\n`).join('');
  const load = (resample: string) =>
    oneServer({
      duration: '5min',
      traces: [{ text: `time,context_tokens,generated_tokens\n${text}`, model: 'chat', resample }],
    });

  it('keeps neighbours and the pattern over time, and replays each row once on average', () => {
    const [workload] = load('10s').workloads;
    const uses = new Array(501).fill(0);
    for (let seed = 1; seed <= 400; seed++) {
      const rows = [...new TraceReplay(workload, seed)];
      for (const row of rows) uses[row.contextTokens]++;
      expect(rows.slice(1).every((row, i) => row.atUs >= rows[i].atUs)).to.equal(true);
      expect(rows.filter(({ atUs }) => atUs < 110e6).length).to.be.closeTo(100, 5);
      expect(
        rows.slice(1).filter((row, i) => row.contextTokens !== rows[i].contextTokens + 1).length,
      ).to.be.within(10, 30);
    }
    for (const count of uses) expect(count).to.be.closeTo(400, 80);
  });

  it('needs ten blocks', () => {
    expect(() => load('1min')).to.throw('at most 21s');
  });

  it('is paired across variants, and allows the significance that a fixed trace withholds', () => {
    const [fixed, resampled] = [{}, { resample: '5s' }].map((fields) =>
      compare(
        ['100%', '400%'].map((speed) =>
          oneServer({ traces: [randomTrace(1, 60, fields)] }, { speed, slots: 8 }),
        ),
        ['p50'],
      ),
    );
    expect(fixed.headline).to.match(/^On this one trace/);
    expect(fixed.variants[1].differences![MEDIAN]!.isSignificant).to.equal(false);
    expect(resampled.warnings![0]).to.contain('the resampled trace is short');
    const { measures, differences } = resampled.variants[1];
    expect(measures['requests']!.isAlike).to.equal(false);
    expect(differences!['requests']).to.include({ least: 0, most: 0 });
    const { isSignificant, interval, least, most } = differences![MEDIAN]!;
    expect(isSignificant).to.equal(true);
    expect(interval![1] - interval![0]).to.be.above(2 * (most - least));
  });
});

describe("a study's headline", () => {
  it('gives a latency with the share that it covers', () => {
    const scenarios = [8, 0].map((queue) =>
      oneServer({ users: [group({ rate: '4/s', until: '25s' })] }, { queue }),
    );
    expect(compare(scenarios, ['p50']).headline).to.match(
      /falls .*, but it does not cover everyone: “answered” is \d+.* % and \d+/,
    );
  });

  it('says if the effect reverses in another variant', () => {
    const users = [group({ rate: '15/min' })];
    const scenarios = ['100%', '50%', '200%'].map((speed) => oneServer({ users }, { speed }));
    expect(compare(scenarios, ['p50']).headline).to.match(/rises .* with B .* reverses with C \(−0\.5/);
  });

  it('counts the users who cancelled', () => {
    const users = [group({ rate: '20/min', cancelled: '100%', cancelWithin: '3s' })];
    const { variants, headline } = compare(
      ['400%', '50%'].map((speed) => oneServer({ users, objective: { latency: '9s' } }, { speed })),
      ['objective'],
    );
    expect(variants[1].differences!['within objective, %']!.mean).to.equal(0);
    expect(headline).to.match(/^“demand within objective” falls/);
  });
});

describe('a rare insolvency', () => {
  const study = (costs: number) => {
    const scenarios = [town(50), town(costs)];
    return compare(
      scenarios,
      ['subscribed'],
      scenarios.map((one) => runSeeds(one, 20)),
    );
  };

  it('gives a warning that names the event and a number of seeds', () => {
    expect(study(147).warnings![0]).to.match(
      /drives “subscribed at the end, %”: only \d of 20 runs of B had insolvencies.* about \d+0 seeds/,
    );
  });

  it('is not ruled out if no seed saw it', () => {
    const { warnings, caveats } = study(60);
    expect(warnings).to.deep.equal([]);
    expect(caveats![0]).to.contain('no insolvencies, but 20 seeds cannot rule them out in up to 14 %');
  });
});
