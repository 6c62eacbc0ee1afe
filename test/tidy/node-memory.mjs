// A lint rule that keeps guarantees out of a node's memory. It follows every name that a guarantee uses to its
// declaration, across modules. It has no type information, so `x.f` stands for every public method `f` of the simulator.
import { readdirSync, readFileSync } from 'node:fs';
import { dirname, join, relative, resolve } from 'node:path';
import ts from 'typescript';

const ROOT = resolve(import.meta.dirname, '../..');
/** The properties that lead to a node's memory: its state, its board, and the world's view of its decisions. */
const MEMORY = ['node', 'board', 'settlements'];
/** The fields of a node that its driver supplies, and `phase`, which tells the driver that it has booted. */
const DRIVER_FIELDS = ['self', 'pure', 'given', 'archive', 'phase'];
/** The folders whose objects a guarantee can reach from the world. */
const WORLD_FOLDERS = [
  'base',
  'checks',
  'devices',
  'faults',
  'adversaries',
  'people',
  'world',
  'invariants/fault-model',
];
const BUILT_INS = [Array, Map, Set, String].map(({ prototype }) => prototype);

const modules = new Map();
const methods = new Map();
const declarations = new WeakMap();

const parse = (path, text) => ts.createSourceFile(path, text, ts.ScriptTarget.Latest, true);

function moduleAt(path) {
  if (!modules.has(path)) modules.set(path, parse(path, readFileSync(path, 'utf8')));
  return modules.get(path);
}

function listMethods() {
  return WORLD_FOLDERS.map((folder) => join(ROOT, 'sim', folder))
    .flatMap((folder) => readdirSync(folder, { recursive: true }).map((file) => join(folder, file)))
    .filter((path) => path.endsWith('.ts'))
    .flatMap((path) => moduleAt(path).statements.filter(ts.isClassDeclaration))
    .filter(
      (one) => !/Guarantee|Check|Invariant|Watcher|NodeConfig/.test(one.heritageClauses?.[0].getText() ?? ''),
    )
    .flatMap(({ members }) => members.filter((one) => one.body !== undefined))
    .filter((one) => !(ts.getCombinedModifierFlags(one) & ts.ModifierFlags.Private));
}

function methodsNamed(name) {
  if (methods.size === 0)
    for (const one of listMethods())
      methods.set(one.name?.text, [...(methods.get(one.name?.text) ?? []), one]);
  return BUILT_INS.some((one) => name in one) ? [] : (methods.get(name) ?? []);
}

/** Returns the top-level declarations that a name stands for in a module. The layer rule restricts imports of the core. */
function declarationsOf(module, name) {
  if (!declarations.has(module)) declarations.set(module, new Map());
  const known = declarations.get(module);
  if (!known.has(name)) known.set(name, findDeclarations(module, name));
  return known.get(name);
}

function findDeclarations(module, name) {
  return module.statements.flatMap((one) => {
    if (ts.isVariableStatement(one))
      return one.declarationList.declarations.filter((each) =>
        each.name.getText().split(/\W/).includes(name),
      );
    if (one.moduleSpecifier === undefined) return one.name?.text === name ? [one] : [];
    const names = one.importClause?.namedBindings ?? one.exportClause;
    const named = names?.elements?.find((each) => each.name.text === name);
    const isWhole = names?.name?.text === name || one.importClause?.name?.text === name;
    if (!named && !isWhole && !(ts.isExportDeclaration(one) && names === undefined)) return [];
    const path = resolve(dirname(module.fileName), one.moduleSpecifier.text);
    if (!path.endsWith('.ts') || path.startsWith(join(ROOT, 'core'))) return [];
    return isWhole ? [moduleAt(path)] : declarationsOf(moduleAt(path), named?.propertyName?.text ?? name);
  });
}

/** Returns the name of the property that this syntax reads, if any. */
function propertyOf(syntax) {
  if (ts.isPropertyAccessExpression(syntax)) return syntax.name.text;
  if (ts.isElementAccessExpression(syntax) && ts.isStringLiteralLike(syntax.argumentExpression))
    return syntax.argumentExpression.text;
  const isField = ts.isBindingElement(syntax) && ts.isObjectBindingPattern(syntax.parent);
  return isField && !syntax.dotDotDotToken ? (syntax.propertyName ?? syntax.name).text : undefined;
}

/** Accepts `x.node.pure` and `const { pure } = x.node`. */
function takesOnlyDriverFields({ parent }) {
  const reads = (ts.isVariableDeclaration(parent) && parent.name.elements) || [parent];
  return reads.every((one) => DRIVER_FIELDS.includes(propertyOf(one)));
}

function targetsOf(syntax) {
  const { parent, expression } = syntax;
  if (ts.isIdentifier(syntax)) {
    const isUse =
      ts.isShorthandPropertyAssignment(parent) || ![parent.name, parent.propertyName].includes(syntax);
    return isUse ? declarationsOf(syntax.getSourceFile(), syntax.text) : [];
  }
  const name = propertyOf(syntax);
  if (name === undefined) return [];
  if (expression?.kind === ts.SyntaxKind.ThisKeyword)
    return ts.findAncestor(syntax, ts.isClassLike)?.members.filter((one) => one.name?.text === name) ?? [];
  // An invariant constructs the objects in its own fields, so their classes are followed anyway.
  const isOwnField =
    expression?.expression?.kind === ts.SyntaxKind.ThisKeyword && propertyOf(expression) !== 'lineage';
  if (isOwnField && /sim.(invariants|checks)/.test(syntax.getSourceFile().fileName)) return [];
  const isCall = ts.isCallExpression(parent) && parent.expression === syntax;
  return methodsNamed(name).filter((one) => isCall || ts.isGetAccessor(one));
}

/** Lists the reads of a node's memory that a module's class can reach, each with the calls that lead to it. */
function findMemoryReads(path, className, text) {
  const routes = new Map(declarationsOf(parse(path, text), className).map((one) => [one, className]));
  const reads = [];
  for (const [declaration, route] of routes) {
    const module = declaration.getSourceFile();
    const visit = (syntax) => {
      if (ts.isTypeNode(syntax) && !ts.isExpressionWithTypeArguments(syntax)) return;
      if (MEMORY.includes(propertyOf(syntax)) && !takesOnlyDriverFields(syntax)) {
        const { line } = module.getLineAndCharacterOfPosition(syntax.getStart());
        reads.push(`${route} (${relative(ROOT, module.fileName)}:${line + 1})`);
      }
      for (const one of targetsOf(syntax))
        if (!routes.has(one)) routes.set(one, `${route} → ${one.name?.getText() ?? syntax.text}`);
      ts.forEachChild(syntax, visit);
    };
    visit(declaration);
  }
  return reads;
}

export const noNodeMemory = {
  create: (context) => ({
    'ClassDeclaration[superClass.name="Guarantee"]'({ id }) {
      for (const read of findMemoryReads(context.filename, id.name, context.sourceCode.text))
        context.report({
          node: id,
          message: `A guarantee may not read a node's memory: ${read}. Use messages and disks, or extend InternalCheck.`,
        });
    },
  }),
};
