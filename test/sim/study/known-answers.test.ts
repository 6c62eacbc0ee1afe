/** Repeats small studies of simulated runs, and counts how often their 95 % intervals contain the true difference. */
import { expect } from 'chai';
import { compare, group, oneServer, randomTrace, runSeeds, town } from './study-support.ts';
import { describeLong } from '../../support/long.ts';

const MEDIAN = 'half answered within, s';
const STUDIES = Array.from({ length: 100 }, (_, i) => i);
type Report = ReturnType<typeof compare>;

const differenceOf = (report: Report, metric: string) => report.variants[1].differences![metric]!;

function listMisses(title: string, reports: Report[], metric: string, truth: number) {
  const misses = reports.filter((report) => {
    const { mean, interval } = differenceOf(report, metric);
    const [low, high] = interval ?? [mean, mean];
    return truth < low || truth > high;
  });
  const significant = reports.filter((report) => differenceOf(report, metric).isSignificant).length;
  console.log(
    `      ${title}: ${reports.length - misses.length} of ${reports.length} cover ${truth.toPrecision(3)}; ${significant} significant`,
  );
  return misses;
}

describeLong('studies with a known answer', function () {
  this.timeout(1_800_000);

  it('cover no effect, without a warning', () => {
    // An idle group in front gives the same users another random stream.
    const users = [group({ rate: '30/min', demand: 'azure-conversation-2023' }), group({ rate: '0/s' })];
    const scenarios = [oneServer({ users }), oneServer({ users: users.toReversed() })];
    const reports = STUDIES.map((i) =>
      compare(
        scenarios,
        ['p50'],
        scenarios.map((one) => runSeeds(one, 6, 6 * i)),
      ),
    );
    expect(listMisses('no effect', reports, MEDIAN, 0)).to.have.length.at.most(10);
    expect(reports.flatMap(({ warnings, caveats }) => [...warnings!, ...caveats!])).to.deep.equal([]);
  });

  /** Each study has its own trace of the same traffic. The true effect of a 2 % faster server comes from 200 other traces. */
  function studyTraces(seconds: number) {
    const variantsOf = (trace: number, fields: object = {}) =>
      ['100%', '102%'].map((speed) =>
        oneServer({ duration: `${seconds + 50}s`, traces: [randomTrace(trace, seconds, fields)] }, { speed }),
      );
    const fresh = Array.from({ length: 200 }, (_, i) =>
      variantsOf(1_000 + i).flatMap((one) => runSeeds(one, 1, i)),
    );
    const truth = differenceOf(
      compare(
        variantsOf(0),
        [],
        [0, 1].map((side) => fresh.map((pair) => pair[side])),
      ),
      MEDIAN,
    ).mean;
    return (count: number, fields: object) => {
      const reports = STUDIES.slice(0, count).map((i) => {
        const scenarios = variantsOf(i, fields);
        return compare(
          scenarios,
          ['p50'],
          scenarios.map((one) => runSeeds(one, 6, 6 * i)),
        );
      });
      const misses = listMisses(`${seconds} s, ${JSON.stringify(fields)}`, reports, MEDIAN, truth).length;
      return { misses, warnings: reports.map(({ warnings }) => warnings!.join()) };
    };
  }

  it('cover a small effect on the traffic from which a resampled trace came', () => {
    const { misses, warnings } = studyTraces(600)(50, { resample: '20s' });
    expect(misses).to.be.at.most(5);
    expect(warnings.join('')).to.equal('');
  });

  it('warn if that trace is short or fixed', () => {
    const study = studyTraces(120);
    for (const text of study(100, { resample: '10s' }).warnings) expect(text).to.contain('trace is short');
    for (const text of study(20, {}).warnings) expect(text).to.contain('this one trace');
  });

  it('name a rare insolvency when they miss its effect, also with many seeds', () => {
    const metric = 'demand met, %';
    const scenarios = [town(50), town(147)];
    const all = scenarios.map((one) => runSeeds(one, 4_000));
    const whole = compare(scenarios, [metric], all);
    expect(differenceOf(whole, 'clusters insolvent').mean).to.be.within(0.02, 0.1);
    const { mean } = differenceOf(whole, metric);
    const studiesOf = (count: number, seeds: number) =>
      STUDIES.slice(0, count).map((i) =>
        compare(
          scenarios,
          [metric],
          all.map((runs) => runs.slice(i * seeds, (i + 1) * seeds)),
        ),
      );
    const title = `insolvency in ${100 * differenceOf(whole, 'clusters insolvent').mean} % of runs`;
    for (const { variants, warnings, caveats } of listMisses(title, studiesOf(100, 10), metric, mean))
      expect((variants[1].measures['clusters insolvent']!.mean > 0 ? warnings : caveats)!.join()).to.contain(
        'insolvencies',
      );
    const misses = listMisses('200 seeds', studiesOf(20, 200), metric, mean);
    expect(
      misses.filter(({ warnings }) => !warnings!.join().includes('insolvencies')),
    ).to.have.length.at.most(2);
  });
});
