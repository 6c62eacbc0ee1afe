import { expect } from 'chai';
import { OK } from '../../../core/schema/outcomes.ts';
import type { OperationView } from '../../../sim/extensions/operation-view.ts';
import { RunViews } from '../../../sim/extensions/run-view.ts';
import { checkProperty } from '../../../sim/fuzz/property/property.ts';
import { loadScenarioText } from '../../../sim/run/load.ts';
import { simulate } from '../../../sim/run/simulate.ts';

const MODEL = 'lifeos/memory-retriever-v1';
const COOP = `
scenario: coop
duration: 60s
sharedAccounts: true
include: [regions.yaml, models.yaml, machines.yaml, llm-demand.yaml]
templates:
  host: { types: [gateway, pod-host, index], podStorage: 40GB, maxPod: 1GB, trust: verified }
clusters:
  france: { region: eu/fr, nodes: { host: 3, helper: 2 } }
`;
const PODS = 'pods: [{ in: france, people: 2, rate: 2/s, size: 10kB, from: 5s, until: 40s }]';
const MEMBER = 'user 0 of france, workload 0';

function users(more = ''): string {
  return `users: [{ in: france, people: 2, rate: 30/min, until: 40s, demand: azure-conversation-2023, asks: [{ model: ${MODEL} }], ${more} }]`;
}

function run(...sections: string[]) {
  const simulation = simulate(loadScenarioText(sections.join('\n'), 'coop.yaml'), { checks: 'guarantees' });
  const { operations, requests } = new RunViews().run(simulation.world);
  const ofKind = (kind: string) => operations.filter((one) => one.kind === kind);
  return { simulation, operations, requests, ofKind };
}

function valuesOf(operations: readonly OperationView[], field: keyof OperationView) {
  return [...new Set(operations.map((one) => one[field]))];
}

function withOutcome(operations: readonly OperationView[], outcome: string) {
  return operations.filter((one) => one.outcome === outcome);
}

describe('the view of operations', () => {
  it('gives agents the ends that the summary counts, and lists stops and revocations', () => {
    const { simulation, ofKind } = run(
      COOP,
      `agents: [{ in: france, people: 3, rate: 30/min, until: 45s, time: 10s, generatedTokens: 600, steps: [${MODEL}, ${MODEL}],
        minTrust: community, stopped: 30%, revoked: 30%, unasked: 15% }]`,
    );
    const { ended } = simulation.summary().agents!;
    const agents = ofKind('agent');
    expect(withOutcome(agents, 'OK')).to.have.length(ended['done'] ?? 0);
    for (const end of ['stopped', 'revoked', 'exhausted', 'CONSENT_REQUIRED'])
      expect(withOutcome(agents, end), end).to.have.length(ended[end]);
    const idsOf = (kind: string, outcome: string) => valuesOf(withOutcome(ofKind(kind), outcome), 'id');
    expect(idsOf('agent-stop', 'OK')).to.have.members(idsOf('agent', 'stopped'));
    expect(idsOf('agent-revoke', 'OK')).to.have.members(idsOf('agent', 'revoked'));
    expect(withOutcome(agents, 'CONSENT_REQUIRED')[0].reason).to.contain('consent');
  });

  it('lists cancellations, and calls an answer that was cut short partial', () => {
    const { ofKind, requests } = run(COOP, users('streamed: 100%, cancelled: 100%, cancelWithin: 2s'));
    const cut = requests.filter((one) => one.generatedTokens !== null && one.generatedTokens < one.maxTokens);
    expect(cut).not.to.have.length(0);
    const ids = cut.map(({ id }) => id);
    expect(valuesOf(withOutcome(ofKind('inference'), 'partial'), 'id')).to.deep.equal(ids);
    expect(valuesOf(withOutcome(ofKind('inference-cancel'), 'OK'), 'id')).to.include.members(ids);
  });

  it('calls a write on one host partial', () => {
    const { ofKind } = run(COOP.replace('host: 3', 'host: 1'), PODS);
    expect(valuesOf(ofKind('pod-write'), 'outcome'))
      .to.include('partial')
      .and.not.include('OK');
  });

  it('calls a deletion partial until it is certified', () => {
    const { simulation, ofKind } = run(
      COOP,
      PODS.replace('size:', 'deletes: 20%, size:'),
      'faults: [{ at: 8s, for: 35s, crash: france/host-3 }]',
    );
    const { pods, requests } = simulation.world.podOwners;
    const isEarly = requests.filter(
      ({ act, code, pod, endedUs }) => act === 'delete' && code === OK && endedUs < pod.certifiedUs,
    );
    expect(isEarly).not.to.have.length(0);
    expect(withOutcome(ofKind('pod-delete'), 'partial')).to.have.length(isEarly.length);
    expect(valuesOf(withOutcome(ofKind('pod-delete'), 'OK'), 'subject')).to.have.members(
      pods.filter(({ certifiedUs }) => certifiedUs < Infinity).map(({ name }) => name),
    );
  });

  it('omits the final audit', () => {
    const scenario = loadScenarioText([COOP, users(), PODS, 'economy: {}'].join('\n'), 'coop.yaml');
    checkProperty(
      scenario,
      ({ world: { finalAudit } }, { operations }) => {
        expect(
          [finalAudit.models, finalAudit.pods, finalAudit.bills].map((tasks) => tasks.length),
        ).not.to.include(0);
        expect([...finalAudit.sharings.values()][0].step).to.equal('done');
        const late = operations.filter(
          ({ sentAt, person }) => sentAt >= finalAudit.fromUs / 1e6 && person.startsWith('user'),
        );
        expect(late).to.deep.equal([]);
      },
      { runs: 1, kinds: ['duplicate'], failOn: 'guarantees', report: () => undefined },
    );
  });

  it('gives an operator one name, also as a voter', () => {
    const governed =
      'operators: { count: 3 }, governance: { ballot: 20s, proposals: [{ at: 5s, name: out, nodes: { france/helper-1: false } }] }, nodes:';
    const { operations } = run(COOP.replace('nodes:', governed));
    expect(valuesOf(operations, 'kind')).to.include('ballot');
    expect(valuesOf(operations, 'person')).to.have.members([1, 2, 3].map((n) => `operator ${n} of france`));
  });

  it('names a reopening, the pod of an erasure, and the reason for refusing a locked owner', () => {
    const { ofKind } = run(
      COOP,
      users(),
      PODS,
      `economy: {}
orders:
  - { at: 10s, changeAccount: { in: france, member: 1, action: lock } }
  - { at: 20s, changeAccount: { in: france, member: 2, action: close } }
  - { at: 35s, erasePods: [p1] }`,
    );
    expect(valuesOf(ofKind('reopen'), 'account')).to.deep.equal(['user 1 of france, workload 0']);
    for (const kind of ['block', 'erasure-order', 'pod-erase']) {
      expect(ofKind(kind)[0], kind).to.include({ account: MEMBER, subject: 'france/pod-1' });
      expect(ofKind(kind)[0].node).to.match(/^france\/host-/);
    }
    expect(withOutcome(ofKind('pod-write'), 'NOT_ADMITTED')[0].reason).to.contain('locked this account');
  });

  it('tells reversals that cancel nothing from real ones, and gives each its account', () => {
    const { operations } = run(
      COOP,
      users().replace('people: 2', 'people: 20'),
      'economy: { fixed: 1EUR, mistakes: 100% }',
    );
    const reversals = operations.filter(({ kind }) => kind.endsWith('reversal'));
    expect(valuesOf(reversals, 'kind')).to.include.members(['payment-reversal', 'void-reversal']);
    expect(valuesOf(reversals, 'account')).not.to.include(null);
  });

  it('calls a leave that a join has replaced CANCELLED', () => {
    const { ofKind } = run(
      COOP,
      PODS,
      'orders: [{ at: 20s, leave: france/host-3 }, { at: 20.05s, join: france/host-3 }]',
    );
    expect(valuesOf(ofKind('leave'), 'outcome')).to.deep.equal(['CANCELLED']);
  });
});
