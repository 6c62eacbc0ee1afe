import { expect } from 'chai';
import { SECOND_US } from '../../../core/kernel/time.ts';
import { unrepairedDamage } from '../../../sim/checks/unmet-pods.ts';
import { simulate } from '../../../sim/run/simulate.ts';
import { loadWithBundled } from '../support/overflow-scenario.ts';
import { podScenario } from '../support/pod-scenario.ts';

function run(damage: string, reads: string, scrub: string) {
  const simulation = simulate(
    loadWithBundled(`
duration: 60s
clusters: { france: { region: eu/fr, nodes: { index: 1, gateway: 1, pods: 2 } } }
pods:
  - { in: france, people: 4, rate: 4/s, from: 8s, until: ${reads}, size: 3kB, chunk: 1kB, reads: 100%, policy: { sealed: true } }
parameters: { podScrub: ${scrub} }
faults: [{ at: 20s, damage: ${damage} }]
`),
  );
  expect(simulation.verdict()).to.deep.equal({ verdict: 'pass', reasons: [] });
  const { world, checker } = simulation;
  return {
    left: world.machines.reduce((sum, { disk }) => sum + disk.damaged.size, 0),
    dropped: world.tally.dropped.damaged,
    found: checker.witnesses(world)['noted-pod-damaged'] ?? 0,
    unmet: unrepairedDamage(world, world.machines).length,
  };
}

describe('silent damage to pods', () => {
  it('stays unnoticed until something reads it', () => {
    expect(run('france/pods-1', '19s', '100s')).to.deep.equal({ left: 12, dropped: 0, found: 0, unmet: 4 });
  });

  it('is found by a scrub and repaired, in chunks and in keys', () => {
    const damage = '{ nodes: france/pods-1, chunks: 100%, keys: 100% }';
    expect(run(damage, '19s', '30s')).to.deep.equal({ left: 0, dropped: 0, found: 16, unmet: 0 });
  });

  it('leaves the other versions of a pod readable when every host has lost the key of one', () => {
    const simulation = simulate(
      loadWithBundled(`
duration: 70s
clusters: { france: { region: eu/fr, nodes: { index: 1, gateway: 1, pods: 2 } } }
pods:
  - { in: france, people: 8, rate: 2/s, from: 8s, until: 55s, size: 1kB, reads: 40%, secondDevice: 50%, policy: { sealed: true } }
faults: [{ at: 20s, damage: { nodes: [france/pods-1, france/pods-2], chunks: 0%, keys: 100% } }]
`),
    );
    expect(simulation.verdictOfChecks()).to.deep.equal({ verdict: 'pass', reasons: [] });
    const partial = simulation.world.podOwners.requests.filter(
      ({ found, transfer }) => found.length > 0 && transfer?.reply?.listed,
    );
    expect(partial).not.to.have.length(0);
  });

  it('drops the reply to a read, which starts a repair', () => {
    const { left, dropped, found } = run('france/pods-1', '45s', '100s');
    expect(dropped).to.be.above(0);
    expect(found).to.be.above(0);
    expect(left).to.equal(12 - found);
  });
});

describe('the memory for pod data', () => {
  it('drops and counts the writes beyond its size, and is free again afterwards', () => {
    const nodes = ['france/host-1', 'france/host-2', 'france/host-3'];
    const faults = [
      { kind: 'stalledDisk' as const, atUs: 9 * SECOND_US, untilUs: 25 * SECOND_US, byUs: null, nodes },
    ];
    const load = { people: 40, sizeBytes: 4e6, meanGapUs: SECOND_US / 8, readsPpm: 0 };
    const { world } = simulate(podScenario(load, { faults }), { untilUs: 30 * SECOND_US });
    const dropped = world.tally.dropped['buffer full'];
    expect(dropped).to.be.above(0);
    world.run(45 * SECOND_US);
    expect(world.tally.dropped['buffer full']).to.equal(dropped);
    expect(
      world.podOwners.requests.some(({ askedUs, code }) => askedUs > 30 * SECOND_US && code === 0),
    ).to.equal(true);
  });
});
