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

/** The sum of the charges for use in each cohort, and the largest of them, in micros. */
export type ChargeSpread = readonly { readonly total: number; readonly largest: number }[];

/** The other members hide the largest charge only if theirs add up to this share of it. */
const LEAST_COVER = 0.1;

/** Returns true if the sum of these cohorts' charges for use is nearly that of one member. */
export function isDominated(cohorts: ChargeSpread): boolean {
  const largest = Math.max(0, ...cohorts.map((one) => one.largest));
  return sumOf(cohorts, ({ total }) => total) - largest < LEAST_COVER * largest;
}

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
    return this.count([(member) => micros[member] > 0]);
  }

  spreadOf({ micros }: UseCharges): ChargeSpread {
    return this.cohorts.map((members) => ({
      total: sumOf(members, (member) => micros[member]),
      largest: members.reduce((most, member) => Math.max(most, micros[member]), 0),
    }));
  }

  /** Returns the members who remain if one of `some` is subtracted from one of `others`. */
  ofDifferences(some: readonly UseCharges[], others: readonly UseCharges[]): Population[] {
    return some.flatMap((one) => others.flatMap((other) => this.ofDifference(one, other)));
  }

  ofSets(sets: readonly (readonly number[])[]): Population[] {
    return this.count(sets.map((members) => new Set(members)).map((set) => (member) => set.has(member)));
  }

  private ofDifference(one: UseCharges, other: UseCharges): Population[] {
    if (one === other || one.price === 0 || other.price === 0) return [];
    const gap = (member: number, factor: number): number =>
      Math.abs(one.micros[member] - factor * other.micros[member]);
    const ratio = one.price / other.price;
    return this.count([
      (member) => gap(member, 1) > 0,
      // A reader can scale one sum by the ratio of the prices before subtracting it.
      (member) => gap(member, ratio) > (1 + ratio) * this.coinMicros,
    ]);
  }

  private count(tests: readonly ((member: number) => boolean)[]): Population[] {
    return tests
      .map((test) => this.cohorts.map((members) => members.reduce((sum, one) => sum + Number(test(one)), 0)))
      .filter((population) => population.some((count) => count > 0));
  }
}
