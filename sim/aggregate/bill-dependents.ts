/**
 * Counts the members on whose use a sum of bills depends, alone or after another sum is subtracted from it. The board's
 * page needs these counts to protect small groups. Fixed charges are public, so only charges for use count.
 */
import { sumOf } from '../base/arithmetic.ts';

/** The fewest members that an amount on the board's page may describe. */
export const MIN_MEMBERS = 5;

export function isFew(count: number): boolean {
  return count > 0 && count < MIN_MEMBERS;
}

/** The charges for use behind one sum of bills. */
export interface UseCharges {
  /** By member. */
  readonly micros: readonly number[];
  /** The first price of the tariff that is not 0, or 0. */
  readonly price: number;
}

/** A number of members for each cohort. */
export type Population = readonly number[];

/** For each cohort: the sum of the charges for use, the sum of their squares, and the largest of them, in micros. */
export type ChargeSpread = readonly Readonly<Record<'total' | 'squares' | 'largest', number>>[];

/** The largest charge is hidden only if a reader's estimate of the others may be wrong by this share of it. */
const LEAST_COVER = 0.1;

/** Returns true if the sum of these cohorts' charges for use is nearly that of one member. */
function isDominated(cohorts: ChargeSpread): boolean {
  const largest = largestOf(cohorts);
  return sumOf(cohorts, ({ total }) => total) - largest < LEAST_COVER * largest;
}

/**
 * Returns true if the largest charge of these cohorts stands out to a reader who knows a typical charge, e.g. from another
 * row. That reader's errors for the other members partly cancel, so they add up as a root sum of squares.
 */
export function standsOut(cohorts: ChargeSpread): boolean {
  const largest = largestOf(cohorts);
  return (
    sumOf(cohorts, ({ squares }) => squares) - largest * largest <
    LEAST_COVER * LEAST_COVER * largest * largest
  );
}

function largestOf(cohorts: ChargeSpread): number {
  return Math.max(0, ...cohorts.map(({ largest }) => largest));
}

/** One member's part of a sum, or of the difference of two sums. It is never negative. */
type Amount = (member: number) => number;

export class Dependents {
  /** The members of each cohort, as indexes into `micros`. */
  private readonly cohorts: readonly (readonly number[])[];
  /** The unit to which bills are rounded. */
  private readonly coinMicros: number;

  constructor(cohorts: readonly (readonly number[])[], coinMicros: number) {
    this.cohorts = cohorts;
    this.coinMicros = coinMicros;
  }

  /** Returns the members who have a charge for use. */
  ofSum({ micros }: UseCharges): Population[] {
    return this.count([(member) => micros[member]]);
  }

  /** Returns the members who remain if one of `some` is subtracted from one of `others`. */
  ofDifferences(some: readonly UseCharges[], others: readonly UseCharges[]): Population[] {
    return some.flatMap((one) => others.flatMap((other) => this.count(this.gapsOf(one, other))));
  }

  ofSets(sets: readonly (readonly number[])[]): Population[] {
    return this.count(
      sets.map((members) => new Set(members)).map((set) => (member) => Number(set.has(member))),
    );
  }

  /** Describes the two sums that each row of a breakdown shows, and their difference. */
  spreadsOf(before: UseCharges, after: UseCharges): ChargeSpread[] {
    const sums = [before, after].map(
      ({ micros }): Amount =>
        (member) =>
          micros[member],
    );
    return [...sums, ...this.gapsOf(after, before)].map((amount) => this.spreadOf(amount));
  }

  private gapsOf(one: UseCharges, other: UseCharges): Amount[] {
    if (one === other || one.price === 0 || other.price === 0) return [];
    const gapAt =
      (factor: number, roundingMicros: number): Amount =>
      (member) => {
        const gap = Math.abs(one.micros[member] - factor * other.micros[member]);
        return gap > roundingMicros ? gap : 0;
      };
    // A reader can scale one sum by the ratio of the prices before subtracting it.
    const ratio = one.price / other.price;
    return [gapAt(1, 0), gapAt(ratio, (1 + ratio) * this.coinMicros)];
  }

  private spreadOf(amount: Amount): ChargeSpread {
    return this.cohorts.map((members) => ({
      total: sumOf(members, amount),
      squares: sumOf(members, (member) => amount(member) * amount(member)),
      largest: members.reduce((most, member) => Math.max(most, amount(member)), 0),
    }));
  }

  /** Counts the members who have each amount. If its sum is nearly all one member's, only that member counts. */
  private count(amounts: readonly Amount[]): Population[] {
    return amounts
      .map((amount) => {
        const spread = this.spreadOf(amount);
        const least = isDominated(spread) ? largestOf(spread) : Number.MIN_VALUE;
        return this.cohorts.map((members) => sumOf(members, (member) => Number(amount(member) >= least)));
      })
      .filter((population) => population.some((count) => count > 0));
  }
}
