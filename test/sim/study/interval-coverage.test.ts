/** Measures how often confidence intervals contain the true mean. docs/internals/validation.md has the printed figures. */
import { expect } from 'chai';
import seedrandom from 'seedrandom';
import { countVotes } from '../../../core/governance/voting/tally.ts';
import { YES, NO, PASSED } from '../../../core/governance/documents/documents.ts';
import { loadScenario } from '../../../sim/run/load.ts';
import { randomRoot } from '../../../sim/extensions/random.ts';
import { Opinions } from '../../../sim/people/governance/opinions.ts';
import { parseChoice } from '../../../sim/scenario/settings.ts';
import { proportion } from '../../../sim/study/metric.ts';
import { checkPrecision, MIN_SEEDS, nextCheck } from '../../../sim/study/precision.ts';
import type { CompactResult } from '../../../sim/study/results.ts';
import {
  adjustByHolm,
  estimate,
  estimateDifference,
  type Estimate,
  type IntervalMethod,
} from '../../../sim/study/statistics.ts';
import { World } from '../../../sim/world/world.ts';
import { describeLong } from '../../support/long.ts';

const PERCENT = [0, 100] as const;
const STUDIES = 1_000;
/** 95 % less three standard errors. */
const ACCEPTED = 92.9;

/** Studies sample their runs from a population, whose mean is the truth. A second number is the paired baseline. */
type Population = readonly (readonly [value: number | null, baseline?: number | null])[];
type Study = (sample: () => Population[number], method: IntervalMethod) => Estimate | null;

const populationOf = (of: (quantile: number, random: () => number) => Population[number]): Population => {
  const random = seedrandom('population');
  return Array.from({ length: 2_000 }, (_, i) => of((i + 0.5) / 2_000, random));
};

const withSeeds =
  (length: number): Study =>
  (sample, method) => {
    const runs = Array.from({ length }, sample);
    const values = runs.map(([value]) => value);
    if (runs[0]!.length === 1)
      return estimate(
        values.filter((value) => value !== null),
        PERCENT,
        method,
      );
    return estimateDifference(
      runs.map(([, baseline]) => baseline ?? null),
      values,
      PERCENT,
      method,
    );
  };

const untilWidth =
  (width: number): Study =>
  (sample, intervals) => {
    const metrics = [proportion('share', 0, 1).metric];
    const runs: CompactResult[] = [];
    const target = { metric: 'share', width, maxSeeds: 1_000, intervals };
    for (let seeds = MIN_SEEDS; ; seeds = nextCheck(seeds, target.maxSeeds)) {
      while (runs.length < seeds)
        runs.push({
          run: '',
          seed: 0,
          digest: '',
          verdict: '',
          reason: '',
          metrics,
          numbers: [sample()[0]!, NaN, NaN],
        });
      if (checkPrecision([{ name: '', settings: {} }], [runs], target).isReached || seeds === target.maxSeeds)
        return estimate(
          runs.map(({ numbers }) => numbers[0]!),
          PERCENT,
          intervals,
        );
    }
  };

/** Returns the percentage of studies whose interval contains the truth. A missing interval counts as the mean alone. */
function coverage(population: Population, study: Study, method: IntervalMethod): number {
  const values = population.flatMap(([value, baseline = 0]) =>
    value === null || baseline === null ? [] : [value - baseline],
  );
  const truth = values.reduce((sum, value) => sum + value, 0) / values.length;
  const random = seedrandom('studies');
  let covered = 0;
  for (let i = 0; i < STUDIES; i++) {
    const { interval, mean } = study(() => population[Math.floor(random() * population.length)]!, method)!;
    const [low, high] = interval ?? [mean, mean];
    if (low - 1e-9 <= truth && truth <= high + 1e-9) covered++;
  }
  return (100 * covered) / STUDIES;
}

/** Prints and returns the lowest coverage of each method among the cases. */
function lowest(populations: readonly Population[], studies: readonly Study[]) {
  const of = (method: IntervalMethod) =>
    Math.min(
      ...populations.flatMap((population) => studies.map((study) => coverage(population, study, method))),
    );
  const result = { t: of('t'), auto: of('auto'), bounded: of('bounded') };
  console.log(`      ${JSON.stringify(result)}`);
  return result;
}

/** Returns `captured` and `blocked` of one cell of the quorum study, from its voter model and tally, without a network. */
function quorumCell(policy: string, turnout: string, bloc: string): Population[] {
  const settings = [
    `governance.tracks.policy=${policy}`,
    `governance.people.0.votes=${turnout}`,
    `governance.people.1.operators=${bloc}`,
  ]
    .map(parseChoice)
    .map(({ path, values }) => ({ path, value: values[0]!.value }));
  const scope = new World(loadScenario('scenarios/quorum-and-turnout.yaml', { settings })).scopes[0]!;
  const operators = Array.from({ length: 16 }, (_, i) => i + 1);
  const runs = Array.from({ length: 300 }, (_, seed) => {
    const opinions = new Opinions(randomRoot(seed, 'users'), scope);
    const votes = scope.governance.proposals.map((proposal) => {
      const papers = operators
        .filter((one) => opinions.takesPart(one, proposal, 0))
        .map((one) => ({ choice: [opinions.isFor(one, proposal) ? YES : NO], votes: 1 }));
      const track = scope.governance.tracks.find(({ name }) => name === proposal.track)!;
      const majority = Math.sign(operators.filter((one) => opinions.wants(one, proposal)).length - 8);
      return { majority, isPassed: countVotes(track, 16, papers).outcome === PASSED };
    });
    return [-1, 1].map((side) => {
      const own = votes.filter(({ majority }) => majority === side);
      return proportion('', own.filter(({ isPassed }) => isPassed === side < 0).length, own.length).value;
    });
  });
  return [0, 1].map((i) => runs.map((run) => [run[i]!]));
}

describeLong('the coverage of 95 % confidence intervals', function () {
  this.timeout(300_000);
  const sizes = [5, 10, 30].map(withSeeds);
  const allOrNothing = [0.005, 0.02, 0.1, 0.5, 0.98].map((chance) =>
    populationOf((at) => [at < chance ? 100 : 0]),
  );
  const collapsing = [0.01, 0.05, 0.2].map((chance) =>
    populationOf((at, random) => [at < chance ? 0 : 99 + random()]),
  );
  const bell = (random: () => number): number => 40 + 10 * (random() + random() + random());
  const ordinary = populationOf((_, random) => [bell(random)]);
  const pairs = [0.02, 0.1].map((chance) => populationOf((at) => [at < chance ? 0 : 100, 100]));
  const noisyPairs = [0.02, 0.1].map((chance) =>
    populationOf((at, random) => [at < chance ? 0 : 99 + random(), 99 + random()]),
  );
  const ordinaryPairs = populationOf((_, random) => [bell(random) + 5, bell(random)]);

  for (const [title, populations, studies, isTooHardForT] of [
    ['all-or-nothing runs', allOrNothing, [...sizes, withSeeds(150)], true],
    ['runs near 100 % that sometimes collapse', collapsing, sizes, true],
    ['paired differences in a rare event', pairs, sizes, true],
    ['bell-shaped shares and their differences', [ordinary, ordinaryPairs], sizes, false],
    ['all-or-nothing runs until the width is 15', allOrNothing.slice(0, 3), [untilWidth(15)], true],
  ] as const)
    it(`holds for ${title}`, () => {
      const { t, auto, bounded } = lowest(populations, studies);
      expect(Math.min(auto, bounded)).to.be.at.least(ACCEPTED);
      expect(t < ACCEPTED).to.equal(isTooHardForT);
    });

  it('is slightly too low for bell-shaped shares with a target width', () => {
    const { auto, bounded } = lowest([ordinary], [3, 4, 5].map(untilWidth));
    expect(bounded).to.be.at.least(ACCEPTED);
    // Any rule that stops on the sample's own variance loses some coverage with Student's t.
    expect(auto).to.be.at.least(92);
  });

  it('holds in the 48 cells of the quorum study with nine seeds, but in their 36 differences only if bounded', () => {
    const policies = ['{quorum: 4%}', '{quorum: 15%}', '{quorum: 33%}', '{quorum: 4%, passesUnheard: 100%}'];
    const rows = ['5%', '20%', '60%'].flatMap((turnout) =>
      ['[1, 2]', '[1, 2, 3, 4]'].map((bloc) => policies.map((policy) => quorumCell(policy, turnout, bloc))),
    );
    const differences = rows.flatMap(([first, ...others]) =>
      others.flatMap((cell) =>
        cell.map((runs, i): Population => runs.map(([value], seed) => [value, first![i]![seed]![0]])),
      ),
    );
    for (const populations of [rows.flat(2), differences]) {
      const { t, auto, bounded } = lowest(populations, [withSeeds(9)]);
      expect(bounded).to.be.at.least(ACCEPTED);
      expect(auto >= ACCEPTED).to.equal(populations !== differences);
      expect(t).to.be.below(50);
    }
  });

  it('holds only with the bounded method if runs in the middle of the range sometimes collapse', () => {
    const { auto, bounded } = lowest([populationOf((at, random) => [at < 0.05 ? 0 : bell(random)])], sizes);
    expect(auto).to.be.below(ACCEPTED);
    expect(bounded).to.be.at.least(ACCEPTED);
  });

  it('holds only with the bounded method for differences between varying runs that sometimes collapse', () => {
    const { auto, bounded } = lowest(noisyPairs, sizes);
    expect(auto).to.be.below(ACCEPTED);
    expect(bounded).to.be.at.least(ACCEPTED);
  });

  it("comes with a false star in at most 5 % of studies with 20 tests, after Holm's correction", () => {
    const random = seedrandom('no effect');
    const runs = () => Array.from({ length: 10 }, () => bell(random));
    const studies = Array.from({ length: STUDIES }, () =>
      Array.from({ length: 20 }, () => estimateDifference(runs(), runs())!.p!),
    );
    const starred = (all: number[][]) =>
      (100 * all.filter((ps) => ps.some((p) => p < 0.05)).length) / STUDIES;
    const raw = starred(studies);
    const adjusted = starred(studies.map(adjustByHolm));
    console.log(`      ${JSON.stringify({ raw, adjusted })}`);
    expect(raw).to.be.above(50);
    expect(adjusted).to.be.at.most(100 - ACCEPTED);
  });
});
