/**
 * Returns true if a sum of micro-units is exact (R2-1). Non-negative amounts can be added in any order and checked once
 * at the end, because rounding never brings an overflowed sum back into the safe range.
 */
export function isExact(sum: number): boolean {
  return sum <= Number.MAX_SAFE_INTEGER;
}

const MILLION = 1_000_000;

/** Returns `ppm` parts per million of an amount, rounded down. Avoids `micros * ppm`, which could overflow. */
export function shareOf(micros: number, ppm: number): number {
  return Math.floor(micros / MILLION) * ppm + Math.floor(((micros % MILLION) * ppm) / MILLION);
}

/** An exact cost in micros and thousandths of a micro. Fractions arise because prices are per 1,000 tokens. */
export interface Cost {
  readonly micros: number;
  readonly thousandths: number;
}

export const NO_COST: Cost = { micros: 0, thousandths: 0 };

export function addCost({ micros, thousandths }: Cost, tokens: number, microsPerThousand: number): Cost {
  const parts = thousandths + (tokens % 1_000) * microsPerThousand;
  return {
    micros: micros + Math.floor(tokens / 1_000) * microsPerThousand + Math.floor(parts / 1_000),
    thousandths: parts % 1_000,
  };
}

/** Rounds a cost up to whole micros. The excess is booked to the rounding account (R2-6). */
export function roundUp({ micros, thousandths }: Cost): number {
  return thousandths === 0 ? micros : micros + 1;
}
