/** Reads the fields of an interface, with their doc comments, from the source. */
import { readFileSync } from 'node:fs';
import ts from 'typescript';

const ROOT = new URL('../../', import.meta.url);
const SOURCES = [
  'sim/record/frame.ts',
  'sim/record/decisions.ts',
  'sim/record/summary.ts',
  'sim/record/serving.ts',
  'sim/checks/decisions.ts',
  'sim/checks/detector-accuracy.ts',
  'sim/checks/lifelines.ts',
  'sim/checks/money.ts',
  'sim/checks/checker.ts',
  'sim/invariants/support/invariant.ts',
  'sim/record/files.ts',
  'sim/record/tracer.ts',
  'sim/world/watcher.ts',
  'sim/scenario/resolved.ts',
  'cli/simulation/report.ts',
  'cli/simulation/outcomes.ts',
];

interface Field {
  readonly name: string;
  /** The type, or the unit of a number. */
  readonly type: string;
  readonly meaning: string;
}

export interface DeclaredInterface {
  readonly name: string;
  readonly about: string;
  readonly fields: readonly Field[];
}

type Bound = ReadonlyMap<string, ts.TypeNode>;

const interfaces = new Map<string, ts.InterfaceDeclaration>();
const aliases = new Map<string, ts.TypeAliasDeclaration>();
for (const path of SOURCES)
  for (const one of parse(path).statements) {
    if (ts.isInterfaceDeclaration(one)) interfaces.set(one.name.text, one);
    if (ts.isTypeAliasDeclaration(one)) aliases.set(one.name.text, one);
  }

function parse(path: string): ts.SourceFile {
  return ts.createSourceFile(path, readFileSync(new URL(path, ROOT), 'utf8'), ts.ScriptTarget.Latest, true);
}

/** Describes an interface and, unless `isAlone`, the interfaces that it refers to. Throws if a field has no comment. */
export function readFields(name: string, isAlone = false): DeclaredInterface[] {
  const named = new Set([name]);
  const reported: DeclaredInterface[] = [];
  // `fieldsOf` appends the referenced interfaces, so this loop visits them too.
  for (const one of named) {
    const declared = interfaces.get(one)!;
    reported.push({
      name: one,
      about: commentOf(declared) ?? '',
      fields: fieldsOf(declared, isAlone ? null : named),
    });
  }
  return reported;
}

function fieldsOf(declared: ts.InterfaceDeclaration, named: Set<string> | null): Field[] {
  const bases = (declared.heritageClauses ?? []).flatMap(({ types }) =>
    types.map((type) => type.expression.getText()),
  );
  const inherited = bases.flatMap((base) => fieldsOf(interfaces.get(base)!, named));
  return [...inherited, ...membersOf(declared.members, '', declared.name.text, named)];
}

function membersOf(
  members: ts.NodeArray<ts.TypeElement>,
  before: string,
  owner: string,
  named: Set<string> | null,
): Field[] {
  return members.filter(ts.isPropertySignature).flatMap((member) => {
    const name = `${before}${member.name.getText()}`;
    const meaning = commentOf(member);
    if (meaning === null) throw new Error(`${owner}.${name} needs a doc comment`);
    const type = tell(member.type!, member.name.getText(), new Map(), named);
    const field = { name, type: member.questionToken === undefined ? type : `${type} (optional)`, meaning };
    const [inner, path] = unwrap(member.type!, name);
    if (!ts.isTypeLiteralNode(inner) || !isReported(inner)) return [field];
    return [field, ...membersOf(inner.members, `${path}.`, owner, named)];
  });
}

/** Strips `readonly` and array wrappers, and returns the element type with its path. */
function unwrap(type: ts.TypeNode, path: string): [ts.TypeNode, string] {
  if (ts.isTypeOperatorNode(type) || ts.isParenthesizedTypeNode(type)) return unwrap(type.type, path);
  if (ts.isArrayTypeNode(type)) return unwrap(type.elementType, `${path}[]`);
  return [type, path];
}

/** The fields of an anonymous type get their own rows if they have comments. */
function isReported({ members }: ts.TypeLiteralNode): boolean {
  return members.some((member) => commentOf(member) !== null);
}

function tell(type: ts.TypeNode, name: string, bound: Bound, named: Set<string> | null): string {
  const inner = (one: ts.TypeNode): string => tell(one, name, bound, named);
  if (type.getText() === 'CodedReason') return '[reason](reasons.md)';
  switch (type.kind) {
    case ts.SyntaxKind.NumberKeyword:
      return UNITS.find(([ending]) => ending.test(name))?.[1] ?? 'number';
    case ts.SyntaxKind.StringKeyword:
      return 'string';
    case ts.SyntaxKind.UnknownKeyword:
      return 'any';
  }
  if (ts.isTypeOperatorNode(type) || ts.isParenthesizedTypeNode(type)) return inner(type.type);
  if (ts.isArrayTypeNode(type)) return `list of ${inner(type.elementType)}`;
  if (ts.isLiteralTypeNode(type))
    return type.getText() === 'null' ? 'null' : `\`${type.getText().replaceAll("'", '')}\``;
  if (ts.isUnionTypeNode(type)) {
    // Flatten nested unions, so that "or" appears once.
    const all = type.types.flatMap((one) => inner(one).split(/, | or /));
    return `${all.slice(0, -1).join(', ')} or ${all.at(-1)}`;
  }
  if (ts.isTupleTypeNode(type))
    return `[${type.elements.map((one) => (ts.isNamedTupleMember(one) ? one.name.text : inner(one))).join(', ')}]`;
  if (ts.isTypeLiteralNode(type))
    return isReported(type) ? 'object' : `{ ${type.members.map((one) => one.name!.getText()).join(', ')} }`;
  if (!ts.isTypeReferenceNode(type)) return type.getText();
  return tellNamed(type, name, bound, named);
}

function tellNamed(
  type: ts.TypeReferenceNode,
  name: string,
  bound: Bound,
  named: Set<string> | null,
): string {
  const called = type.typeName.getText();
  const [first, second] = type.typeArguments ?? [];
  const inner = (one: ts.TypeNode): string => tell(one, name, bound, named);
  if (bound.has(called)) return inner(bound.get(called)!);
  if (called === 'Readonly') return inner(first!);
  if (called === 'Record') return `${inner(second!)} by ${inner(first!).replace(/^string$/, 'name')}`;
  if (interfaces.has(called)) {
    named?.add(called);
    return `\`${called}\``;
  }
  const alias = aliases.get(called);
  // For a union derived from a constant list, print only the type's name.
  if (alias === undefined || ts.isIndexedAccessTypeNode(alias.type)) return called.toLowerCase();
  const parameters = alias.typeParameters ?? [];
  const given = parameters.map((one, i) => [one.name.text, type.typeArguments![i]!] as const);
  return tell(alias.type, name, new Map([...bound, ...given]), named);
}

const UNITS = [
  [/WallMs$/, 'ms since 1970'],
  [/Us$/, 'µs'],
  [/Ms$/, 'ms'],
  [/Ppm$/, 'ppm'],
  [/Bytes$/, 'bytes'],
  [/Tokens$/, 'tokens'],
] as const;

function commentOf(node: ts.Node): string | null {
  const [comment] = ts.getJSDocCommentsAndTags(node).filter(ts.isJSDoc);
  return ts.getTextOfJSDocComment(comment?.comment)?.replace(/\s+/g, ' ') ?? null;
}
