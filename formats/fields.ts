import { z } from 'zod';
import { isAmbiguous } from './numbers.ts';
import {
  BANDWIDTH,
  DURATION,
  isAmbiguousQuantity,
  isTooLarge,
  parseGap,
  parseQuantity,
  POWER,
  RATE,
  SHARE,
  SIZE,
  type Quantity,
} from './units.ts';

/** Builders for schema fields. Error messages describe the expected value. Fields with units parse text into integers. */

export const EXPECTED_UNAMBIGUOUS_NUMBER = 'an unambiguous number';
/** Starts the expected value of every field that accepts fractions. */
export const EXPECTED_FRACTION = 'a number from';

function quantityField(quantity: Quantity, parse: (text: string) => number | null) {
  return (about: string, least = 0, most = Number.MAX_SAFE_INTEGER, bounds = '') =>
    z
      .string({ error: quantity.expected })
      .regex(quantity.pattern, { error: quantity.expected })
      .transform((text, context): number => {
        if (isAmbiguousQuantity(quantity, text)) {
          context.issues.push({ code: 'custom', input: text, message: EXPECTED_UNAMBIGUOUS_NUMBER });
          return z.NEVER;
        }
        const value = parse(text);
        if (value !== null && value >= least && value <= most) return value;
        const isBeyond = value === null && quantity !== RATE && isTooLarge(quantity, text);
        const limit = isBeyond && most === Number.MAX_SAFE_INTEGER ? `at most ${quantity.most}` : bounds;
        const message = (value === null && !isBeyond) || limit === '' ? quantity.exact : limit;
        context.issues.push({ code: 'custom', input: text, message });
        return z.NEVER;
      })
      .meta({ description: about });
}

/** Parses to µs. */
export const durationField = quantityField(DURATION, (text) => parseQuantity(DURATION, text));
/** Parses to ppm. */
export const shareField = quantityField(SHARE, (text) => parseQuantity(SHARE, text));
/** Parses a share that may be negative to ppm. */
export const signedShareField = quantityField(
  { ...SHARE, pattern: new RegExp(`^-?${SHARE.pattern.source.slice(1)}`) },
  (text) => {
    const ppm = parseQuantity(SHARE, text.replace('-', ''));
    return ppm && text.startsWith('-') ? -ppm : ppm;
  },
);
/** Parses to bytes. */
export const sizeField = quantityField(SIZE, (text) => parseQuantity(SIZE, text));
/** Parses to watts. */
export const powerField = quantityField(POWER, (text) => parseQuantity(POWER, text));
/** Parses to bytes per second. */
export const bandwidthField = quantityField(BANDWIDTH, (text) => {
  const bits = parseQuantity(BANDWIDTH, text);
  return bits === null || bits < 8 ? null : Math.floor(bits / 8);
});
/** Parses a rate to the mean time between events, in µs. */
export const rateField = quantityField(RATE, parseGap);

/** A probability from 0% to 100%, parsed to ppm. */
export function probabilityField(about: string) {
  return shareField(about, 0, 1_000_000, 'a share between 0% and 100%');
}

export function countField(about: string, least: number, most: number) {
  const expected = `a whole number from ${least} to ${most}`;
  return z.int({ error: expected }).min(least, { error: expected }).max(most, { error: expected }).meta({
    description: about,
  });
}

export function numberField(about: string, least: number, most: number) {
  const expected = `${EXPECTED_FRACTION} ${least} to ${most}`;
  // A latitude of 48.850 is unambiguous, because 48850 is out of range.
  const readFraction = (value: unknown): unknown =>
    typeof value === 'string' && isAmbiguous(value) && Number(value.replace(/[.,]/, '')) > most
      ? Number(value.replace(',', '.'))
      : value;
  const number = z.number({ error: expected }).min(least, { error: expected }).max(most, { error: expected });
  return z.preprocess(readFraction, number.meta({ description: about }));
}

export function textField(about: string, expected = 'a string') {
  return z.string({ error: expected }).meta({ description: about });
}

export function flagField(about: string) {
  return z.boolean({ error: 'true or false' }).meta({ description: about });
}

export function patternField(about: string, pattern: RegExp, expected: string) {
  return z
    .string({ error: expected })
    .regex(pattern, { error: expected })
    .max(128, { error: 'at most 128 characters' })
    .meta({
      description: about,
    });
}

export function choiceField<const T extends readonly [string, ...string[]]>(about: string, choices: T) {
  return z.enum(choices, { error: oneOf(choices) }).meta({ description: about });
}

/** The message also mentions commas, because YAML reads 1,000 in a list as two values. */
const RISING = 'a value no smaller than the previous quantile, and no commas inside numbers';

export function listField<T extends z.ZodType>(about: string, item: T, least = 0, expected = 'a list') {
  const atLeast = `${expected} of at least ${least}`;
  return z.array(item, { error: expected }).min(least, { error: atLeast }).meta({ description: about });
}

/** A non-decreasing list of values at evenly spaced quantiles from 0 to 1. */
export function quantilesField<T extends z.ZodType<number, unknown>>(
  about: string,
  item: T,
  expected: string,
) {
  return listField(about, item, 2, expected).check(({ value, issues }) => {
    const at = value.findIndex((one, i) => i > 0 && one < value[i - 1]);
    if (at > 0) issues.push({ code: 'custom', input: value, path: [at], message: RISING });
  });
}

/** A map that rejects unknown keys. */
export function mapField<T extends z.ZodRawShape>(about: string, shape: T) {
  return z
    .strictObject(shape, {
      error: (issue) =>
        issue.code === 'unrecognized_keys'
          ? oneOf(Object.keys(shape))
          : `a map of ${Object.keys(shape).join(', ')}`,
    })
    .meta({ description: about });
}

export function namedField<T extends z.ZodType>(about: string, name: RegExp, item: T) {
  return z.record(z.string().regex(name), item, { error: 'a map of names' }).meta({ description: about });
}

export function oneOf(words: readonly string[]): string {
  return words.length === 1 ? words[0] : `one of ${words.join(', ')}`;
}

export const NAME = /^[a-z][a-z0-9-]*$/;
export const EXACT_NAME = 'a name in lower-case letters, digits and hyphens, e.g. us-east';
export const REGION = /^[a-z0-9-]+(\/[a-z0-9-]+)*$/;
export const MODEL = /^[a-z0-9][a-z0-9._-]*(\/[a-z0-9][a-z0-9._-]*)*$/;

const EXACT_REGION = 'a region, e.g. eu/fr';
export const regionPath = (about: string) => patternField(about, REGION, EXACT_REGION);
