import { expect } from 'chai';
import { TRUST_TOO_LOW } from '../../../../core/schema/outcomes.ts';
import { simulate } from '../../../../sim/run/simulate.ts';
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
