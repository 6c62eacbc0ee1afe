import { expect } from 'chai';
import fc from 'fast-check';
import { Agenda } from '../../../core/board/agenda.ts';
import { endorse } from '../../../core/board/batches.ts';
import { Board, signCard } from '../../../core/board/board.ts';
import type { BoardContents, Signer } from '../../../core/board/shapes.ts';
import type { Genesis } from '../../../core/schema/admission-documents.ts';
import { genesisHash, withOperatorTerms } from '../../../core/trust/genesis.ts';
import { Identities } from '../../../sim/base/identities.ts';
import { endorseDraft } from '../../../core/board/drafts.ts';
import { testSeed } from '../../support/seeds.ts';

const ids = new Identities(1);
const [first, second, third, stranger, ...nodes] = [...'abcdefg'].map((name) => ids.add(name));
const founding: Genesis = {
  cluster: 'france',
  region: 'eu',
  operators: [first, second, third],
  threshold: 2,
};
const genesis = genesisHash(ids, founding);
const REMOVED_US = 2;
const withoutFirst = withOperatorTerms(
  founding,
  [
    { ...founding, fromWallUs: 0 },
    { operators: [second, third], threshold: 2, fromWallUs: REMOVED_US },
  ],
  [],
);

/** One signature on the admission of a node, and that node's card of the same date. */
interface Act {
  readonly subject: number;
  readonly operator: number;
  readonly atUs: number;
  readonly isForged: boolean;
}
const acts = fc.array(
  fc.record({
    subject: fc.constantFrom(...nodes),
    operator: fc.constantFrom(first, second, third, stranger),
    atUs: fc.constantFrom(REMOVED_US - 1, REMOVED_US),
    isForged: fc.nat(3).map((one) => one === 0),
  }),
  { maxLength: 30, size: 'max' },
);

function contentsOf({ subject, operator, atUs, isForged }: Act): BoardContents {
  const signerOf = (peer: number): Signer => ({
    ids,
    peer,
    sign: (hash) => ids.mint(isForged ? stranger : peer, hash),
  });
  const admissions = [{ subject, name: 'n', trust: 3, runBy: '' }];
  const terms = {
    genesis,
    fromWallUs: atUs,
    untilWallUs: 100,
    admissions,
    record: null,
    peerings: [],
    revocations: [],
  };
  const card = {
    genesis,
    node: subject,
    name: 'n',
    roles: [],
    region: 'eu',
    address: '',
    models: [],
    hasLeft: false,
  };
  const charter = {
    scope: 'cluster',
    genesis,
    wallUs: atUs,
    validators: [],
    tracks: [],
    council: null,
    signatures: [],
  };
  return {
    drafts: [endorseDraft({ draftedWallUs: atUs, basis: '', charter, entry: null }, signerOf(operator))],
    cards: [signCard({ ...card, issuedWallUs: atUs }, signerOf(subject))],
    batches: [{ ...endorse(terms, signerOf(operator)), isComplete: true }],
    partners: [],
  };
}

function merged(parts: readonly BoardContents[], authority = (): Genesis => founding): Board {
  const board = new Board(ids, { authority, wallUs: () => 10 });
  for (const part of parts) board.merge(part);
  return board;
}

/** Returns the nodes with an admission that two of these operators have signed. */
function admittedBy(all: readonly Act[], operators: readonly number[]): number[] {
  const valid = all.filter(({ isForged, operator }) => !isForged && operators.includes(operator));
  return valid
    .filter((one) =>
      valid.some(
        (other) =>
          other.subject === one.subject && other.atUs === one.atUs && other.operator !== one.operator,
      ),
    )
    .map(({ subject }) => subject);
}

describe('merging boards', () => {
  it('is commutative, associative and idempotent', () => {
    const join = (...parts: BoardContents[]): BoardContents => merged(parts).contents;
    fc.assert(
      fc.property(acts, acts, acts, (...lists) => {
        const [a, b, c] = lists.map((list) => join(...list.map(contentsOf)));
        expect(join(a, b)).to.deep.equal(join(b, a));
        expect(join(join(a, b), c)).to.deep.equal(join(a, join(b, c)));
        expect(merged([a, a]).revision).to.equal(merged([a]).revision);
      }),
      { seed: testSeed(57), numRuns: 100 },
    );
  });

  it('changes the checksum exactly when it changes the contents', () => {
    fc.assert(
      fc.property(acts, (list) => {
        const board = merged([]);
        for (const act of list) {
          const { digest, contents } = board;
          board.merge(contentsOf(act));
          expect(board.digest === digest).to.equal(
            JSON.stringify(board.contents) === JSON.stringify(contents),
          );
        }
      }),
      { seed: testSeed(57), numRuns: 100 },
    );
  });

  it('admits exactly the nodes that enough operators have signed for while in office', () => {
    fc.assert(
      fc.property(acts, acts, (drawn, late) => {
        const early = drawn.filter(({ atUs }) => atUs < REMOVED_US);
        let authority = founding;
        const board = merged(early.map(contentsOf), () => authority);
        authority = withoutFirst;
        for (const act of late) board.merge(contentsOf(act));
        const current = late.filter(({ atUs }) => atUs >= REMOVED_US);
        const expected = new Set([
          ...admittedBy(early, founding.operators),
          ...admittedBy(current, authority.operators),
        ]);
        expect([...board.grants.keys()]).to.have.members([...expected]);
      }),
      { seed: testSeed(57), numRuns: 100 },
    );
  });

  describe('with a batch that the node missed until an operator was removed', () => {
    const [subject, ofSecond, ofThird] = nodes;
    const seats = () => [
      { operator: second, validator: ofSecond },
      { operator: third, validator: ofThird },
    ];
    function isAccepted(signers: number[], senders: number[], forged: number[] = []): boolean {
      const batches = signers.flatMap(
        (operator) =>
          contentsOf({ subject, operator, atUs: REMOVED_US - 1, isForged: forged.includes(operator) })
            .batches,
      );
      const batch = { ...batches[0], endorsements: batches.flatMap((one) => one.endorsements) };
      const board = new Board(ids, { authority: () => withoutFirst, wallUs: () => 10, seats });
      for (const sender of senders)
        board.merge({ cards: [], batches: [batch], partners: [], drafts: null }, sender);
      return board.grants.has(subject);
    }

    it('accepts it if the current operators confirm it by signature or through their validators', () => {
      expect(isAccepted([second, third], [stranger])).to.equal(true);
      expect(isAccepted([first, second], [ofThird])).to.equal(true);
    });

    it('refuses it if only a minority confirms it, or if it lacked a quorum in its own term', () => {
      expect(isAccepted([first, second], [stranger, subject, ofSecond])).to.equal(false);
      expect(isAccepted([first, first, stranger], [ofSecond, ofThird])).to.equal(false);
      expect(isAccepted([first, second], [ofSecond, ofThird], [second])).to.equal(false);
    });
  });

  it('keeps exactly the valid signatures of current operators on a draft', () => {
    fc.assert(
      fc.property(acts, (list) => {
        const { drafts } = merged(list.map(contentsOf), () => withoutFirst);
        const valid = list.filter(({ isForged, atUs }) => !isForged && atUs >= REMOVED_US);
        expect(
          [...drafts.values()].flatMap(({ endorsements }) => endorsements.map(({ operator }) => operator)),
        ).to.deep.equal([second, third].filter((one) => valid.some(({ operator }) => operator === one)));
      }),
      { seed: testSeed(58), numRuns: 100 },
    );
  });

  it('drops the signature of a removed operator from a batch that is dated after the removal', () => {
    const by = (operator: number): BoardContents =>
      contentsOf({ subject: nodes[0], operator, atUs: REMOVED_US, isForged: false });
    let authority = founding;
    const board = merged([by(first)], () => authority);
    authority = withoutFirst;
    board.merge(by(second));
    expect(board.grants.size).to.equal(0);
    board.merge(by(third));
    expect(board.grants.size).to.equal(1);
  });

  it('lists a batch for renewal if a removed operator completed it before the node heard of the removal', () => {
    const by = (operator: number, subject: number): BoardContents =>
      contentsOf({ subject, operator, atUs: REMOVED_US, isForged: false });
    let authority = founding;
    const board = merged(
      [by(first, nodes[0]), by(second, nodes[0]), by(second, nodes[1]), by(third, nodes[1])],
      () => authority,
    );
    authority = withoutFirst;
    const { admissions } = new Agenda(board, founding, 100).inherited;
    expect(admissions.map(({ subject }) => subject)).to.deep.equal([nodes[0]]);
  });
});
