import { expect } from 'chai';
import fc from 'fast-check';
import { CHANGES, type Change } from '../../../core/governance/documents/changes.ts';
import { NO, OUTCOMES, PASSED, YES } from '../../../core/governance/documents/documents.ts';
import { CLUSTER_TRACKS, mayDecide } from '../../../core/governance/documents/tracks.ts';
import { lacksMajorityRule, SAFEGUARDED_TRACKS } from '../../../core/governance/rules/safeguards.ts';
import { countVotes } from '../../../core/governance/voting/tally.ts';
import { findRuleWarnings } from '../../../live/client/governance-warnings.ts';
import { SECOND_US } from '../../support/rig.ts';
import { Assembly, change, QUICK } from './assembly.ts';
import { testSeed } from '../../support/seeds.ts';

const SAFE = SAFEGUARDED_TRACKS.map((track) => ({ ...track, ballotUs: 60 * SECOND_US, swingUs: 0 }));
const ROUTINE = new Set(['parameter', 'export', 'peering', 'model', 'ready', 'tariff']);

const chainOf = (assembly: Assembly) => assembly.stateOf('n1').archive.chain;
const removalOf = (assembly: Assembly, i: number) =>
  change('remove-operator', { subject: assembly.operator(i) });
const warningsOf = (assembly: Assembly) =>
  findRuleWarnings(chainOf(assembly).rules, assembly.wallUs).map(({ code }) => code);

function decide(assembly: Assembly, track: string, changes: Change[], voters: number[]) {
  const id = assembly.propose(voters[0], track, changes);
  for (const voter of voters) assembly.vote(voter, id, true);
  assembly.advance(75);
  return OUTCOMES[chainOf(assembly).outcomes.get(id)!];
}

describe('the majority rule', () => {
  it('R8.2-1: no track of a new charter passes a change of control with half of the operators or fewer', () => {
    const controlling = SAFEGUARDED_TRACKS.filter((track) =>
      CHANGES.some((name, what) => !ROUTINE.has(name) && mayDecide(track, what)),
    );
    const choices = fc.array(fc.constantFrom([YES], [YES], [NO], [], null), { minLength: 1, maxLength: 16 });
    let passed = 0;
    fc.assert(
      fc.property(fc.constantFrom(...controlling), choices, (track, all) => {
        const ballots = all.flatMap((choice) => (choice === null ? [] : [{ choice, votes: 1 }]));
        const { outcome, yes } = countVotes(track, all.length, ballots);
        if (outcome === PASSED) passed++;
        return outcome !== PASSED || 2 * yes > all.length;
      }),
      { seed: testSeed(1), numRuns: 500 },
    );
    expect(passed).to.be.above(50);
  });

  it('leaves a track for every change that an earlier charter could decide', () => {
    const covered = (tracks: typeof QUICK) =>
      CHANGES.filter((_, what) => tracks.some((one) => mayDecide(one, what)));
    expect(covered(SAFEGUARDED_TRACKS)).to.deep.equal(covered(CLUSTER_TRACKS));
  });

  it('lets one operator of three set a parameter, but not remove the others', () => {
    const assembly = new Assembly(3, [], SAFE).found();
    const removals = [1, 2].map((i) => removalOf(assembly, i));
    expect(decide(assembly, 'membership', removals, [3])).to.equal('rejected');
    expect(decide(assembly, 'policy', [change('parameter', { name: 'retries', value: 5 })], [3])).to.equal(
      'passed',
    );
  });

  it('does not let one operator make an emergency removal permanent', () => {
    const assembly = new Assembly(3, [], SAFE).found();
    expect(decide(assembly, 'emergency', [removalOf(assembly, 3)], [1, 2])).to.equal('passed');
    const confirmation = [change('confirm', { name: chainOf(assembly).head })];
    expect(() => assembly.propose(1, 'policy', confirmation)).to.throw(/confirm/);
    expect(decide(assembly, 'membership', confirmation, [1])).to.equal('rejected');
  });

  it('applies to an earlier charter only after its amendment', () => {
    const assembly = new Assembly(3).found();
    expect(warningsOf(assembly)).to.deep.equal(['minority-control']);
    const amendment = QUICK.filter(lacksMajorityRule).map(({ name }) =>
      change('track', { name: `${name}.yesPpm`, value: 510_000 }),
    );
    expect(decide(assembly, 'membership', amendment, [1])).to.equal('passed');
    expect(warningsOf(assembly)).to.deep.equal([]);
    expect(decide(assembly, 'membership', [removalOf(assembly, 1)], [3])).to.equal('rejected');
  });
});

describe('warnings about lost keys', () => {
  it('are given for one or two operators, and not for three', () => {
    const both = ['operator-key-final', 'validator-key-final'];
    expect([1, 2, 3].map((count) => warningsOf(new Assembly(count, [], SAFE).found()))).to.deep.equal([
      both,
      both,
      [],
    ]);
  });

  it('are given if every operator must vote', () => {
    const unanimous = SAFE.map((track) => ({ ...track, quorumPpm: 1_000_000 }));
    expect(warningsOf(new Assembly(4, [], unanimous).found())).to.deep.equal(['operator-key-final']);
  });

  it('are given once a ban leaves no spare validator', () => {
    const assembly = new Assembly(3, [], SAFE).found();
    decide(assembly, 'emergency', [change('node', { subject: assembly.rig.peer('n3'), value: 0 })], [1, 2]);
    expect(warningsOf(assembly)).to.deep.equal(['validator-key-final']);
  });
});
