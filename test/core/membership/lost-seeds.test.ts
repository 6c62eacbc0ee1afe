import { expect } from 'chai';
import { FIND_MEMBERS } from '../../../core/schema/kinds.ts';
import { Rig, SECOND_US } from '../../support/rig.ts';

// Such members know only each other. If they asked one seed at random, an unreachable seed could keep them apart for long.
describe('two members that restarted without their seeds', () => {
  it('ask every seed in each anti-entropy round', () => {
    const seeds = ['seed-1', 'seed-2', 'seed-3'];
    const members = ['one', 'two'];
    const rig = new Rig(
      [...seeds, ...members].map((name) => ({
        name,
        cluster: 'town',
        region: 'eu/fr',
        types: ['gateway'],
        seeds,
      })),
    );
    rig.start();
    rig.advance(60 * SECOND_US);
    for (const name of seeds) rig.crash(name);
    for (const name of members) rig.boot(name);
    rig.pump();
    rig.advance(30 * SECOND_US);
    const before = rig.sent.length;
    rig.advance(120 * SECOND_US);
    const asked = rig.sent
      .slice(before)
      .filter(({ kind, from }) => kind === FIND_MEMBERS && from === rig.peer('one'));
    const countOf = (name: string): number => asked.filter(({ to }) => to === rig.peer(name)).length;
    expect(countOf('two')).to.be.above(1);
    expect(seeds.map(countOf)).to.deep.equal(seeds.map(() => countOf('two')));
  });
});
