import { expect } from 'chai';
import { SECOND_US } from '../../../core/kernel/time.ts';
import { ALIVE } from '../../../core/membership/member.ts';
import { memberStateOf } from '../../../core/membership/members.ts';
import { awaitedPeersOf } from '../../../core/rollback/reports.ts';
import { rollbackStatusOf } from '../../../core/rollback/state.ts';
import { loadScenarioText } from '../../../sim/run/load.ts';
import { World } from '../../../sim/world/world.ts';

function start(text: string): World {
  const world = new World(loadScenarioText(text, 'restored-host.yaml'));
  world.start();
  return world;
}

describe('a host whose backup predates the other hosts and operators', () => {
  /** The restore is at 60 s. Boards are held up until 63 s, so the host learns of the new operators first. */
  const stage = (seed: number): World =>
    start(`
scenario: outgrown-backup
seed: ${seed}
duration: 2min
boards: true
regions:
  eu: { label: Europe, latitude: 51, longitude: 4 }
clusters:
  north:
    region: eu
    operators: { count: 1, threshold: 1, term: 1h }
    nodes:
      town: { types: [gateway, index] }
      late: { count: 2, types: [index], joins: 5s }
    governance:
      ballot: 3s
      tracks: { membership: { timelock: 0s, probation: 0s } }
      proposals:
        - { at: 40s, by: 1, name: second, admit: north/late-1, for: [1] }
        - { at: 48s, by: 1, name: third, admit: north/late-2, for: [1, 2] }
faults:
  - { at: 1s, for: 59s, restore: north/town-1 }
  - { at: 59s, for: 4s, cut: { between: [north/town-1, north/late], only: [ANNOUNCE/documents] } }
`);

  const seeds = [1, 2, 3, 4, 5, 6, 7, 8, 9, 10];
  const listStates = ({ machines: [town, ...late] }: World) =>
    late.map(({ peer }) => memberStateOf(town.node, peer));

  it('R6.1-14: gets their admissions from the validators within seconds, although it answers their probes', () => {
    let refusals = 0;
    for (const seed of seeds) {
      const world = stage(seed);
      world.run(40 * SECOND_US);
      // The operators postpone the renewal that follows their change.
      world.boards!.signers['visit'] = () => undefined;
      world.run(62.9 * SECOND_US);
      if (listStates(world).every((state) => state === null)) refusals++;
      world.run(72 * SECOND_US);
      expect(listStates(world), `seed ${seed}`).to.deep.equal([ALIVE, ALIVE]);
    }
    expect(refusals).to.be.above(0);
  });

  it('R6.1-14: catches up and closes nothing, although operators that it does not know have renewed them', () => {
    for (const seed of seeds) {
      const world = stage(seed);
      world.run(72 * SECOND_US);
      expect(listStates(world), `seed ${seed}`).to.deep.equal([ALIVE, ALIVE]);
      expect(rollbackStatusOf(world.machines[0].node), `seed ${seed}`).to.equal(null);
    }
  });
});

describe('a pod host whose backup predates the first set of pod hosts', () => {
  const stage = (downFor: string): World =>
    start(`
scenario: early-backup
duration: 2min
regions:
  eu: { label: Europe, latitude: 51, longitude: 4 }
clusters:
  north:
    region: eu
    nodes:
      index: { types: [index] }
      restored: { types: [gateway, pod-host], podStorage: 1GB }
      other: { types: [pod-host], podStorage: 1GB }
faults:
  - { at: 1s, for: 29s, restore: north/restored-1 }
  - { at: 10s, for: ${downFor}, crash: north/other-1 }
`);

  it('R6.1-14: waits for the dead pod host, and not for an index node that has answered', () => {
    const world = stage('100s');
    const [, restored, other] = world.machines;
    world.run(60 * SECOND_US);
    expect(rollbackStatusOf(restored.node)?.state).to.equal('waiting');
    expect(awaitedPeersOf(restored.node, world.stepper.clockOf(restored))).to.deep.equal([other.peer]);
  });

  it('R6.1-14: catches up once that host returns, and closes nothing', () => {
    const world = stage('50s');
    world.run(120 * SECOND_US);
    expect(world.machines.map(({ node }) => rollbackStatusOf(node))).to.deep.equal([null, null, null]);
  });
});

describe('a restored host that waits for a lost peer', () => {
  it('R6.1-14: does not take a node that joins meanwhile for an intact one', () => {
    const world = start(`
scenario: empty-newcomer
boards: true
duration: 2min
regions:
  eu: { label: Europe, latitude: 51, longitude: 4 }
clusters:
  north:
    region: eu
    nodes:
      restored: { types: [gateway, index] }
      lost: { types: [gateway, index] }
      newcomer: { types: [gateway], joins: 40s }
faults:
  - { at: 10s, for: 20s, restore: north/restored-1 }
  - { at: 25s, crash: north/lost-1 }
`);
    const [restored, lost, newcomer] = world.machines;
    world.run(110 * SECOND_US);
    expect(memberStateOf(restored.node, newcomer.peer)).to.equal(ALIVE);
    for (const { node } of [restored, newcomer]) expect(rollbackStatusOf(node)?.state).to.equal('waiting');
    expect(awaitedPeersOf(restored.node, world.stepper.clockOf(restored))).to.deep.equal([lost.peer]);
  });
});
