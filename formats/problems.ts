import type { z } from 'zod';
import { suggestAmounts } from './amounts.ts';
import { EXPECTED_FRACTION, MODEL, EXPECTED_UNAMBIGUOUS_NUMBER, oneOf } from './fields.ts';
import { UNICODE_SPACE } from './yaml-pitfalls.ts';
import { EXPECTED_AMOUNT, EXPECTED_UNAMBIGUOUS_AMOUNT } from './money.ts';
import { possibleNumbersOf } from './numbers.ts';
import type { Problem } from './problem-report.ts';
import { didYouMean, nearestSpelling } from '../core/kernel/did-you-mean.ts';
import type { Path, SourcePath } from './source.ts';
import { BANDWIDTH, DURATION, POWER, RATE, SHARE, SIZE, suggestQuantity } from './units.ts';

const QUANTITIES = [DURATION, SHARE, SIZE, BANDWIDTH, RATE, POWER];

const STRANGE_SPACES = new RegExp(UNICODE_SPACE, 'g');

type Issue = z.core.$ZodIssue;

/** Collects the validation errors of a YAML file, and drops duplicates. */
export class FileProblems {
  readonly list: Problem[] = [];
  /** False after an unreadable include or a duplicate key. Unknown names are then not reported, since they may exist. */
  areNamesKnown = true;
  private readonly seen = new Set<string>();
  private readonly misspelt = new Set<string>();

  push(problem: Problem): void {
    const key = JSON.stringify([problem.file, problem.line, problem.column, problem.found]);
    if (this.seen.has(key)) return;
    this.seen.add(key);
    this.list.push(problem);
  }

  add(place: SourcePath, found: string, expected: string, hint = ''): void {
    this.push({ ...place.locate(), found, expected, hint });
  }

  /** Like `add`, but points at the key instead of its value. */
  addOfKey(place: SourcePath, found: string, expected: string, hint = ''): void {
    this.push({ ...place.locate(true), found, expected, hint });
  }

  /** Reports an undefined name and suggests the closest known one. `isKey` points the report at the key. */
  addUnknown(place: SourcePath, what: string, name: string, known: Iterable<string>, isKey = false): void {
    if (!this.areNamesKnown) return;
    const names = [...known];
    const hint = didYouMean(nearestSpelling(name, names));
    this.push({
      ...place.locate(isKey),
      found: `there is no ${what} "${name}"`,
      expected: listed(names, hint),
      hint,
    });
  }

  /** Converts zod issues to problems. `place` is the location of the value. */
  addIssues(place: SourcePath, value: unknown, issues: readonly Issue[]): void {
    // Handle unknown keys first, so that a misspelt key is not also reported as missing.
    for (const issue of issues) if (issue.code === 'unrecognized_keys') this.addUnknownKeys(place, issue);
    for (const issue of issues) if (issue.code !== 'unrecognized_keys') this.addIssue(place, value, issue);
  }

  private addIssue(place: SourcePath, value: unknown, issue: Issue): void {
    const path = issue.path as Path;
    const found = valueAt(value, path);
    if (issue.code === 'invalid_union') {
      const meant = issue.errors.filter((branch) => !branch.some(isOfRoot));
      if (meant.length === 1) {
        this.addIssues(place.at(...path), found, meant[0]);
        return;
      }
    }
    const at = place.at(...path);
    if (found !== undefined)
      this.add(at, labelOf(at) + describe(found), issue.message, suggest(issue.message, found));
    else if (!this.misspelt.has(keyOf(at)))
      this.addOfKey(at, `${String(at.path.at(-1))} is missing`, issue.message);
  }

  private addUnknownKeys(place: SourcePath, issue: Issue & { readonly code: 'unrecognized_keys' }): void {
    const known = wordsOf(issue.message);
    for (const key of issue.keys) {
      const at = place.at(...(issue.path as Path), key);
      const [name, value] = key.split(/:(.*)/s).map((part) => part.replace(STRANGE_SPACES, ' ').trim());
      if (known.includes(name) && name !== key) {
        this.misspelt.add(keyOf(place.at(...(issue.path as Path), name)));
        if (value === undefined) this.addOfKey(at, `a no-break space beside "${name}"`, 'an ordinary space');
        else this.addOfKey(at, `a space is missing after "${name}:"`, `"${name}: ${value}"`);
        continue;
      }
      const meant = nearestSpelling(key, known);
      if (meant !== null) this.misspelt.add(keyOf(place.at(...(issue.path as Path), meant)));
      const hint = didYouMean(meant);
      this.addOfKey(at, `unknown key "${key}"`, listed(known, hint), hint);
    }
  }
}

/** Lists the valid names if there are at most 8, or at most 32 when there is no suggestion. */
function listed(names: readonly string[], hint: string): string {
  return names.length === 0 || (names.length > 8 && hint !== '') || names.length > 32 ? '' : oneOf(names);
}

function keyOf({ source, path }: SourcePath): string {
  return JSON.stringify([source.file, path]);
}

/** Returns the start of a message: `region is ` for a key, or `models has ` for a list entry. */
function labelOf({ path }: SourcePath): string {
  const key = path.at(-1);
  if (typeof key === 'string') return `${key} is `;
  const list = path.at(-2);
  return typeof list === 'string' ? `${list} has ` : '';
}

function isOfRoot(issue: Issue): boolean {
  return issue.path.length === 0 && issue.code !== 'unrecognized_keys';
}

function valueAt(value: unknown, path: Path): unknown {
  let found = value;
  for (const step of path) {
    if (typeof found !== 'object' || found === null) return undefined;
    found = (found as Record<string | number, unknown>)[step];
  }
  return found;
}

function wordsOf(message: string): string[] {
  return message.startsWith('one of ') ? message.slice(7).split(/, |\s/) : message.split(/[\s,"]+/);
}

export function describe(value: unknown): string {
  if (value === null) return 'empty';
  if (Array.isArray(value)) return value.length === 0 ? 'an empty list' : `a list of ${value.length}`;
  if (typeof value === 'object') return 'a map';
  if (typeof value !== 'string') return String(value);
  return JSON.stringify(value.length > 60 ? `${value.slice(0, 59)}…` : value);
}

/** Suggests unambiguous spellings for a number or an amount that was typed with separators. */
function suggestNumbers(expected: string, text: string): string[] {
  if (expected.startsWith(EXPECTED_AMOUNT) || expected === EXPECTED_UNAMBIGUOUS_AMOUNT)
    return suggestAmounts(text).filter((amount) => /\d[A-Z]{3}$/.test(amount));
  if (expected === EXPECTED_UNAMBIGUOUS_NUMBER) {
    const unit = text.replace(/^[\d.]+/, '');
    return possibleNumbersOf(text.slice(0, -unit.length)).map((number) => number + unit);
  }
  if (!/\bnumber\b/.test(expected)) return [];
  return possibleNumbersOf(text).filter(
    (number) => expected.startsWith(EXPECTED_FRACTION) || !number.includes('.'),
  );
}

function suggest(expected: string, found: unknown): string {
  if (typeof found !== 'string' && typeof found !== 'number') return '';
  const quantity = QUANTITIES.find((one) => one.expected === expected);
  if (String(found).startsWith('-') && quantity?.pattern.test(String(found).slice(1)))
    return 'it cannot be negative';
  if (quantity !== undefined)
    return didYouMean(...suggestQuantity(quantity, String(found)).filter((word) => word !== found));
  const numbers = suggestNumbers(expected, String(found)).filter((word) => word !== String(found));
  if (numbers.length > 0 || typeof found === 'number') return didYouMean(...numbers);
  // There are too many regions and models to list, so only suggest the lower-case spelling.
  if (/^(a region|the name of a model), e\.g\. /.test(expected))
    return found !== found.toLowerCase() && MODEL.test(found.toLowerCase())
      ? didYouMean(found.toLowerCase())
      : '';
  if (!/^one of |"/.test(expected)) return '';
  const words = wordsOf(expected).filter((word) => word !== '');
  if (found === '*' && words.includes('all')) return didYouMean('all');
  return didYouMean(nearestSpelling(found.replace(/^[“”„‘’]|[“”‘’]$/g, ''), words));
}
