/**
 * Finds the members whom a reader can isolate by combining any number of sums of bills.
 *
 * A charge is a linear function of use between two block limits. So a suitable combination of tariffs cancels for
 * everyone below a limit, and its sum depends only on the members above it. The number of members is public too, so
 * a combination may also leave a constant for everyone on one side of a limit. Three tariffs can cancel on both sides of
 * a range of use.
 */
import { sumOf } from '../base/arithmetic.ts';
import { isFew, MIN_MEMBERS } from './bill-dependents.ts';

/** Limits the search, which takes one fit per member. So many members can fill every fifth of a breakdown. */
const MAX_OUTLIERS = 5 * MIN_MEMBERS;

/** The charges for use behind one sum of bills, by member. */
type Charges = readonly number[];

/** Values by member, and a limit on the error that the rounding of bills causes in each. */
interface Column {
  readonly values: Float64Array;
  error: number;
}

/**
 * Returns, for each sum, the sets of members that it isolates together with the earlier sums. A sum that isolates a few
 * members is not published, and so does not count for the later ones.
 */
export function findIsolatedMembers(sums: readonly Charges[], coinMicros: number): number[][][] {
  const published: Charges[] = [];
  return sums.map((charges) => {
    const paying = sumOf(charges, (micros) => Number(micros > 0));
    const sets = paying === 0 || published.length === 0 ? [] : isolate(charges, published, coinMicros);
    if (paying > 0 && !isFew(paying) && !sets.some(({ length }) => isFew(length))) published.push(charges);
    return sets;
  });
}

function isolate(charges: Charges, others: readonly Charges[], coinMicros: number): number[][] {
  const members = [...charges.keys()];
  if (cancels(charges, others, members, coinMicros)) return [];
  const totals = charges.map((own, member) => own + sumOf(others, (other) => other[member]));
  const byUse = members.sort((a, b) => totals[a] - totals[b]);
  const constant = charges.map(() => totals[byUse.at(-1)!]);
  return [others, [constant, ...others]]
    .flatMap((known) => [
      findRest(charges, known, byUse, coinMicros),
      findRest(charges, known, byUse.toReversed(), coinMicros),
      findOutliers(charges, known, coinMicros),
    ])
    .filter(({ length }) => length > 0);
}

/** Returns the members who remain after the longest start of `order` for which `others` cancel `charges`. */
function findRest(
  charges: Charges,
  others: readonly Charges[],
  order: number[],
  coinMicros: number,
): number[] {
  let cancelled = 0;
  let tooMany = order.length + 1;
  while (tooMany - cancelled > 1) {
    const count = (cancelled + tooMany) >> 1;
    if (cancels(charges, others, order.slice(0, count), coinMicros)) cancelled = count;
    else tooMany = count;
  }
  // Any few members can be cancelled, but only by a reader who already knows their charges.
  return cancelled <= others.length ? [] : order.slice(cancelled);
}

/** Returns the members who remain if `others` cancel `charges` for everyone else, wherever they are in the order of use. */
function findOutliers(charges: Charges, others: readonly Charges[], coinMicros: number): number[] {
  const members = [...charges.keys()];
  const outliers: number[] = [];
  while (outliers.length < Math.min(MAX_OUTLIERS, charges.length / 2)) {
    const { values } = remainderOf(charges, others, members, coinMicros);
    let worst = 0;
    for (let i = 1; i < values.length; i++) if (Math.abs(values[i]) > Math.abs(values[worst])) worst = i;
    outliers.push(...members.splice(worst, 1));
    if (members.length > 2 * others.length && cancels(charges, others, members, coinMicros))
      return outliers.filter((member) => !cancels(charges, others, [...members, member], coinMicros));
  }
  return [];
}

/** Returns true if these members' charges are a combination of `others`, apart from rounding. */
function cancels(
  charges: Charges,
  others: readonly Charges[],
  members: number[],
  coinMicros: number,
): boolean {
  return isZero(remainderOf(charges, others, members, coinMicros));
}

/** Returns the part of these members' charges that no combination of `others` explains, by Gram–Schmidt. */
function remainderOf(
  charges: Charges,
  others: readonly Charges[],
  members: number[],
  coinMicros: number,
): Column {
  const basis: Column[] = [];
  const reduce = (all: Charges): Column => {
    const column = { values: new Float64Array(members.length), error: coinMicros };
    for (let i = 0; i < members.length; i++) column.values[i] = all[members[i]];
    for (const other of basis) subtractProjection(column, other);
    return column;
  };
  for (const other of others) {
    const column = reduce(other);
    if (!isZero(column)) basis.push(column);
  }
  return reduce(charges);
}

function isZero({ values, error }: Column): boolean {
  return values.every((value) => Math.abs(value) <= error);
}

function subtractProjection(column: Column, { values, error }: Column): void {
  const factor = dot(values, column.values) / dot(values, values);
  for (let i = 0; i < values.length; i++) column.values[i] -= factor * values[i];
  column.error += Math.abs(factor) * error;
}

function dot(one: Float64Array, other: Float64Array): number {
  let sum = 0;
  for (let i = 0; i < one.length; i++) sum += one[i] * other[i];
  return sum;
}
