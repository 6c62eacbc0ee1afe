import { expect } from 'chai';
import { range, sum } from 'd3-array';
import { drawKeyed } from '../../../sim/engine/seeds.ts';
import type { Part } from '../../../viz/figures/bills.ts';
import { maskCounts, mergeSmallParts, resistsSubtraction } from '../../../viz/figures/disclosure.ts';

const partsOf = (labels: readonly string[]): Part[] => labels.map((label, i) => ({ label, cohorts: [i] }));

/** Tries every way to add and subtract the parts' totals, and returns the fewest members on whom a result depends. */
function fewestExposed(parts: readonly Part[], population: readonly number[]): number {
  const exposed = range(3 ** parts.length).map((choice) => {
    const signs = parts.map((_, at) => (Math.floor(choice / 3 ** at) % 3) - 1);
    const weightOf = (cohort: number) =>
      sum(parts, ({ cohorts }, at) => (cohorts.includes(cohort) ? signs[at] : 0));
    return sum(population, (members, cohort) => (weightOf(cohort) === 0 ? 0 : members));
  });
  return Math.min(...exposed.filter((count) => count > 0));
}

describe("the totals on a board's page", () => {
  it('merge a small fifth with a neighbour', () => {
    const merged = mergeSmallParts(partsOf(['a', 'b', 'c', 'd', 'e']), [[3, 3, 6, 9, 2]], true, []);
    expect(merged.map(({ label }) => label)).to.deep.equal(['a + b', 'c', 'd + e']);
  });

  it('merge a lone small group with another, because the total would reveal it, and drop both names', () => {
    const merged = mergeSmallParts(partsOf(['homes', 'mayor', 'shops']), [[90, 1, 8]], false, []);
    expect(merged).to.deep.equal([
      { label: 'homes', cohorts: [0], isMerged: false },
      { label: 'other groups', cohorts: [1, 2], isMerged: true },
    ]);
  });

  it('merge a large part in which only two bills change', () => {
    const populations = [
      [50, 50, 50],
      [0, 2, 40],
    ];
    for (const { cohorts } of mergeSmallParts(partsOf(['a', 'b', 'c']), populations, true, []))
      expect(sum(cohorts, (i) => populations[1][i])).not.to.be.within(1, 4);
  });

  it('are accepted only if no subtraction isolates fewer than five members', () => {
    // Twelve cohorts: two groups, two levels of use and three of income.
    const splits = [(i: number) => i % 2, (i: number) => (i >> 1) % 2, (i: number) => i >> 2];
    const parts = splits.flatMap((keyOf) =>
      [...new Set(range(12).map(keyOf))].map((key) => ({
        label: '',
        cohorts: range(12).filter((i) => keyOf(i) === key),
      })),
    );
    const verdicts = range(40).map((seed) => {
      const population = range(12).map((i) => [0, 0, 1, 2, 6, 20][drawKeyed(seed, i, 0) % 6]);
      const isAccepted = resistsSubtraction(parts, population);
      if (isAccepted) expect(fewestExposed(parts, population), `seed ${seed}`).to.be.at.least(5);
      return isAccepted;
    });
    expect(verdicts).to.include(true).and.include(false);
  });

  it('hide a count of two, which the other counts would also reveal', () => {
    expect(maskCounts([300, 198, 2])).to.deep.equal(['the others', '198', 'fewer than 5']);
    expect(maskCounts([498, 2, 0])).to.deep.equal(['the others', 'fewer than 5', 'nobody']);
    expect(maskCounts([1_495, 5, 0])).to.deep.equal(['1,495', '5', 'nobody']);
  });
});
