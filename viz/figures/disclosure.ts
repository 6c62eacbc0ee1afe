/**
 * Chooses totals that do not reveal fewer than five members, alone or in combination.
 *
 * Members are known by cohort. A *population* counts, for each cohort, the members on whom some figure depends: such
 * as those with a charge for use for a sum of bills, or those whose charge changes for the difference of two sums.
 */
import { least, sum } from 'd3-array';
import {
  isFew,
  MIN_MEMBERS,
  standsOut,
  type ChargeSpread,
  type Population,
} from '../../sim/aggregate/bill-dependents.ts';
import type { Part } from './bills.ts';
import { formatNumber } from '../../formats/quantity-text.ts';

/**
 * Merges parts until none has from one to four members of any population, or one member whose charge stands out.
 * Ordered parts merge with a neighbour. Others merge with the smallest one, and the result gets a neutral label, because
 * a mean of several groups describes none of them. `populations[0]` has all members.
 */
export function mergeSmallParts(
  parts: readonly Part[],
  populations: readonly Population[],
  isOrdered: boolean,
  spreads: readonly ChargeSpread[],
): Part[] {
  const sizeOf = ({ cohorts }: Pick<Part, 'cohorts'>, population = populations[0]): number =>
    sum(cohorts, (i) => population[i]);
  const merged = parts.map(({ cohorts, label }) => ({ cohorts, labels: [label] }));
  while (merged.length > 1) {
    const small = merged.findIndex(
      (part) =>
        populations.some((one) => isFew(sizeOf(part, one))) ||
        spreads.some((one) => standsOut(part.cohorts.map((i) => one[i]))),
    );
    if (small < 0) break;
    const candidates = [...merged.keys()].filter((i) =>
      isOrdered ? Math.abs(i - small) === 1 : i !== small,
    );
    const partner = least(candidates, (i) => sizeOf(merged[i]))!;
    const first = Math.min(small, partner);
    const [removed] = merged.splice(Math.max(small, partner), 1);
    merged[first] = {
      cohorts: [...merged[first].cohorts, ...removed.cohorts],
      labels: [...merged[first].labels, ...removed.labels],
    };
  }
  const kept = merged.filter(({ labels }) => isOrdered || labels.length === 1);
  const combined = merged.filter((part) => !kept.includes(part));
  return [
    ...kept.map(({ cohorts, labels }) => ({
      label: labels.join(' + '),
      cohorts,
      isMerged: labels.length > 1,
    })),
    ...combined.map(({ cohorts }, i) => ({
      label: combined.length === 1 ? 'other groups' : `other groups (${i + 1})`,
      cohorts,
      isMerged: true,
    })),
  ];
}

/**
 * Returns true if no sum or difference of the parts' totals depends on only one to four members of a population.
 *
 * Give each member a vector with a 1 for each part that contains them. A combination of totals that depends on anyone
 * depends on at least one member of every basis of these vectors. So five disjoint bases prove that it depends on five
 * members. The search for them is greedy, and can therefore refuse parts that are safe, but never accepts unsafe ones.
 */
export function resistsSubtraction(parts: readonly Part[], population: Population): boolean {
  const vectors = population.map(() => parts.map(() => 0));
  parts.forEach(({ cohorts }, at) => cohorts.forEach((i) => (vectors[i][at] = 1)));
  const left = [...population];
  const sizes = parts.map(({ cohorts }) => sum(cohorts, (i) => population[i]));
  // Members of small parts are scarce, so a basis takes them only when nobody else will do.
  const plenty = vectors.map((vector) => Math.min(...sizes.filter((_, at) => vector[at] === 1)));
  const ranks = Array.from({ length: MIN_MEMBERS }, () => {
    const order = [...left.keys()].filter((i) => left[i] > 0);
    order.sort((a, b) => plenty[b] - plenty[a] || left[b] - left[a]);
    const basis: number[][] = [];
    for (const i of order) if (extendBasis(basis, vectors[i])) left[i]--;
    return basis.length;
  });
  return ranks.every((rank) => rank === ranks[0]);
}

const EPSILON = 1e-9;

/** Adds a vector to a basis in echelon form, and returns false if the basis already spans it. */
function extendBasis(basis: number[][], vector: readonly number[]): boolean {
  let rest = [...vector];
  for (const row of basis) {
    const pivot = row.findIndex((one) => Math.abs(one) > EPSILON);
    const factor = rest[pivot] / row[pivot];
    if (factor !== 0) rest = rest.map((one, i) => one - factor * row[i]);
  }
  if (rest.every((one) => Math.abs(one) <= EPSILON)) return false;
  basis.push(rest);
  return true;
}

/**
 * Writes counts that add up to a known total. A count from 1 to 4 becomes `fewer than 5`, and the largest then becomes
 * `the others`. A count of 0 describes no member, and becomes `nobody`.
 */
export function maskCounts(counts: readonly number[]): string[] {
  const isMasked = counts.some(isFew);
  const largest = counts.indexOf(Math.max(...counts));
  return counts.map((count, i) => {
    if (count === 0) return 'nobody';
    if (isMasked && i === largest) return 'the others';
    return isFew(count) ? `fewer than ${MIN_MEMBERS}` : formatNumber(count);
  });
}

/** Writes a number of members so that neither it nor the rest of the members can be read as one to four. */
export function maskCount(count: number, members: number): string {
  if (isFew(count)) return `fewer than ${MIN_MEMBERS}`;
  const [masked] = maskCounts([count, members - count]);
  return masked === 'the others' ? `all but fewer than ${MIN_MEMBERS}` : masked;
}
