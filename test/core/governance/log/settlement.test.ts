import { expect } from 'chai';
import fc from 'fast-check';
import type { Fork } from '../../../../core/governance/log/branches.ts';
import {
  choicesIn,
  findSettled,
  nextChoices,
  type ResolutionTerms,
} from '../../../../core/governance/log/settlement.ts';
import type { Peer } from '../../../../core/kernel/peers.ts';
import { itProperty } from '../../../support/property.ts';

/** The voters at each entry of a branch, from its first to its last. */
type Voters = readonly (readonly Peer[])[];

/** Branch `a` was decided by validators, and `b` is a continuation. An entry is named after its branch and place. */
function forkOf(votersBefore: readonly Peer[], branches: Readonly<Record<string, Voters>>): Fork {
  const all = Object.entries(branches);
  return {
    chain: 'log',
    height: 1,
    before: 'log',
    votersBefore,
    branches: all.map(([name, voters]) => ({
      first: `${name}0`,
      isContinuation: name === 'b',
      heads: [`${name}${voters.length - 1}`],
    })),
    entries: new Map(
      all.flatMap(([name, steps]) =>
        steps.map((voters, i) => [`${name}${i}`, { first: `${name}0`, voters }] as const),
      ),
    ),
  };
}

/** Everything that operators have signed, wherever it is stored. */
class Signatures {
  readonly all: ResolutionTerms[] = [];

  /** Runs `settle` at a node that has `seen`. The operator's key folder adds its own choices. */
  settle(fork: Fork, operator: Peer, entry: string, seen = this.all): void {
    const own = this.all.filter((one) => one.operator === operator);
    this.all.push(...nextChoices(fork, choicesIn(fork, [...seen, ...own]), operator, entry));
  }

  /** Returns each branch that a node with any subset of the signatures would take as settled. */
  listSettled(fork: Fork): string[] {
    return fork.branches.flatMap(({ first }) => {
      const forIt = this.all.filter(({ entry }) => entry === first);
      return findSettled(fork, choicesIn(fork, forIt)) ?? [];
    });
  }

  /** Has these operators run `settle` three times each, without the later signatures of any other. */
  agree(fork: Fork, operators: readonly Peer[], entry: string): void {
    for (const operator of [...operators, ...operators, ...operators]) this.settle(fork, operator, entry);
  }
}

function numbersTo(count: number): Peer[] {
  return Array.from({ length: count }, (_, i) => i + 1);
}

function hasQuorum(voters: readonly Peer[], present: readonly Peer[]): boolean {
  const count = voters.filter((one) => present.includes(one)).length;
  return voters.length <= 3 ? 2 * count > voters.length : 3 * count > 2 * voters.length;
}

describe('the rule that settles a fork', () => {
  const three = forkOf([1, 2, 3], { a: [[1, 2, 3]], b: [[1, 2, 3]] });

  it('R8.2-5: any quorum keeps the validators’ decision with one choice each', () => {
    const signatures = new Signatures();
    signatures.settle(three, 3, 'a0');
    expect(signatures.listSettled(three)).to.deep.equal([]);
    signatures.settle(three, 2, 'a0');
    expect(signatures.listSettled(three)).to.deep.equal(['a0']);
  });

  for (const count of [1, 2, 3, 4, 7, 16])
    it(`R8.2-5: all of ${count} operators keep a continuation with one choice each`, () => {
      const all = numbersTo(count);
      const fork = forkOf(all, { a: [all], b: [all] });
      const signatures = new Signatures();
      for (const operator of all) signatures.settle(fork, operator, 'b0');
      expect(signatures.listSettled(fork)).to.deep.equal(['b0']);
    });

  it('R8.2-5: a quorum of only one branch settles nothing', () => {
    const fork = forkOf([1, 2, 3], { a: [[2, 3]], b: [[1, 2, 3]] });
    for (const entry of ['a0', 'b0']) {
      const signatures = new Signatures();
      signatures.agree(fork, [1, 2], entry);
      expect(signatures.listSettled(fork)).to.deep.equal([]);
    }
  });

  it('R8.2-5: a removed operator cannot block the others with any round or any heads', () => {
    const fork = forkOf([1, 2, 3], { a: [[2, 3]], b: [[1, 2, 3]] });
    for (const entry of ['a0', 'b0']) {
      const signatures = new Signatures();
      for (const round of [0, 1, 1e6, Number.MAX_SAFE_INTEGER])
        for (const heads of [['a0', 'b0'], ['a9', 'b9'], []])
          for (const other of ['a0', 'b0']) {
            const choice = { before: 'log', round, heads, isSigned: true, signedOthers: [] };
            signatures.all.push({ chain: 'log', height: 1, entry: other, operator: 1, choice });
          }
      for (const operator of [2, 3]) signatures.settle(fork, operator, entry);
      expect(signatures.listSettled(fork)).to.deep.equal([entry]);
    }
  });

  /** Each operator may have signed a resolution in the stored form. The last entry of a branch may remove or admit one. */
  const histories = fc.integer({ min: 1, max: 7 }).chain((count) => {
    const founders = numbersTo(count);
    const grown = fc.integer({ min: 1, max: count + 1 }).map((changed): Voters => {
      const after = changed > count ? [...founders, changed] : founders.filter((one) => one !== changed);
      return [founders, after.length > 0 ? after : founders];
    });
    return fc.record({
      founders: fc.constant(founders),
      branches: fc.record({ a: grown, b: grown, c: fc.constant([founders]) }, { requiredKeys: ['a', 'b'] }),
      stored: fc.array(fc.constantFrom(null, null, 'a0', 'b0'), { minLength: count, maxLength: count }),
      runs: fc.array(
        fc.record({
          operator: fc.integer({ min: 1, max: count + 1 }),
          branch: fc.nat(5),
          /** Which signatures and which later entries the operator's node has. */
          seen: fc.oneof(fc.constant(-1), fc.integer()),
          known: fc.nat(7),
        }),
        { maxLength: 24, size: 'max' },
      ),
      lost: fc.integer({ min: 1, max: count }),
      wanted: fc.constantFrom('a0', 'b0'),
    });
  });
  type History = typeof histories extends fc.Arbitrary<infer T> ? T : never;

  /** Returns the fork as a node sees it that has the last entry of `a` (bit 0) and of `b` (bit 1), and branch `c` (bit 2). */
  function viewOf({ founders, branches: { a, b, c } }: History, known: number): Fork {
    const seen = { a: known & 1 ? a : a.slice(0, 1), b: known & 2 ? b : b.slice(0, 1) };
    return forkOf(founders, c !== undefined && known & 4 ? { ...seen, c } : seen);
  }

  function play(history: History, hasAllEntries: boolean): Signatures {
    const signatures = new Signatures();
    for (const [i, entry] of history.stored.entries())
      if (entry !== null)
        signatures.all.push({ chain: 'log', height: 1, entry, operator: i + 1, choice: null });
    for (const { operator, branch, seen, known } of history.runs) {
      const fork = viewOf(history, hasAllEntries ? 7 : known);
      const { first } = fork.branches[branch % fork.branches.length]!;
      const some = signatures.all.filter((_, i) => (seen >> (i % 32)) & 1);
      signatures.settle(fork, operator, first, some);
    }
    return signatures;
  }

  function listSettledAnywhere(history: History, signatures: Signatures): string[] {
    const views = [0, 1, 2, 3, 4, 5, 6, 7].map((known) => viewOf(history, known));
    return [...new Set(views.flatMap((fork) => signatures.listSettled(fork)))];
  }

  itProperty(
    'R8.2-5: whatever operators choose at whichever nodes, all settlements agree, and all operators can then finish one',
    histories,
    (history) => {
      const signatures = play(history, false);
      const settled = listSettledAnywhere(history, signatures);
      expect(settled).to.have.length.at.most(1);
      // A node with later entries may refuse an existing settlement. It follows once its operators sign for that branch.
      const fork = viewOf(history, 7);
      const everyone = numbersTo(history.founders.length + 1);
      for (const entry of [history.wanted, ...fork.branches.map(({ first }) => first)])
        if (signatures.listSettled(fork).length === 0) signatures.agree(fork, everyone, entry);
      expect(signatures.listSettled(fork)).to.have.length(1);
      expect(listSettledAnywhere(history, signatures)).to.deep.equal(signatures.listSettled(fork));
      return true;
    },
    { seed: 825, runs: 600 },
  );

  itProperty(
    'R8.2-5: until a settlement exists, all operators together can change to any branch',
    histories,
    (history) => {
      const fork = viewOf(history, 7);
      const signatures = play(history, true);
      const [settled = history.wanted] = signatures.listSettled(fork);
      signatures.agree(fork, numbersTo(history.founders.length + 1), history.wanted);
      expect(signatures.listSettled(fork)).to.deep.equal([settled]);
      return true;
    },
    { seed: 826, runs: 300 },
  );

  itProperty(
    'R8.2-5: after any split choices, a lost key cannot freeze the log while each branch has a quorum',
    histories,
    (history) => {
      const fork = viewOf(history, 7);
      const present = numbersTo(history.founders.length + 1).filter((one) => one !== history.lost);
      const electorates = fork.branches.map(({ heads }) => fork.entries.get(heads[0]!)!.voters);
      fc.pre(electorates.every((voters) => hasQuorum(voters, present)));
      const signatures = play(history, true);
      for (const entry of [history.wanted, ...fork.branches.map(({ first }) => first)])
        signatures.agree(fork, present, entry);
      expect(signatures.listSettled(fork)).to.have.length(1);
      return true;
    },
    { seed: 827, runs: 300 },
  );
});
