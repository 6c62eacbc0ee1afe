import { expect } from 'chai';
import { findMissingPeerings } from '../../../live/client/governance-warnings.ts';

describe("the warning about a council's peerings", () => {
  it('appears at some member whenever one loss would disconnect the others', () => {
    for (const members of ['abc', 'abcd', 'abcde'].map((names) => names.split(''))) {
      const pairs = members.flatMap((one, i) => members.slice(0, i).map((other) => [one, other]));
      for (let mask = 0; mask < 2 ** pairs.length; mask++) {
        const peersOf = (one: string) =>
          pairs.filter((pair, i) => (mask >> i) & 1 && pair.includes(one)).flat();
        if (members.some((one) => findMissingPeerings(one, members, peersOf(one)).length > 0)) continue;
        for (const lost of members) {
          const reached = new Set([members.find((one) => one !== lost)!]);
          for (const one of reached) for (const next of peersOf(one)) if (next !== lost) reached.add(next);
          expect(reached.size).to.equal(members.length - 1);
        }
      }
    }
  });

  it('is absent in a ring of four, for a sole member and for a cluster without a seat', () => {
    expect(findMissingPeerings('a', ['a', 'b', 'c', 'd'], ['b', 'd'])).to.deep.equal([]);
    expect(findMissingPeerings('a', ['a'], [])).to.deep.equal([]);
    expect(findMissingPeerings('a', ['b', 'c'], [])).to.deep.equal([]);
  });
});
