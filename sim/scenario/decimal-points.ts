/**
 * The point in `1.250ms` could separate thousands, so the field schemas reject it. But programs that print three decimals
 * produce such values. A scenario therefore reads them as decimals, with a note. Whole
 * numbers and amounts of money are still rejected.
 */
import type { z } from 'zod';
import { EXPECTED_FRACTION } from '../../formats/fields.ts';

const AMBIGUOUS = /^(-?[1-9]\d{0,2}\.\d\d0)((?![A-Z]{3}$)[A-Za-zµ/]*)$/;
const MAX_LISTED = 3;

/** Returns `1.25ms` for `1.250ms`. Unambiguous text is returned unchanged. */
export function asDecimal(text: string): string {
  return text.replace(AMBIGUOUS, (_, number: string, unit: string) => `${Number(number)}${unit}`);
}

/** Returns a copy of `value` in which the ambiguous numbers that caused issues are decimals. Adds their texts to `found`. */
export function readDecimals(
  value: unknown,
  issues: readonly z.core.$ZodIssue[],
  found: Set<string>,
): unknown {
  function fix(old: unknown, issue: z.core.$ZodIssue, depth: number): unknown {
    if (depth < issue.path.length) {
      const key = issue.path[depth];
      if (typeof old !== 'object' || old === null || !(key in old)) return old;
      const fixed = fix(Reflect.get(old, key), issue, depth + 1);
      return Array.isArray(old) ? old.with(Number(key), fixed) : { ...old, [key]: fixed };
    }
    if (issue.code === 'invalid_union') return readDecimals(old, issue.errors.flat(), found);
    if (typeof old !== 'string' || !AMBIGUOUS.test(old)) return old;
    const hasUnit = Number.isNaN(Number(old));
    if (!hasUnit && !issue.message.startsWith(EXPECTED_FRACTION)) return old;
    found.add(old);
    return hasUnit ? asDecimal(old) : Number(old);
  }
  return issues.reduce((fixed, issue) => fix(fixed, issue, 0), value);
}

export function describeDecimals(found: ReadonlySet<string>): string {
  const listed = [...found].slice(0, MAX_LISTED).map((text) => `${text} as ${asDecimal(text)}`);
  const more = found.size > MAX_LISTED ? `, and ${found.size - MAX_LISTED} more likewise` : '';
  return `read ${listed.join(', ')}${more}; if you meant thousands, remove the point`;
}
