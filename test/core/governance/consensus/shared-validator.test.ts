import { expect } from 'chai';
import fc from 'fast-check';
import { PASSED } from '../../../../core/governance/documents/documents.ts';
import { nameOf } from '../../../../core/governance/documents/hashes.ts';
import { isValidEntry, makeRoster } from '../../../../core/governance/log/entries.ts';
import { Assembly, change, QUICK } from '../assembly.ts';
import { testSeed } from '../../../support/seeds.ts';

/** Tracks on which emergency changes expire after two minutes. */
const TRACKS = QUICK.map((track) => (track.name === 'emergency' ? { ...track, lastsUs: 120e6 } : track));

const SPARE = ['s1', 's2'];

function found(operators: number, tracks = TRACKS): Assembly {
  const spare = SPARE.map((name) => ({
    name,
    cluster: 'home',
    region: 'eu/fr',
    operators,
    types: ['compute' as const],
  }));
  return new Assembly(operators, spare, tracks).found();
}

function decide(
  assembly: Assembly,
  track: string,
  what: ReturnType<typeof change>,
  voters: number[],
): string {
  const proposal = assembly.propose(2, track, [what]);
  for (const by of voters) assembly.vote(by, proposal, true);
  assembly.advance(70);
  return proposal;
}

const chainOf = (assembly: Assembly) => assembly.stateOf('n3').archive.chain;
const retries = (value: number) => change('parameter', { name: 'retries', value });

/** Returns a log entry in which these operators appoint the node `s1`. */
function sharedEntry(assembly: Assembly, operators: number[]) {
  const { cast } = assembly.rig;
  const chain = chainOf(assembly);
  const appointments = operators.map((by) => {
    const terms = {
      chain: chain.id,
      operator: assembly.operator(by),
      validator: cast.peer('s1'),
      boot: 1,
      version: 1,
    };
    return { ...terms, signature: assembly.sign(terms.operator, nameOf(cast, 'appointment', terms)) };
  });
  return makeRoster(chain, appointments)!;
}

describe('operators that appoint the same validator', () => {
  it('R8.2-5: all keep their votes, whichever nodes they appoint and when', () => {
    const step = fc.record({
      by: fc.integer({ min: 1, max: 4 }),
      node: fc.constantFrom(...SPARE, ...SPARE, 'n1', 'n4'),
      waits: fc.constantFrom(0, 0, 0, 3),
    });
    fc.assert(
      fc.property(fc.array(step, { minLength: 3, maxLength: 6 }), (steps) => {
        const assembly = found(4);
        // Without a quorum, the first appointments pile up and compete for one entry.
        for (const node of ['n2', 'n3']) assembly.rig.crash(node);
        let isDown = true;
        for (const { by, node, waits } of [...steps, { by: 1, node: 's1', waits: 20 }]) {
          assembly.appoint(by, node);
          if (waits === 0) continue;
          if (isDown) for (const one of ['n2', 'n3']) assembly.rig.boot(one);
          isDown = false;
          assembly.advance(waits);
          expect(chainOf(assembly).electorate).to.have.length(4);
        }
        expect(chainOf(assembly).height).to.be.above(0);
      }),
      { seed: testSeed(1), numRuns: 12 },
    );
  }).timeout(60_000);

  it('R8.2-5: cannot take the node of an operator whose removal will lapse', () => {
    const assembly = found(3);
    decide(assembly, 'emergency', change('remove-operator', { subject: assembly.operator(1) }), [2, 3]);
    assembly.appoint(2, 'n1');
    assembly.advance(60);
    decide(assembly, 'policy', retries(4), [2, 3]);
    expect(chainOf(assembly).electorate).to.have.length(3);
  });

  it('R8.2-5: get no votes for such an entry from correct validators', () => {
    const assembly = found(4);
    const { cast } = assembly.rig;
    const content = sharedEntry(assembly, [1, 2]);
    const entry = nameOf(cast, 'entry', content);
    // Every validator offers the entry, so that the round's leader is among them.
    for (const by of [1, 2, 3, 4]) {
      const terms = {
        chain: content.chain,
        height: 1,
        round: 0,
        operator: assembly.operator(by),
        validRound: null,
        entry,
      };
      const signature = assembly.sign(cast.peer(`n${by}`), nameOf(cast, 'offer', terms));
      expect(assembly.bring({ offer: { ...terms, content, signature } })).to.equal('');
    }
    assembly.advance(20);
    expect(chainOf(assembly).electorate).to.have.length(4);
  });

  it('R8.2-5: leave a stored entry valid, in which the earlier operator has no vote until it reappoints', () => {
    const assembly = found(3);
    const { cast } = assembly.rig;
    const entry = sharedEntry(assembly, [1, 2]);
    expect(isValidEntry(cast, chainOf(assembly), entry)).to.equal(true);
    const votes = [1, 2].map((by) => {
      const about = { chain: entry.chain, height: 1, round: 0, entry: nameOf(cast, 'entry', entry) };
      const terms = { ...about, operator: assembly.operator(by), isPrecommit: true };
      return { ...terms, signature: assembly.sign(cast.peer(`n${by}`), nameOf(cast, 'vote', terms)) };
    });
    expect(assembly.bring({ decision: { entry, votes } })).to.equal('');
    assembly.advance(10);
    expect(chainOf(assembly).electorate.map(({ operator }) => operator)).to.deep.equal(
      [2, 3].map((i) => assembly.operator(i)),
    );
    const proposal = decide(assembly, 'policy', retries(5), [2, 3]);
    expect(chainOf(assembly).outcomes.get(proposal)).to.equal(PASSED);
    // The stored appointment has version 1, so the first of these two is obsolete.
    for (const node of ['s2', 's2']) assembly.appoint(1, node);
    assembly.advance(30);
    expect(chainOf(assembly).electorate).to.have.length(3);
  });
});
