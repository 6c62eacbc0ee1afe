/**
 * Mutant schemata: many bugs in one program, selected at run time by `globalThis.activeBug`. A new worker spends most
 * of its first seconds on JIT compilation, so sharing one worker makes replays several times faster.
 */
import { readSource } from '../support/repository.ts';
import type { Bug } from './bugs.ts';
import { applyMutation, PatchError, type Mutation } from './patch.ts';

/** Matches a top-level function in formatted code. Captures its signature, its name and its body. */
const FUNCTION = /^(?:export )?(function (\w+)(?:.*\{|.*[(<]\n(?:[ >].*\n)*\).*\{)\n)((?:(?: .*)?\n)*\})$/gm;

/** Returns the mutated source of each affected file. */
export function mutateSources(mutations: readonly Mutation[]): Map<string, string> {
  const sources = new Map<string, string>();
  for (const one of mutations)
    sources.set(one.file, applyMutation(sources.get(one.file) ?? readSource(one.file), one).source);
  return sources;
}

/** Returns true if the bug changes only existing top-level functions. Other bugs need their own worker. */
export function isSwitchable({ mutations }: Bug): boolean {
  const outline = (source: string): string => source.replace(FUNCTION, '$2');
  try {
    return [...mutateSources(mutations)].every(
      ([file, source]) => outline(source) === outline(readSource(file)),
    );
  } catch (error) {
    if (error instanceof PatchError) return false;
    throw error;
  }
}

/** Returns sources in which each affected function first checks whether to run a mutated copy of itself. */
export function combineBugs(bugs: readonly Bug[]): Map<string, string> {
  const sources = new Map<string, string>();
  for (const [i, { id, mutations }] of bugs.entries()) {
    for (const [file, mutated] of mutateSources(mutations)) {
      const original = readSource(file);
      let source = sources.get(file) ?? original;
      for (const [text, signature, name, body] of mutated.matchAll(FUNCTION)) {
        if (original.includes(text)) continue;
        const copy = `${name}_bug${i}`;
        const guard = `  if (globalThis.activeBug === ${JSON.stringify(id)}) return ${copy}.apply(this, arguments);\n`;
        const [, ownSignature] = [...original.matchAll(FUNCTION)].find((match) => match[2] === name)!;
        source = source.replace(ownSignature, () => ownSignature + guard);
        source += `${signature.replace(`function ${name}`, `function ${copy}`)}${body}\n`;
      }
      sources.set(file, source);
    }
  }
  return sources;
}
