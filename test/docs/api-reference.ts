/** Generates the API reference from the declarations and doc comments behind `exports` in package.json. */
import { readFileSync } from 'node:fs';
import { relative } from 'node:path';
import { fileURLToPath } from 'node:url';
import ts from 'typescript';

const ROOT = fileURLToPath(new URL('../../', import.meta.url));
const GROUPS = [
  ['Functions', ts.SymbolFlags.Function],
  ['Classes', ts.SymbolFlags.Class],
  ['Constants', ts.SymbolFlags.Variable],
  ['Types', ts.SymbolFlags.Interface | ts.SymbolFlags.TypeAlias],
] as const;

const printer = ts.createPrinter({ removeComments: true });

/** Compiles the typed entry points of the package. */
export function loadApi(): { checker: ts.TypeChecker; modules: { id: string; file: ts.SourceFile }[] } {
  const { name, exports } = JSON.parse(readFileSync(`${ROOT}package.json`, 'utf8')) as {
    name: string;
    exports: Record<string, string | { types: string }>;
  };
  const entries = Object.entries(exports).flatMap(([path, target]) =>
    typeof target === 'string'
      ? []
      : [{ id: name + path.slice(1), file: ROOT + target.types.replace(/^\.\/dist\/(.*)\.d\.ts$/, '$1.ts') }],
  );
  const { config } = ts.readConfigFile(`${ROOT}tsconfig.json`, (path) => readFileSync(path, 'utf8'));
  const { options } = ts.parseJsonConfigFileContent(config, ts.sys, ROOT);
  const program = ts.createProgram(
    entries.map(({ file }) => file),
    { ...options, types: ['node'] },
  );
  const modules = entries.map(({ id, file }) => ({ id, file: program.getSourceFile(file)! }));
  return { checker: program.getTypeChecker(), modules };
}

/** Returns Markdown with one section for each entry point. */
export function describeApi(): string {
  const { checker, modules } = loadApi();
  return modules.map(({ id, file }) => describeModule(checker, id, file)).join('\n');
}

function describeModule(checker: ts.TypeChecker, id: string, file: ts.SourceFile): string {
  const exported = checker
    .getExportsOfModule(checker.getSymbolAtLocation(file)!)
    .map((alias) => {
      const symbol = alias.flags & ts.SymbolFlags.Alias ? checker.getAliasedSymbol(alias) : alias;
      const group = GROUPS.find(([, flags]) => symbol.flags & flags);
      if (group === undefined) throw new Error(`the API reference cannot describe the export ${alias.name}`);
      return { name: alias.name, symbol, group: group[0] };
    })
    .sort((left, right) => (left.name.toLowerCase() < right.name.toLowerCase() ? -1 : 1));
  const sections = GROUPS.flatMap(([title]) => {
    const members = exported.filter(({ group }) => group === title);
    if (members.length === 0) return [];
    return [`### ${title}`, ...members.map(({ name, symbol }) => describeExport(checker, name, symbol))];
  });
  return `${[`## Module \`${id}\``, ...sections].join('\n\n')}\n`;
}

function describeExport(checker: ts.TypeChecker, name: string, symbol: ts.Symbol): string {
  const declarations = symbol.declarations!;
  const source = relative(ROOT, declarations[0]!.getSourceFile().fileName);
  const code = declarations.map((declaration) => declare(checker, name, declaration)).join('\n');
  const rows = membersOf(checker, symbol).map(
    ([signature, doc]) => `| \`${oneLine(signature)}\` | ${oneLine(doc)} |`,
  );
  return [
    `#### ${name}`,
    `${docOf(checker, symbol)} ([source](../../${source}))`.trim(),
    `\`\`\`ts\n${code}\n\`\`\``,
    ...(rows.length === 0 ? [] : [['| Member | Description |', '| --- | --- |', ...rows].join('\n')]),
  ].join('\n\n');
}

/** Prints a declaration without its body. Members are listed separately. */
function declare(checker: ts.TypeChecker, name: string, node: ts.Declaration): string {
  if (ts.isFunctionDeclaration(node)) return `function ${name}${signatureOf(checker, node)};`;
  if (ts.isTypeAliasDeclaration(node)) return node.getText().replace(/^export /, '');
  if (ts.isClassDeclaration(node) || ts.isInterfaceDeclaration(node)) {
    const parameters = node.typeParameters ? `<${node.typeParameters.map(print).join(', ')}>` : '';
    const heritage = (node.heritageClauses ?? []).map((clause) => ` ${clause.getText()}`).join('');
    return `${ts.isClassDeclaration(node) ? 'class' : 'interface'} ${name}${parameters}${heritage} {}`;
  }
  return isObjectConstant(node) ? `const ${name}: object;` : `const ${name}: ${typeOf(checker, node)};`;
}

/** Returns the signature and description of each public member, including members inherited from the project's own types. */
function membersOf(checker: ts.TypeChecker, symbol: ts.Symbol): [string, string][] {
  const rows: [string, string][] = [];
  const add = (member: ts.Symbol, prefix = ''): void => {
    for (const node of member.declarations ?? []) {
      if (isHidden(node) || ts.isSetAccessor(node)) continue;
      rows.push([prefix + declareMember(checker, member, node), docOf(checker, member)]);
    }
  };
  const node = symbol.declarations![0]!;
  if (ts.isClassDeclaration(node)) {
    const constructor = symbol.members?.get(ts.InternalSymbolName.Constructor);
    if (constructor !== undefined) add(constructor);
    for (const member of checker.getTypeOfSymbol(symbol).getProperties()) add(member, 'static ');
  }
  if (ts.isClassDeclaration(node) || ts.isInterfaceDeclaration(node))
    for (const member of checker.getDeclaredTypeOfSymbol(symbol).getProperties()) add(member);
  else if (isObjectConstant(node))
    for (const member of checker.getTypeOfSymbol(symbol).getProperties()) add(member);
  return rows;
}

function declareMember(checker: ts.TypeChecker, member: ts.Symbol, node: ts.Declaration): string {
  if (ts.isConstructorDeclaration(node)) return `constructor${signatureOf(checker, node)}`;
  const name = member.name + (member.flags & ts.SymbolFlags.Optional ? '?' : '');
  return ts.isMethodDeclaration(node) || ts.isMethodSignature(node)
    ? name + signatureOf(checker, node)
    : `${name}: ${typeOf(checker, node)}`;
}

function signatureOf(checker: ts.TypeChecker, node: ts.SignatureDeclaration): string {
  const generics = node.typeParameters ? `<${node.typeParameters.map(print).join(', ')}>` : '';
  const parameters = node.parameters.map((parameter) => {
    const type = typeOf(checker, parameter);
    // A destructured parameter has no name, so use the last word of its type.
    const name = ts.isIdentifier(parameter.name)
      ? parameter.name.text
      : (/[A-Z][a-z]*$/.exec(type)?.[0].toLowerCase() ?? 'options');
    const optional = (parameter.questionToken ?? parameter.initializer) ? '?' : '';
    return `${parameter.dotDotDotToken ? '...' : ''}${name}${optional}: ${type}`;
  });
  const head = `${generics}(${parameters.join(', ')})`;
  if (ts.isConstructorDeclaration(node)) return head;
  if (node.type !== undefined) return `${head}: ${print(node.type)}`;
  return `${head}: ${checker.typeToString(checker.getSignatureFromDeclaration(node)!.getReturnType())}`;
}

/** Prefers the annotation, which keeps the author's type names, to the inferred type. */
function typeOf(checker: ts.TypeChecker, node: ts.Declaration): string {
  const { type } = node as { type?: ts.TypeNode };
  if (type !== undefined) return print(type);
  return checker.typeToString(checker.getTypeAtLocation(node), undefined, ts.TypeFormatFlags.NoTruncation);
}

function isObjectConstant(node: ts.Declaration): boolean {
  if (!ts.isVariableDeclaration(node) || node.type !== undefined) return false;
  let value = node.initializer;
  while (value !== undefined && (ts.isAsExpression(value) || ts.isSatisfiesExpression(value)))
    value = value.expression;
  return value !== undefined && ts.isObjectLiteralExpression(value);
}

/** Returns true for a member that the published declarations omit, or that belongs to another package. */
export function isHidden(node: ts.Declaration): boolean {
  const name = ts.getNameOfDeclaration(node);
  return (
    (ts.getCombinedModifierFlags(node) & ts.ModifierFlags.NonPublicAccessibilityModifier) !== 0 ||
    (name !== undefined && ts.isPrivateIdentifier(name)) ||
    ts.getJSDocTags(node).some(({ tagName }) => tagName.text === 'internal') ||
    node.getSourceFile().fileName.includes('/node_modules/')
  );
}

function docOf(checker: ts.TypeChecker, symbol: ts.Symbol): string {
  return ts.displayPartsToString(symbol.getDocumentationComment(checker));
}

function print(node: ts.Node): string {
  return printer.printNode(ts.EmitHint.Unspecified, node, node.getSourceFile());
}

function oneLine(text: string): string {
  return text.replace(/\s+/g, ' ').replaceAll('|', '\\|');
}
