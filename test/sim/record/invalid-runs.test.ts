import { expect } from 'chai';
import { printVerdict, printWarnings } from '../../../cli/terminal/verdict.ts';
import { findFailure } from '../../../sim/fuzz/first-failure.ts';
import { runTrial } from '../../../sim/fuzz/property/trial.ts';
import { runSeed } from '../../../sim/fuzz/fuzz.ts';
import type { Summary } from '../../../sim/record/summary.ts';
import { simulate } from '../../../sim/run/simulate.ts';
import { ask, scenarioOf } from '../support/profile-scenario.ts';

/** The only answer is cut by one token. */
const cutShort = (sections = {}) => scenarioOf([ask(10_000)], { gpu: { contextLimit: 200 }, ...sections });

/** One stream is answered, and a second is still open at the end. */
const tooShort = () =>
  scenarioOf([ask(10_000, { streamed: '100%' }), ask(19_500, { streamed: '100%' })], {
    duration: '20s',
    expect: { okAtLeast: '99%' },
  });

function typesOf({ typedWarnings = [] }: Summary): string[] {
  return typedWarnings.map(({ type, kind }) => `${type} ${kind}`);
}

function report(summary: Summary): string {
  const lines: string[] = [];
  const say = (line = ''): void => void lines.push(line);
  printVerdict(summary, null, say);
  printWarnings(summary.typedWarnings!, summary.reasons, say);
  return lines.join('\n');
}

describe('a run with invalid figures', () => {
  it('is unknown although it meets okAtLeast, and gives the warning as its reason', () => {
    const simulation = simulate(tooShort());
    const summary = simulation.summary();
    expect(summary.requests).to.include({ ok: 1, open: 1 });
    expect(typesOf(summary)).to.deep.equal(['invalid too-short']);
    expect(summary).to.deep.include({ verdict: 'unknown', reasons: summary.warnings });
    expect(simulation.verdict()).to.deep.equal({ verdict: 'unknown', reasons: summary.warnings });
  });

  it('differs from a stopped run in its reason', () => {
    const stopped = simulate(tooShort(), { untilUs: 15e6 }).summary();
    expect(stopped).to.deep.include({
      verdict: 'unknown',
      reasons: ['stopped before the end of the scenario'],
    });
    expect(typesOf(stopped)).to.deep.equal([]);
  });

  it('fails neither fuzz, shrink nor checkProperty', () => {
    const scenario = cutShort();
    expect(simulate(scenario).verdict().verdict).to.equal('unknown');
    expect(runSeed(scenario, 1).failure).to.equal(null);
    expect(findFailure(scenario)).to.equal(null);
    expect(runTrial(scenario, () => true, 'all')).to.equal('passed');
  });

  it('prints the warning once, whatever its verdict', () => {
    const unknown = report(simulate(cutShort()).summary());
    expect(unknown.match(/^.*answers were cut short/gm)).to.deep.equal(['       · answers were cut short']);
    const violated = report(simulate(cutShort({ expect: { okAtLeast: '99%' } })).summary());
    expect(violated).to.match(/^verdict +violated/);
    expect(violated.match(/^.*answers were cut short/gm)).to.deep.equal(['invalid  answers were cut short']);
  });
});

describe('a rare cut answer', () => {
  const run = (okAtLeast: string): Summary =>
    simulate(
      scenarioOf([ask(10_000), ask(12_000, { demand: 'short', rate: '5/s', until: '40s' })], {
        gpu: { contextLimit: 200 },
        demands: {
          equal: { gaps: ['100%', '100%'], contextTokens: [100, 100], generatedTokens: [101, 101] },
          short: { gaps: ['100%', '100%'], contextTokens: [5, 5], generatedTokens: [5, 5] },
        },
        objective: { latency: '10s' },
        expect: { okAtLeast },
      }),
    ).summary();

  it('is a result, and misses the objective', () => {
    const summary = run('99%');
    expect([summary.verdict, ...typesOf(summary)]).to.deep.equal(['pass', 'result answers-cut']);
    expect(summary.serving!.total.withinObjective).to.equal(summary.requests.total - 1);
  });

  it('is no success for okAtLeast', () => {
    expect(run('100%').verdict).to.equal('violated');
  });
});

describe('the total energy', () => {
  it('is withheld if a server has no power, although other clusters report theirs', () => {
    const front = { types: ['gateway', 'index'] };
    const plain = { types: ['compute'], gpuMemory: '4GB', models: ['llm'], profile: 'gpu' };
    const metered = { ...plain, power: { idle: '1kW', busy: '1kW' } };
    const energiesWith = (gpus: object): unknown[] => {
      const clusters = {
        lab: { region: 'here', nodes: { front, metered } },
        annex: { region: 'here', nodes: { front, ...gpus } },
      };
      const { serving } = simulate(scenarioOf([ask(10_000)], { clusters, duration: '36s' })).summary();
      return [serving!.clusters['lab'], serving!.clusters['annex'], serving!.total].map(
        (one) => one.energyKwh,
      );
    };
    expect(energiesWith({})).to.deep.equal([0.01, null, 0.01]);
    expect(energiesWith({ metered })).to.deep.equal([0.01, 0.01, 0.02]);
    expect(energiesWith({ plain })).to.deep.equal([0.01, null, null]);
    expect(energiesWith({ metered, plain })).to.deep.equal([0.01, null, null]);
  });
});
