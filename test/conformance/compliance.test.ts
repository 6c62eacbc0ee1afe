// Runs the five suites of §9 against a conforming simulated node, and against one violator per requirement.
import { expect } from 'chai';
import { mkdtempSync, readFileSync, rmSync, writeFileSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import type { Ref } from '../../core/kernel/shape.ts';
import { openIdentity } from '../../live/base/identity.ts';
import { readSignedReport, signReport } from '../../live/conform/signed-report.ts';
import { testConformance } from '../../sim/conform/conform.ts';
import { formatReport, type ConformanceReport } from '../../sim/conform/report.ts';
import { attachTester } from '../../sim/conform/simulated.ts';
import type { Machine } from '../../sim/world/machine.ts';
import { loadScenarioText } from '../../sim/run/load.ts';
import type { World } from '../../sim/world/world.ts';
import { suitesWithOutcome, ignoresForeignPodWrites, withholdsManifest, ADVERSARIES } from './adversaries.ts';

const TOWN = `scenario: town
duration: 30min
regions:
  eu/fr: { label: France, latitude: 48.9, longitude: 2.3 }
roundTrips: {}
models:
  lifeos/small-v1:
    { memory: 8GB, reads: 16000, writes: 120, size: 40MB, versions: [{}] }
templates:
  all:
    types: [gateway, index, bridge, compute, pod-host]
    trust: verified
    gpuMemory: 40GB
    models: [lifeos/small-v1]
    podStorage: 10GB
    maxPod: 10MB
clusters:
  france:
    region: eu/fr
    nodes: { all: 3 }
`;
const TARGET = 'france/all-1';

async function testNode(
  prepare: (world: World, target: Machine) => void = () => undefined,
  text = TOWN,
  name = TARGET,
): Promise<{ report: ConformanceReport; world: World }> {
  const { wire, world } = attachTester(loadScenarioText(text, 'town.yaml'), name, prepare);
  return { report: await testConformance(wire), world };
}

describe('R9-1: conformance suites against simulated nodes', function () {
  this.timeout(60_000);

  it('R9-1: a node with all roles conforms, and keeps no test models or pods afterwards', async () => {
    const { report, world } = await testNode();
    const reported = formatReport(report).join('\n');
    expect(suitesWithOutcome(report, 'passed'), reported).to.deep.equal([
      'discover-and-join',
      'data-in-region',
      'trust-honoured',
      'pull-update-roll-back',
      'heartbeat-and-metrics',
    ]);
    expect(report.verdict).to.equal('conforms');
    const { node } = world.machines.find(({ spec }) => spec.name === TARGET)!;
    expect(
      [...node.models!.currents.keys()].filter((name) => node.models!.currents.get(name)!.isWanted),
    ).to.deep.equal(['lifeos/small-v1']);
    for (const { metadata, copy } of node.pods!.entries.values())
      expect([metadata.policy, copy]).to.deep.equal([null, null]);
    expect(report.left.join('; ')).to.match(/hashes of the deleted test pods/);
  });

  for (const [suite, what, create] of ADVERSARIES) {
    it(`R9-1: a node that ${what} fails only ${suite}`, async () => {
      const falsify = (content: Ref): Ref => ({ ...content, hash: `lie-${content.hash}` });
      const { report } = await testNode(
        (_, target) => (target.adversary = create({ region: target.spec.region, falsify })),
      );
      expect(suitesWithOutcome(report, 'failed'), formatReport(report).join('\n')).to.deep.equal([suite]);
      expect(report.verdict).to.equal('does not conform');
    });
  }

  for (const [create, what, detail] of [
    [withholdsManifest, 'publishes a signed manifest', /^no manifest within/],
    [ignoresForeignPodWrites, 'rejects a pod whose policy forbids its region', /^no answer$/],
  ] as const)
    it(`R9-1: a node that sends no message fails the check that it ${what}`, async () => {
      const { report } = await testNode((_, target) => (target.adversary = create()));
      const check = report.suites.flatMap(({ checks }) => checks).find((one) => one.what === what)!;
      expect(check.outcome, formatReport(report).join('\n')).to.equal('failed');
      expect(check.detail).to.match(detail);
      expect(report.verdict).to.equal('does not conform');
    });

  for (const [why, more, outcome] of [
    ['its trust level forbids seeding models', 'trust: experimental, models: [lifeos/small-v1]', 'passed'],
    ['its accelerator is full', 'trust: verified, models: [lifeos/large-v1]', 'not tested'],
  ] as const)
    it(`R9-1: a node fails no suite when ${why}`, async () => {
      const text = TOWN.replace('{ all: 3 }', '{ all: 3, odd: 1 }')
        .replace('templates:', '  lifeos/large-v1: { memory: 40GB, reads: 16000, writes: 120 }\ntemplates:')
        .replace('clusters:', `  odd: { types: [compute], gpuMemory: 40GB, ${more} }\nclusters:`);
      const { report } = await testNode(undefined, text, 'france/odd-1');
      expect(suitesWithOutcome(report, 'failed'), formatReport(report).join('\n')).to.deep.equal([]);
      expect(suitesWithOutcome(report, outcome)).to.include('pull-update-roll-back');
    });

  for (const template of [
    'types: [compute], gpuMemory: 40GB, models: [lifeos/small-v1]',
    'types: [pod-host], podStorage: 10GB, maxPod: 10MB',
    'types: [gateway]',
    'types: [index]',
    'types: [bridge]',
  ])
    it(`R9-1: a verified node with ${template.split(',')[0]} conforms under a tariff`, async () => {
      const text = TOWN.replace('{ all: 3 }', '{ all: 3, odd: 1 }').replace(
        'clusters:',
        `  odd: { trust: verified, ${template} }\neconomy: {}\nclusters:`,
      );
      const { report } = await testNode(undefined, text, 'france/odd-1');
      expect(report.verdict, formatReport(report).join('\n')).to.equal('conforms');
    });

  it('R9-1: a node conforms in a subregion of its cluster', async () => {
    const text = TOWN.replace(
      'roundTrips: {}',
      '  eu/fr/lyon: { label: Lyon, latitude: 45.8, longitude: 4.8 }\nroundTrips: { eu/fr: { eu/fr/lyon: 20ms } }',
    ).replace('{ all: 3 }', '{ all: { count: 3, region: eu/fr/lyon } }');
    // With frequent heartbeats, the node's manifest arrives before the list of clusters.
    const { report } = await testNode(undefined, `${text}parameters: { heartbeat: 200ms }\n`);
    expect([report.verdict, report.node.region], formatReport(report).join('\n')).to.deep.equal([
      'conforms',
      'eu/fr/lyon',
    ]);
  });

  it('R9-1: the suites detect a malicious role that a scenario assigns', async () => {
    const adversary = `malice:\n  - { node: ${TARGET}, as: lying-holder, share: 100% }\n`;
    const { report } = await testNode(undefined, TOWN + adversary);
    expect(suitesWithOutcome(report, 'failed'), formatReport(report).join('\n')).to.deep.equal([
      'pull-update-roll-back',
    ]);
  });

  it('R9-1: checks of roles that a node lacks are skipped with a reason', async () => {
    const text = TOWN.replace('[gateway, index, bridge, compute, pod-host]', '[gateway, index]').replace(
      /^    (gpuMemory|models|podStorage|maxPod):.*\n/gm,
      '',
    );
    const { report } = await testNode(
      undefined,
      text
        .replace('{ all: 3 }', '{ all: 3, helper: 1 }')
        .replace(
          'clusters:',
          `  helper: { types: [compute], gpuMemory: 40GB, trust: verified, models: [lifeos/small-v1] }\nclusters:`,
        ),
    );
    expect(report.verdict, formatReport(report).join('\n')).to.equal('conforms');
    expect(suitesWithOutcome(report, 'not applicable')).to.deep.equal(['pull-update-roll-back']);
    const reported = formatReport(report).join('\n');
    expect(reported).to.include('not applicable, because the node is not a compute node');
    expect(reported).to.include('not tested, because its cluster has no pod host');
    for (const { checks } of report.suites)
      for (const { outcome, detail } of checks)
        if (outcome.startsWith('not ')) expect(detail).not.to.equal('');
  });

  it('R9-1: the tester signs the report, and tampering is detected', async () => {
    const folder = mkdtempSync(join(tmpdir(), 'watershed-conform-'));
    try {
      const { report } = await testNode();
      const tester = openIdentity(join(folder, 'key'));
      const path = join(folder, 'report.json');
      writeFileSync(path, JSON.stringify(signReport(report, tester), null, 1));
      const read = readSignedReport(readFileSync(path, 'utf8'));
      expect(read.error).to.equal(null);
      const changed = readFileSync(path, 'utf8').replace('"outcome": "passed"', '"outcome": "failed"');
      expect(readSignedReport(changed).error).to.match(/does not match this report/);
      expect(readSignedReport('{}').error).to.equal('not a report from `watershed conform`');
      expect(readSignedReport('{').error).to.match(/^not valid JSON/);
    } finally {
      rmSync(folder, { recursive: true });
    }
  });
});
