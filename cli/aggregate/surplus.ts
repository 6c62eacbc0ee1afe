import type { Metric } from '../../sim/study/metric.ts';

/** The name of the consumer surplus metric gives only the currency, so reports add this. */
export const SURPLUS_BASIS = 'per person and month';

export function isSurplus({ name }: Metric): boolean {
  return name.includes('consumer surplus, ');
}
