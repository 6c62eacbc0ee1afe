import { fileURLToPath } from 'node:url';
import { expect } from 'chai';
import { Envelope } from '../../../core/kernel/envelope.ts';
import { Checker } from '../../../sim/checks/checker.ts';
import { loadScenario } from '../../../sim/run/load.ts';
import { World } from '../../../sim/world/world.ts';

describe('members that World and Checker had in earlier releases', () => {
  const scenario = loadScenario(fileURLToPath(new URL('../../../scenarios/canary.yaml', import.meta.url)));

  it('return what their new names return, also after a checkpoint', () => {
    const first = new World(scenario);
    for (const world of [first, World.restore(first.checkpoint())]) {
      expect(world.vault).to.equal(world.sealedContents);
      expect(world.dialogues).to.equal(world.consentFlows);
      expect(world.villains).to.equal(world.adversaries).and.have.length(1);
      expect(world.machines.find(({ villain: adversary }) => adversary !== null)!.villain).to.equal(
        world.adversaries[0],
      );
      const [machine] = world.machines;
      expect(machine.platter).to.equal(machine.disk);
      machine.lives = 3;
      expect([machine.lives, machine.startCount]).to.deep.equal([3, 3]);
    }
    const checker = new Checker(scenario);
    expect(checker.attendance).to.equal(checker.accuracy);
  });

  it('sendFromVillain sends as sendFromAdversary does', () => {
    const world = new World(scenario);
    const sent: unknown[][] = [];
    world.sendFromAdversary = (...given) => void sent.push(given);
    const envelope = new Envelope();
    world.sendFromVillain(world.machines[0], envelope);
    expect(sent).to.have.length(1);
    expect(sent[0]).to.have.ordered.members([world.machines[0], envelope]);
  });

  for (const [method, actor] of [
    ['scheduleOperator', 'operators'],
    ['scheduleUser', 'users'],
    ['scheduleOwner', 'owners'],
    ['schedulePodOwner', 'podOwners'],
    ['scheduleDialogue', 'consentFlows'],
  ] as const)
    it(`${method} makes ${actor} act at the given time`, () => {
      const world = new World(scenario);
      const calls: number[][] = [];
      world[actor].act = (slot) => void calls.push([world.nowUs, slot]);
      world[method](5_000, world.users.firstPeer, 3);
      world.run(10_000);
      expect(calls).to.deep.equal([[5_000, 3]]);
    });
});
