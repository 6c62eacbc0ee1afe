/** Describes the values of a column for `watershed validate`. */
import { US_PER_UNIT, type TimeColumn } from '../../../formats/csv/csv-times.ts';

/** The smallest and largest of some numbers, ignoring NaN. */
export class Range {
  min = Infinity;
  max = -Infinity;

  add(values: readonly number[]): this {
    for (const value of values) {
      if (value < this.min) this.min = value;
      if (value > this.max) this.max = value;
    }
    return this;
  }

  describe(format: (value: number) => string = String): string {
    return this.min > this.max ? 'empty' : `${format(this.min)} to ${format(this.max)}`;
  }

  /** Describes values in µs in the unit of their column. */
  describeLengths(unitUs: number): string {
    return `${this.describe((us) => String(Number((us / unitUs).toFixed(6))))} ${nameOfUnit(unitUs)}`;
  }

  describeTimes({ kind, unitUs }: TimeColumn): string {
    if (kind === 'elapsed time') return `${this.describeLengths(unitUs!)}, elapsed`;
    const from = kind === 'time of day' ? 11 : 0;
    const range = this.describe((us) => new Date(us / 1000).toJSON()?.slice(from, 19).replace('T', ' '));
    return `${range}${kind === 'date with a time zone' ? ' UTC' : ''}${unitUs === undefined ? '' : `, Unix time in ${nameOfUnit(unitUs)}`}`;
  }
}

function nameOfUnit(unitUs: number): string {
  return Object.keys(US_PER_UNIT).find((name) => US_PER_UNIT[name] === unitUs)!;
}
