import ts from 'typescript';
import { PatchError, type Mutated } from './patch.ts';

/** An expression that creates the file named by MUTATION_MARK. A file works across threads and processes. */
const MARK =
  "((globalThis as any).mutationHit ??= ((globalThis as any).process.getBuiltinModule('node:fs')" +
  ".writeFileSync((globalThis as any).process.env.MUTATION_MARK, ''), true))";

/**
 * Adds a mark to the innermost statement or arrow function around `position`, to detect whether the mutation runs.
 * @throws PatchError if the mutated file has a syntax error
 */
export function addExecutionMark({ source, position }: Mutated): string {
  const file = ts.createSourceFile('mutated.ts', source, ts.ScriptTarget.ESNext, true);
  const faults = (file as unknown as { parseDiagnostics: readonly unknown[] }).parseDiagnostics;
  if (faults.length > 0) throw new PatchError('the mutated file is not valid TypeScript');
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
