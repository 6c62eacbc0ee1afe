import { setImmediate as nextTurn } from 'node:timers/promises';
import { expect } from 'chai';
import { RunViews } from '../../../../sim/extensions/run-view.ts';
import { describeExercised, type Exercised } from '../../../../sim/fuzz/property/exercised.ts';
import { checkProperty, type CheckOptions } from '../../../../sim/fuzz/property/property.ts';
import type { Property } from '../../../../sim/fuzz/property/trial.ts';
import { loadScenario, loadScenarioText } from '../../../../sim/run/load.ts';
import { simulate } from '../../../../sim/run/simulate.ts';

const HOSTS = `
scenario: hosts
duration: 40s
include: [regions.yaml]
templates:
  host: { types: [gateway, pod-host, index], podStorage: 1GB, maxPod: 16MB, trust: verified }
clusters:
  coop: { region: eu/fr, nodes: { host: 3 } }
`;
const PODS = `${HOSTS}
pods:
  - { in: coop, people: 3, rate: 1/s, home: eu/fr, size: 10kB, until: 35s }
faults:
  - { at: 10s, for: 14s, crash: coop/host }
`;

async function exercise(yaml: string, property: Property, options: CheckOptions = {}) {
  const warnings: string[] = [];
  const collect = ({ message }: Error) => warnings.push(message);
  process.on('warning', collect);
  let exercised!: Exercised;
  try {
    const report = (totals: Exercised) => (exercised = totals);
    checkProperty(loadScenarioText(yaml, 'hosts.yaml'), property, {
      runs: 2,
      kinds: ['crash'],
      report,
      ...options,
    });
    await nextTurn();
  } finally {
    process.off('warning', collect);
  }
  return { exercised, warnings };
}

function operationsOf(file: string, untilUs: number) {
  const simulation = simulate(loadScenario(`scenarios/${file}`), { untilUs, checks: 'guarantees' });
  return { simulation, operations: new RunViews().run(simulation.world).operations };
}

describe('what a property test exercised', () => {
  it('warns if the property reads inference requests and there are only pod operations', async () => {
    const { warnings } = await exercise(PODS, (_, { requests }) =>
      requests.every((one) => one.outcome === 'OK'),
    );
    expect(warnings).to.have.length(1);
    expect(warnings[0]).to.contain('although the property reads requests; read operations');
  });

  it('fails the same property over operations, because all hosts crash', () => {
    const allSucceed: Property = (_, { operations }) => operations.every(({ outcome }) => outcome === 'OK');
    const check = () =>
      checkProperty(loadScenarioText(PODS, 'hosts.yaml'), allSucceed, { runs: 1, kinds: ['crash'] });
    expect(check).to.throw('the property is false');
  });

  it('counts the operations that the summaries count, and the faults', async () => {
    let made = 0;
    const { exercised, warnings } = await exercise(PODS, (simulation) => {
      made += simulation.world.podOwners.requests.length;
    });
    const counts = Object.values(exercised.operations).flatMap((outcomes) => Object.values(outcomes));
    expect(counts.reduce((sum, count) => sum + count)).to.equal(made);
    expect(exercised).to.deep.include({ runs: 2, faults: { crash: 2, restart: 2 }, invariants: {} });
    expect(warnings).to.deep.equal([]);
    expect(describeExercised(exercised)).to.match(
      /held in 2 runs\n.*pod-write: [^\n]*\d+ OK.*runs by fault: .*2 crash/s,
    );
  });

  it('warns although the recovery probes and the final audit sent requests', async () => {
    const bare = `
scenario: bare
duration: 40s
include: [regions.yaml, models.yaml, machines.yaml]
clusters:
  france: { region: eu/fr, nodes: { gateway: 1, index: 1, helper: 1 } }
`;
    const hasProbes: Property = (_, { requests }) => requests.length > 0;
    const { exercised, warnings } = await exercise(bare, hasProbes, { failOn: 'guarantees' });
    expect(exercised.operations).to.deep.equal({});
    expect(warnings.join()).to.contain('no run had an operation');
  });

  it('warns if nobody did anything, and if a required invariant was never evaluated', async () => {
    const { warnings } = await exercise(`${HOSTS}expect: { always: [writes-survive] }`, () => true, {
      failOn: 'all',
    });
    expect(warnings.join('\n'))
      .to.contain('no run had an operation')
      .and.contain('evaluated the invariant writes-survive');
  });
});

describe('a property test beyond the fault model', () => {
  it('passes, but warns of the acknowledged writes that were lost', async () => {
    const wiped = PODS.replace('at: 10s, for: 14s, crash:', 'at: 20s, wipe:');
    const { exercised, warnings } = await exercise(wiped, () => true, {
      failOn: 'guarantees',
      runs: 1,
      kinds: ['duplicate'],
    });
    expect(exercised.runsWithinModel).to.equal(0);
    expect(exercised.losses).to.include({ 'writes-survive': 1 });
    expect(warnings.join()).to.match(/broken beyond the fault model.*1 writes-survive/);
  });
});

describe('the operations of a run', () => {
  it('name a lock and its end, and the member whose requests it refuses', () => {
    const text = `${PODS.replace(/faults:.*/s, '')}orders: [{ at: 10s, lockOwners: [p1] }]`;
    const { world } = simulate(loadScenarioText(text, 'hosts.yaml'));
    const { operations } = new RunViews().run(world);
    const lock = operations.find(({ kind }) => kind === 'lock')!;
    const unlock = operations.find(({ kind }) => kind === 'unlock')!;
    expect(unlock).to.include({ account: lock.account, outcome: 'OK' });
    const refused = operations.filter(({ outcome }) => outcome === 'NOT_ADMITTED');
    expect(refused).not.to.have.length(0);
    for (const { person, sentAt } of refused) {
      expect(person).to.equal(lock.account);
      expect(sentAt).to.be.within(lock.sentAt, unlock.sentAt + 1);
    }
  });

  it('include ledger entries with their outcome, and each inference request once', () => {
    const { simulation, operations } = operationsOf('billed-once.yaml', 20e6);
    const { requests } = new RunViews().run(simulation.world);
    const inference = operations.filter(({ kind }) => kind === 'inference');
    expect(inference.map(({ id, outcome }) => [id, outcome])).to.deep.equal(
      requests.map(({ id, outcome }) => [id, outcome]),
    );
    const stored = operations.filter(({ outcome }) => outcome === 'OK').map(({ kind }) => kind);
    expect(stored).to.include.members(['tariff', 'subscription', 'inference']);
    expect(operations.map(({ sentAt }) => sentAt)).to.deep.equal(
      operations.map(({ sentAt }) => sentAt).sort((a, b) => a - b),
    );
  });

  it('include proposals and ballots, but not the polling of the decision log', () => {
    const kinds = new Set(operationsOf('split-decision.yaml', 60e6).operations.map(({ kind }) => kind));
    expect([...kinds])
      .to.include.members(['charter', 'proposal', 'ballot'])
      .and.not.include('governance-query');
  });

  it('include agents', () => {
    const { simulation, operations } = operationsOf('agents-at-work.yaml', 30e6);
    const agents = operations.filter(({ kind }) => kind === 'agent');
    expect(agents).to.have.length(simulation.world.owners.agents.length);
    expect(agents[0]).to.include({ id: 'a1', outcome: 'OK' });
  });
});
