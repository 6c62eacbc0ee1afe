import { expect } from 'chai';
import { dirname, join } from 'node:path';
import { fileURLToPath } from 'node:url';
import { drawFederation } from '../../../../sim/generators/federations/federation.ts';
import { loadFederation } from '../../../../sim/fuzz/federations.ts';
import { findFailure } from '../../../../sim/fuzz/first-failure.ts';
import { shrinkScenario } from '../../../../sim/fuzz/shrinking/shrink-scenario.ts';
import { writeUnderSchedule } from '../../../../sim/fuzz/shrinking/write-schedule.ts';
import { drawFaultSchedule, underSchedule } from '../../../../sim/generators/fault-schedule.ts';
import { formatScenarioYaml, rebaseIncludes } from '../../../../sim/scenario/format-yaml.ts';
import { loadScenario, loadScenarioText, resolveWritten } from '../../../../sim/run/load.ts';
import { simulate } from '../../../../sim/run/simulate.ts';
import { readRawScenario, type RawScenario } from '../../../../sim/scenario/raw-scenario.ts';
import { parseSource } from '../../../../formats/source.ts';
import { FILE, SMALL } from '../../support/scenario-text.ts';
import { itWithCases } from '../../../support/property.ts';
import { expectEquivalent } from './round-trip.ts';

describe('a scenario with a random fault schedule', () => {
  for (const name of [
    'pilot-three-clusters',
    'small-world',
    'pods-at-home',
    'few-machines',
    'agents-at-work',
    'protocol-change-waits',
    'seat-recalled',
    'small-council',
    'dear-tariff',
    'levy-carries',
    'pods-paid',
    'newcomers',
    'captured-vouchers',
    'model-rollout',
    'gpu-batching',
    'gpu-shortage',
    'emergency-ends',
    'replaying-bridge',
    'streaming',
  ])
    itWithCases(`is equivalent after being written and reloaded: ${name}`, 25, (cases) => {
      const file = `scenarios/${name}.yaml`;
      const scenario = loadScenario(file);
      const written = readRawScenario(file)!;
      for (let seed = 1; seed <= cases; seed++) expectEquivalent(written, { ...scenario, seed }, file);
    });

  itWithCases('is equivalent after being written and reloaded: generated federations', 200, (cases) => {
    for (let seed = 1; seed <= cases; seed++)
      expectEquivalent(drawFederation(seed), loadFederation(seed), FILE);
  });

  it('keeps the speed, bandwidth and claimed trust of a late pod host that copies another', () => {
    const file = 'scenarios/pods-at-home.yaml';
    const trust = { claims: 'verified', attested: 'community' };
    const written = {
      ...readRawScenario(file)!,
      templates: {
        front: { types: ['gateway', 'index', 'pod-host'], podStorage: '1GB', trust: 'verified' },
        slow: { types: ['pod-host'], podStorage: '1GB', speed: '50%', bandwidth: '10Mb/s', trust },
      },
      clusters: { europe: { region: 'eu/fr', nodes: { front: 2, slow: 2 } } },
      faults: [],
    };
    const scenario = resolveWritten(written, file)!;
    const seeds = Array.from({ length: 60 }, (_, i) => i + 1).filter(
      (seed) => drawFaultSchedule({ ...scenario, seed }, seed).morePods?.host?.speedPpm === 500_000,
    );
    expect(seeds).not.to.have.length(0);
    for (const seed of seeds) expectEquivalent(written, { ...scenario, seed }, file);
  });

  it('repeats the same run from the file, with faults on all links of several clusters', () => {
    const seed = Array.from({ length: 200 }, (_, i) => i + 1).find((one) => {
      const scenario = loadFederation(one);
      const { faults } = drawFaultSchedule(scenario, one);
      return (
        scenario.clusters.length === 2 &&
        faults.some((fault) => 'only' in fault && fault.only?.[0] === 'RESPONSE/piece')
      );
    })!;
    const scenario = loadFederation(seed);
    const schedule = drawFaultSchedule(scenario, seed);
    const written = resolveWritten(writeUnderSchedule(drawFederation(seed), scenario, schedule), FILE)!;
    expect(simulate(written).world.digest()).to.equal(
      simulate(underSchedule(scenario, schedule)).world.digest(),
    );
  });
});

describe('shrinking a scenario', () => {
  const base = parseSource(FILE, SMALL).source!.data;
  const failing: RawScenario = {
    ...base,
    faults: [
      ...(base['faults'] as object[]),
      { at: '30s', for: '40s', crash: 'france/helper' },
      { at: '20s', for: '5s', slowNode: { nodes: 'us-east', to: '50%' } },
    ],
    expect: { never: ['noted-suspected'] },
  };

  it('keeps only the parts that the failure needs, and writes short YAML', () => {
    const smallest = shrinkScenario(failing, FILE)!;
    const { scenario, written, failure } = smallest;
    expect(failure.failure).to.equal(findFailure(resolveWritten(failing, FILE)!)!.failure);
    expect(scenario.clusters).to.have.length(1);
    expect(scenario.nodes).to.have.length(2);
    expect(scenario.workloads).to.deep.equal([]);
    expect(scenario.faults.map(({ kind }) => kind)).to.deep.equal(['crash']);
    expect(scenario.durationUs).to.be.lessThan(60_000_000);
    const text = formatScenarioYaml(written, 'npx watershed run x.yaml');
    expect(text).to.match(/^# npx watershed run x.yaml\n\nscenario: small\n/);
    expect(text).to.match(/^ {2}- \{ at: \d+s, crash: \S+ \}$/m);
    expect(text.split('\n').length).to.be.lessThan(25);
    expect(loadScenarioText(text, FILE)).to.deep.equal(scenario);
  });

  it('rebases local include paths to the output file, and leaves shipped includes unchanged', () => {
    const written = { include: ['small-world.yaml', 'regions.yaml'] };
    const from = fileURLToPath(new URL('../../../../scenarios/story.yaml', import.meta.url));
    expect(rebaseIncludes(written, from, join(dirname(from), 'runs/found.yaml'))).to.deep.equal({
      include: ['../small-world.yaml', '../regions.yaml'],
    });
    expect(rebaseIncludes(written, '/nowhere/story.yaml', '/nowhere/runs/found.yaml')).to.deep.equal(written);
  });

  it('returns null for a scenario that does not fail', () => {
    expect(shrinkScenario(base, FILE)).to.equal(null);
  });
});
