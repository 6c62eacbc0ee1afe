import { expect } from 'chai';
import { loadFederation } from '../../../../sim/fuzz/federations.ts';
import { runSeed } from '../../../../sim/fuzz/fuzz.ts';
import { drawFederation } from '../../../../sim/generators/federations/federation.ts';
import { hasOnlyRequests } from '../../../../sim/generators/membership/event-scripts.ts';
import { drawFaultSchedule, underSchedule } from '../../../../sim/generators/fault-schedule.ts';
import type { ResolvedNode, ResolvedScenario } from '../../../../sim/scenario/resolved.ts';
import { itWithCases } from '../../../support/property.ts';

type Trait = (scenario: ResolvedScenario) => boolean;

const differIn =
  (read: (node: ResolvedNode) => unknown): Trait =>
  ({ nodes }) =>
    new Set(nodes.map(read).filter((value) => value !== undefined)).size > 1;

const countOrders = ({ orders = [] }: ResolvedScenario, kind: string): number =>
  orders.filter((order) => order.kind === kind).length;

const hasNode = ({ nodes }: ResolvedScenario, name: string): boolean =>
  nodes.some((node) => node.name.endsWith(name));

const TRAITS: Readonly<Record<string, Trait>> = {
  'one cluster': ({ clusters }) => clusters.length === 1,
  'three clusters': ({ clusters }) => clusters.length === 3,
  'a node with four roles': ({ nodes }) => nodes.some(({ types }) => types.length >= 4),
  'only nodes with one role': ({ nodes }) => nodes.every(({ types }) => types.length === 1),
  'a cluster in several countries': differIn((node) => (node.cluster === 'north' ? node.region : undefined)),
  'clusters without a direct peering': ({ clusters, peerings }) =>
    peerings.length === 2 && clusters.length === 3,
  'a priced peering': ({ peerings }) => peerings.some(({ price }) => price !== undefined),
  'only requests': hasOnlyRequests,
  streams: ({ workloads }) => workloads.some(({ streaming }) => streaming !== undefined),
  pods: ({ pods }) => pods !== undefined,
  consent: ({ pods = [] }) => pods.some(({ consent }) => consent !== undefined),
  agents: ({ agents }) => agents !== undefined,
  billing: ({ clusters }) => clusters.some(({ economy }) => economy !== undefined),
  votes: ({ clusters }) => clusters.some(({ governance }) => governance !== undefined),
  'an appointed council': ({ assemblies }) => assemblies?.length === 1,
  'an elected council': ({ assemblies = [] }) => assemblies.length > 1,
  'a rollout': ({ rollouts }) => rollouts !== undefined,
  'unequal speeds': differIn(({ speedPpm }) => speedPpm),
  'unequal slots': differIn(({ compute, slots }) => (compute === null ? undefined : slots)),
  'unequal memory': differIn(({ compute }) => compute?.gpuMemoryBytes),
  'unequal storage': differIn(({ podStorage }) => podStorage?.availableBytes),
  'a node that joins': (one) => hasNode(one, 'newcomer-1'),
  'a node that leaves': (one) =>
    countOrders(one, 'leave') > countOrders(one, 'join') && !hasNode(one, 'successor-1'),
  'a node that returns': (one) => countOrders(one, 'leave') > 0 && countOrders(one, 'join') > 0,
  'a node that restarts': ({ faults }) => faults.some(({ kind }) => kind === 'restart'),
  'a node that is replaced': (one) => hasNode(one, 'successor-1') && countOrders(one, 'leave') > 0,
};

describe('generated federations', () => {
  let scenarios: ResolvedScenario[];
  before(function () {
    this.timeout(120_000);
    scenarios = Array.from({ length: 200 }, (_, i) => loadFederation(i + 1));
  });

  it('are small valid scenarios, to which the faults of their seed apply', () => {
    for (const scenario of scenarios) {
      const { seed, nodes, notes = [] } = scenario;
      expect(nodes.length, `nodes of seed ${seed}`).to.be.within(3, 15);
      expect(notes, `notes of seed ${seed}`).to.deep.equal([]);
      expect(
        underSchedule(scenario, drawFaultSchedule(scenario, seed)).calm?.settled?.core,
      ).not.to.have.length(0);
    }
  }).timeout(120_000);

  it('depend only on the seed, and on no file', () => {
    expect(drawFederation(7)).to.deep.equal(drawFederation(7)).and.not.have.property('include');
    expect(new Set(scenarios.map(({ nodes }) => JSON.stringify(nodes))).size).to.equal(scenarios.length);
  });

  for (const [name, holds] of Object.entries(TRAITS))
    it(`have ${name} in some of the default seeds`, () => {
      expect(scenarios.filter(holds).length).to.be.within(3, scenarios.length - 3);
    });

  itWithCases('pass a small campaign in which requests are answered', 6, (cases) => {
    const results = scenarios.slice(0, cases).map((scenario) => runSeed(scenario, scenario.seed));
    expect(results.filter(({ failure }) => failure !== null).map(({ reasons }) => reasons)).to.deep.equal([]);
    for (const { seed, witnesses } of results) expect(witnesses, `seed ${seed}`).to.include('OK');
  });
});
