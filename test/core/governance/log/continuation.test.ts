import { expect } from 'chai';
import fc from 'fast-check';
import type { Decision } from '../../../../core/governance/documents/documents.ts';
import { nameOf } from '../../../../core/governance/documents/hashes.ts';
import { documentOf } from '../../../../core/governance/log/archive.ts';
import { makeContinuation } from '../../../../core/governance/log/continuation.ts';
import { rivalsOf } from '../../../../core/governance/log/decisions.ts';
import { verifiableDocumentsIn, verifyLog } from '../../../../core/governance/log/exported-log.ts';
import { HOUR_US } from '../../../../core/kernel/time.ts';
import { itProperty } from '../../../support/property.ts';
import { change } from '../assembly.ts';
import { LosingAssembly } from './lost-validators.ts';

const DAY_US = 24 * HOUR_US;
const FORGED = 'the signature is invalid, or the signer is not authorised';
const OUT_OF_OFFICE = 'it would undo later decisions, and its signers are no quorum of the current operators';

function verifyExport(
  cluster: LosingAssembly,
  node: string,
  ...more: Decision[]
): ReturnType<typeof verifyLog> {
  const { pure, given } = cluster.rig.node(node);
  const documents = verifiableDocumentsIn(cluster.stateOf(node).archive);
  return verifyLog(
    pure,
    given.genesis,
    [...documents, ...more.map((decision) => documentOf({ decision }))],
    cluster.wallUs,
  );
}

function admit(cluster: LosingAssembly, number: number, node: string): ReturnType<typeof change> {
  return change('admit-operator', {
    subject: cluster.operator(number),
    validator: cluster.rig.peer(node),
    value: 1,
  });
}

describe('operators continue the log after losing their validators', () => {
  it('a waiting vote is counted after the last signature, and only the signers’ validators change', () => {
    const cluster = new LosingAssembly(3);
    cluster.lose(['n2', 'n3']);
    cluster.setRetries('n1', 5);
    const [first, second] = cluster.endorsementsOf(cluster.draft({ 1: 'n1', 2: 's1' })!);
    cluster.bring({ endorsement: first! });
    cluster.advance(30);
    expect(cluster.retries).to.deep.equal([2]);
    expect(cluster.healthOf('s2').waiting[0]!.seats.map(({ hasSigned }) => hasSigned)).to.deep.equal([
      true,
      false,
    ]);
    cluster.bring({ endorsement: second! }, 's2');
    cluster.advance(30);
    expect(cluster.retries).to.deep.equal([5]);
    expect(cluster.chainOf('s2').electorate.map(({ validator }) => validator)).to.deep.equal(
      ['n1', 's1', 'n3'].map((name) => cluster.rig.peer(name)),
    );
    expect(cluster.stateOf('s2').archive.open.size).to.equal(0);
  });

  it('R8.2-12: a restored validator stops waiting for a lost one, also after a restart', () => {
    const cluster = new LosingAssembly(3);
    const restore = cluster.backUp('n2');
    cluster.lose(['n2', 'n3']);
    restore();
    cluster.bringBack(['n2']);
    expect(cluster.healthOf('n2').isRecovering).to.equal(true);
    cluster.continueWith({ 1: 'n1', 2: 'n2' });
    cluster.bringBack(['n2']);
    cluster.setRetries('n1', 5);
    expect(cluster.retries).to.deep.equal([5]);
  });

  it('R8.2-12: nodes refuse a document that lacks a signature, takes a node, or does more than appoint', () => {
    const cluster = new LosingAssembly(3);
    const { rig } = cluster;
    const entry = cluster.draft({ 1: 's1', 2: 's2' })!;
    const [first, second] = entry.appointments;
    const { votes } = cluster.signed(entry);
    const ofAll = cluster.signed(cluster.draft({ 1: 's1', 2: 's2', 3: 'n3' })!);
    const byValidators = votes.map((vote, i) => ({
      ...vote,
      signature: cluster.sign(rig.peer(`n${i + 1}`), nameOf(rig.cast, 'vote', vote)),
    }));
    const withSecond = (changes: object): Decision =>
      cluster.signed({ ...entry, appointments: [first!, { ...second!, ...changes }] });
    const invalid: Record<string, Decision> = {
      'no signer': cluster.signed({ ...entry, appointments: [] }),
      'no quorum': cluster.signed({ ...entry, appointments: [first!] }),
      'one signature twice': { entry, votes: [votes[0]!, votes[0]!] },
      'moves an operator who has not signed': { ...ofAll, votes: ofAll.votes.slice(0, 2) },
      'signatures of another document': { entry, votes: ofAll.votes.slice(0, 2) },
      'signed by validators': { entry, votes: byValidators },
      'one operator twice': withSecond({ operator: first!.operator }),
      'a stranger': withSecond({ operator: rig.peer('ann') }),
      'one node twice': withSecond({ validator: first!.validator }),
      'another operator’s node': withSecond({ validator: rig.peer('n3') }),
      'advances the log’s date': cluster.signed({ ...entry, wallUs: entry.wallUs + DAY_US }),
      'counts a vote': cluster.signed({
        ...entry,
        count: { outcome: 0, yes: 2, no: 0, abstained: 0, electorate: 3 },
      }),
    };
    for (const [what, decision] of Object.entries(invalid)) {
      expect(cluster.bring({ decision }), what).to.equal(FORGED);
      expect(verifyExport(cluster, 'n1', decision).faults, what).to.have.length(1);
    }
    const [unadmitted] = cluster.endorsementsOf(withSecond({ validator: rig.peer('ann') }).entry);
    expect(cluster.bring({ endorsement: unadmitted! })).to.contain('admitted member');
    const chain = cluster.chainOf('n1');
    const council = { ...chain, charter: { ...chain.charter, scope: 'council pilot' } };
    expect(makeContinuation(council, entry.appointments, cluster.wallUs)).to.equal(null);
    expect(cluster.bring({ decision: { entry, votes } })).to.equal('');
  });

  for (const probationUs of [0, 30 * DAY_US])
    it(`a founder that names an old entry changes nothing ${probationUs > 0 ? 'during' : 'after'} the others’ probation`, () => {
      const cluster = new LosingAssembly(1, 3, probationUs);
      const old = cluster.chainOf('n1');
      cluster.decide('n1', 'membership', admit(cluster, 2, 's1'), admit(cluster, 3, 's2'));
      const decision = cluster.signed(cluster.draft({ 1: 's3' }, old)!);
      for (const node of cluster.running) {
        expect(cluster.bring({ decision }, node)).to.equal(OUT_OF_OFFICE);
        expect(cluster.rig.node(node).config.genesis.operators).to.have.length(3);
      }
    });

  it('R8.2-12: removed operators change nothing, and both sides report a node that they have misled', () => {
    const cluster = new LosingAssembly(3);
    const decision = cluster.signed(cluster.draft({ 1: 'n1', 2: 's2' })!);
    cluster.lose(['s2'], () => cluster.bring({ decision }, 's2'));
    const removals = [1, 2].map((number) => change('remove-operator', { subject: cluster.operator(number) }));
    cluster.decide('n3', 'membership', ...removals);
    expect(cluster.bring({ decision })).to.equal(OUT_OF_OFFICE);
    cluster.bringBack(['s2']);
    expect(cluster.rig.node('n3').config.genesis.operators).to.deep.equal([cluster.operator(3)]);
    expect(cluster.healthOf('n3')).to.deep.include({ fork: null, conflicts: [cluster.rig.peer('s2')] });
    expect(cluster.healthOf('s2').fork?.height).to.equal(1);
    cluster.lose(['s2']);
    expect(cluster.healthOf('n3').conflicts).to.deep.equal([]);
  });

  for (const decisions of [1, 34])
    it(`after 30 days and ${decisions} decisions, a returning validator changes nothing, and both sides report it`, () => {
      const cluster = new LosingAssembly(1, 1);
      cluster.lose(['n1'], () => cluster.setRetries('n1', 4));
      cluster.continueWith({ 1: 's1' });
      for (let i = 0; i < decisions; i++) cluster.setRetries('s1', 5);
      cluster.rig.wallOffsetUs += 31 * DAY_US;
      cluster.bringBack(['n1']);
      expect(cluster.retries).to.deep.equal([4, 5]);
      for (let second = 0; second < 10; second++) {
        cluster.advance(1);
        expect(cluster.healthOf('n1').conflicts).to.deep.equal([cluster.rig.peer('s1')]);
        expect(cluster.healthOf('s1').conflicts).to.deep.equal([cluster.rig.peer('n1')]);
      }
    });

  it('the 30 days run from the continuation, and an export shows the fork however old its entries are', () => {
    const cluster = new LosingAssembly(1, 1);
    cluster.lose(['n1'], () => cluster.setRetries('n1', 4));
    cluster.rig.wallOffsetUs += 31 * DAY_US;
    cluster.continueWith({ 1: 's1' });
    cluster.bringBack(['n1']);
    cluster.rig.wallOffsetUs += 31 * DAY_US;
    expect(rivalsOf(verifyExport(cluster, 's1').archive!)).to.have.length(2);
    expect(cluster.healthOf('n1').conflicts).to.have.length(1);
  });

  it('a signer is no double signer because of its lost validator, so the fork waits for its choice', () => {
    const cluster = new LosingAssembly(3);
    cluster.lose(['n1', 'n2', 'n3'], () => cluster.setRetries('n1', 4));
    const entry = cluster.chainOf('n3').head;
    cluster.continueWith({ 1: 's1', 2: 's2' });
    cluster.bringBack(['n3']);
    for (const number of [3, 1]) {
      expect(cluster.chainOf('s1').height).to.equal(0);
      cluster.settle(number, entry);
    }
    expect(cluster.chainOf('s1').head).to.equal(entry);
  });

  const losses = fc.integer({ min: 1, max: 4 }).chain((operators) => {
    const numbers = [1, 2, 3, 4].slice(0, operators);
    const quorum = [1, 2, 2, 3][operators - 1]!;
    return fc.record({
      numbers: fc.constant(numbers),
      lost: fc.subarray(numbers, { minLength: operators - quorum + 1 }),
      signers: fc.subarray(numbers, { minLength: quorum }),
      hiddenVotes: fc.nat(2),
      laterVotes: fc.nat(2),
      restored: fc.subarray(numbers),
      choice: fc.nat(1),
    });
  });

  itProperty(
    'after any loss and return, nodes agree or report a fork, ignore replays, and count votes again',
    losses,
    ({ numbers, lost, signers, hiddenVotes, laterVotes, restored, choice }) => {
      const cluster = new LosingAssembly(numbers.length, numbers.length);
      const gone = lost.map((number) => `n${number}`);
      const restores = lost.filter((one) => restored.includes(one)).map((one) => cluster.backUp(`n${one}`));
      cluster.lose(gone, () => {
        for (let i = 0; i < hiddenVotes; i++) cluster.setRetries(gone[0]!, 3);
      });
      const entry = cluster.continueWith(
        Object.fromEntries(signers.map((one) => [one, `${lost.includes(one) ? 's' : 'n'}${one}`])),
      );
      for (let i = 0; i < laterVotes; i++) cluster.setRetries('s1', 4);
      expect(cluster.retries).to.deep.equal([laterVotes > 0 ? 4 : 2]);

      const hasSecondHistory = lost.some(
        (one) => !restored.includes(one) && cluster.chainOf(`n${one}`).height > 0,
      );
      for (const restore of restores) restore();
      cluster.bringBack(gone);
      const { fork } = cluster.healthOf('s1');
      if (hasSecondHistory) expect(fork).to.not.equal(null);
      for (const node of cluster.running) expect(cluster.healthOf(node).fork, node).to.deep.equal(fork);
      if (fork !== null) {
        expect(cluster.retries).to.deep.equal([2]);
        for (const number of numbers)
          if (cluster.healthOf('s1').fork !== null) cluster.settle(number, fork.entries[choice]!);
        cluster.advance(60);
      }

      expect(cluster.bring({ decision: cluster.signed(entry) })).to.not.equal('');
      for (const endorsement of cluster.endorsementsOf(entry))
        expect(cluster.bring({ endorsement })).to.not.equal('');
      cluster.setRetries('s1', 5);
      cluster.advance(60);
      expect(cluster.retries).to.deep.equal([5]);
      for (const node of cluster.running) {
        expect(cluster.healthOf(node), node).to.deep.include({ fork: null, conflicts: [], waiting: [] });
        const { archive, faults: errors } = verifyExport(cluster, node);
        expect([archive!.chain.head, errors], node).to.deep.equal([cluster.chainOf('s1').head, []]);
      }
      return true;
    },
    { seed: 8212, runs: 100 },
  );
});
