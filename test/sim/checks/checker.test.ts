import { expect } from 'chai';
import { OK } from '../../../core/schema/outcomes.ts';
import { planRecoveryPhase } from '../../../sim/generators/base/recovery-phase.ts';
import { EXIT_CODES, type Verdict } from '../../../sim/checks/checker.ts';
import { runSeed } from '../../../sim/fuzz/fuzz.ts';
import { underSchedule } from '../../../sim/generators/fault-schedule.ts';
import type { ResolvedExpectations } from '../../../sim/scenario/expect/resolved-expectations.ts';
import type { ResolvedFault, ResolvedScenario } from '../../../sim/scenario/resolved.ts';
import { Simulation, simulate } from '../../../sim/run/simulate.ts';
import { summarize } from '../../../sim/record/summary.ts';
import { smallScenarioWith, load, problemLinesOf } from '../support/scenario-text.ts';
import { tinyNode, tinyScenario } from '../support/tiny-scenario.ts';

const SECOND_US = 1_000_000;
const PLAIN: ResolvedExpectations = { okAtLeastPpm: 0, sometimes: [], never: [] };
const CUT = tinyScenario().faults[0];

function expecting(expectations: Partial<ResolvedExpectations>, changes: Partial<ResolvedScenario> = {}) {
  return simulate(tinyScenario({ ...changes, expectations: { ...PLAIN, ...expectations } }));
}

function verdictOf(expectations: Partial<ResolvedExpectations>, changes: Partial<ResolvedScenario> = {}) {
  const { verdict, reasons } = expecting(expectations, changes).verdict();
  return [verdict, reasons] as [Verdict, string[]];
}

/**
 * Invariants that the tiny scenario need not exercise. It has no vouches, equivocation, agents, pods,
 * departures or model distribution.
 */
const IDLE = [
  'streams-whole',
  'streams-survive',
  'streams-relayed',
  'cancels-obeyed',
  'canary-evidence',
  'trust-level-evidence',
  'api-key-limits',
  'remittances-merged',
  'agents-consented',
  'agents-stopped',
  'agent-steps-once',
  'agent-plans-kept',
  'quarantine-holds',
  'directories-compared',
  'reconnection-attempts',
  'lookup-cache-fallback',
  'rates-kept',
  'restarts-remembered',
  'admission-protocol',
  'service-time-estimates',
  'graceful-leave',
  'state-handed-over',
  'orders-followed',
  'pods-at-home',
  'pods-in-reach',
  'writes-survive',
  'write-version-vectors',
  'pod-record-merge',
  'pod-read-results',
  'pods-fit',
  'pod-limits',
  'pod-slots-shared',
  'reads-fresh',
  'versions-whole',
  'erasures-verified',
  'repair-bounded',
  'pods-confirmed',
  'leases-held',
  'refusals-definite',
  'primaries-found',
  'uses-stopped',
  'pod-host-failover',
  'pods-served',
  'writes-find-room',
  'deletions-confirmed',
  'deletion-true',
  'erasure-noticed',
  'locks-enforced',
  'retention-kept',
  'pods-quarantined',
  'access-consented',
  'revocation-delay',
  'uses-limited',
  'uses-private',
  'sealed-pods',
  'receipts-true',
  'models-whole',
  'copies-allowed',
  'memory-reserved',
  'last-copy-kept',
  'revoked-not-served',
  'versions-tried',
  'catalog-gossip',
  'pulls-proceed',
  'model-chunk-serving',
  'versions-followed',
  'model-orders-kept',
  'one-decision',
  'ballots-counted',
  'majority-rule',
  'seats-appointed',
  'decisions-act',
  'validator-safety',
  'validator-liveness',
  'forks-reported',
  'documents-kept',
  'decision-gossip',
  'rules-followed',
  'seats-filled',
  'settlements-true',
  'debtors-warned',
  'uses-counted',
  'uses-kept',
  'bills-complete',
  'storage-counted',
  'steps-counted',
  'lifelines-first',
  'bills-true',
  'books-balanced',
  'settlements-whole',
  'crossings-entered',
  'debt-enforcement',
  'prices-agreed',
  'ledger-validation',
  'usage-replication',
  'ledger-persistence',
  'signed-entries-survive',
  'ledger-shown',
  'ledgers-compared',
  'priority-assignment',
  'protocol-agreed',
  'demotion-honoured',
  'api-key-revocation',
  'api-key-quota',
  'voucher-single-use',
  'audits-honoured',
  'boards-signed',
  'signatures-spread',
  'removals-delivered',
  'lifelines-granted',
  'capacity-used',
  'shares-fair',
  'tester-isolated',
  'pod-transfer-timeouts',
  'final-audit',
];

describe('the checker', () => {
  it('has an exit code for each verdict', () => {
    expect(EXIT_CODES).to.deep.equal({
      pass: 0,
      violated: 1,
      unknown: 2,
      stalled: 3,
      vacuous: 4,
      nondeterministic: 5,
    });
  });

  it('reports each invariant’s check count in the summary', () => {
    const { world, checker } = expecting({});
    const { invariants, witnesses } = summarize(world, 'pass', [], 1, checker);
    expect(invariants).to.deep.equal(checker.counts());
    for (const [name, { checked, violated }] of Object.entries(invariants)) {
      if (!IDLE.includes(name)) expect(checked, name).to.be.greaterThan(0);
      expect(violated, name).to.equal(0);
    }
    expect(witnesses['OK']).to.equal(witnesses['served-cluster'] + witnesses['served-federation']);
    expect(witnesses['noted-ready']).to.equal(4);
    expect(Object.keys(invariants)).not.to.include('contents-declared');
    expect(
      simulate(tinyScenario(), { isChecking: true }).checker.counts()['contents-declared'].checked,
    ).to.be.greaterThan(100);
  });

  it('changes no digest', () => {
    const { world } = expecting({ eventually: [{ goal: 'nodes-ready', withinUs: SECOND_US }] });
    expect(world.digest()).to.equal(simulate(tinyScenario()).world.digest());
  });

  it('reports violations in order, with their time and event', () => {
    const simulation = new Simulation(tinyScenario());
    simulation.world.network.isClear = () => true;
    while (!simulation.isDone) simulation.advance();
    const { reasons } = simulation.verdict();
    const events = reasons.slice(0, -1).map((reason) => Number(/event (\d+)\)$/.exec(reason)![1]));
    expect(events).to.deep.equal([...events].sort((left, right) => left - right));
    expect(reasons).to.have.length(21);
    expect(reasons[20]).to.match(/^and \d+ more$/);
  });

  it('ignores invariants that the scenario suspends', () => {
    const simulation = new Simulation(
      tinyScenario({ expectations: { ...PLAIN, suspends: ['partitions-respected'] } }),
    );
    simulation.world.network.isClear = () => true;
    while (!simulation.isDone) simulation.advance();
    expect(simulation.verdict().verdict).to.equal('pass');
  });

  it('always: returns vacuous if a listed invariant was never checked', () => {
    expect(verdictOf({ always: ['one-outcome', 'partitions-respected'] })).to.deep.equal(['pass', []]);
    expect(verdictOf({ always: ['one-outcome', 'partitions-respected'] }, { faults: [] })).to.deep.equal([
      'vacuous',
      ['the invariant partitions-respected was never checked'],
    ]);
  });

  it('sometimes: outcomes, stages and notes are witnesses', () => {
    const seen = ['OK', 'CLUSTER_UNREACHABLE', 'served-cluster', 'served-federation', 'noted-struck'];
    expect(verdictOf({ sometimes: seen })).to.deep.equal(['pass', []]);
    expect(verdictOf({ sometimes: ['served-local', 'noted-removed', 'OVERLOADED'] })).to.deep.equal([
      'vacuous',
      [
        'served-local never occurred, but the scenario requires it',
        'noted-removed never occurred, but the scenario requires it',
        'no request ended in OVERLOADED, which the scenario requires',
      ],
    ]);
  });

  it('mustFire: returns vacuous if the fault affected nothing', () => {
    const idle: ResolvedFault = {
      kind: 'duplicate',
      ppm: 1,
      atUs: 10 * SECOND_US,
      untilUs: 11 * SECOND_US,
      from: ['france'],
      to: ['us-east'],
      bothWays: false,
    };
    expect(verdictOf({}, { faults: [idle] })[0]).to.equal('pass');
    expect(verdictOf({}, { faults: [{ ...idle, mustFire: true }] })).to.deep.equal([
      'vacuous',
      ['the fault “duplicate france → us-east” affected nothing'],
    ]);
  });

  it('levels: filters by phase and region, and returns vacuous without requests', () => {
    const level = { phase: 'always', region: null, okAtLeastPpm: null, p95Us: null } as const;
    expect(verdictOf({ levels: [{ ...level, okAtLeastPpm: 300_000, p95Us: 20 * SECOND_US }] })[0]).to.equal(
      'pass',
    );
    const [verdict, reasons] = verdictOf({
      levels: [
        { ...level, phase: 'during', okAtLeastPpm: 990_000 },
        { ...level, region: 'eu', p95Us: 1_000 },
      ],
    });
    expect(verdict).to.equal('violated');
    expect(reasons[0]).to.match(
      /^service level \(during\): \d+\.\d\d % succeeded, expected at least 99\.00 %$/,
    );
    expect(reasons[1]).to.match(
      /^service level \(always, eu\): p95 latency was \d+ µs, expected at most 1000 µs$/,
    );
    const nobody = { ...level, region: 'americas', okAtLeastPpm: 1 };
    expect(verdictOf({ levels: [nobody] })).to.deep.equal([
      'vacuous',
      ['no request was sent (always, americas)'],
    ]);
  });

  it('returns vacuous for a success rate without requests or a latency without answers', () => {
    expect(verdictOf({ okAtLeastPpm: 1_000_000 }, { workloads: [], faults: [] })).to.deep.equal([
      'vacuous',
      ['okAtLeast cannot be checked, because no user request completed'],
    ]);
    const nodes = tinyScenario().nodes.map((node) => ({ ...node, installedModels: [] }));
    const level = { phase: 'always', region: null, okAtLeastPpm: null, p95Us: 1 } as const;
    expect(verdictOf({ levels: [level] }, { nodes, faults: [] })).to.deep.equal([
      'vacuous',
      ['p95 cannot be checked, because no request succeeded (always)'],
    ]);
  });

  it('levels: filters by time range', () => {
    const level = { phase: 'always', region: null, okAtLeastPpm: 800_000, p95Us: null } as const;
    // Compare a window during the partition with one well before it.
    const dark = { ...level, okAtLeastPpm: 1_000_000, fromUs: CUT.atUs, untilUs: CUT.atUs + 5 * SECOND_US };
    expect(verdictOf({ levels: [{ ...level, untilUs: CUT.atUs - 5 * SECOND_US }] })).to.deep.equal([
      'pass',
      [],
    ]);
    const [verdict, reasons] = verdictOf({ levels: [dark] });
    expect([verdict, reasons.length]).to.deep.equal(['violated', 1]);
    expect(reasons[0]).to.match(/^service level \(\d+s to \d+s\): /);
    expect(verdictOf({ levels: [{ ...level, untilUs: 1 }] })).to.deep.equal([
      'vacuous',
      ['no request was sent (0s to 1us)'],
    ]);
  });

  it('never: also applies to notes and nodes falsely declared dead', () => {
    expect(verdictOf({ never: ['noted-removed', 'given-up-falsely'] })).to.deep.equal(['pass', []]);
    expect(verdictOf({ never: ['noted-session-down'] })).to.deep.equal([
      'violated',
      ['noted-session-down occurred, which the scenario forbids'],
    ]);
  });

  it('eventually: returns stalled and names the goal if it is not met in time after the last fault change', () => {
    const goals = (withinUs: number) =>
      (['nodes-ready', 'live-nodes-listed', 'sessions-up', 'requests-ended'] as const).map((goal) => ({
        goal,
        withinUs,
      }));
    const crash: ResolvedFault = {
      kind: 'crash',
      atUs: 10 * SECOND_US,
      untilUs: 20 * SECOND_US,
      nodes: ['france/compute', 'us-east/front'],
    };
    expect(verdictOf({ eventually: goals(10 * SECOND_US) }, { faults: [crash] })).to.deep.equal(['pass', []]);
    const [verdict, reasons] = verdictOf({ eventually: goals(1) }, { faults: [crash] });
    expect(verdict).to.equal('stalled');
    expect(reasons.join('\n')).to.match(
      /live-nodes-listed: reached \d+ µs after the last fault change, but the limit is 1 µs/,
    );
    const lasting = verdictOf(
      { eventually: goals(5 * SECOND_US) },
      { faults: [{ ...CUT, untilUs: null } as ResolvedFault] },
    );
    expect(lasting).to.deep.equal([
      'stalled',
      [
        'sessions-up: france/front has no session with us-east/front',
        'sessions-up: us-east/front has no session with france/front',
      ],
    ]);
  });

  it('reports the request, awaited node and stage of a stall', () => {
    const pause: ResolvedFault = { kind: 'pause', atUs: 20_500_000, untilUs: null, nodes: ['france/front'] };
    const [verdict, reasons] = verdictOf({}, { durationUs: 25 * SECOND_US, faults: [CUT, pause] });
    expect(verdict).to.equal('stalled');
    expect(reasons.join('\n')).to.match(
      /request r\d+ for \w, sent at \d+ µs, still waits for france\/front: france\/front waits for \S+, stage (cluster|federation)/,
    );
  });
});

describe('the recovery phase', () => {
  const node = (name: string, cluster: string, region: string) =>
    tinyNode(name, cluster, region, ['compute'], ['a']);
  const base = tinyScenario();
  const crash = (nodes: string[]): ResolvedFault => ({
    kind: 'crash',
    atUs: 20 * SECOND_US,
    untilUs: 50 * SECOND_US,
    nodes,
  });
  const recovery = { fromUs: 30 * SECOND_US, withinUs: 25 * SECOND_US, clusters: ['france'], settled: null };
  const faulty = (faults: ResolvedFault[], changes: Partial<ResolvedScenario> = {}): ResolvedScenario =>
    tinyScenario({ faults, expectations: PLAIN, calm: recovery, ...changes });

  it('ends faults in the core, makes other active faults permanent and drops later ones', () => {
    const late = { ...CUT, atUs: 31 * SECOND_US, untilUs: 40 * SECOND_US } as ResolvedFault;
    const cut = {
      ...CUT,
      from: ['france'],
      to: ['france', 'us-east'],
      untilUs: 55 * SECOND_US,
    } as ResolvedFault;
    const scenario = faulty([crash(['france/compute', 'us-east/compute']), CUT, cut, late]);
    const settled = planRecoveryPhase(scenario);
    const outside = { from: ['france'], to: ['us-east'] };
    expect(settled.faults).to.deep.equal([
      { ...crash(['france/compute']), untilUs: 30 * SECOND_US },
      { ...crash(['us-east/compute']), untilUs: null },
      CUT,
      { ...cut, from: ['france'], to: ['france'], untilUs: 30 * SECOND_US },
      { ...cut, ...outside, untilUs: null },
    ]);
    expect(settled.calm?.settled).to.deep.equal({ core: ['france/front', 'france/compute'], probes: [1] });
    expect(planRecoveryPhase(settled)).to.equal(settled);
    expect(planRecoveryPhase(base)).to.equal(base);
  });

  it('starts after the last fault has begun, unless the scenario sets its time', () => {
    const late = { ...crash(['france/compute']), atUs: 40 * SECOND_US, untilUs: 44 * SECOND_US };
    const planned = planRecoveryPhase(faulty([late], { calm: { ...recovery, fromUs: null } }));
    expect([planned.calm!.fromUs, planned.faults]).to.deep.equal([44 * SECOND_US, [late]]);
  });

  it('samples a majority of clusters and of each node type from the seed', () => {
    const extra = ['c2', 'c3'].map((name) => node(`france/${name}`, 'france', 'eu/fr'));
    const far = { ...base.clusters[1], name: 'japan' };
    const scenario = faulty([], {
      nodes: [...base.nodes, ...extra],
      clusters: [...base.clusters, far],
      calm: { ...recovery, clusters: null, fromUs: null },
    });
    const drawn = Array.from({ length: 40 }, (_, seed) => planRecoveryPhase({ ...scenario, seed }).calm!);
    for (const { clusters, settled, fromUs } of drawn) {
      expect(clusters).to.have.length(2);
      expect(fromUs).to.be.within(27 * SECOND_US, 36 * SECOND_US);
      if (!clusters!.includes('france')) continue;
      expect(settled!.core).to.include('france/front');
      expect(settled!.core.filter((name) => /france\/c/.test(name))).to.have.length(2);
    }
    expect(new Set(drawn.map(({ clusters }) => clusters!.join())).size).to.equal(3);
    expect(planRecoveryPhase({ ...scenario, seed: 5 })).to.deep.equal(
      planRecoveryPhase({ ...scenario, seed: 5 }),
    );
  });

  it('excludes adversaries from the core, and their clusters if enough others exist', () => {
    const far = { ...base.clusters[1], name: 'japan' };
    const front = { ...base.nodes[2], name: 'japan/front', cluster: 'japan' };
    const adversary = { node: 'us-east/front', as: 'forger', fromUs: 0, untilUs: null } as const;
    const scenario = faulty([], {
      nodes: [...base.nodes, front],
      clusters: [...base.clusters, far],
      malice: [{ ...adversary, sharePpm: 1_000_000, region: '' }],
      calm: { ...recovery, clusters: null },
    });
    for (let seed = 0; seed < 10; seed++)
      expect(planRecoveryPhase({ ...scenario, seed }).calm!.clusters).to.deep.equal(['france', 'japan']);
    const named = planRecoveryPhase({ ...scenario, calm: { ...recovery, clusters: ['us-east'] } }).calm!;
    expect(named.settled!.core).to.deep.equal(['us-east/compute']);
    // No probe is planned for a model that is reachable only through an adversary.
    const nodes = base.nodes.filter(({ name }) => name !== 'france/compute');
    const probesOf = (changes: Partial<ResolvedScenario>) =>
      planRecoveryPhase(
        faulty([], { nodes, calm: { ...recovery, clusters: ['france', 'us-east'] }, ...changes }),
      );
    const asked = (changes: Partial<ResolvedScenario>): string[] =>
      probesOf(changes)
        .workloads.slice(base.workloads.length)
        .map(({ cluster }) => cluster);
    expect(asked({})).to.include('france');
    expect(asked({ malice: scenario.malice! })).to.deep.equal([]);
  });

  it('passes if the core recovers while all other nodes stay down', () => {
    const { world, ...simulation } = Object.assign(
      simulate(faulty([crash(['france/front', 'france/compute', 'us-east/front', 'us-east/compute'])])),
    );
    expect(simulation.checker.verdict(world, true)).to.deep.equal({ verdict: 'pass', reasons: [] });
    expect(world.machines.map(({ isUp }: { isUp: boolean }) => isUp)).to.deep.equal([
      true,
      true,
      false,
      false,
    ]);
    const probes = world.users.requests.filter(({ workload }: { workload: number }) => workload === 1);
    expect(probes).to.have.length(3);
    for (const { code, askedUs } of probes) {
      expect(code).to.equal(0);
      expect(askedUs).to.be.within(30 * SECOND_US, 55 * SECOND_US);
    }
  });

  it('stalls and lists the unmet conditions if the core does not recover', () => {
    const reasonsWith = (changes: Partial<ResolvedScenario>): readonly string[] => {
      const simulation = new Simulation(faulty([], changes));
      while (!simulation.isDone) {
        simulation.advance();
        const { world } = simulation;
        if (world.nowUs === 29 * SECOND_US) world.stepper.crash(world.machines[1]);
      }
      const { verdict, reasons } = simulation.verdict();
      expect(verdict).to.equal('stalled');
      return reasons;
    };
    const down = 'did not recover: france/compute is expected to recover but is not running';
    const unanswered = 'did not recover: no probe request from france for a was answered';
    expect(reasonsWith({})).to.deep.equal([down, unanswered]);
    // Probes need not be answered in time if models share a CPU with other nodes.
    const nodes = ['france/front', 'france/compute'];
    expect(reasonsWith({ computers: [{ nodes, cores: 1, models: 'cpu' }] })).to.deep.equal([down]);
  });

  it('requires no answers for users of a malicious gateway', () => {
    const nodes = [...base.nodes, tinyNode('france/back', 'france', 'eu/fr', ['gateway'])];
    const adversary = { node: 'france/back', as: 'selective-gateway', fromUs: 0, untilUs: null } as const;
    const adversaries = [{ ...adversary, sharePpm: 1_000_000, region: '' }];
    const simulation = simulate(faulty([], { seed: 12, nodes, malice: adversaries, workloads: [] }));
    const { users } = simulation.world;
    expect(new Set(users.requests.map((request) => users.gatewayOf(request).spec.name))).to.deep.equal(
      new Set(['france/back']),
    );
    expect(users.requests.some(({ code }) => code === OK)).to.equal(false);
    expect(simulation.verdict()).to.deep.equal({ verdict: 'pass', reasons: [] });
  });

  it('is added to fuzz runs by default, and keeps them deterministic', () => {
    const { calm: settled } = underSchedule(base, { faults: [crash(['france/compute'])], malice: [] });
    expect(settled?.settled?.core.length).to.be.greaterThan(1);
    expect(runSeed(base, 3)).to.deep.equal(runSeed(base, 3));
    expect(runSeed(base, 3).witnesses).to.include('noted-ready');
  });
});

describe('expectations in a scenario', () => {
  const EXPECT = 'expect: { okAtLeast: 90% }';
  const expectOf = (text: string) => load(smallScenarioWith(EXPECT, text)).expectations;

  it('resolve without the optional keys that were omitted', () => {
    expect(expectOf(EXPECT)).to.deep.equal({ okAtLeastPpm: 900_000, sometimes: [], never: ['INTERNAL'] });
    const text = `expect:
  always: [one-outcome]
  suspends: [deadlines-kept]
  sometimes: [served-federation, noted-struck, OK]
  eventually: [{ goal: sessions-up, within: 10s }, { goal: nodes-ready }, { goal: live-nodes-listed, within: 40s }]
  levels: [{ phase: during, ok: 90%, p95: 12s, where: eu }, { p95: 20s }]`;
    const within = text.replace('{ goal: nodes-ready }', '{ goal: nodes-ready, within: 40s }');
    expect(problemLinesOf(smallScenarioWith(EXPECT, text))).to.deep.equal([
      'small.yaml:40:52: the last fault ends at 80s, and the scenario at 2min',
    ]);
    const { eventually, levels, ...rest } = expectOf(within);
    expect(rest).to.deep.equal({
      okAtLeastPpm: 0,
      sometimes: ['served-federation', 'noted-struck', 'OK'],
      never: ['INTERNAL'],
      always: ['one-outcome'],
      suspends: ['deadlines-kept'],
    });
    expect(eventually![0]).to.deep.equal({ goal: 'sessions-up', withinUs: 10e6 });
    expect(levels).to.deep.equal([
      { phase: 'during', region: 'eu', okAtLeastPpm: 900_000, p95Us: 12e6 },
      { phase: 'always', region: null, okAtLeastPpm: null, p95Us: 20e6 },
    ]);
  });

  it('report one problem for each invalid setting', () => {
    for (const [text, found] of [
      ['expect: { always: [one-outcom] }', 'always has "one-outcom"'],
      ['expect: { eventually: [{ goal: peace }] }', 'goal is "peace"'],
      ['expect: { levels: [{ phase: during }] }', 'this service level has no target'],
      ['expect: { levels: [{ where: asia, ok: 1% }] }', 'there is no cluster region "asia"'],
      ['calm: { core: [spain] }', 'there is no cluster "spain"'],
      ['calm: { at: 90s, within: 7min }', 'calm from 1.5min for 7min, and the scenario ends at 2min'],
      ['calm: { at: 2min }', 'calm from 2min for 1min, and the scenario ends at 2min'],
    ]) {
      const [problem, ...others] = problemLinesOf(smallScenarioWith(EXPECT, text));
      expect(problem, text).to.include(found);
      expect(others, text).to.deep.equal([]);
    }
  });

  it('resolve calm, and leave its omitted values to be sampled', () => {
    const recoveryPhaseOf = (text: string) => load(smallScenarioWith(EXPECT, text)).calm;
    expect(recoveryPhaseOf(EXPECT)).to.equal(undefined);
    expect(recoveryPhaseOf('calm: {}')).to.deep.equal({
      fromUs: null,
      withinUs: 60e6,
      clusters: null,
      settled: null,
    });
    expect(recoveryPhaseOf('calm: { at: 70s, core: [france], within: 40s }')).to.deep.equal({
      fromUs: 70e6,
      withinUs: 40e6,
      clusters: ['france'],
      settled: null,
    });
  });
});
