import { expect } from 'chai';
import { fileURLToPath } from 'node:url';
import { drawFaultSchedule, underSchedule } from '../../../../sim/generators/fault-schedule.ts';
import { loadScenario } from '../../../../sim/run/load.ts';
import { ORDER_KINDS } from '../../../../sim/scenario/orders/order-schema.ts';
import type { ResolvedOrder } from '../../../../sim/scenario/orders/resolved-orders.ts';
import type { ResolvedScenario } from '../../../../sim/scenario/resolved.ts';
import { simulate, Simulation } from '../../../../sim/run/simulate.ts';
import { smallScenarioWith, load, problemsOf } from '../../support/scenario-text.ts';
import { itLong } from '../../../support/long.ts';

const scenario: ResolvedScenario = loadScenario(
  fileURLToPath(new URL('../../../../scenarios/small-world.yaml', import.meta.url)),
);
const MODEL = 'moving';

/** Runs the scenario with these orders for `seconds`. */
function after(seconds: number, orders: readonly ResolvedOrder[]): Simulation {
  return simulate({ ...scenario, orders }, { untilUs: seconds * 1e6 });
}

describe('orders', () => {
  it('are reported with line and column if invalid', () => {
    const reported = (order: string): string[] =>
      problemsOf(smallScenarioWith('faults:\n', `orders:\n  - ${order}\nfaults:\n`)).map(
        ({ line, column, found }) => `${line}:${column}: ${found}`,
      );
    expect(reported('{ at: 30s, join: france/front-1 }')).to.deep.equal([]);
    expect(reported('{ at: 30s, leave: france/frnt-1 }')).to.deep.equal([
      '33:23: there is no node "france/frnt-1"',
    ]);
    expect(reported('{ at: 3min, join: france }')).to.deep.equal([
      '33:11: this time is not before the end of the run',
    ]);
    expect(reported('{ at: 30s }')).to.deep.equal(['33:5: this order has no command']);
    expect(reported('{ at: 30s, join: france, leave: france }')).to.deep.equal([
      '33:5: this order has several commands: join and leave',
    ]);
    expect(reported('{ at: 30s, deletePods: p7 }')).to.deep.equal(['33:28: there is no pod p7']);
    expect(reported('{ at: 30s, pull: { nodes: france, model: lifeos/small-v1 } }')).to.deep.equal([
      '33:46: lifeos/small-v1 has no size, so it cannot be distributed',
    ]);
    expect(reported('{ at: 30s, unpeer: [france, france] }').length).to.equal(0);
  });

  it('resolve to one peering per cluster pair, with the clusters’ default exports', () => {
    const order = '{ at: 30s, peer: { between: [france, others], inFlight: 2 } }';
    const { orders } = load(smallScenarioWith('faults:\n', `orders:\n  - ${order}\nfaults:\n`));
    expect(orders).to.deep.equal([
      {
        kind: 'peer',
        atUs: 30e6,
        between: ['france', 'us-east'],
        exports: [[], ['*']],
        untilUs: null,
        maxInFlight: 2,
      },
    ]);
  });

  it('identify pods by their reported name or by number', () => {
    const pods = 'pods:\n  - { in: france, people: 3, rate: 1/s }\norders:\n';
    const order = (names: string): string =>
      smallScenarioWith('faults:\n', `${pods}  - { at: 30s, takeReceipts: ${names} }\nfaults:\n`).replace(
        'helper: 2 }',
        'helper: 2, host: { types: [pod-host], trust: verified, podStorage: 1GB } }',
      );
    expect(load(order('[france/pod-3, p1]')).orders).to.deep.equal([
      { kind: 'takeReceipts', atUs: 30e6, pods: ['p3', 'p1'] },
    ]);
    expect(problemsOf(order('us-east/pod-2')).map(({ found, expected }) => [found, expected])).to.deep.equal([
      ['there is no pod us-east/pod-2', 'france/pod-2'],
    ]);
  });

  it('make a node remove and pull a model, then leave and rejoin', () => {
    const nodes = ['japan/osaka-1'];
    const model = MODEL;
    const orders: ResolvedOrder[] = [
      { kind: 'remove', atUs: 20e6, nodes, model },
      { kind: 'pull', atUs: 30e6, nodes, model },
      { kind: 'leave', atUs: 40e6, nodes },
      { kind: 'join', atUs: 55e6, nodes },
    ];
    const simulation = new Simulation({ ...scenario, rollouts: [], orders });
    const osaka = simulation.world.machines.find(({ spec }) => spec.name === nodes[0])!;
    const seen: string[] = [];
    for (let second = 1; second <= 65; second++) {
      simulation.advance();
      const has = osaka.node.models?.currents.get(model)?.isWanted === true ? 'has it' : 'has none';
      const is = osaka.node.membership === null ? 'outside' : 'a member';
      if (second > 15 && seen.at(-1) !== `${has}, ${is}`) seen.push(`${has}, ${is}`);
    }
    expect(seen).to.deep.equal([
      'has it, a member',
      'has none, a member',
      'has it, a member',
      'has it, outside',
      'has it, a member',
    ]);
  }).timeout(20_000);

  itLong('withdraw a peering and sign a new one, which bridges honour across a restart', () => {
    const between = ['japan', 'europe'] as const;
    const orders: ResolvedOrder[] = [
      { kind: 'unpeer', atUs: 20e6, between },
      { kind: 'peer', atUs: 40e6, between, exports: [['*'], []], untilUs: null, maxInFlight: 1 },
    ];
    const restart = { kind: 'restart', atUs: 25e6, nodes: ['japan/tokyo-1'] } as const;
    const received = (seconds: number): boolean[] =>
      simulate({ ...scenario, faults: [restart], orders }, { untilUs: seconds * 1e6 })
        .world.machines.filter(({ node, spec }) => node.bridge !== null && spec.cluster !== 'us-east')
        .map(({ node, spec }) => {
          const other = spec.cluster === 'japan' ? 'europe' : 'japan';
          return node.bridge!.sessions.sessions.some(({ isUp, cluster }) => isUp && cluster === other);
        });
    expect(received(19)).to.deep.equal([true, true, true]);
    expect(received(39)).to.deep.equal([false, false, false]);
    expect(received(52)).to.deep.equal([true, true, true]);
  });

  itLong('change parameters at run time, and invariants use the new values', () => {
    const parameters = {
      breakerFailures: 1,
      breakerPool: 1,
      workingUs: 20e6,
      silenceUs: 50e6,
      podLeaseUs: 30e6,
      suspicionMult: 1,
      suspicionMaxMult: 1,
      probeTimeoutUs: 100e3,
      risePeerUs: 1e6,
      riseCommunityUs: 1e6,
    };
    const nodes = scenario.nodes.map(({ name }) => name);
    const orders = [{ kind: 'set' as const, atUs: 12e6, nodes, parameters }];
    // A node misses the order if a fault hits it first, and forgets it with its disk.
    const schedule = drawFaultSchedule(scenario, 6);
    const faults = schedule.faults.filter((fault) => fault.atUs > 13e6 && !('nodes' in fault));
    const faulty = underSchedule(scenario, { ...schedule, faults, malice: [], orders });
    const { world, checker } = simulate(faulty, { untilUs: 60e6 });
    for (const { node } of world.machines) expect(node.config.parameters).to.include(parameters);
    const violated = Object.entries(checker.counts()).filter(([, counts]) => counts.violated > 0);
    expect(violated).to.deep.equal([]);
  });

  it('persist changed parameters once a full disk has room', () => {
    const nodes = [scenario.nodes[0].name];
    const faults = [{ kind: 'fullDisk' as const, atUs: 10e6, untilUs: 20e6, nodes }];
    const orders = [{ kind: 'set' as const, atUs: 12e6, nodes, parameters: { retries: 7 } }];
    const { world, checker } = simulate({ ...scenario, faults, orders }, { untilUs: 40e6 });
    expect(world.machines[0].disk.records.has('settings/changed')).to.equal(true);
    expect(checker.counts()['restarts-remembered']!.violated).to.equal(0);
  });

  it('set policies, delete pods and withdraw all consent', () => {
    const policy = {
      allowedRegions: ['eu/de'],
      requiredRegion: null,
      crossBorderAllowed: true,
      encryptionRequired: false,
      retention: { maxDays: null, legalHold: false },
    };
    const all = scenario.pods!.flatMap(({ people, each }) => Array(people * each).fill(0) as number[]);
    const orders: ResolvedOrder[] = [
      { kind: 'setPolicy', atUs: 60e6, pods: ['p1'], policy },
      { kind: 'deletePods', atUs: 60e6, pods: ['p3'] },
      { kind: 'withdrawConsents', atUs: 60e6, pods: all.map((_, i) => `p${i + 1}`) },
    ];
    const { world } = after(75, orders);
    const [first, , third] = world.podOwners.pods;
    const [ordered] = first.policies.filter(
      ({ document }) => document.terms.policy.allowedRegions[0] === 'eu/de',
    );
    expect(ordered.inForceUs).to.be.within(60e6, 70e6);
    expect(third.deletedUs).to.equal(60e6);
    expect(third.certifiedUs).to.be.below(70e6);
    const together = world.consentFlows.all.filter(
      ({ withdrawnWith, pod }) => withdrawnWith !== null && pod.deletedUs === Infinity,
    );
    expect(together.length).to.be.above(2);
    for (const { withdrawAskedUs, withdrawnUs } of together)
      expect([withdrawAskedUs <= 60e6, withdrawnUs < 70e6]).to.deep.equal([true, true]);
  }).timeout(20_000);

  it('R6.1-4: make owners rewrite plaintext pods when a new policy requires encryption', () => {
    const policy = {
      allowedRegions: [],
      requiredRegion: null,
      crossBorderAllowed: false,
      encryptionRequired: true,
      retention: { maxDays: null, legalHold: false },
    };
    const { world } = after(75, [{ kind: 'setPolicy', atUs: 45e6, pods: ['p1'], policy }]);
    const [{ policies, requests }] = world.podOwners.pods;
    const sealing = policies.find(({ document }) => document.terms.policy.encryptionRequired)!;
    expect(sealing.inForceUs).to.be.within(45e6, 65e6);
    const steps = requests.filter(({ toward }) => toward === sealing.document.terms.version);
    expect(steps.slice(-3).map(({ act }) => act)).to.deep.equal(['read', 'write', 'rule']);
  }).timeout(20_000);

  it('of every kind appear in random fault schedules, repeatably for a seed', () => {
    const schedules = Array.from({ length: 100 }, (_, seed) => drawFaultSchedule(scenario, seed));
    const kinds = new Set(schedules.flatMap(({ orders }) => orders!.map(({ kind }) => kind)));
    // Operators decide on a reset during the run, which the mark `majority-reset` covers.
    expect([...kinds, 'resetMajority'].sort()).to.deep.equal([...ORDER_KINDS].sort());
    expect(drawFaultSchedule(scenario, 7)).to.deep.equal(schedules[7]);
  });
});
