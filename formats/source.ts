import {
  isAlias,
  isMap,
  isNode,
  isScalar,
  isSeq,
  LineCounter,
  parseDocument,
  type Document,
  type ErrorCode,
  type Pair,
  type YAMLMap,
} from 'yaml';
import { findYamlPitfalls, findTypo, keepAmbiguousNumbers, type YamlPitfall } from './yaml-pitfalls.ts';
import type { Problem } from './problem-report.ts';
import { didYouMean } from '../core/kernel/did-you-mean.ts';

export type Path = readonly (string | number)[];

export interface Source {
  readonly file: string;
  readonly text: string;
  readonly document: Document;
  readonly lines: LineCounter;
  readonly data: Readonly<Record<string, unknown>>;
  /** The `--set` overrides applied to this file, each with its resolved path and its original text. */
  readonly settings?: readonly { readonly at: Path; readonly typed: string }[];
}

/** A location in a file, given as a key path such as `['clusters', 'france', 'region']`. */
export class SourcePath {
  readonly source: Source;
  readonly path: Path;

  constructor(source: Source, path: Path) {
    this.source = source;
    this.path = path;
  }

  at(...steps: Path): SourcePath {
    return new SourcePath(this.source, [...this.path, ...steps]);
  }

  /** Returns the position of the value, or of its key if `onKey` is set. A missing value gives its nearest ancestor. */
  locate(onKey = false): Pick<Problem, 'file' | 'line' | 'column' | 'excerpt' | 'length'> {
    const set = this.source.settings?.findLast(({ at }) => at.every((step, i) => this.path[i] === step));
    if (set !== undefined) return { file: `--set ${set.typed}`, line: 0, column: 0, excerpt: '', length: 0 };
    const [start, end] = findRange(this.source, this.path, onKey);
    return locateOffset(this.source, start, end);
  }

  /** Formats the location as `file:line`. */
  toString(): string {
    const { file, line } = this.locate(true);
    return `${file}:${line}`;
  }
}

function locateOffset(
  { file, text, lines }: Pick<Source, 'file' | 'text' | 'lines'>,
  start: number,
  end: number,
): Pick<Problem, 'file' | 'line' | 'column' | 'excerpt' | 'length'> {
  const { line, col } = lines.linePos(start);
  const lineStart = start - (col - 1);
  const lineEnd = text.indexOf('\n', lineStart);
  const excerpt = text.slice(lineStart, lineEnd < 0 ? text.length : lineEnd).trimEnd();
  const length = Math.max(1, Math.min(end, lineStart + excerpt.length) - start);
  return { file, line, column: col, excerpt, length };
}

function findRange(source: Source, path: Path, onKey: boolean): [number, number] {
  let node = followAlias(source, source.document.contents);
  let range = rangeOf(node) ?? [0, 0];
  for (const [i, step] of path.entries()) {
    let key: unknown = null;
    let next: unknown;
    if (isMap(node)) {
      const pair = pairsOf(node).get(String(step));
      if (pair === undefined) break;
      key = pair.key;
      next = pair.value;
    } else if (isSeq(node)) next = node.items[step as number];
    else break;
    const isLast = i === path.length - 1;
    const target = isLast && !onKey ? (rangeOf(next) ?? rangeOf(key)) : (rangeOf(key) ?? rangeOf(next));
    // An empty value has no range to underline, so point at its key.
    const isEmpty = target !== null && target[0] === target[1];
    range = (isEmpty ? rangeOf(key) : target) ?? range;
    node = followAlias(source, next);
  }
  return range;
}

const PAIRS = new WeakMap<YAMLMap, ReadonlyMap<string, Pair>>();

/** Indexes a map by key. The index is cached, because an unrelated YAML file can cause thousands of lookups. */
function pairsOf(map: YAMLMap): ReadonlyMap<string, Pair> {
  let pairs = PAIRS.get(map);
  if (pairs === undefined) {
    // The list is reversed below, so that the first of two duplicate keys wins.
    const named = map.items.map(
      (pair) => [String(isScalar(pair.key) ? pair.key.value : pair.key), pair] as const,
    );
    PAIRS.set(map, (pairs = new Map(named.reverse())));
  }
  return pairs;
}

function followAlias({ document }: Source, node: unknown): unknown {
  return isAlias(node) ? node.resolve(document) : node;
}

function rangeOf(node: unknown): [number, number] | null {
  if (!isNode(node) || !node.range) return null;
  return [node.range[0], node.range[1]];
}

export function problemOfFile(file: string, found: string, expected: string, hint = ''): Problem {
  return { file, line: 0, column: 0, found, expected, hint, excerpt: '', length: 0 };
}

/** Parses YAML that must be a map of sections. On failure there is no `source`. Duplicate keys give problems and a source. */
export function parseSource(file: string, written: string): { source?: Source; problems: Problem[] } {
  // YAML (section 5.4) treats a lone carriage return as a line break, but the parser does not.
  const text = written.replace(/\r(?!\n)/g, '\n');
  const lines = new LineCounter();
  const document = parseDocument(text, {
    lineCounter: lines,
    prettyErrors: false,
    merge: true,
    // The parser's duplicate check is quadratic. `findYamlPitfalls` does it in linear time.
    uniqueKeys: false,
  });
  const at = { file, text, lines };
  const wrong = (node: unknown, found: string, expected: string): { problems: Problem[] } => ({
    problems: [{ ...locateOffset(at, ...(rangeOf(node) ?? [0, 1])), found, expected, hint: '' }],
  });
  // Report only the first syntax error, because later ones usually follow from it.
  const [syntax] = document.errors;
  if (syntax !== undefined) return { problems: [problemOfSyntax(at, syntax)] };
  const { contents } = document;
  if (contents === null || (isScalar(contents) && contents.value === null)) {
    const hint = 'scenarios/README.md describes the scenario language';
    return { problems: [problemOfFile(file, 'this file is empty', 'a scenario', hint)] };
  }
  const expected = 'a map of sections, e.g. "scenario: quickstart"';
  if (isSeq(contents)) return wrong(contents, 'this file is a list', expected);
  if (!isMap(contents)) {
    const [found, right] = findTypo(text, rangeOf(contents)?.[0] ?? 0) ?? [
      'this file contains only a string',
      expected,
    ];
    return wrong(contents, found, right);
  }
  const { misread, twice } = findYamlPitfalls(document, text);
  const tell = ({ start, end, found, expected, meant = [] }: YamlPitfall): Problem => {
    return { ...locateOffset(at, start, end), found, expected, hint: didYouMean(...meant) };
  };
  if (misread !== null) return { problems: [tell(misread)] };
  try {
    // Most files have no ambiguous number such as `1.200`, and need no second traversal.
    if (/\d\.\d\d0/.test(text)) keepAmbiguousNumbers(document);
    const data = document.toJS({ maxAliasCount: 1_000 }) as Record<string, unknown>;
    return {
      source: { file, text, document, lines, data },
      problems: twice.map(tell),
    };
  } catch {
    return wrong(contents, 'these aliases expand to too much data', 'at most 1,000 of them');
  }
}

/** Plain-language replacements for the parser's error messages. */
const SYNTAX: Partial<Record<ErrorCode, [found: string, expected: string]>> = {
  TAB_AS_INDENT: ['a tab', 'spaces, because YAML does not allow tabs for indentation'],
  MULTIPLE_DOCS: ['a second document begins here', 'one scenario per file'],
  BLOCK_AS_IMPLICIT_KEY: [
    'not YAML: a colon within a line, or a wrong indent',
    'quotes around any string that contains ": "',
  ],
  BAD_INDENT: ['not YAML: a wrong indent', 'the same indent for all keys of a map'],
};

function problemOfSyntax(
  at: Pick<Source, 'file' | 'text' | 'lines'>,
  error: Document['errors'][number],
): Problem {
  const [start, end] = error.pos;
  const typo = findTypo(at.text, start);
  if (typo !== null) return { ...locateOffset(at, start, end), found: typo[0], expected: typo[1], hint: '' };
  const word = /^[\w/.-]*/.exec(at.text.slice(start, start + 128))![0];
  const [found, expected] = SYNTAX[error.code] ?? [`not YAML: ${lowerFirst(error.message)}`, ''];
  const place = locateOffset(at, start, Math.max(end, start + word.length));
  return { ...place, found, expected, hint: '' };
}

function lowerFirst(text: string): string {
  return text.charAt(0).toLowerCase() + text.slice(1);
}

export function isResolved(text: string): boolean {
  return /^\s*\{\s*"hash":\s*"sha256:/.test(text);
}
