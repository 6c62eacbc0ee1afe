/** Finds the declarations that a user's compiler can reach from the package's exports. */
import { relative } from 'node:path';
import ts from 'typescript';
import { ROOT } from '../support/repository.ts';
import { isHidden, loadApi } from './api-reference.ts';

export interface Reachable {
  readonly file: string;
  /** The names that lead from an export to the declaration, e.g. `Simulation.world`, `World`. */
  readonly path: readonly string[];
}

export function listReachable(): Reachable[] {
  const { checker, modules } = loadApi();
  const found = new Map<ts.Declaration, readonly string[]>();
  const reach = (alias: ts.Symbol | undefined, path: readonly string[]): void => {
    const symbol = alias && alias.flags & ts.SymbolFlags.Alias ? checker.getAliasedSymbol(alias) : alias;
    for (const node of symbol?.declarations ?? [])
      if (isTopLevel(node) && !isHidden(node) && !found.has(node)) found.set(node, [...path, symbol!.name]);
  };
  const visit = (node: ts.Node, path: readonly string[]): void => {
    if (ts.isClassElement(node) || ts.isTypeElement(node)) {
      if (isHidden(node)) return;
      path = [...path.slice(0, -1), `${path.at(-1)}.${node.name?.getText() ?? 'constructor'}`];
    }
    if (ts.isIdentifier(node)) return reach(checker.getSymbolAtLocation(node), path);
    const { body, initializer, type } = node as { body?: ts.Node; initializer?: ts.Node; type?: ts.Node };
    // Without an annotation, the declared type comes from the initializer.
    ts.forEachChild(node, (child) => {
      if (child !== body && (child !== initializer || type === undefined)) visit(child, path);
    });
  };
  for (const { file } of modules)
    for (const symbol of checker.getExportsOfModule(checker.getSymbolAtLocation(file)!)) reach(symbol, []);
  for (const [node, path] of found) visit(node, path);
  return [...found].map(([node, path]) => ({ file: relative(ROOT, node.getSourceFile().fileName), path }));
}

function isTopLevel(node: ts.Declaration): boolean {
  const statement = ts.isVariableDeclaration(node) ? node.parent.parent : node;
  return statement.parent !== undefined && ts.isSourceFile(statement.parent);
}
