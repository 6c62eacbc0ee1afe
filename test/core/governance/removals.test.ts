import { expect } from 'chai';
import { MAJORITY_THRESHOLD, type Change } from '../../../core/governance/documents/changes.ts';
import type { Track } from '../../../core/governance/documents/tracks.ts';
import { SAFEGUARDED_TRACKS } from '../../../core/governance/rules/safeguards.ts';
import { isChosenMinority } from '../../../core/governance/rules/threshold.ts';
import { isAdmin } from '../../../core/trust/authority.ts';
import { isRemoved } from '../../../core/trust/genesis.ts';
import { findRuleWarnings } from '../../../live/client/governance-warnings.ts';
import { SECOND_US, type NodeSpec } from '../../support/rig.ts';
import { Assembly, change } from './assembly.ts';

/** Votes take ten seconds, and emergency decisions last a minute. */
function tracksWith(membership: Partial<Track> = {}): Track[] {
  return SAFEGUARDED_TRACKS.map((track) => ({
    ...track,
    ballotUs: 10 * SECOND_US,
    swingUs: 0,
    probationUs: 0,
    ...(track.name === 'emergency' ? { lastsUs: 60 * SECOND_US } : {}),
    ...(track.name === 'membership' ? membership : {}),
  }));
}

function assemble(operators: number, membership: Partial<Track> = {}): Assembly {
  const spare = ['x', 'y', 'z'].map((name): NodeSpec => ({
    name,
    cluster: 'home',
    region: 'eu/fr',
    types: ['compute'],
    operators,
  }));
  return new Assembly(operators, spare, tracksWith(membership)).found();
}

function decide(
  assembly: Assembly,
  track: string,
  changes: Change[],
  yes: number[],
  no: number[] = [],
): void {
  const id = assembly.propose(yes[0], track, changes);
  for (const voter of no) assembly.vote(voter, id, false);
  for (const voter of yes) assembly.vote(voter, id, true);
  assembly.advance(20);
}

const configOf = ({ rig }: Assembly) => rig.node('n1').config;
const chainOf = (assembly: Assembly) => assembly.stateOf('n1').archive.chain;
const ban = ({ rig }: Assembly, isLasting: true | null) =>
  change('node', { subject: rig.peer('x'), value: 0, isLasting });
const isBanned = (assembly: Assembly) => isRemoved(configOf(assembly).genesis, assembly.rig.peer('x'));
const dismiss = (assembly: Assembly, i: number, isLasting: true | null = true) =>
  change('remove-operator', { subject: assembly.operator(i), isLasting });

describe('an emergency removal', () => {
  /** Returns whether the node is out just after the vote, and after the emergency's term. */
  function follow(assembly: Assembly, isLasting: true | null, yes: number[], no: number[] = []): boolean[] {
    decide(assembly, 'emergency', [ban(assembly, isLasting)], yes, no);
    const atFirst = isBanned(assembly);
    assembly.advance(70);
    return [atFirst, isBanned(assembly)];
  }

  it('R8.2-13: is permanent if its votes would confirm it, and can still be confirmed', () => {
    const assembly = assemble(3);
    expect(follow(assembly, true, [1, 2])).to.deep.equal([true, true]);
    decide(assembly, 'membership', [change('confirm', { name: chainOf(assembly).head })], [1, 2]);
    expect([chainOf(assembly).height, isBanned(assembly)]).to.deep.equal([2, true]);
  });

  it('R8.2-13: lapses if its proposal does not ask for permanence, as in stored logs', () => {
    expect(follow(assemble(3), null, [1, 2])).to.deep.equal([true, false]);
  });

  it('lapses if it ended early, and the other operators could have defeated a confirmation', () => {
    const strict = { passPpm: 750_000, passUnheardPpm: 750_000 };
    expect(follow(assemble(3, strict), true, [1, 2])).to.deep.equal([true, false]);
  });

  it('counts the actual turnout after a full voting period', () => {
    expect(follow(assemble(5), true, [1, 2, 3], [4])).to.deep.equal([true, true]);
    expect(follow(assemble(5, { yesPpm: 800_000 }), true, [1, 2, 3], [4])).to.deep.equal([true, false]);
  });

  it("does not count the removed operator's own vote towards permanence", () => {
    const operatorsAfter = (yes: number[]): number => {
      const assembly = assemble(3);
      decide(assembly, 'emergency', [dismiss(assembly, 3)], yes);
      expect(configOf(assembly).genesis.operators).to.have.length(2);
      assembly.advance(70);
      return configOf(assembly).genesis.operators.length;
    };
    expect([operatorsAfter([1, 2]), operatorsAfter([1, 3])]).to.deep.equal([2, 3]);
  });

  it("lets the proposal's other changes lapse", () => {
    const assembly = assemble(3);
    const retries = change('parameter', { name: 'retries', value: 5, isLasting: true });
    decide(assembly, 'emergency', [ban(assembly, true), retries], [1, 2]);
    expect(configOf(assembly).parameters.retries).to.equal(5);
    assembly.advance(70);
    expect([isBanned(assembly), configOf(assembly).parameters.retries]).to.deep.equal([true, 2]);
  });

  it("suspends an operator's rights as an admin while it lasts", () => {
    const assembly = assemble(3);
    const key = assembly.operator(3);
    const mayOrder = () =>
      isAdmin({ ...configOf(assembly), orderedBy: [assembly.rig.peer('ann'), key] }, key);
    expect(mayOrder()).to.equal(true);
    decide(assembly, 'emergency', [dismiss(assembly, 3, null)], [1, 2]);
    expect(mayOrder()).to.equal(false);
    assembly.advance(70);
    expect(mayOrder()).to.equal(true);
  });
});

describe('the signing threshold', () => {
  const admit = (
    { rig }: Assembly,
    key: string,
    node: string,
    threshold: number | null = MAJORITY_THRESHOLD,
  ) => change('admit-operator', { subject: rig.peer(key), validator: rig.peer(node), value: 1, threshold });
  const thresholdOf = (assembly: Assembly): number => configOf(assembly).genesis.threshold;
  const admitTwo = (threshold: number | null): Assembly => {
    const assembly = assemble(1);
    decide(
      assembly,
      'membership',
      [admit(assembly, 'ann', 'x', threshold), admit(assembly, 'ben', 'y', threshold)],
      [1],
    );
    return assembly;
  };
  const isReported = (assembly: Assembly): boolean =>
    findRuleWarnings(chainOf(assembly).rules, assembly.wallUs).some(({ code }) => code === 'minority-signs');

  it('R8.2-13: becomes a majority with the third operator, or the number that the proposal names', () => {
    expect([MAJORITY_THRESHOLD, 3, 1].map(admitTwo).map(thresholdOf)).to.deep.equal([2, 3, 1]);
  });

  it('R8.2-13: stays in stored logs, where status reports that one of three can sign alone', () => {
    const stored = admitTwo(null);
    expect([thresholdOf(stored), isReported(stored)]).to.deep.equal([1, true]);
    expect(isReported(admitTwo(MAJORITY_THRESHOLD))).to.equal(false);
  });

  it('follows two admissions that are open at once', () => {
    const assembly = assemble(1, { yesPpm: 0 });
    const ids = [admit(assembly, 'ann', 'x'), admit(assembly, 'ben', 'y')].map((one) =>
      assembly.propose(1, 'membership', [one]),
    );
    for (const id of ids) assembly.vote(1, id, true);
    assembly.advance(60);
    expect([configOf(assembly).genesis.operators.length, thresholdOf(assembly)]).to.deep.equal([3, 2]);
  });

  it('R8.2-13: is not lowered by a removal', () => {
    const assembly = assemble(3);
    decide(assembly, 'membership', [change('threshold', { value: 2 })], [1, 2]);
    decide(assembly, 'membership', [admit(assembly, 'ann', 'x')], [1, 2]);
    expect(thresholdOf(assembly)).to.equal(3);
    decide(assembly, 'emergency', [dismiss(assembly, 3)], [1, 2, 3]);
    expect([configOf(assembly).genesis.operators.length, thresholdOf(assembly)]).to.deep.equal([3, 3]);
  });

  it('counts as chosen only if three or more operators set it below a majority', () => {
    const isChosen = (assembly: Assembly): boolean => {
      const chain = chainOf(assembly);
      return isChosenMinority(chain, chain.effects, chain.rules);
    };
    const assembly = assemble(3);
    decide(assembly, 'membership', [change('threshold', { value: 1 })], [1, 2]);
    expect([isChosen(assembly), isChosen(admitTwo(null))]).to.deep.equal([true, false]);
  });
});
