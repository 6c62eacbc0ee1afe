import { readFileSync } from 'node:fs';
import { expect } from 'chai';
import { Lineage } from '../../../../sim/checks/lineage.ts';
import { simulate } from '../../../../sim/run/simulate.ts';
import { AppointedCouncilCheck } from '../../../../sim/invariants/governance/appointed-council.ts';
import { decisionsOf } from '../../../../sim/invariants/governance/decision-logs.ts';
import { load } from '../../support/scenario-text.ts';

const TEXT = readFileSync('scenarios/small-council.yaml', 'utf8');

describe('an appointed council in a scenario', () => {
  it('seats-appointed detects a change of a seat that its cluster has not decided', () => {
    const { world } = simulate(load(TEXT));
    const { seats } = decisionsOf(world.machines[0], world.scopes.at(-1))!.archive.chain.rules;
    expect(seats.map(({ operator }) => world.identities.names[operator])).to.deep.equal([
      'operator 2 of france',
      'operator 1 of japan',
    ]);
    const violations = ['', 'france', 'brazil'].map((hidden) => {
      const invariant = new AppointedCouncilCheck(new Lineage());
      for (const machine of world.machines)
        if (machine.spec.cluster !== hidden) invariant.onStep(world, machine);
      invariant.onTick(world);
      return invariant.violated;
    });
    expect(violations).to.deep.equal([0, 1, 1]);
  }).timeout(30_000);

  it('refuses seats and rules that cannot take effect', () => {
    for (const [from, to, error] of [
      ['[france, brazil]', '[france, brasil]', 'brasil'],
      ['[france, brazil]', '[france, france]', 'each with one seat'],
      ['seats: [france, brazil]', '', 'no appointed council'],
      ['reviewers: 1', 'yes: half', 'more than half of all seats'],
      ['seat: 2', 'seat: 3', 'there is no operator 3'],
    ])
      expect(() => load(TEXT.replace(from, to)), to).to.throw(error);
  });
});
