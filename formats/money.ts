import { z } from 'zod';
import { parseAmount, suggestAmounts } from './amounts.ts';

/** An amount in a scenario: a number and the currency, `4.50EUR`. */
export interface Money {
  /** Millionths of the currency unit. */
  readonly micros: number;
  readonly currency: string;
}

const PATTERN = /^(\d{1,9})(?:\.(\d{1,6}))?([A-Z]{3})$/;
export const EXPECTED_AMOUNT = 'an amount with its currency, e.g. 4.50EUR';
export const EXPECTED_UNAMBIGUOUS_AMOUNT = 'an unambiguous amount';

export function moneyField(about: string) {
  return z
    .string({ error: EXPECTED_AMOUNT })
    .regex(PATTERN, { error: EXPECTED_AMOUNT })
    .transform((text, context): Money => {
      if (suggestAmounts(text).length === 1) return parseAmount(text);
      // With `continue`, a union reports this issue instead of its own general one.
      context.issues.push({
        code: 'custom',
        input: text,
        message: EXPECTED_UNAMBIGUOUS_AMOUNT,
        continue: true,
      });
      return z.NEVER;
    })
    .meta({ description: about });
}
