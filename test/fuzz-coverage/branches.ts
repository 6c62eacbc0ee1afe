import type { Profiler } from 'node:inspector';
import ts from 'typescript';

/** One way through a piece of code. Positions are offsets into the text. */
interface Branch {
  readonly kind: 'function' | 'then' | 'else' | 'operand' | 'case';
  /** The start of the code that runs when the branch is taken. */
  readonly at: number;
  /** For an `if` without `else`: the start of its `then` part. The branch is taken if `at` runs more often than that. */
  readonly unless?: number;
}

export interface CoveredBranch {
  readonly kind: Branch['kind'];
  /** The line in the TypeScript source, counted from 1. */
  readonly line: number;
  readonly isTaken: boolean;
}

const SHORT_CIRCUITS = new Set([
  ts.SyntaxKind.AmpersandAmpersandToken,
  ts.SyntaxKind.BarBarToken,
  ts.SyntaxKind.QuestionQuestionToken,
]);

/**
 * Returns every branch of a source file, and whether V8 saw it run in the compiled file.
 *
 * V8 reports a function that never ran as a single range, so its ranges alone would give a total that
 * grows with coverage. The branches therefore come from the syntax tree. Compiling only erases types,
 * so both texts have the same branches in the same order, and no source map is needed.
 */
export function coverBranches(
  source: string,
  compiled: string,
  functions: readonly Profiler.FunctionCoverage[],
): CoveredBranch[] {
  const tree = ts.createSourceFile('source.ts', source, ts.ScriptTarget.Latest);
  const written = listBranches(tree);
  const executed = listBranches(ts.createSourceFile('compiled.js', compiled, ts.ScriptTarget.Latest));
  if (written.length !== executed.length)
    throw new Error('the compiled file does not match its source; run `npm run build`');
  const counts = countsByOffset(compiled.length, functions);
  return executed.map(({ kind, at, unless }, i) => ({
    kind,
    line: tree.getLineAndCharacterOfPosition(written[i].at).line + 1,
    isTaken: counts[at] > (unless === undefined ? 0 : counts[unless]),
  }));
}

/** V8's ranges nest, and the innermost range gives the count. */
function countsByOffset(length: number, functions: readonly Profiler.FunctionCoverage[]): Float64Array {
  const counts = new Float64Array(length);
  const outermostFirst = functions
    .flatMap(({ ranges }) => ranges)
    .sort((left, right) => left.startOffset - right.startOffset || right.endOffset - left.endOffset);
  for (const { startOffset, endOffset, count } of outermostFirst) counts.fill(count, startOffset, endOffset);
  return counts;
}

function listBranches(tree: ts.SourceFile): Branch[] {
  const branches: Branch[] = [];
  const add = (kind: Branch['kind'], node: ts.Node): void => {
    branches.push({ kind, at: node.getStart(tree) });
  };
  const visit = (node: ts.Node): void => {
    if (ts.isFunctionLike(node) && 'body' in node && node.body !== undefined) add('function', node.body);
    else if (ts.isIfStatement(node)) {
      add('then', node.thenStatement);
      if (node.elseStatement !== undefined) add('else', node.elseStatement);
      else
        branches.push({ kind: 'else', at: node.getStart(tree), unless: node.thenStatement.getStart(tree) });
    } else if (ts.isConditionalExpression(node)) {
      add('then', node.whenTrue);
      add('else', node.whenFalse);
    } else if (ts.isBinaryExpression(node) && SHORT_CIRCUITS.has(node.operatorToken.kind))
      add('operand', node.right);
    else if ((ts.isCaseClause(node) || ts.isDefaultClause(node)) && node.statements.length > 0)
      add('case', node.statements[0]);
    ts.forEachChild(node, visit);
  };
  visit(tree);
  return branches;
}
