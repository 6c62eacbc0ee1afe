/** Exponential and logarithm from basic arithmetic, because the built-in ones differ between JavaScript engines. */

/** Fractional weights are counted in thousandths of a vote, so that ties and thresholds stay exact. */
export const WEIGHT_UNITS = 1_000;

const LN2 = 0.6931471805599453;

/** Returns e^x, with a relative error below 1e-9. */
export function exp(x: number): number {
  if (x < -700) return 0;
  let halvings = 0;
  let small = Math.min(x, 700);
  for (; small > 0.125 || small < -0.125; halvings++) small /= 2;
  // Eight terms of the Taylor series. They are written out, so that half of the divisions become multiplications.
  let result = 1 + ((1 + small / 8) * small) / 7;
  result = 1 + ((1 + (result * small) / 6) * small) / 5;
  result = 1 + ((1 + (result * small) / 4) * small) / 3;
  result = 1 + (1 + (result * small) / 2) * small;
  for (; halvings > 0; halvings--) result *= result;
  return result;
}

/** Returns the natural logarithm of a positive, finite number. */
export function log(x: number): number {
  let doublings = 0;
  let near = x;
  for (; near > 1.4; doublings++) near /= 2;
  for (; near < 0.7; doublings--) near *= 2;
  const ratio = (near - 1) / (near + 1);
  let series = 0;
  for (let odd = 13; odd > 0; odd -= 2) series = 1 / odd + series * ratio * ratio;
  return doublings * LN2 + 2 * ratio * series;
}

export function power(base: number, exponent: number): number {
  return base === 0 ? 0 : exp(exponent * log(base));
}

export function clamp(value: number, least: number, most: number): number {
  return Math.max(least, Math.min(most, value));
}

export function sumOf<T>(items: readonly T[], valueOf: (item: T) => number): number {
  let sum = 0;
  for (const item of items) sum += valueOf(item);
  return sum;
}

/** Returns E[min(X, cap)] for a Poisson variable X. Above a mean of 500, the variation is ignored. */
export function meanCapped(mean: number, cap: number): number {
  if (mean > 500) return Math.min(mean, cap);
  let probability = exp(-mean);
  let beyond = 1 - probability;
  let sum = 0;
  for (let k = 1; k <= Math.min(cap, 1_000) && beyond > 0; k++) {
    sum += beyond;
    probability *= mean / k;
    beyond -= probability;
  }
  return Math.min(mean, sum);
}
