import ts from 'typescript';
import type { Mutation } from './rules.ts';

/** A mutation that cannot be done, and why. */
export class PatchError extends Error {
  override readonly name = 'PatchError';
}

/** A file after a mutation, and where its first changed line starts. */
export interface Mutated {
  readonly source: string;
  readonly position: number;
}

const isCode = (line: string): boolean => !/^\s*(\/\/|\/\*\*|\*( |\/|$))/.test(line);

/**
 * Applies a mutation at the one place in `source` that matches it.
 * Comment lines are ignored on both sides, so that rewording a comment does not invalidate a mutation.
 */
export function applyMutation(source: string, mutation: Mutation): Mutated {
  const lines = source.split('\n');
  const code = [...lines.keys()].filter((i) => isCode(lines[i]));
  const before = mutation.before.filter(isCode);
  const places = [...code.keys()].filter((i) => before.every((line, j) => lines[code[i + j]] === line));
  if (places.length === 0) throw new PatchError(`${mutation.file} no longer reads so`);
  if (places.length > 1)
    throw new PatchError(`${mutation.file} reads so in ${places.length} places: add lines of context`);
  const first = code[places[0]];
  const last = code[places[0] + before.length - 1];
  lines.splice(first, last - first + 1, ...mutation.after.filter(isCode));
  const changed = first + mutation.after.slice(0, mutation.firstChanged).filter(isCode).length;
  const start = lines.slice(0, changed).reduce((sum, line) => sum + line.length + 1, 0);
  const indent = /^\s*/.exec(lines[changed] ?? '')![0].length;
  return { source: lines.join('\n'), position: start + indent };
}

/** Leaves a file at the path in SABOTAGE_MARK when it is evaluated, in whatever thread or process that is. */
const MARK =
  "((globalThis as any).sabotageHit ??= ((globalThis as any).process.getBuiltinModule('node:fs')" +
  ".writeFileSync((globalThis as any).process.env.SABOTAGE_MARK, ''), true))";

/**
 * Adds a mark to the innermost statement or arrow function around `position`, so that running what was changed shows.
 * @throws PatchError if what was changed is no program any more
 */
export function markPlace({ source, position }: Mutated): string {
  const file = ts.createSourceFile('sabotaged.ts', source, ts.ScriptTarget.ESNext, true);
  const faults = (file as unknown as { parseDiagnostics: readonly unknown[] }).parseDiagnostics;
  if (faults.length > 0) throw new PatchError('what is left is not TypeScript');
  const insertions = findMark(file, position);
  return insertions
    .sort((left, right) => right.at - left.at)
    .reduce((text, { at, put }) => text.slice(0, at) + put + text.slice(at), source);
}

interface Insertion {
  readonly at: number;
  readonly put: string;
}

function findMark(file: ts.SourceFile, position: number): Insertion[] {
  let found: Insertion[] = [];
  const visit = (node: ts.Node): void => {
    if (ts.isSourceFile(node) || ts.isBlock(node) || ts.isCaseOrDefaultClause(node)) {
      const isInside = !ts.isCaseOrDefaultClause(node) || isAfterLabel(node, position);
      const next = node.statements.find((statement) => statement.end > position);
      const at = next?.getStart(file) ?? node.statements.at(-1)?.end ?? node.getStart(file) + 1;
      if (isInside) found = [{ at, put: `;${MARK};` }];
    } else if (ts.isArrowFunction(node) && !ts.isBlock(node.body) && position >= node.body.getStart(file)) {
      found = [
        { at: node.body.getStart(file), put: `(${MARK}, ` },
        { at: node.body.end, put: ')' },
      ];
    }
    ts.forEachChild(node, (child) => {
      if (child.pos <= position && position < child.end) visit(child);
    });
  };
  visit(file);
  return found;
}

function isAfterLabel(clause: ts.CaseOrDefaultClause, position: number): boolean {
  const first = clause.statements.at(0);
  return first !== undefined && position >= first.getStart();
}
