/** All mutants: the bugs in `bugs/`, which the fuzzer should find, and the rule mutations, which tests should detect. */
import { readdirSync } from 'node:fs';
import { basename } from 'node:path';
import { readSource } from '../support/repository.ts';
import { parseBugs, type Bug } from './bugs.ts';
import { readDetections, type Detection } from './detections.ts';
import { parseRules, type Rule } from './rules.ts';

export type Mutant = {
  readonly id: string;
  readonly name: string;
  /** Names that select this mutant together with others. */
  readonly groups: readonly string[];
  readonly recorded?: Detection | undefined;
} & ({ readonly bug: Bug } | { readonly rule: Rule; readonly index: number });

export interface Outcome {
  /** `error` means that the mutant could not be tested. It never counts as a detection. */
  readonly status: 'detected' | 'missed' | 'error';
  readonly details: readonly string[];
  readonly detection?: Detection;
}

function readPage<T>(path: string, parse: (page: string) => T): T {
  try {
    return parse(readSource(path).replaceAll('\r\n', '\n'));
  } catch (cause) {
    throw new Error(`${path}: ${(cause as Error).message}`, { cause });
  }
}

export function readRules(): Rule[] {
  return readPage('test/spec/RULES.md', parseRules);
}

export function readBugPage(path: string): Mutant[] {
  const groups = ['bugs', basename(path, '.md')];
  return readPage(path, parseBugs).map((bug) => ({ id: bug.id, name: bug.name, groups, bug }));
}

export function readCatalogue(): Mutant[] {
  const detections = readDetections();
  const bugs = readdirSync(new URL('./bugs/', import.meta.url))
    .flatMap((page) => readBugPage(`test/mutation/bugs/${page}`))
    .map((mutant) => ({ ...mutant, recorded: detections.get(mutant.id) }));
  const rules = readRules().flatMap((rule) =>
    rule.mutations.map((_, index) => ({
      id: `${rule.id}/${index + 1}`,
      name: rule.name,
      groups: ['rules', rule.id],
      rule,
      index,
    })),
  );
  return [...bugs, ...rules];
}

/** Filters mutants by id or group, and then by recorded check. An empty list does not filter. */
export function selectMutants(
  all: readonly Mutant[],
  names: readonly string[],
  checks: readonly string[],
): Mutant[] {
  const hasName = ({ id, groups }: Mutant, name: string): boolean => id === name || groups.includes(name);
  const hasCheck = ({ recorded }: Mutant, check: string): boolean =>
    recorded?.checks.includes(check) === true;
  for (const name of names)
    if (!all.some((one) => hasName(one, name)))
      throw new Error(`no mutant or group is named ${name}; see --list`);
  for (const check of checks)
    if (!all.some((one) => hasCheck(one, check)))
      throw new Error(`no recorded detection names ${check}; see --list`);
  return all
    .filter((one) => names.length === 0 || names.some((name) => hasName(one, name)))
    .filter((one) => checks.length === 0 || checks.some((check) => hasCheck(one, check)));
}
