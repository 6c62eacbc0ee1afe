import { readdirSync } from 'node:fs';
import { join } from 'node:path';
import { ROOT } from '../support/repository.ts';
import { STAGES, type Stage } from './list.ts';

/** Returns the paths of all test files, relative to `test/`. */
export function listTestFiles(folder = ''): string[] {
  return readdirSync(join(ROOT, 'test', folder), { withFileTypes: true })
    .flatMap((entry) => {
      const path = folder + entry.name;
      if (entry.isDirectory()) return entry.name === 'node_modules' ? [] : listTestFiles(`${path}/`);
      return /\.(test|real)\.ts$/.test(path) ? [path] : [];
    })
    .sort();
}

/** Expands `{a,b}` into one pattern for each alternative. */
export function expandBraces(pattern: string): string[] {
  const group = /\{([^{}]*)\}/.exec(pattern);
  if (group === null) return [pattern];
  return group[1].split(',').flatMap((choice) => expandBraces(pattern.replace(group[0], choice)));
}

const GLOB_TOKENS: Readonly<Record<string, string>> = { '**/': '(.*/)?', '*': '[^/]*', '.': '\\.' };
const compiled = new Map<string, RegExp>();

/** Matches a glob pattern. Node 20 has only an experimental function for this. */
export function matchesPattern(file: string, pattern: string): boolean {
  if (!compiled.has(pattern)) {
    const source = pattern.replace(/\*\*\/|[*.]/g, (token) => GLOB_TOKENS[token]);
    compiled.set(pattern, new RegExp(`^(${expandBraces(source).join('|')})$`));
  }
  return compiled.get(pattern)!.test(file);
}

function isListed(file: string, { patterns }: Stage): boolean {
  return patterns.some((pattern) => matchesPattern(file, pattern));
}

export function findStage(file: string): Stage | undefined {
  return STAGES.find((stage) => stage.node === undefined && isListed(file, stage));
}

export function filesOf(stage: Stage): string[] {
  return listTestFiles().filter((file) =>
    stage.node === undefined ? findStage(file) === stage : isListed(file, stage),
  );
}

/** `sim/invariants/all.test.ts` imports these files, so naming them too would run them twice. */
const IMPORTED = /^sim\/invariants\/(?!all\.test\.ts).*\.test\.ts$/;

/** Returns the paths to give to Mocha, relative to the repository. */
export function mochaFilesOf(stage: Stage): string[] {
  return filesOf(stage)
    .filter((file) => !IMPORTED.test(file))
    .map((file) => `test/${file}`);
}
