import { expect } from 'chai';
import { SECOND_US } from '../../../../core/kernel/time.ts';
import { TRUST_TOO_LOW } from '../../../../core/schema/outcomes.ts';
import { simulate, Simulation } from '../../../../sim/run/simulate.ts';
import { loadWithBundled } from '../../support/overflow-scenario.ts';

const run = (more: string, orders = '') =>
  simulate(
    loadWithBundled(`
duration: 90s
pods: [{ in: france, people: 6, each: 1, rate: 2/s, from: 2s, until: 12s, size: 1kB, policy: { legalHold: ${more + orders === ''} } }]
orders: [${orders}{ at: 30s, deletePods: [p1, p2, p3, p4, p5, p6] }]
clusters:
  france:
    region: eu/fr
    nodes: { index: 1, gateway: 2, pods: 2 }
    ${more}
`),
  ).world.podOwners.pods;

describe('a simulated owner whose deletion is refused', () => {
  it('repeats it at a steady pace', () => {
    const counts = run('').map(({ requests }) => requests.filter(({ act }) => act === 'delete').length);
    expect(Math.max(...counts)).to.be.within(10, 21);
  });

  it('repeats it after an earlier attempt has outlasted the latest one', () => {
    const simulation = new Simulation(
      loadWithBundled(`
duration: 60s
pods: [{ in: france, people: 1, each: 1, rate: 2/s, from: 2s, until: 12s, size: 1kB, policy: { legalHold: true } }]
faults: [{ at: 19s, for: 20s, pause: france/gateway-1 }]
clusters:
  france: { region: eu/fr, nodes: { index: 1, gateway: 2, pods: 2 } }
`),
    );
    const { world } = simulation;
    while (world.nowUs < 20 * SECOND_US) simulation.advance();
    const [pod] = world.podOwners.pods;
    const paused = world.machines.findIndex(({ spec }) => spec.name === 'france/gateway-1');
    const offset = [0, 1].findIndex((one) => world.client.gatewayOf(pod.owner, 0, one).peer === paused);
    const earlier = world.podOwners.probe(pod, 'delete', offset);
    pod.open = earlier;
    const latest = world.podOwners.probe(pod, 'delete', offset + 1);
    while (!simulation.isDone) simulation.advance();
    expect(earlier.endedUs).to.be.above(latest.endedUs + 5 * SECOND_US);
    expect(pod.requests.at(-1)!.askedUs).to.be.above(earlier.endedUs);
  });

  it('turns to another gateway if the first is demoted', () => {
    const pods = run('', '{ at: 20s, demote: { nodes: france/gateway-1, to: peer } }, ');
    expect(pods.some(({ requests }) => requests.some(({ code }) => code === TRUST_TOO_LOW))).to.equal(true);
    for (const { name, certifiedUs } of pods) expect(certifiedUs, name).to.be.below(Infinity);
  });

  it('turns to another gateway if the cluster has removed the first', () => {
    const pods = run(
      'governance: { ballot: 2s, proposals: [{ at: 13s, name: out, nodes: { france/gateway-1: false } }] }',
    );
    const refused = pods.filter(({ requests }) =>
      requests.some(({ act, code }) => act === 'delete' && code > 0),
    );
    expect(refused.length).to.be.above(0);
    for (const { name, certifiedUs } of refused) expect(certifiedUs, name).to.be.below(Infinity);
  });
});
