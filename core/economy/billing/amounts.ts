/**
 * R2-1: amounts are whole micro-units. Sums of amounts ≥ 0 may be added up in any order and looked at once, at the end: rounding never
 * brings one that has left the exact numbers back among them.
 */
export function isExact(sum: number): boolean {
  return sum <= Number.MAX_SAFE_INTEGER;
}

const MILLION = 1_000_000;

/** So many parts per million of an amount, rounded down. Their product may be beyond exact numbers. */
export function shareOf(micros: number, ppm: number): number {
  return Math.floor(micros / MILLION) * ppm + Math.floor(((micros % MILLION) * ppm) / MILLION);
}

/** What tokens cost, whose price is for a thousand: whole micros, and thousandths of one. */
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

/** R2-6: a part of a micro cannot be paid. Who pays a whole one for it has the rest on the account for rounding. */
export function roundUp({ micros, thousandths }: Cost): number {
  return thousandths === 0 ? micros : micros + 1;
}
