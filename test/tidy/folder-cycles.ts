/** Finds folders that import each other at run time, directly or through other folders. */
import { posix } from 'node:path';
import ts from 'typescript';

/** Returns the imports that form one cycle, or an empty list. `sources` maps paths to their code. */
export function findFolderCycle(sources: ReadonlyMap<string, string>): string[] {
  /** For each folder, the folders that it imports, each with one example. */
  const edges = new Map<string, Map<string, string>>();
  for (const [file, code] of sources) {
    // Each layer calls its own part of migrations/, which lint confines to what that layer may import.
    if (file.startsWith('migrations/')) continue;
    for (const target of listImports(file, code)) {
      const [from, to] = partingFolders(file, target);
      if (from !== to) edges.set(from, (edges.get(from) ?? new Map()).set(to, `${file} imports ${target}`));
    }
  }
  const seen = new Set<string>();
  const visit = (folder: string, path: readonly string[]): string[][] => {
    if (path.includes(folder)) return [[...path.slice(path.indexOf(folder)), folder]];
    if (seen.has(folder)) return [];
    seen.add(folder);
    return [...(edges.get(folder)?.keys() ?? [])].flatMap((next) => visit(next, [...path, folder]));
  };
  const [cycle = []] = [...edges.keys()].flatMap((folder) => visit(folder, []));
  return cycle.slice(1).map((to, i) => edges.get(cycle[i])!.get(to)!);
}

/**
 * Returns the folders at which two paths diverge. `a/b` includes its subfolders, whereas `a/b/.` is only its own
 * files.
 */
function partingFolders(one: string, other: string): string[] {
  const paths = [one, other].map((file) => [...posix.dirname(file).split('/'), '.']);
  const depth = paths[0].findIndex((name, i) => name !== paths[1][i]);
  return paths.map((path) => path.slice(0, depth + 1).join('/'));
}

/** Omits `import type`. `import { type A }` counts, because it still loads the file. */
function listImports(file: string, code: string): string[] {
  const found: (ts.Expression | undefined)[] = [];
  const visit = (node: ts.Node): void => {
    if (ts.isImportDeclaration(node) && node.importClause?.phaseModifier !== ts.SyntaxKind.TypeKeyword)
      found.push(node.moduleSpecifier);
    else if (ts.isExportDeclaration(node) && !node.isTypeOnly) found.push(node.moduleSpecifier);
    else if (ts.isCallExpression(node) && node.expression.kind === ts.SyntaxKind.ImportKeyword)
      found.push(node.arguments[0]);
    else ts.forEachChild(node, visit);
  };
  visit(ts.createSourceFile(file, code, ts.ScriptTarget.Latest));
  return found.flatMap((path) =>
    path !== undefined && ts.isStringLiteralLike(path) && path.text.startsWith('.')
      ? posix.join(file, '..', path.text)
      : [],
  );
}
