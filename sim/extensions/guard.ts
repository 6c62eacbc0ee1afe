import { ExtensionError } from './extension-error.ts';
import { KINDS } from './kinds.ts';
import type { Found, UsesExtensions } from './registry.ts';

/** The run in which a definition is called. A `World` is one. */
export interface RunPosition {
  readonly scenario: UsesExtensions & { readonly seed: number };
  readonly nowUs: number;
}

/** Returns null if a result is valid, or else a description of the valid results, e.g. `true or false`. */
export type ResultCheck = (result: unknown) => string | null;

/**
 * Calls a function of a definition. If it throws, is asynchronous or returns an invalid result, throws an ExtensionError
 * that names the extension, the definition, the seed and the simulated time. Built-in definitions are not checked.
 */
export function guard<T>(found: Found, run: RunPosition, call: () => T, check?: ResultCheck): T {
  if (found.extension === null) return call();
  let result: T;
  try {
    result = call();
  } catch (cause) {
    const place = found.extension.locate(cause);
    const what = cause instanceof Error ? `${cause.name}: ${cause.message}` : describeValue(cause);
    throw failure(found, run, `threw ${what}${place === '' ? '' : ` at ${place}`}`, cause);
  }
  if (isPromise(result)) {
    // Without a handler, a later rejection would end the process and hide this error.
    result.then(undefined, () => undefined);
    throw failure(found, run, 'returned a promise; its functions must be synchronous');
  }
  const expected = check?.(result) ?? null;
  if (expected !== null) throw failure(found, run, `returned ${describeValue(result)}; expected ${expected}`);
  return result;
}

function failure({ kind, name, extension }: Found, run: RunPosition, what: string, cause?: unknown): Error {
  const when = `seed ${run.scenario.seed}, simulated time ${describeTime(run.nowUs)}`;
  const message = `extension ${extension!.name}: ${KINDS[kind].label} "${name}" ${what} (${when})`;
  return new ExtensionError(message, cause === undefined ? {} : { cause });
}

const DAY_US = 86_400_000_000;

function describeTime(us: number): string {
  return us >= DAY_US ? `${Number((us / DAY_US).toFixed(2))}d` : `${Math.floor(us / 1_000) / 1_000}s`;
}

export function isPromise(value: unknown): value is PromiseLike<unknown> {
  return typeof (value as { then?: unknown } | null | undefined)?.then === 'function';
}

/** Formats any value for a message, in at most 80 characters. */
export function describeValue(value: unknown, depth = 2): string {
  if (typeof value === 'function') return 'a function';
  if (typeof value === 'string') return JSON.stringify(value.slice(0, 78));
  if (typeof value !== 'object' || value === null) return String(value);
  if (depth === 0) return '…';
  const entries = Object.entries(value).slice(0, 20);
  const text = Array.isArray(value)
    ? `[${entries.map(([, item]) => describeValue(item, depth - 1)).join(', ')}]`
    : `{ ${entries.map(([key, item]) => `${key}: ${describeValue(item, depth - 1)}`).join(', ')} }`;
  return text.length > 80 ? `${text.slice(0, 79)}…` : text;
}

export const expectBoolean: ResultCheck = (result) => (typeof result === 'boolean' ? null : 'true or false');

export function expectOneOf(...choices: readonly string[]): ResultCheck {
  const expected = `one of ${choices.map((choice) => `"${choice}"`).join(', ')}`;
  return (result) => (choices.includes(result as string) ? null : expected);
}

/** Accepts finite numbers within the bounds. */
export function expectNumber(least = -Infinity, most = Infinity): ResultCheck {
  const lower = least === -Infinity ? 'a finite number' : `a number of at least ${least}`;
  const expected = most === Infinity ? lower : `a number from ${least} to ${most}`;
  return (result) =>
    Number.isFinite(result) && (result as number) >= least && (result as number) <= most ? null : expected;
}
