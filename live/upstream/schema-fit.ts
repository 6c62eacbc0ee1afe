/**
 * Compares a tool call's arguments with the tool's JSON Schema. Only `type`, `enum`, `required`, `properties` and `items`
 * count, because a client's patterns and references could take any time to evaluate.
 */
import { isObject } from './config.ts';

const FITS = 0;
/** The value has another type, but some agents accept it, such as "5" for 5, or null for a missing argument. */
export const CONVERTIBLE = 1;
export const UNFIT = 2;
/** A client chooses the schema and the earlier calls, so their depth could overflow the stack. */
const MAX_DEPTH = 32;

/** Returns the worst fit of the value and its parts. */
export function fitOf(value: unknown, schema: unknown, depth = 0): number {
  if (!isObject(schema) || depth > MAX_DEPTH) return FITS;
  const { type, enum: choices, required, properties, items } = schema;
  const isContainer = typeof value === 'object' && value !== null;
  if (type !== undefined && ![type].flat().some((one) => typesOf(value).includes(one)))
    return isContainer ? UNFIT : CONVERTIBLE;
  if (Array.isArray(value)) return worstOf(value.map((item) => fitOf(item, items, depth + 1)));
  if (!isObject(value)) return !Array.isArray(choices) || choices.includes(value) ? FITS : UNFIT;
  if (Array.isArray(required) && required.some((name: string) => !Object.hasOwn(value, name))) return UNFIT;
  if (!isObject(properties)) return FITS;
  return worstOf(Object.entries(value).map(([name, part]) => fitOf(part, properties[name], depth + 1)));
}

function typesOf(value: unknown): unknown[] {
  if (value === null) return ['null'];
  if (Array.isArray(value)) return ['array'];
  return Number.isInteger(value) ? ['integer', 'number'] : [typeof value];
}

function worstOf(fits: readonly number[]): number {
  return fits.reduce((worst, fit) => Math.max(worst, fit), FITS);
}
