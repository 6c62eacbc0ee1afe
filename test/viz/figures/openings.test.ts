import { expect } from 'chai';
import { readFileSync } from 'node:fs';
import { parse, stringify } from 'yaml';
import { simulateAggregate, type AggregateResult } from '../../../sim/aggregate/simulation.ts';
import { loadScenarioText } from '../../../sim/run/load.ts';
import { FILES_ON_DISK } from '../../../sim/scenario/read-scenario.ts';
import type { ResolvedScenario } from '../../../sim/scenario/resolved.ts';
import { compactResultOf, type CompactResult } from '../../../sim/study/results.ts';
import { executeRun } from '../../../sim/study/stored-run.ts';
import { gainsByCluster, gainsByIncome, hasValue } from '../../../viz/explorer/effects.ts';
import { describeRun, Explorable } from '../../../viz/explorer/explorable.ts';
import { describeChoice, describeRange } from '../../../viz/explorer/findings.ts';
import { summarizeChoice } from '../../../viz/explorer/opening.ts';
import type { PairedRuns, Plan } from '../../../viz/explorer/plan.ts';
import type { AggregateRun } from '../../../viz/figures/aggregate-charts.ts';
import { summarizePair } from '../../../viz/figures/aggregate-pair.ts';
import { summarizeRun } from '../../../viz/figures/aggregate-summary.ts';
import { compare } from '../../sim/study/study-support.ts';
import { twoClusters, twoClustersText } from '../../sim/support/election-scenario.ts';
import { CO_OP } from '../support/study-folders.ts';

const SEEDS = [1, 2, 3];
const LEVY = { ...(parse(readFileSync('examples/clusters/levy.yaml', 'utf8')) as object), duration: '3y' };
const TOWN = parse(CO_OP) as { economy: object };

const load = (input: object): ResolvedScenario => loadScenarioText(stringify(input), 'test.yaml');

function comparePair(...results: AggregateResult[]): string[] {
  const [a, b] = results.map((run): AggregateRun => ({
    ...run,
    kind: 'aggregate',
    about: '',
    marks: [],
    isPersonal: false,
  }));
  const sentences = summarizePair({ kind: 'pair', labels: ['a', 'b'], settings: [], runs: [a, b] });
  return sentences.map(({ text }) => text);
}

function runSeeds(scenario: ResolvedScenario): CompactResult[] {
  return SEEDS.map((seed) => compactResultOf(executeRun({ ...scenario, seed })));
}

function study(scenarios: ResolvedScenario[], metrics: string[] = []): ReturnType<typeof compare> {
  return compare(scenarios, metrics, scenarios.map(runSeeds));
}

/** Moves a slider from the first of its values to the second. */
function explore(input: object, set: string, values: readonly unknown[]): { plan: Plan; runs: PairedRuns } {
  const controls = { slider: { label: 'Slider', about: 'A setting.', set, values } };
  const explorable = new Explorable(
    'test.yaml',
    stringify({ ...input, explore: { controls } }),
    FILES_ON_DISK,
  );
  const [baseline, chosen] = [0, 1].map((position) =>
    SEEDS.map((seed) => {
      const scenario = { ...explorable.resolve([position]), seed };
      return describeRun(scenario, simulateAggregate(scenario));
    }),
  );
  return { plan: explorable.plan(), runs: { baseline, chosen } };
}

describe('an opening, when clusters leave and tariffs change', () => {
  let plan: Plan;
  let runs: PairedRuns;
  before(() => ({ plan, runs } = explore(LEVY, 'economy.levy', ['10%', '20%'])));

  it('of the explorer names the exits and the insolvency, and quotes no single seed', () => {
    const { what, why, also } = summarizeChoice(plan, runs);
    expect(what[0]).to.match(/^Capital.* leaves .* Harbour leaves .* Island.* insolvent in 3 of 3 runs/);
    expect(why).to.deep.equal([]);
    expect(also[0]).to.include("replace today's tariff");
  });

  it('of a run names the exits, and then the tariff', () => {
    const { what, also } = summarizeRun(runs.chosen[0]);
    expect(what[0].text).to.match(/^During the run, capital left the federation in month 12/);
    expect(also[0].text).to.include("replaced today's tariff");
  });

  it('of the explorer rests on no invalid run', () => {
    const typedWarnings = [{ type: 'invalid', kind: 'test', text: 'the cause' } as const];
    const chosen = runs.chosen.with(0, { ...runs.chosen[0], verdict: 'unknown', typedWarnings });
    const { what, also } = summarizeChoice(plan, { ...runs, chosen });
    expect([...what, ...also].join(' '))
      .to.match(/^1 of 3 runs gave invalid figures: the cause\./)
      .and.not.include('leaves');
    const scan = { control: plan.controls[0], runs: [runs.baseline, chosen], errors: new Map() };
    expect(
      describeRange(plan, scan)
        .map(({ text }) => text)
        .join(' '),
    ).not.to.match(/leaves|20\s%/);
  });

  it('puts a failed check before them, and tells an expectation from an invariant', () => {
    const [run] = runs.chosen;
    const [missed, broken] = [0, 1].map(
      (violations) => ({ ...run, verdict: 'violated', reasons: ['the cause'], violations }) as const,
    );
    expect(summarizeRun(missed).what[0].text).to.equal('The run missed an expectation: the cause.');
    expect(comparePair(missed, broken).slice(0, 2)).to.deep.equal([
      'Only run B violated an invariant: the cause.',
      'Only run A missed an expectation: the cause.',
    ]);
    expect(summarizeChoice(plan, { ...runs, chosen: runs.chosen.with(0, missed) }).what).to.deep.equal([
      '1 of 3 runs missed an expectation: the cause.',
    ]);
  });
});

describe('the opening of a study', () => {
  const solvent = load({ ...TOWN, aggregate: { insolvency: 'credit-limit' } });

  it('names the variant that loses clusters, even if it compares other metrics', () => {
    const hardware = { price: '900EUR', upkeep: '9000EUR' };
    const failing = load({ ...TOWN, aggregate: { insolvency: 'credit-limit', hardware } });
    expect(study([solvent, failing], ['covered']).headline).to.match(
      /^Clusters become insolvent with B \(2 per run\)\. .*“costs covered” falls/,
    );
  });

  it('ranks violations, invalid figures and missed expectations', () => {
    const results = runSeeds(solvent);
    const warnings = [{ type: 'invalid', kind: 'test', text: 'too short' } as const];
    const missed = results.map((run) => ({ ...run, verdict: 'violated', violations: 0 }));
    const broken = results.with(0, { ...results[0], verdict: 'violated', violations: 1, warnings });
    expect(compare([solvent, solvent, solvent], [], [results, missed, broken]).headline).to.match(
      /^1 of 3 runs with C violated an invariant\. .* C, whose figures are invalid\. 3 of 3 runs with B missed an expectation\. /,
    );
  });

  it('gives the change for everyone if the poorest lose about as much', () => {
    const scenarios = ['8EUR', '8.2EUR'].map((fixed) =>
      load({ ...TOWN, economy: { ...TOWN.economy, fixed } }),
    );
    expect(study(scenarios).headline).to.include('“consumer surplus” falls').and.not.include('poorest');
    expect(study(scenarios, ['poorest consumer']).headline).to.include('“poorest consumer surplus” falls');
  });

  it('names other winners before a significant change in a figure', () => {
    const results = [solvent, load({ ...TOWN, economy: { ...TOWN.economy, fixed: '30EUR' } })].map((one, i) =>
      runSeeds(one).map((run) => ({ ...run, decided: { outcomes: `${i}`, winners: `${i}` } })),
    );
    const { headline, variants } = compare([solvent, solvent], ['monthly bill'], results);
    expect(variants[1].differences!['monthly bill, EUR']!.isSignificant).to.equal(true);
    expect(headline).to.match(/^The election winners differ/);
  });
});

describe('an opening about an election', () => {
  it('of a pair names the winners of both runs', () => {
    const results = ['transferable', 'lot'].map((method) => simulateAggregate(twoClusters({ method })));
    const [a, b] = results.map(({ votes }) => votes[1].elected!.toSorted());
    expect(a).not.to.deep.equal(b);
    expect(comparePair(...results)[0]).to.include(
      `elected ${b[0]}, ${b[1]} and ${b[2]} in run B, but ${a[0]}, ${a[1]} and ${a[2]} in run A`,
    );
  });

  it('of the explorer names every winner, and charts the seats', () => {
    const input = parse(twoClustersText({})) as object;
    const { plan, runs } = explore(input, 'clusters.small.operators.count', [12, 40]);
    const [what] = summarizeChoice(plan, runs).what;
    for (const name of runs.chosen.flatMap(({ votes }) => votes[1].elected!))
      expect(what.split('In the baseline')[0]).to.include(name);
    expect(what).to.match(/^The operators elect .* of 1 proposals in a run/);
    expect(plan.metrics.filter((name) => hasValue(runs.chosen, name))).to.include('small: seats won');
  });
});

describe('a change that changes nothing, while people leave anyway', () => {
  const STILL = {
    ...TOWN,
    economy: { ...TOWN.economy, fixed: '12EUR' },
    governance: undefined,
    faults: undefined,
  };
  const VOTED = {
    ...STILL,
    governance: { proposals: [{ name: 'same', at: '5mo', prices: '100%', appeal: 1 }] },
  };
  let still: AggregateResult;
  let voted: AggregateResult;

  before(() => {
    [still, voted] = [STILL, VOTED].map((input) => simulateAggregate(load(input)));
    expect(voted.months.at(-1)!.tariff).to.equal('same');
    expect(voted.months.at(-1)!.subscribers).to.be.below(0.95 * voted.months[1].subscribers);
  });

  it('changes no bill in a run', () => {
    const { what, why } = summarizeRun(voted);
    expect(what[0].text).to.match(/ 0 of \d+ members pay less than today, and 0 pay more/);
    expect(why[0].text)
      .to.include('stays')
      .and.not.match(/falls|rises|goes from/);
  });

  it('changes no figure in a pair', () => {
    expect(comparePair(still, voted).join(' ')).not.to.include('in run B, against');
  });

  it('has no effect on people or money in a study', () => {
    const { metrics, variants, headline } = study([STILL, VOTED].map(load));
    const changed = metrics.filter(({ name }) => (variants[1].differences![name]?.mean ?? 0) !== 0);
    for (const { name } of changed) expect(name).to.match(/proposals|welfare/);
    expect(headline).not.to.match(/subscri|demand|surplus|cash/);
  });

  it('gives nobody a gain or a loss in the explorer', () => {
    const { plan, runs } = explore(VOTED, 'governance.proposals.0.at', ['5mo', '8mo']);
    expect(runs.chosen[0].digest).not.to.equal(runs.baseline[0].digest);
    for (const { band } of [...gainsByCluster(plan, runs), ...gainsByIncome(runs)])
      expect(band).to.deep.equal([0, 0, 0]);
    expect(describeChoice(plan, runs).join(' ')).not.to.match(/Largest|up from|down from/);
  });

  it('is not compared over other months in the explorer', () => {
    const { plan, runs } = explore({ ...STILL, duration: '12mo' }, 'duration', ['12mo', '36mo']);
    expect(describeChoice(plan, runs).join(' '))
      .to.match(/^These runs cover other months/)
      .and.not.include('Largest');
  });
});
