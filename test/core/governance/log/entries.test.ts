import { expect } from 'chai';
import { beginChain } from '../../../../core/governance/log/chain.ts';
import { NO, REJECTED, type Decision, type Entry } from '../../../../core/governance/documents/documents.ts';
import { isValidDecision } from '../../../../core/governance/log/entries.ts';
import { nameOf } from '../../../../core/governance/documents/hashes.ts';
import { Assembly, change } from '../assembly.ts';

/** A deeply mutable version of T. */
type Draft<T> = T extends object ? { -readonly [K in keyof T]: Draft<T[K]> } : T;

describe('a decision log entry', () => {
  const assembly = new Assembly(3).found();
  const { rig } = assembly;
  const { pure, given } = rig.node('n1');
  const proposal = assembly.propose(1, 'policy', [change('parameter', { name: 'retries', value: 5 })]);
  for (const by of [1, 2]) assembly.vote(by, proposal, true);
  assembly.advance(80);
  const { charter, decisions } = assembly.stateOf('n3').archive;
  const before = beginChain(pure, given.genesis, charter);

  /** Returns true if the altered entry is valid when `signers` validators sign it. */
  function holds(alter: (entry: Draft<Entry>) => void, signers = 3): boolean {
    const { entry, votes } = structuredClone(decisions[0]!);
    alter(entry as Draft<Entry>);
    const name = nameOf(pure, 'entry', entry);
    const signed = Array.from({ length: signers }, (_, i): Decision['votes'][number] => {
      const vote = { ...votes[0]!, operator: assembly.operator(i + 1), entry: name };
      return { ...vote, signature: assembly.sign(rig.peer(`n${i + 1}`), nameOf(pure, 'vote', vote)) };
    });
    return isValidDecision(pure, before, { entry, votes: signed });
  }

  it('R8.2-2: is invalid if it contradicts the operators’ signed documents, even if all validators sign it', () => {
    expect(holds(() => {})).to.equal(true);
    expect(holds(({ count }) => count!.yes++)).to.equal(false);
    expect(holds(({ ballots }) => ballots.pop())).to.equal(false);
    expect(holds((entry) => (entry.wallUs += 1))).to.equal(false);
    expect(holds(({ proposal }) => (proposal!.changes[0].value = 6))).to.equal(false);
    // All validators falsely report that the second operator voted no.
    const forge = ({ ballots, polls, count }: Draft<Entry>): void => {
      const { operator } = ballots[1];
      ballots[1].choice = [NO];
      for (const poll of polls) {
        poll.ballots.find((sent) => sent.operator === operator)!.choice = [NO];
        const validator = before.electorate.find((seat) => seat.operator === poll.operator)!.validator;
        poll.signature = assembly.sign(validator, nameOf(pure, 'poll', poll));
      }
      Object.assign(count!, { yes: 1, no: 1, outcome: REJECTED });
    };
    expect(holds(forge)).to.equal(false);
  });

  it('R8.2-5: needs the signatures of two of three validators', () => {
    expect([1, 2].map((signers) => holds(() => {}, signers))).to.deep.equal([false, true]);
  });
});
