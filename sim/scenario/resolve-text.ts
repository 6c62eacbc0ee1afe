/**
 * Loads scenarios in three stages. `source.ts` parses YAML and keeps source positions. The `*-schema.ts` files validate
 * single fields. The `resolve-*.ts` files check references and apply defaults, producing the plain JSON types in
 * `resolved*.ts`. The `write-*.ts` files convert those types back to scenario syntax.
 */
import type { DataContent } from './data/data-content.ts';
import type { ReadData } from './data/data-files.ts';
import type { ExtensionId } from '../extensions/definition.ts';
import { identifyExtensions } from '../extensions/registry.ts';
import { Problems } from './problems.ts';
import { checkLibrary, resolveSections } from './resolve.ts';
import { resolveExplore } from './resolve-explore.ts';
import type { ResolvedScenario } from './resolved.ts';
import { readResolved } from './resolved-file.ts';
import { ScenarioError } from './scenario-error.ts';
import type { Problem } from '../../formats/problem-report.ts';
import { didYouMean, nearestSpelling } from '../../core/kernel/did-you-mean.ts';
import { LIBRARY_SECTIONS, MAX_INCLUDED } from './schema.ts';
import { SectionReader } from './sections.ts';
import { parseSource, SourcePath, problemOfFile, type Source } from '../../formats/source.ts';
import { applySettings, type Setting } from './settings.ts';

export interface LoadOptions {
  /** Overrides the scenario's seed. */
  readonly seed?: number;
  /** Lets the scenario read data files from outside its own folder (`--allow-outside-data`). */
  readonly allowOutsideData?: boolean;
  /** Supplies data files by their name in the scenario, instead of the file system. */
  readonly readData?: ReadData;
  /** Called for each data table, with one line of text per chosen column: its name, unit and range. */
  readonly onColumns?: (name: string, columns: readonly string[]) => void;
  /** Overrides individual values (`--set`). */
  readonly settings?: readonly Setting[];
  /** Extensions from `loadExtensions`. The scenario may name their definitions, and records their hashes. */
  readonly extensions?: readonly ExtensionId[];
}

/** Turns the `swarm` section of a freshly resolved scenario into explicit faults. */
export type ExpandSwarm = (scenario: ResolvedScenario) => ResolvedScenario;

/** Access to the files that a scenario names. `main` is the path of the scenario itself. */
export interface ScenarioFiles {
  /** Returns the path of an included file, whether or not it exists. */
  find(main: string, name: string): string;
  isSame(one: string, other: string): boolean;
  readText(path: string): { text: string } | { problem: Problem };
  /** Replaces `parseSource`, e.g. with a cache. */
  readonly parse?: typeof parseSource;
  /** Describes what can be included instead of an unreadable file, and lists the candidates. */
  alternatives(main: string, name: string): { expected: string; names: readonly string[] };
  /** Throws DataError if the file cannot be read. */
  readData(main: string, name: string, allowOutside: boolean): DataContent;
}

/**
 * Parses, validates and resolves a scenario and the files that it includes. Errors call the text `path`.
 * Text that holds an already resolved scenario keeps its faults under any seed.
 *
 * Throws ScenarioError with every problem, sorted by file and line.
 */
export function resolveScenarioText(
  text: string,
  path: string,
  { seed, settings = [], extensions = [], allowOutsideData = false, readData, onColumns }: LoadOptions,
  expandSwarm: ExpandSwarm,
  files: ScenarioFiles,
): ResolvedScenario {
  const before = readResolved(text, path);
  if (before !== null && settings.length > 0) {
    const expected = 'the original YAML scenario';
    throw new ScenarioError([
      problemOfFile(path, 'values cannot be overridden in a resolved scenario', expected),
    ]);
  }
  const foreign = extensions.find(
    ({ name, hash }) => !before?.extensions?.some((own) => own.name === name || own.hash === hash),
  );
  if (before !== null && foreign !== undefined) {
    const found = `the extension ${foreign.name} cannot be added to a resolved scenario`;
    throw new ScenarioError([problemOfFile(path, found, 'the original YAML scenario')]);
  }
  if (before !== null) return seed === undefined ? before : { ...before, seed };
  const parsed = (files.parse ?? parseSource)(path, text);
  const { source } = parsed;
  if (source === undefined) throw new ScenarioError(parsed.problems);
  if (isLibrary(source)) {
    const expected = 'a scenario, which begins with "scenario:" and its name';
    throw new ScenarioError([problemOfFile(path, 'this is an include file', expected)]);
  }
  const problems = new Problems();
  problems.data.source = readData ?? ((name) => files.readData(path, name, allowOutsideData));
  if (onColumns !== undefined) problems.data.onColumns = onColumns;
  problems.extensions = identifyExtensions(extensions);
  const includeSettings = settings.filter((one) => /^include\b/.test(one.path));
  const [including] = applySettings([source], includeSettings, problems);
  const written = [source, ...readIncluded(including, files, problems)];
  const [main, ...included] = applySettings(written, settings, problems);
  for (const problem of parsed.problems) problems.push(problem);
  problems.areNamesKnown = problems.list.length === 0;
  const resolved = resolveSections(new SectionReader(main, included, problems), source, included, problems);
  resolveExplore(source, problems);
  if (problems.list.length > 0) throw new ScenarioError(inOrder(problems, [...included, source]));
  const extended = extensions.length === 0 ? resolved! : { ...resolved!, extensions: problems.extensions };
  const seeded = seed === undefined ? extended : { ...extended, seed };
  return seeded.swarm === undefined || seeded.aggregate !== undefined ? seeded : expandSwarm(seeded);
}

/** Returns true if the text is a valid library for scenarios to include. Throws ScenarioError if it is an invalid one. */
export function checkIfLibrary(text: string, path: string): boolean {
  // The first test saves parsing a scenario twice.
  if (/^scenario: /m.test(text) || readResolved(text, path) !== null) return false;
  const { source, problems: duplicates } = parseSource(path, text);
  if (source === undefined || !isLibrary(source)) return false;
  const problems = new Problems();
  for (const problem of duplicates) problems.push(problem);
  checkLibrary(source, problems);
  if (problems.list.length > 0) throw new ScenarioError(inOrder(problems, [source]));
  return true;
}

function isLibrary({ data }: Source): boolean {
  const keys = Object.keys(data).filter((key) => !key.startsWith('x-'));
  return keys.length > 0 && keys.every((key) => (LIBRARY_SECTIONS as readonly string[]).includes(key));
}

function inOrder({ list }: Problems, sources: readonly Source[]): Problems['list'] {
  const files = sources.map(({ file }) => file);
  return [...list].sort(
    (left, right) =>
      files.indexOf(left.file) - files.indexOf(right.file) ||
      left.line - right.line ||
      left.column - right.column,
  );
}

/** Parses the files listed in `include`, and records a problem for each unreadable one. */
function readIncluded(main: Source, files: ScenarioFiles, problems: Problems): Source[] {
  const names = main.data['include'];
  if (!Array.isArray(names)) return [];
  const sources: Source[] = [];
  names.slice(0, MAX_INCLUDED).forEach((name: unknown, i) => {
    if (typeof name !== 'string') return;
    const place = new SourcePath(main, ['include', i]);
    const path = files.find(main.file, name);
    if (names.indexOf(name) < i) {
      problems.add(place, `${name} is included a second time`, 'each file once');
      return;
    }
    if (files.isSame(path, main.file)) {
      problems.add(place, 'this file includes itself', 'another file');
      return;
    }
    const read = files.readText(path);
    if ('problem' in read) {
      const { expected, names: known } = files.alternatives(main.file, name);
      problems.add(
        place,
        `${name}: ${read.problem.found}`,
        expected,
        didYouMean(nearestSpelling(name, known)),
      );
      return;
    }
    const parsed = (files.parse ?? parseSource)(path, read.text);
    if (parsed.source !== undefined) sources.push(parsed.source);
    for (const problem of parsed.problems) problems.push(problem);
  });
  return sources;
}
