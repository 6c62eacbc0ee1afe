import { expect } from 'chai';
import { printMoney } from '../../../cli/simulation/money-report.ts';
import { printSummary } from '../../../cli/simulation/report.ts';
import { printFinalState, type FinalState } from '../../../cli/simulation/outcomes.ts';
import { loadScenario } from '../../../sim/run/load.ts';
import { simulate } from '../../../sim/run/simulate.ts';
import { summarize, type Summary } from '../../../sim/record/summary.ts';
import { briefQuickstart } from '../../determinism/brief-quickstart.ts';
import { at, withFaults } from '../../sim/support/faulty-world.ts';
import type { ResolvedFault, ResolvedScenario } from '../../../sim/scenario/resolved.ts';
import { itLong } from '../../support/long.ts';

/** The lines that `run --verbose` prints. */
function linesOf(...faults: ResolvedFault[]): string[] {
  return linesOfRun(withFaults(...faults));
}

function linesOfRun(scenario: ResolvedScenario): string[] {
  const { world, checker } = simulate(scenario);
  return print(summarize(world, 'pass', [], 1, checker), scenario, true);
}

function print(summary: Summary, scenario: ResolvedScenario, verbose: boolean): string[] {
  const lines: string[] = [];
  const { log } = console;
  console.log = (line = '') => lines.push(String(line));
  try {
    printSummary(summary, scenario, 'runs/x', { verbose });
  } finally {
    console.log = log;
  }
  return lines;
}

describe('the report of a run', () => {
  it('opens with the verdict, its reasons and the warnings, and repeats a failure at the end', () => {
    const scenario = { ...withFaults(), about: '' };
    const { world, checker } = simulate(scenario);
    const summary = summarize(world, 'violated', ['too few answers'], 1, checker);
    const lines = print(
      { ...summary, typedWarnings: [{ type: 'note', kind: 'estimate', text: 'the profile is estimated' }] },
      scenario,
      false,
    );
    expect(lines.slice(3).join('\n')).to.match(
      /^verdict {2}violated +\(the run missed an expectation\)\n +· too few answers\nchecks .*\nnote {5}the profile is estimated\n\nRequests /,
    );
    expect(lines.at(-1)).to.include('The verdict is "violated"');
    expect(print({ ...summary, verdict: 'pass', reasons: [] }, scenario, false).at(-1)).to.match(/^view /);
  });

  it('prints protocol counters only with --verbose', () => {
    const scenario = withFaults({ kind: 'crash', ...at(10, 25) });
    const { world, checker } = simulate(scenario);
    const summary = summarize(world, 'pass', [], 1, checker);
    const plain = print(summary, scenario, false).join('\n');
    const verbose = print(summary, scenario, true).join('\n');
    for (const counter of [/^Failure detection/m, /^Discovery/m, /^Messages by type/m, /^[\d,]+ events/m]) {
      expect(plain).not.to.match(counter);
      expect(verbose).to.match(counter);
    }
  });

  it('fits failure detection and discovery statistics in 80 columns', () => {
    const lines = linesOf({ kind: 'crash', ...at(10, 25) });
    expect(lines.filter((line) => line.length > 80)).to.deep.equal([]);
    const text = lines.join('\n');
    expect(text).to.match(/Failure detection\n {2}suspected \d/);
    expect(text).to.match(/declared dead 1 times?: 1 correctly/);
    expect(text).to.match(/1 crash: 1 suspected after \d\.\d s, 1 declared dead after \d\.\d s/);
    expect(text).to.match(/Discovery\n {2}directories +\d+ listed, 1 removed/);
  });

  it('gives each fault its time and the unit of its count, and keeps the whole run out of the phases', () => {
    const text = linesOf({ kind: 'crash', ...at(10, 25) }, { kind: 'pause', ...at(30, 32) }).join('\n');
    expect(text).to.match(/^ +10–25 s {2}crash \S+ +1 node\n +30–32 s {2}pause \S+ +1 node$/m);
    expect(text).to.match(/^ {2}all requests, over the whole run: [\d.]+ \//m);
  });

  it('shows the latency of requests sent between two faults, in 80 columns', () => {
    const scenario = withFaults({ kind: 'pause', ...at(5, 6) }, { kind: 'pause', ...at(30, 32) });
    const { world, checker } = simulate(scenario);
    const summary = summarize(world, 'pass', [], 1, checker);
    const latencies = (ms: number) => ({ ...summary.latencyMs, count: 1, p50: ms, p95: ms, p99: ms });
    const byPhase = {
      before: latencies(110),
      during: latencies(220),
      between: latencies(330),
      after: latencies(440),
    };
    const lines = print({ ...summary, latencyMsByRegion: { 'americas/us-east': byPhase } }, scenario, false);
    expect(lines.filter((line) => line.length > 80)).to.deep.equal([]);
    const text = lines.join('\n');
    expect(text).to.match(/before +during faults\n +americas\/us-east +0\.11 .* 0\.22\n/);
    expect(text).to.match(/between faults +after\n +americas\/us-east +0\.33 .* 0\.44\n/);
  });

  it('counts the faults that never fired in one line', () => {
    const late = [9_000, 9_100].map((s): ResolvedFault => ({ kind: 'pause', ...at(s, s + 1) }));
    const text = linesOf({ kind: 'crash', ...at(10, 25) }, ...late).join('\n');
    expect(text).to.match(/crash \S+ +1 node\n {2}2 faults never fired; see summary\.json\n\n/);
    expect(linesOf(...late).join('\n')).to.match(/^Faults\n {2}2 faults never fired/m);
  });

  it('names the currency of each cluster if they differ', () => {
    const month = { incomeMicros: 0, spentMicros: {}, leakageMicros: 0, arrearsMicros: 0, cashMicros: 0 };
    const money = [
      { ...month, cluster: 'france', currency: 'EUR' },
      { ...month, cluster: 'japan', currency: 'JPY' },
    ];
    const lines: string[] = [];
    printMoney({ money } as unknown as Summary, (line = '') => lines.push(line));
    expect(lines.join('\n')).to.match(/^Money\n.*\n +france +EUR .*\n +japan +JPY /);
  });

  itLong('fits a hundred nodes and an intercontinental partition in 80 columns', () => {
    const lines = linesOfRun(briefQuickstart());
    expect(lines.filter((line) => [...line].length > 80)).to.deep.equal([]);
    const text = lines.join('\n');
    expect(text).to.match(/before +during faults +after\n/);
    expect(text).to.match(/cut france, germany ↔ us-east, us-west, brazil +[\d,]+ messages/);
  });

  it('fits cash flows and answers by income quintile in 80 columns', () => {
    const lines = linesOfRun(loadScenario('scenarios/dear-tariff.yaml'));
    expect(lines.filter((line) => line.length > 80)).to.deep.equal([]);
    const text = lines.join('\n');
    expect(text).to.match(/^Money, EUR$/m);
    const [, row] = /income +spent +leakage +overdue +from peers +cash\n +france +(.*)/.exec(text)!;
    const [paid, spent, abroad, overdue, settled, cash] = row.replaceAll(',', '').split(/ +/).map(Number);
    expect([abroad, overdue, settled]).to.deep.equal([0, 0, 0]);
    expect(spent).to.be.above(0);
    expect(paid - spent).to.be.closeTo(cash, 1);
    expect(text).to.match(/by income quintile +lowest +highest\n +answers( +\d+){5}\n/);
  });

  it('fits pod replicas, model versions and overclaimed trust in 80 columns', () => {
    const names = Array.from({ length: 30 }, (_, i) => `united-kingdom/node-${i}`);
    const lines: string[] = [];
    const standing: FinalState = {
      pods: {
        kept: 30,
        underReplicated: names,
        lost: names,
        deletionsPending: Object.fromEntries(names.map((name) => [name, names])),
        deleted: 2,
        copiesByRegion: Object.fromEntries(names.map((name) => [name, 3])),
        misplaced: 1,
      },
      models: { 'lifeos/sense-maker-v1': { france: { '2': 1, '-': 3 } } },
      trust: {
        levels: { verified: 90, experimental: 30 },
        notAsClaimed: Object.fromEntries(names.map((name) => [name, 'claims verified, is experimental'])),
      },
    };
    printFinalState(standing, (line = '') => lines.push(line));
    expect(lines.filter((line) => [...line].length > 80)).to.deep.equal([]);
    const text = lines.join('\n');
    expect(text).to.match(/30 fully replicated, 2 deleted; replicas: 3 in\s+united-kingdom/);
    expect(text).to.include('lifeos/sense-maker-v1, france: version 2 on 1, preinstalled on 3');
    expect(text).to.include('united-kingdom/node-0 claims verified, is experimental');
  });

  it('qualifies a pass if the scenario has no expectations for requests', () => {
    const scenario = withFaults();
    const verdictOf = (okAtLeastPpm: number): string | undefined =>
      linesOfRun({ ...scenario, expectations: { okAtLeastPpm, sometimes: [], never: ['INTERNAL'] } }).find(
        (line) => line.startsWith('verdict'),
      );
    expect(verdictOf(0)).to.equal('verdict  pass   (no expectations for requests are set; see `expect`)');
    expect(verdictOf(500_000)).to.equal('verdict  pass');
  });

  it('omits failure detection if no node was suspected', () => {
    expect(linesOf().join('\n')).not.to.contain('Failure detection');
  });

  it('counts the users of all clusters of a region together', () => {
    const scenario = withFaults();
    const clusters = scenario.clusters.map((cluster) => ({ ...cluster, region: 'eu/fr' }));
    const { world, checker } = simulate({ ...scenario, clusters });
    const { latencyMsByRegion, requests } = summarize(world, 'pass', [], 1, checker);
    expect(Object.keys(latencyMsByRegion)).to.deep.equal(['eu/fr']);
    expect(latencyMsByRegion['eu/fr'].before.count).to.equal(requests.ok).and.above(0);
  });
});
