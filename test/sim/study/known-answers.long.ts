/** Repeats small studies of simulated runs, and counts how often their 95 % intervals contain the true difference. */
import { expect } from 'chai';
import { compare, group, oneServer, randomTrace, runSeeds, town } from './study-support.ts';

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

describe('studies with a known answer', function () {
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

  it('cover a small effect on the traffic from which a resampled trace came', () => {
    const variantsOf = (trace: number, fields: object = {}) =>
      ['100%', '102%'].map((speed) =>
        oneServer({ duration: '170s', traces: [randomTrace(trace, 120, fields)] }, { speed }),
      );
    const fresh = Array.from({ length: 300 }, (_, i) =>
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
    const reports = STUDIES.map((i) => {
      const scenarios = variantsOf(i, { resample: '10s' });
      return compare(
        scenarios,
        ['p50'],
        scenarios.map((one) => runSeeds(one, 6, 6 * i)),
      );
    });
    expect(listMisses('resampled', reports, MEDIAN, truth)).to.have.length.at.most(10);
    const fixed = STUDIES.slice(0, 20).map((i) => compare(variantsOf(i), ['p50']));
    for (const { warnings } of listMisses('fixed', fixed, MEDIAN, truth))
      expect(warnings!.join()).to.contain('this one trace');
  });

  it('name a rare insolvency when they miss its effect, and cover it with the seeds that they suggest', () => {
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
