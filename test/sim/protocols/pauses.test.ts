import { expect } from 'chai';
import { SECOND_US } from '../../../core/kernel/time.ts';
import { ERROR_CODES } from '../../../core/schema/outcomes.ts';
import { simulate } from '../../../sim/run/simulate.ts';
import type { ResolvedFault, ResolvedNode, ResolvedScenario } from '../../../sim/scenario/resolved.ts';
import { World } from '../../../sim/world/world.ts';
import { withPodUsers } from '../support/pod-scenario.ts';
import { peeringOf, tinyNode, tinyScenario } from '../support/tiny-scenario.ts';

const france = (name: string, types: string[], models?: string[]): ResolvedNode =>
  tinyNode(`france/${name}`, 'france', 'eu/fr', types, models);
const usEast = (name: string, types: string[], models?: string[]): ResolvedNode =>
  tinyNode(`us-east/${name}`, 'us-east', 'americas/us-east', types, models);

/** The path of every request, in order. */
const PATH = [
  france('gateway', ['gateway', 'index']),
  france('bridge', ['bridge']),
  usEast('bridge', ['bridge', 'index']),
  usEast('compute', ['compute'], ['b']),
];
const NAMES = PATH.map(({ name }) => name);
const [GATEWAY, NEAR_BRIDGE, FAR_BRIDGE, COMPUTE] = NAMES;
const HOPS = NAMES.slice(1).map((callee, i) => [NAMES[i], callee]);

const TOKENS_PER_SECOND = 60;
/** The only request is sent at 15 s, and faults begin 2 s later. */
const FAULT_US = 17 * SECOND_US;
const lasting = (seconds: number) => ({ atUs: FAULT_US, untilUs: FAULT_US + seconds * SECOND_US });
const pause = (node: string, seconds: number): ResolvedFault => ({
  kind: 'pause',
  ...lasting(seconds),
  nodes: [node],
});
const link = (kind: 'hold' | 'cut', [from, to]: string[], seconds: number): ResolvedFault => ({
  kind,
  ...lasting(seconds),
  from: [from],
  to: [to],
  bothWays: true,
});

interface Options extends Partial<ResolvedScenario> {
  readonly isStreamed?: boolean;
  /** The time that the model needs for the answer. */
  readonly seconds?: number;
}

function scenarioOf(
  faults: ResolvedFault[],
  { isStreamed = true, seconds = 10, ...changes }: Options = {},
): ResolvedScenario {
  const tiny = tinyScenario();
  const [users] = tiny.workloads;
  const tokens = seconds * TOKENS_PER_SECOND;
  return {
    ...tiny,
    durationUs: 100 * SECOND_US,
    nodes: PATH,
    workloads: [
      {
        ...users,
        fromUs: 14 * SECOND_US,
        untilUs: 15.5 * SECOND_US,
        gapQuantiles: [1e6, 1e6],
        contextTokens: [10, 10],
        generatedTokens: [tokens, tokens],
        deadlineUs: 80 * SECOND_US,
        asks: [users.asks[1]],
        streaming: { streamedPpm: isStreamed ? 1e6 : 0, cancelledPpm: 0, cancelWithinUs: 0, invalidPpm: 0 },
      },
    ],
    faults,
    expectations: { okAtLeastPpm: 0, sometimes: [], never: [] },
    ...changes,
  };
}

/** Returns the request's outcome, the node that served it, and the seconds from the fault's start to the outcome. */
function run(faults: ResolvedFault[], options?: Options) {
  const simulation = simulate(scenarioOf(faults, options));
  expect(simulation.verdict()).to.deep.equal({ verdict: 'pass', reasons: [] });
  const { users, machines } = simulation.world;
  expect(users.requests).to.have.length(1);
  const [{ code, answer, endedUs }] = users.requests;
  const servedBy = answer === null ? null : machines[answer.servedBy].spec.name;
  return { outcome: ERROR_CODES[code], servedBy, seconds: (endedUs - FAULT_US) / SECOND_US };
}

/** Returns the seconds from the fault's start until the compute node has no job. */
function secondsUntilIdle(fault: ResolvedFault): number {
  const world = new World(scenarioOf([fault], { seconds: 300 }), null, true);
  world.start();
  world.run(FAULT_US);
  const { compute } = world.machines[NAMES.indexOf(COMPUTE)].node;
  expect(compute!.jobs).to.have.length(1);
  let seconds = 0;
  while (compute!.jobs.length > 0 && seconds < 80) world.run(FAULT_US + ++seconds * SECOND_US);
  return seconds;
}

describe('R5.3-5: a running answer', () => {
  for (const isStreamed of [true, false]) {
    const which = isStreamed ? 'that is streamed' : 'that no other node can compute';
    for (const node of NAMES)
      it(`${which} survives a pause of 30 s at ${node}`, () =>
        expect(run([pause(node, 30)], { isStreamed }).outcome).to.equal('OK'));
    for (const hop of HOPS)
      for (const kind of ['hold', 'cut'] as const)
        it(`${which} survives a ${kind} of 30 s between ${hop.join(' and ')}`, () =>
          expect(run([link(kind, hop, 30)], { isStreamed }).outcome).to.equal('OK'));
  }

  it('ends with an error if its source is silent for much longer', () => {
    const { outcome, seconds } = run([pause(COMPUTE, 60)]);
    expect(outcome).to.equal('UNKNOWN_OUTCOME');
    expect(seconds).to.be.within(30, 40);
  });

  for (const untilUs of [FAULT_US + SECOND_US, null])
    it(`ends within seconds if its source has ${untilUs === null ? 'crashed' : 'restarted'}`, () => {
      const { outcome, seconds } = run([{ kind: 'crash', atUs: FAULT_US, untilUs, nodes: [COMPUTE] }]);
      expect(outcome).to.equal('UNKNOWN_OUTCOME');
      expect(seconds).to.be.below(4);
    });

  it('survives a delayed retry that takes it over from another bridge', () => {
    const nodes = [...PATH, france('spare', ['bridge'])];
    // The gateway first asks the paused bridge in one of these runs. That bridge forwards the request in mid-stream.
    for (const paused of [NEAR_BRIDGE, 'france/spare']) {
      const fault: ResolvedFault = { kind: 'pause', atUs: 14.9e6, untilUs: 20e6, nodes: [paused] };
      expect(run([fault], { nodes }).outcome).to.equal('OK');
    }
  });

  for (const node of NAMES)
    it(`survives a clean restart of ${node}`, () => {
      const orders = [{ kind: 'drain', atUs: FAULT_US, nodes: [node] }] as const;
      const simulation = simulate(
        scenarioOf([{ kind: 'crash', point: 'drained', ...lasting(20), nodes: [node] }], { orders }),
      );
      const { users, faults } = simulation.world;
      expect(users.requests.map(({ code }) => ERROR_CODES[code])).to.deep.equal(['OK']);
      expect(faults.counts[0].affected, 'clean stops').to.equal(1);
    });

  it('is served by a gateway that was paused throughout its clean restart', () => {
    const orders = [{ kind: 'drain', atUs: 3e6, nodes: [GATEWAY] }] as const;
    const faults: ResolvedFault[] = [
      { kind: 'pause', atUs: 2e6, untilUs: 6e6, nodes: [GATEWAY] },
      { kind: 'crash', point: 'drained', atUs: 3e6, untilUs: 5e6, nodes: [GATEWAY] },
    ];
    expect(run(faults, { orders }).outcome).to.equal('OK');
  });

  it('that reads pods waits for its lease, and sends nothing without it', () => {
    const base = withPodUsers();
    const hosts = base.nodes.filter(({ types }) => types.includes('pod-host')).map(({ name }) => name);
    const [users] = scenarioOf([]).workloads;
    const asks = [{ model: 'a', weight: 1, minTrust: 1, allowedRegions: ['eu'], pods: 1 }];
    const simulation = simulate({
      ...base,
      durationUs: 100e6,
      agents: [],
      workloads: [
        { ...users, users: 1, fromUs: 20e6, untilUs: 50e6, meanGapUs: 4e6, deadlineUs: 20e6, asks },
      ],
      faults: [
        { kind: 'hold', atUs: 50e6, untilUs: 80e6, from: hosts, to: ['france/worker'], bothWays: true },
      ],
    });
    expect(simulation.verdict()).to.deep.equal({ verdict: 'pass', reasons: [] });
    const held = simulation.world.users.requests.filter(
      ({ want, endedUs }) => want.pods.length > 0 && endedUs > 56e6,
    );
    expect(held).not.to.deep.equal([]);
    for (const { code, endedUs } of held) {
      expect(ERROR_CODES[code]).to.equal('OK');
      expect(endedUs).to.be.above(80e6);
    }
  });
});

describe('a request whose node pauses before the first token', () => {
  const { clusters, peerings } = tinyScenario();
  const spare = { ...clusters[1], name: 'spare' };
  const spares: Record<string, Options> = {
    'the same cluster': { nodes: [...PATH, usEast('spare', ['compute'], ['b'])] },
    'another cluster': {
      clusters: [...clusters, spare],
      nodes: [
        ...PATH,
        tinyNode('spare/all', spare.name, spare.region, ['bridge', 'index', 'compute'], ['b']),
      ],
      peerings: [...peerings, peeringOf('france', spare.name)],
    },
  };
  for (const [where, changes] of Object.entries(spares))
    it(`moves to a node of ${where} after the usual timeout`, () => {
      const options = { isStreamed: false, ...changes };
      const first = run([], options).servedBy!;
      const { servedBy, seconds } = run([pause(first, 30)], options);
      expect(servedBy).to.be.a('string').and.not.equal(first);
      expect(seconds).to.be.below(3.5 + 10);
    });
});

describe('R5.3-3: a request that its compute node has lost in a restart', () => {
  it('goes abroad through the same node, if that is the only bridge', () => {
    const nodes = PATH.with(1, france('bridge', ['bridge', 'compute'], ['b']));
    const restart: ResolvedFault = { kind: 'crash', ...lasting(0.01), nodes: [NEAR_BRIDGE] };
    const options = { isStreamed: false, nodes };
    expect(run([], options).servedBy).to.equal(NEAR_BRIDGE);
    expect(run([restart], options)).to.include({ outcome: 'OK', servedBy: COMPUTE });
  });
});

describe('R5.3-5: a job whose caller is gone', () => {
  for (const node of [GATEWAY, NEAR_BRIDGE, FAR_BRIDGE]) {
    it(`ends within seconds after ${node} has crashed`, () =>
      expect(secondsUntilIdle({ kind: 'crash', atUs: FAULT_US, untilUs: null, nodes: [node] })).to.be.at.most(
        6,
      ));
    it(`ends once ${node} has been silent for longer than a pause`, () =>
      expect(secondsUntilIdle(pause(node, 80))).to.be.within(30, 41));
  }
});
