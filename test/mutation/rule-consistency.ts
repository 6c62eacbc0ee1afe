import { readdirSync } from 'node:fs';
import { join } from 'node:path';
import { readSource, ROOT } from '../support/repository.ts';
import { addExecutionMark } from './execution-mark.ts';
import { applyMutation, PatchError } from './patch.ts';
import { idsIn, type Rule } from './rules.ts';
import { titlesIn } from './titles.ts';

/** Lists the test files, relative to the root. */
function testFiles(folder = 'test'): string[] {
  return readdirSync(join(ROOT, folder), { withFileTypes: true }).flatMap((entry) => {
    const path = `${folder}/${entry.name}`;
    if (entry.isDirectory()) return entry.name === 'node_modules' ? [] : testFiles(path);
    return entry.name.endsWith('.test.ts') ? [path] : [];
  });
}

/** Lists unknown rule ids, missing tests and outdated patches. It runs no tests. */
export function findDisagreements(
  rules: readonly Rule[],
  files: readonly string[] = testFiles(),
  read: (path: string) => string = readSource,
): string[] {
  const problems: string[] = [];
  const stated = new Set(rules.map(({ id }) => id));
  const titlesOf = new Map(files.map((file) => [file, titlesIn(read(file))]));
  for (const [file, titles] of titlesOf) {
    for (const title of titles) {
      for (const id of idsIn(title))
        if (!stated.has(id)) problems.push(`${file}: “${title}” names ${id}, which RULES.md does not state`);
    }
  }
  for (const rule of rules) {
    for (const { file, title } of rule.tests) {
      const titles = titlesOf.get(file);
      if (titles === undefined) problems.push(`${rule.id}: there is no ${file}`);
      else if (!titles.includes(title)) problems.push(`${rule.id}: ${file} has no test “${title}”`);
    }
    for (const mutation of rule.mutations) {
      try {
        addExecutionMark(applyMutation(read(mutation.file), mutation));
      } catch (error) {
        if (!(error instanceof PatchError)) throw error;
        problems.push(`${rule.id}: the mutation in line ${mutation.line}: ${error.message}`);
      }
    }
  }
  return problems;
}
