/**
 * Finds the members whom a reader can isolate by combining any number of sums of bills.
 *
 * A charge is a linear function of use between two block limits. So a suitable combination of tariffs cancels for
 * everyone below a limit, and its sum depends only on the members above it. The number of members is public too, and
 * with it a combination can cancel for everyone above a limit.
 */
import { sumOf } from '../base/arithmetic.ts';
import { isFew } from './bill-dependents.ts';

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
  return [
    findRest(charges, others, byUse, coinMicros),
    findRest(charges, [constant, ...others], byUse.toReversed(), coinMicros),
  ].filter(({ length }) => length > 0);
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

/** Returns true if these members' charges are a combination of `others`, apart from rounding. It uses Gram–Schmidt. */
function cancels(
  charges: Charges,
  others: readonly Charges[],
  members: number[],
  coinMicros: number,
): boolean {
  const basis: Column[] = [];
  const addsNothing = (all: Charges): boolean => {
    const column = { values: Float64Array.from(members, (member) => all[member]), error: coinMicros };
    for (const other of basis) subtractProjection(column, other);
    const isSpanned = column.values.every((value) => Math.abs(value) <= column.error);
    if (!isSpanned) basis.push(column);
    return isSpanned;
  };
  others.forEach(addsNothing);
  return addsNothing(charges);
}

function subtractProjection(column: Column, { values, error }: Column): void {
  const factor = dot(values, column.values) / dot(values, values);
  values.forEach((value, i) => (column.values[i] -= factor * value));
  column.error += Math.abs(factor) * error;
}

function dot(one: Float64Array, other: Float64Array): number {
  return one.reduce((sum, value, i) => sum + value * other[i], 0);
}
