/** Writes a failing scenario to a file for `watershed run`. */
import { lstatSync, renameSync, writeFileSync } from 'node:fs';
import { basename, dirname } from 'node:path';
import { makeFolder } from '../../record/files.ts';
import { formatScenarioYaml, rebaseIncludes } from '../../scenario/format-yaml.ts';
import type { RawScenario } from '../../scenario/raw-scenario.ts';
import { MAX_FILE_BYTES } from '../../../formats/read-text.ts';
import { quoteForShell } from '../../../formats/shell.ts';
import { wrapResolved } from '../../scenario/resolved-file.ts';
import type { ResolvedScenario } from '../../scenario/resolved.ts';

export interface FoundScenario {
  readonly written: RawScenario;
  /** The resolved form of `written`. */
  readonly scenario: ResolvedScenario;
  readonly reason: string;
  /** The path of the original scenario. */
  readonly file: string;
}

/**
 * Writes YAML, or resolved JSON if `path` ends in .json or the YAML would be too large. Returns the path written.
 * @param flags the options that `run` needs, for the comment at the top
 */
export function writeFound(
  { written, scenario, reason, file }: FoundScenario,
  path: string,
  flags: string,
): string {
  const violated = extensionInvariantOf(scenario, reason);
  const listed = (written['invariants'] ?? []) as (string | { readonly name: string })[];
  const isListed = listed.some((use) => (typeof use === 'string' ? use : use.name) === violated);
  const found = {
    ...rebaseIncludes(written, file, path),
    // A file that names an extension's invariant fails to load without --extension, instead of passing.
    ...(violated === undefined || isListed ? {} : { invariants: [...listed, violated] }),
    scenario: `found-${scenario.name.replace(/^found-/, '')}`.slice(0, 64),
    about: `${reason}. Found in ${basename(file)}.`,
  };
  const text = formatScenarioYaml(found, `npx watershed run ${quoteForShell(path)} --trace${flags}`);
  // The remaining rows of a trace can exceed the size limit of a YAML scenario.
  if (path.endsWith('.json') || Buffer.byteLength(text) > MAX_FILE_BYTES) {
    writeResolved(scenario, jsonPathOf(path));
    return jsonPathOf(path);
  }
  replaceFile(path, text);
  return path;
}

/** Returns the name of the violated invariant, if an extension defines it. */
export function extensionInvariantOf({ invariants }: ResolvedScenario, reason: string): string | undefined {
  return invariants?.find(({ name }) => reason.startsWith(`${name}: `))?.name;
}

export function jsonPathOf(path: string): string {
  return `${path.replace(/\.(ya?ml|json)$/i, '')}.json`;
}

export function writeResolved(scenario: ResolvedScenario, path: string): void {
  replaceFile(path, `${JSON.stringify(wrapResolved(scenario), null, 1)}\n`);
}

/** Replaces a file atomically, so that Ctrl-C leaves either the previous result or the new one. */
function replaceFile(path: string, text: string): void {
  makeFolder(dirname(path));
  // Renaming would replace a link or a device instead of writing to it.
  if (lstatSync(path, { throwIfNoEntry: false })?.isFile() === false) return writeFileSync(path, text);
  const partial = `${path}.${process.pid}.partial`;
  writeFileSync(partial, text);
  renameSync(partial, path);
}
