import { expect } from 'chai';
import {
  NO,
  PASSED,
  REJECTED,
  YES,
  type GovernanceDocument,
} from '../../../../core/governance/documents/documents.ts';
import { nameOf } from '../../../../core/governance/documents/hashes.ts';
import { GOVERNANCE_SYNC, GOVERNANCE_GOSSIP } from '../../../../core/governance/gossip.ts';
import { dropDocument } from '../../../../core/governance/log/archive.ts';
import { SECOND_US } from '../../../../core/kernel/time.ts';
import { Assembly, change, QUICK } from '../assembly.ts';

/**
 * Returns each node's outcome of a vote among three operators. The third submits `first` in time, and `more`
 * after the validators have signed their ballot lists but before they exchange them.
 */
function decide(
  votes: readonly boolean[],
  sign: (assembly: Assembly, proposal: string) => readonly Partial<GovernanceDocument>[],
): (number | undefined)[] {
  const assembly = new Assembly(3).found();
  const proposal = assembly.propose(1, 'policy', [change('parameter', { name: 'retries', value: 5 })]);
  const [first, ...more] = sign(assembly, proposal);
  assembly.bring(first);
  votes.forEach((isYes, i) => assembly.vote(i + 1, proposal, isYes));
  assembly.advance(50);
  assembly.rig.drops = ({ kind }) => kind === GOVERNANCE_GOSSIP || kind === GOVERNANCE_SYNC;
  assembly.advance(12);
  for (const node of assembly.nodes) for (const one of more) assembly.bring(one, node);
  assembly.rig.drops = () => false;
  assembly.advance(30);
  return assembly.nodes.map((node) => assembly.stateOf(node).archive.chain.outcomes.get(proposal));
}

describe('vote counting with late or missing documents', () => {
  it('R8.2-8: drops only the delegator’s vote when a delegation is withdrawn during the count', () => {
    const delegate = (...to: (number | null)[]) =>
      decide([true, false], (assembly) => {
        const { id } = assembly.stateOf('n1').archive.chain;
        return to.map((one, i) => {
          const terms = { chain: id, operator: assembly.operator(3), version: i + 1 };
          const delegation = { ...terms, to: one === null ? null : assembly.operator(one) };
          const name = nameOf(assembly.rig.cast, 'delegation', delegation);
          return { delegation: { ...delegation, signature: assembly.sign(delegation.operator, name) } };
        });
      });
    expect(delegate(1)).to.deep.equal([PASSED, PASSED, PASSED]);
    expect(delegate(1, null)).to.deep.equal([REJECTED, REJECTED, REJECTED]);
  });

  it('R8.2-2: ignores an operator with conflicting ballots, whichever of them the nodes retain', () => {
    const outcomes = decide([true, false], (assembly, proposal) => {
      const { cast } = assembly.rig;
      const ballots = [[YES], [NO], []].map((choice) => ({
        proposal,
        operator: assembly.operator(3),
        choice,
      }));
      const named = ballots.map((ballot) => ({ ballot, name: nameOf(cast, 'ballot', ballot) }));
      // Nodes retain the two ballots with the lowest hashes.
      named.sort((left, right) => (left.name > right.name ? -1 : 1));
      return named.map(({ ballot, name }) => ({
        ballot: { ...ballot, signature: assembly.sign(ballot.operator, name) },
      }));
    });
    expect(outcomes).to.deep.equal([REJECTED, REJECTED, REJECTED]);
  });

  it('R8.2-5: stops waiting for a listed ballot that no node has', () => {
    const assembly = new Assembly(3).found();
    const { rig } = assembly;
    const proposal = assembly.propose(1, 'policy', [change('parameter', { name: 'retries', value: 5 })]);
    for (const by of [1, 2]) assembly.vote(by, proposal, true);
    assembly.advance(55);
    rig.drops = ({ kind }) => kind === GOVERNANCE_GOSSIP || kind === GOVERNANCE_SYNC;
    assembly.advance(7);
    const terms = {
      proposal,
      operator: assembly.operator(3),
      isEarly: false,
      wallUs: assembly.wallUs,
      ballots: [{ operator: assembly.operator(3), choice: [NO] }],
      delegations: [],
    };
    const poll = { ...terms, signature: assembly.sign(rig.peer('n3'), nameOf(rig.cast, 'poll', terms)) };
    for (const node of assembly.nodes) expect(assembly.bring({ poll }, node)).to.equal('');
    rig.drops = () => false;
    const outcomes = () =>
      assembly.nodes.map((node) => assembly.stateOf(node).archive.chain.outcomes.get(proposal));
    assembly.advance(10);
    expect(outcomes(), 'the ballot may still arrive').to.deep.equal([undefined, undefined, undefined]);
    assembly.advance(20);
    expect(outcomes()).to.deep.equal([PASSED, PASSED, PASSED]);
  });

  it('R8.2-5: finishes when a required validator has lost a ballot that it listed', () => {
    const assembly = new Assembly(2).found();
    const { rig } = assembly;
    const proposal = assembly.propose(1, 'policy', [change('parameter', { name: 'retries', value: 5 })]);
    assembly.vote(1, proposal, false);
    assembly.advance(55);
    rig.drops = ({ kind }) => kind === GOVERNANCE_GOSSIP || kind === GOVERNANCE_SYNC;
    assembly.advance(4);
    const terms = {
      proposal,
      operator: assembly.operator(2),
      isEarly: false,
      wallUs: assembly.wallUs + 2_000_000,
      ballots: [{ operator: assembly.operator(2), choice: [NO] }],
      delegations: [],
    };
    const poll = { ...terms, signature: assembly.sign(rig.peer('n2'), nameOf(rig.cast, 'poll', terms)) };
    for (const node of assembly.nodes) expect(assembly.bring({ poll }, node)).to.equal('');
    rig.drops = () => false;
    const isCounted = () =>
      assembly.nodes.map((node) => assembly.stateOf(node).archive.chain.outcomes.has(proposal));
    assembly.advance(15);
    expect(isCounted(), 'the ballot may still arrive').to.deep.equal([false, false]);
    assembly.advance(20);
    expect(isCounted()).to.deep.equal([true, true]);
  });

  it('R8.2-5: finishes when all of four validators have lost a ballot that their early and final polls list', () => {
    const withEarlyPolls = QUICK.map((track) => ({ ...track, swingUs: 10 * SECOND_US }));
    const assembly = new Assembly(4, [], withEarlyPolls).found();
    const { rig } = assembly;
    const proposal = assembly.propose(1, 'policy', [change('parameter', { name: 'retries', value: 5 })]);
    for (const by of [1, 2, 3]) assembly.vote(by, proposal, true);
    assembly.vote(4, proposal, false);
    assembly.advance(55);
    rig.drops = ({ kind }) => kind === GOVERNANCE_GOSSIP || kind === GOVERNANCE_SYNC;
    assembly.advance(7);
    const archives = assembly.nodes.map((node) => assembly.stateOf(node).archive);
    const lost = nameOf(rig.cast, 'ballot', { proposal, operator: assembly.operator(4), choice: [NO] });
    const now = { monoUs: rig.nowUs, wallUs: assembly.wallUs };
    for (const archive of archives) {
      expect(archive.open.has(lost)).to.equal(true);
      dropDocument({ pure: rig.cast, now, archive, keep: () => {} }, lost);
    }
    rig.drops = () => false;
    const counts = () => archives.map(({ decisions }) => decisions.map(({ entry }) => entry.count));
    assembly.advance(15);
    expect(counts(), 'the ballot may still arrive').to.deep.equal([[], [], [], []]);
    assembly.advance(20);
    const passed = [{ outcome: PASSED, yes: 3, no: 0, abstained: 0, electorate: 4 }];
    expect(counts()).to.deep.equal([passed, passed, passed, passed]);
  });

  it('R8.2-5: finishes after a partitioned node accepts a ballot from a removed operator', () => {
    // Either of them may be the first to offer an entry.
    for (const away of ['n1', 'n2']) {
      const assembly = new Assembly(3).found();
      const { rig } = assembly;
      const remove = change('remove-operator', { subject: assembly.operator(3) });
      const removal = assembly.propose(1, 'membership', [remove]);
      for (const by of [1, 2]) assembly.vote(by, removal, true);
      assembly.advance(30);
      const proposal = assembly.propose(2, 'policy', [change('parameter', { name: 'retries', value: 5 })]);
      assembly.advance(1);
      const others = assembly.nodes.filter((node) => node !== away).map((node) => rig.peer(node));
      const isAway = (one: number, other: number): boolean =>
        one === rig.peer(away) && others.includes(other);
      rig.drops = ({ from, to }) => isAway(from, to) || isAway(to, from);
      assembly.advance(35);
      expect(assembly.vote(3, proposal, false, away)).to.equal('');
      rig.drops = () => false;
      assembly.vote(1, proposal, true);
      assembly.advance(40);
      const outcomes = assembly.nodes.map((node) =>
        assembly.stateOf(node).archive.chain.outcomes.get(proposal),
      );
      expect(outcomes).to.deep.equal([PASSED, PASSED, PASSED]);
    }
  });
});
