import { expect } from 'chai';
import { liveContactsOf } from '../../../core/board/sync-plan.ts';
import { loadScenario } from '../../../sim/run/load.ts';
import { World } from '../../../sim/world/world.ts';

describe('the contacts for a board exchange', () => {
  it('include a live member whose card is from a cancelled departure', () => {
    const world = new World(loadScenario('scenarios/signed-boards.yaml'));
    world.start();
    world.run(5_000_000);
    const [{ board, machine }] = world.boards!.replicas;
    const contacts = liveContactsOf(board, machine.node);
    expect(contacts).to.have.length.above(0);
    for (const { peer } of contacts) board.cards.set(peer, { ...board.cards.get(peer)!, hasLeft: true });
    expect(liveContactsOf(board, machine.node)).to.deep.equal(contacts);
  });
});
