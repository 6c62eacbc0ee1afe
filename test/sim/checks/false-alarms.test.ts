import { expect } from 'chai';
import { SECOND_US } from '../../../core/kernel/time.ts';
import { conditionsOf } from '../../../sim/checks/recovery-conditions.ts';
import { pendingPolicies } from '../../../sim/checks/unmet-pods.ts';
import { FIND_UNMET } from '../../../sim/checks/unmet.ts';
import { writtenRulings } from '../../../sim/invariants/fault-model/written-rulings.ts';
import { writtenBy } from '../../../sim/invariants/support/written-records.ts';
import { runSeed } from '../../../sim/fuzz/fuzz.ts';
import { loadScenario, loadScenarioText } from '../../../sim/run/load.ts';
import { simulate } from '../../../sim/run/simulate.ts';
import type { ResolvedScenario } from '../../../sim/scenario/resolved.ts';
import type { Machine } from '../../../sim/world/machine.ts';
import type { Watcher } from '../../../sim/world/watcher.ts';
import { HOME } from '../support/pod-scenario.ts';

function load(text: string): ResolvedScenario {
  return loadScenarioText(`scenario: test\ninclude: [regions.yaml]\n${text}`, 'test.yaml');
}

describe('checks in a cluster whose decisions change who is trusted', () => {
  it('demand agreement on members only among nodes with the same operators, and the same decisions from all', () => {
    const unmetAfter = (change: string): string => {
      const { world } = simulate(
        load(`
duration: 70s
clusters:
  france:
    region: eu/fr
    operators: { count: 3, threshold: 1 }
    nodes: { a: { types: [gateway, index], count: 3 }, z: { types: [gateway] } }
    governance: { ballot: 8s, timelock: 1s, proposals: [{ at: 15s, ${change} }] }
faults: [{ cut: { isolate: france/z }, at: 12s }]`),
      );
      return conditionsOf(world, world.machines)
        .map(({ what }) => what)
        .join('\n');
    };
    expect(unmetAfter('parameters: { retries: 5 }')).to.match(/does not see france\/z/);
    expect(unmetAfter('threshold: 2'))
      .to.match(/france\/z.* lacks a decision/)
      .and.not.match(/does not (see|list)/);
  });

  it('demand no write from hosts that a renewal has left without the required audit', () => {
    const pendingWith = (change: string): string[] => {
      const scenario = load(`
duration: 100s
boards: true
clusters:
  france:
    region: eu/fr
    operators: { count: 1, term: 60s }
    nodes: { host: { types: [gateway, index, pod-host], count: 2, trust: verified, podStorage: 20MB } }
    governance: { ballot: 8s, timelock: 1s, proposals: [{ at: 12s, ${change} }] }
pods: [{ in: france, people: 1, rate: 60/min, home: eu/fr, size: 1kB, from: 8s, until: 20s, reads: 0% }]`);
      const { world } = simulate(scenario);
      // The owner has begun to encrypt the pod, which takes a write.
      const [{ policies, requests }] = world.podOwners.pods;
      const { document } = policies[0];
      const terms = { ...document.terms, version: 2, policy: { ...HOME, encryptionRequired: true } };
      policies.push({ document: { ...document, terms }, askedUs: world.nowUs, inForceUs: Infinity });
      requests.push({ ...requests.at(-1)!, act: 'write', toward: 2 });
      return pendingPolicies(world, world.machines);
    };
    expect(pendingWith('parameters: { retries: 5 }')).to.have.length(1);
    expect(pendingWith('requireAudits: true')).to.deep.equal([]);
  });

  it('accept a fragile write if only a removed operator has attested the second host', () => {
    const simulation = simulate(
      load(`
duration: 65s
boards: true
clusters:
  france:
    region: eu/fr
    operators: { count: 3, threshold: 1 }
    nodes:
      hub: { types: [gateway, index], count: 3, trust: verified }
      host: { types: [pod-host], count: 2, trust: verified, podStorage: 200MB }
    governance: { ballot: 3s, timelock: 1s, proposals: [{ at: 20s, by: 2, remove: 1 }] }
pods: [{ in: france, people: 2, rate: 4/s, home: eu/fr, size: 1kB, from: 45s, until: 60s, reads: 0% }]
orders: [{ at: 12s, leave: france/host-2 }, { at: 50s, join: france/host-2 }]`),
    );
    expect(simulation.checker.breaches()).to.deep.equal([]);
  });

  it('accept an audit that was stored just before a fork rolled back its auditor', () => {
    const scenario = load(`
duration: 42s
clusters:
  france:
    region: eu/fr
    operators: { count: 1 }
    nodes: { teller: { types: [gateway, index] }, other: { types: [gateway, index], trust: community } }
    governance: { ballot: 8s, timelock: 1s, proposals: [{ at: 15s, auditors: { france/teller-1: true } }] }
orders: [{ at: 40100ms, verify: { nodes: france/other, auditor: france/teller-1, for: 1h } }]`);
    // Every node that has stored the audit loses its decisions before the next tick.
    const watcher: Watcher = {
      onSent({ machines, nowUs }) {
        for (const machine of nowUs > 40.5 * SECOND_US ? machines : []) {
          const { logs } = writtenBy(machine)!;
          for (const [key, log] of writtenRulings(machine).length > 0 ? logs : [])
            logs.set(key, { ...log, decisions: [], chain: { names: log.chain.names.slice(0, 1) } });
        }
      },
    };
    const { world, checker } = simulate(scenario, { watchers: [watcher] });
    expect(world.machines.flatMap(writtenRulings).filter(({ audit }) => audit)).not.to.deep.equal([]);
    expect(checker.invariants.find(({ name }) => name === 'audits-honoured')!.breaches).to.deep.equal([]);
  });
});

describe('checks in a cluster that has voted to remove a node', () => {
  it('demand no pod service from a removed gateway', () => {
    const simulation = simulate(
      load(`
duration: 46s
clusters:
  france:
    region: eu/fr
    operators: { count: 1 }
    nodes:
      host: { types: [index, pod-host], count: 2, trust: verified, podStorage: 20MB }
      door: { types: [gateway], trust: verified }
    governance: { ballot: 8s, timelock: 1s, proposals: [{ at: 12s, nodes: { france/door-1: false } }] }
pods: [{ in: france, people: 1, rate: 20/min, home: eu/fr, size: 1kB, until: 45s }]`),
    );
    const { machines, settlements, nowUs } = simulation.world;
    expect(settlements.isRemoved(machines[2], nowUs)).to.equal(true);
    expect(simulation.checker.breaches()).to.deep.equal([]);
  });

  it('demand no charter of a council that only the removed bridge has received', () => {
    const { world } = simulate(
      load(`
duration: 40s
clusters:
  north:
    region: eu/fr
    operators: { count: 1 }
    nodes: { hub: { types: [gateway, index] }, bridge: { types: [gateway, bridge] } }
    governance: { ballot: 3s, timelock: 1s, proposals: [{ at: 25s, nodes: { north/bridge-1: false } }] }
  south:
    region: eu/de
    operators: { count: 1 }
    nodes: { hub: { types: [gateway, index, bridge] } }
    governance: { ballot: 3s, timelock: 1s }
peerings: [{ between: [north, south] }]
governance: { ballot: 3s, timelock: 1s, council: { seats: [north, south], reviewers: 1 } }
faults: [{ at: 26s, cut: { isolate: north/bridge } }]`),
    );
    const [hub, bridge] = world.machines;
    const council = world.scopes.find(({ name }) => name === 'council')!;
    const forgetCouncil = ({ node }: Machine): boolean =>
      node.features.governance!.scopes.delete(council.charter!.name);
    const unmet = (): string[] => FIND_UNMET['decisions-made'](world, [hub, bridge]);
    expect(bridge.node.membership, 'the bridge has missed its removal').not.to.equal(null);
    expect(forgetCouncil(hub)).to.equal(true);
    expect(unmet()).to.deep.equal([]);
    expect(forgetCouncil(bridge)).to.equal(true);
    expect(unmet()).to.deep.equal(['north/hub-1 has no charter of council']);
  });
});

describe('checks in a cluster with a demotion or a restore', () => {
  const breachesOf = (text: string, name: string) =>
    simulate(
      loadScenarioText(
        `scenario: test\nregions: { eu: { label: Europe, latitude: 51, longitude: 4 } }\n${text}`,
        'test.yaml',
      ),
    ).checker.invariants.find((one) => one.name === name)!.breaches;

  it('accept that a node learns of its demotion from a renewal', () => {
    const scenario = `
seed: 1082099
duration: 23s
boards: true
models:
  town/small-v1: { memory: 4GB, reads: 16000, writes: 120 }
demands:
  chat: { gaps: [30%, 140%], contextTokens: [200, 1000], generatedTokens: [40, 200] }
clusters:
  north:
    region: eu
    operators: { term: 60min, renewBefore: 3590s }
    nodes:
      hub-b: { types: [gateway, pod-host], trust: verified, podStorage: 1GB }
      hub-c: { types: [index, compute, pod-host], gpuMemory: 12GB, podStorage: 20MB }
      odd-host: { types: [pod-host], podStorage: 10GB }
users:
  - in: north
    people: 1
    rate: 6/min
    demand: chat
    asks: [{ model: town/small-v1, minTrust: peer }]
    until: 23s
orders:
  - { at: 20s, demote: { nodes: north/hub-b-1, to: peer } }
faults:
  - { at: 20s, for: 1s, cut: { between: [[north/odd-host-1, north/hub-c-1], north/hub-b-1] } }`;
    expect(breachesOf(scenario, 'refusals-true')).to.deep.equal([]);
  });

  it('find that a restored node obeys a withdrawal which its partner passes on', () => {
    const scenario = `
duration: 12s
models:
  town/small-v1: { memory: 4GB, reads: 16000, writes: 400, size: 1.5MB }
clusters:
  north:
    region: eu
    nodes:
      hub-a: { types: [index, bridge, compute, pod-host], gpuMemory: 24GB, models: [town/small-v1], podStorage: 20MB }
  west: { region: eu, nodes: { hub-b: { types: [index, bridge, compute], gpuMemory: 24GB } } }
peerings: [{ between: [north, west] }]
orders: [{ at: 1s, recall: { model: town/small-v1, version: 1, after: 10s } }]
faults: [{ at: 1s, for: 6s, restore: { nodes: north/hub-a-1, salvage: true } }]`;
    expect(breachesOf(scenario, 'revoked-not-served')).to.deep.equal([]);
  });
});

describe('the check `refused-for-cause`', () => {
  it('accepts a gateway that waits for its own compute role while its clock is set back', () => {
    const scenario = load(`
seed: 1083187
duration: 21s
models: { town/small-v1: { memory: 4GB, reads: 16000, writes: 400 } }
demands: { chat: { contextTokens: [200, 1000], generatedTokens: [40, 200] } }
clusters:
  north:
    region: eu/fr
    nodes:
      hub-c: { types: [gateway, bridge, compute], gpuMemory: 24GB, models: [town/small-v1] }
      index-e: { types: [index] }
users: [{ in: north, people: 1, rate: 30/min, demand: chat, until: 21s, asks: [{ model: town/small-v1 }] }]
faults: [{ at: 20s, for: 12ms, clock: { nodes: north/hub-c-1, offset: -12370513us } }]`);
    const simulation = simulate(scenario);
    expect(simulation.summary().requests.errors).to.deep.equal({});
    expect(simulation.verdictOfChecks().verdict).to.equal('pass');
  });
});

describe('the check `pod-transfer-timeouts`', () => {
  it('accepts the retry of a write that its gateway has displaced', () => {
    const simulation = simulate(
      load(`
seed: 1082168
duration: 72s
clusters:
  france:
    region: eu/fr
    nodes: { host: { types: [gateway, pod-host, index], count: 3, podStorage: 40GB, trust: verified } }
pods:
  - in: france
    people: 4
    each: 2
    rate: 20/min
    size: 300MB
    until: 70s
    visits: 27.5%
    again: 30%
    consent: { clarified: 8%, rejected: 7%, modified: 9%, deferred: 10% }
    chunk: 75MB
    abandoned: 15%
faults:
  - { at: 0s, bandwidth: { from: france/host-3, to: [france/host-1, france/host-2], limit: 1875kB/s } }
  - { at: 0s, delay: { between: [france/host-3, [france/host-1, france/host-2]], by: 75ms } }
calm: { at: 62.4s }
parameters: { maxPodRequests: 2, podWindowBytes: 150000000 }`),
    );
    const check = simulation.checker.invariants.find(({ name }) => name === 'pod-transfer-timeouts')!;
    expect(check.checked).to.be.above(0);
    expect(simulation.checker.breaches()).to.deep.equal([]);
  });
});

describe('checks after restores and late admissions', () => {
  it('expect no node to take a ruling from a removed operator', () => {
    const scenario = load(`
seed: 1084160
duration: 21s
clusters:
  lab:
    region: eu/de
    operators: { count: 2, term: 60min, renewBefore: 3590s }
    nodes: { office: { types: [index] }, gpu: { types: [compute], gpuMemory: 24GB, count: 2 } }
    governance:
      tracks: { membership: { discussion: 2.25s, ballot: 3s } }
      proposals: [{ at: 6.001s, threshold: 2 }, { at: 9.409s, remove: 2 }, { at: 11.385s, requireAudits: true }]
orders: [{ at: 14s, demote: { nodes: lab/gpu-1, to: experimental } }]
faults: [{ at: 1s, for: 15s, restore: lab/office-1 }]`);
    expect(simulate(scenario).checker.breaches()).to.deep.equal([]);
  });

  for (const [title, file, seed] of [
    [
      'no answer to probes that precede the reset for which a host waits',
      'test/fuzz/cluster-restored',
      1084001,
    ],
    ['no answer from a newcomer that is admitted after the probes', 'scenarios/signed-boards', 1085116],
    ['no policy change through a demoted gateway', 'test/fuzz/sole-host', 1085097],
    ['no deletion through a demoted gateway', 'test/fuzz/sole-host', 1086065],
    ['no lock in a batch with an unlock that must be signed again', 'test/fuzz/sole-host', 1085007],
    ['no new host to know of a deletion that the only host has lost', 'test/fuzz/sole-host', 1085179],
    ['no entry for a free retry of a lost answer', 'scenarios/two-customers', 1092004],
    ['the tariff of a node that stops before the first tick', 'scenarios/two-customers', 1093158],
    ['no write beyond the limit on pods beside a small host', 'scenarios/disk-trouble', 1092013],
  ] as const)
    it(`expect ${title}`, () => {
      const { verdict, reasons } = runSeed(loadScenario(`${file}.yaml`), seed);
      expect({ verdict, reasons }).to.deep.equal({ verdict: 'pass', reasons: [] });
    });
});
