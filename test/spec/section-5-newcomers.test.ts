import { expect } from 'chai';
import * as kinds from '../../core/schema/kinds.ts';
import { Rig, SECOND_US } from '../support/rig.ts';

const NAMES = Array.from({ length: 24 }, (_, i) => `m${i}`);

/** Creates a cluster with two index nodes, in which gossip carries no newcomers. */
function createRig(): Rig {
  return new Rig(
    NAMES.map((name, i) => ({
      name,
      cluster: 'france',
      region: 'eu/fr',
      types: i < 2 ? ['index'] : ['pod-host'],
      parameters: { maxNewcomers: 0 },
    })),
  );
}

function start(rig: Rig, names: readonly string[]): void {
  for (const name of names) rig.boot(name);
  rig.pump();
}

/** Returns the number of live members that each named node knows, in ascending order. */
function knownTo(rig: Rig, names: readonly string[]): number[] {
  return names.map((name) => rig.node(name).membership!.table.liveCount).sort((left, right) => left - right);
}

describe('§5.2 More newcomers than gossip can carry', () => {
  it('R5.2-2: members discover each other by anti-entropy even if two of three tables are lost', () => {
    const rig = createRig();
    let tables = 0;
    rig.drops = ({ kind }) => kind === kinds.MEMBERS && ++tables % 3 > 0;
    start(rig, NAMES);
    rig.advance(10 * SECOND_US);
    expect(knownTo(rig, NAMES)[0]).to.equal(NAMES.length);
  });

  it('R5.2-2: existing members discover the newcomers, and anti-entropy returns to its normal rate', () => {
    const rig = createRig();
    const before = NAMES.slice(0, 20);
    const newcomers = NAMES.slice(20);
    start(rig, before);
    rig.advance(35 * SECOND_US);
    start(rig, newcomers);
    rig.advance(5 * SECOND_US);
    expect(knownTo(rig, NAMES)[0]).to.equal(NAMES.length);
    rig.advance(35 * SECOND_US);
    const from = rig.sent.length;
    rig.advance(30 * SECOND_US);
    const asked = rig.sent.slice(from).filter(({ kind }) => kind === kinds.FIND_MEMBERS);
    expect(asked.length, 'each asks once in 30 s').to.be.within(20, 28);
  });

  it('R5.2-2: two halves that started in a partition merge within two exchanges', () => {
    const rig = createRig();
    const left = new Set(NAMES.filter((_, i) => i % 2 === 0).map((name) => rig.peer(name)));
    rig.drops = ({ from, to }) => from >= 0 && to >= 0 && left.has(from) !== left.has(to);
    start(rig, NAMES);
    rig.advance(20 * SECOND_US);
    expect(knownTo(rig, NAMES).at(-1)).to.equal(NAMES.length / 2);
    rig.drops = () => false;
    rig.advance(60 * SECOND_US);
    expect(knownTo(rig, NAMES)[0]).to.equal(NAMES.length);
  });
});
