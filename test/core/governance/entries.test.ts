import { expect } from 'chai';
import { beginChain } from '../../../core/governance/log/chain.ts';
import { NO, REJECTED, type Decision, type Entry } from '../../../core/governance/documents/documents.ts';
import { isValidDecision } from '../../../core/governance/log/entries.ts';
import { nameOf } from '../../../core/governance/documents/hashes.ts';
import { Assembly, change } from './assembly.ts';

/** To be changed at will. */
type Draft<T> = T extends object ? { -readonly [K in keyof T]: Draft<T[K]> } : T;

describe('an entry of a chain of decisions', () => {
  const assembly = new Assembly(3).found();
  const { rig } = assembly;
  const { pure, given } = rig.node('n1');
  const proposal = assembly.propose(1, 'policy', [change('parameter', { name: 'retries', value: 5 })]);
  for (const by of [1, 2]) assembly.vote(by, proposal, true);
  assembly.advance(80);
  const { charter, decisions } = assembly.stateOf('n3').archive;
  const before = beginChain(pure, given.genesis, charter);

  /** Whether it holds with a change, which so many tellers have signed for. */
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

  it('R8.2-2: holds only as it follows from what operators have signed, whatever tellers sign', () => {
    expect(holds(() => {})).to.equal(true);
    expect(holds(({ count }) => count!.yes++)).to.equal(false);
    expect(holds(({ ballots }) => ballots.pop())).to.equal(false);
    expect(holds((entry) => (entry.wallUs += 1))).to.equal(false);
    expect(holds(({ proposal }) => (proposal!.changes[0].value = 6))).to.equal(false);
    // All tellers say that the second operator has said no.
    const forge = ({ ballots, polls, count }: Draft<Entry>): void => {
      const { operator } = ballots[1];
      ballots[1].choice = [NO];
      for (const poll of polls) {
        poll.ballots.find((said) => said.operator === operator)!.choice = [NO];
        const teller = before.electorate.find((seat) => seat.operator === poll.operator)!.teller;
        poll.signature = assembly.sign(teller, nameOf(pure, 'poll', poll));
      }
      Object.assign(count!, { yes: 1, no: 1, outcome: REJECTED });
    };
    expect(holds(forge)).to.equal(false);
  });

  it('R8.2-5: takes more than half of the tellers of three', () => {
    expect([1, 2].map((signers) => holds(() => {}, signers))).to.deep.equal([false, true]);
  });
});
