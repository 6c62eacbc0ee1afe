/** Detects input that YAML parses differently from what the author meant, so that errors can name the cause. */
import {
  isAlias,
  isMap,
  isNode,
  isPair,
  isScalar,
  isSeq,
  visit,
  type Document,
  type Node,
  type YAMLMap,
} from 'yaml';
import { isAmbiguous, possibleNumbersOf } from './numbers.ts';

export interface YamlPitfall {
  readonly start: number;
  readonly end: number;
  readonly found: string;
  readonly expected: string;
  /** Suggested corrections. */
  readonly meant?: readonly string[];
}

/** Maximum number of aliases per anchor, because each alias expands to a copy. */
const MAX_ALIASES = 1_000;
/** Unicode spaces that YAML treats as ordinary characters. */
export const UNICODE_SPACE = /[\u00a0\u1680\u2000-\u200b\u202f\u205f\u3000\ufeff]/;

/** Diagnoses a common typo on the line of a syntax error. Returns null if none is recognised. */
export function findTypo(text: string, at: number): [found: string, expected: string] | null {
  const start = text.lastIndexOf('\n', at - 1) + 1;
  const line = text.slice(start, (text.indexOf('\n', at) + 1 || text.length + 1) - 1).trimEnd();
  const strange = /^\s*(?:- )?[\w/.-]*(?:\s*:)?\s*/.exec(line)![0];
  if (UNICODE_SPACE.test(strange))
    return ['a no-break space, which YAML does not treat as whitespace', 'an ordinary space'];
  if (/^\s*(?:- )?[\w/.-]+\s*：/.test(line)) return ['a full-width colon', 'an ordinary colon and a space'];
  const [, key, value] = /^\s*(?:- )?([\w/.-]+):([^\s/:][^\s]*)/.exec(line) ?? [];
  if (key !== undefined) return [`a space is missing after "${key}:"`, `"${key}: ${value}"`];
  const hasKeys = /\n\s*[\w/.-]+:\s/.test(text);
  if (!hasKeys) return null;
  const colonless = findMissingColon(line);
  if (colonless !== null) return colonless;
  if (/^[^\s:#\[\]{}"'&*!|>%@`-][^:#\[\]{}"]*$/.test(line))
    return ['this line is neither a key with a value nor a comment', '"# " before a title or comment'];
  return null;
}

/** Recognises a key without its colon. Keys start in lower case, and titles usually do not. */
function findMissingColon(line: string): [found: string, expected: string] | null {
  const [, key, value = ''] =
    /^\s*([a-z][\w/.-]*)(?: +([[{"'].*|[^:]*))?$/.exec(line.replace(/\s+#.*/, '')) ?? [];
  if (key === undefined) return null;
  const corrected = `"${`${key}: ${value}`.trimEnd()}"`;
  const mayBeText = /^\w+ +[a-z]/i.test(value);
  return [
    `a colon is missing after "${key}"`,
    mayBeText ? `${corrected}, or "# " before a comment` : corrected,
  ];
}

/** Restores numbers such as `100.000` and `1.200` to their typed text, because YAML would reduce them to `100` and `1.2`. */
export function keepAmbiguousNumbers(document: Document): Document {
  visit(document, {
    Scalar: (key, node) => {
      const { value, source = '' } = node;
      if (key !== 'key' && typeof value === 'number' && isAmbiguous(source) && source.endsWith('0'))
        node.value = source;
    },
  });
  return document;
}

/** Finds the first misparsed value and all duplicate keys, in a single pass over the document. */
export function findYamlPitfalls(
  document: Document,
  text: string,
): { readonly misread: YamlPitfall | null; readonly twice: readonly YamlPitfall[] } {
  let misread: YamlPitfall | null = null;
  const twice: YamlPitfall[] = [];
  const anchors = new Map<string, number>();
  visit(document, {
    Node: (_, node) => {
      misread = isAlias(node) ? findAliasError(anchors, node.source, node) : findSplitNumber(node, text);
      if (!isAlias(node) && node.anchor !== undefined) anchors.set(node.anchor, 0);
      if (isMap(node)) twice.push(...findDuplicateKeys(node));
      return misread === null ? undefined : visit.BREAK;
    },
  });
  return { misread, twice };
}

function findDuplicateKeys({ items }: YAMLMap): YamlPitfall[] {
  const seen = new Set<unknown>();
  return items.flatMap(({ key }) => {
    if (!isScalar(key) || !key.range) return [];
    if (!seen.has(key.value)) {
      seen.add(key.value);
      return [];
    }
    const [start, end] = key.range;
    return [
      { start, end, found: `the key "${String(key.value)}" appears twice`, expected: 'each name once' },
    ];
  });
}

function findAliasError(anchors: Map<string, number>, name: string, node: Node): YamlPitfall | null {
  const [start, end] = node.range!;
  const used = anchors.get(name);
  if (used === undefined)
    return {
      start,
      end,
      found: `the anchor of *${name} is missing`,
      expected: `&${name} earlier in the file`,
    };
  anchors.set(name, used + 1);
  if (used < MAX_ALIASES) return null;
  return {
    start,
    end,
    found: `*${name} is used too often`,
    expected: 'at most 1,000 times',
  };
}

/** Finds a number that YAML splits at its comma in flow style, as in `{ count: 2,000 }` or `[10, 1,500]`. */
function findSplitNumber(node: Node, text: string): YamlPitfall | null {
  if (!('items' in node) || node.flow !== true) return null;
  const items = node.items as unknown[];
  // If some commas are followed by a space, the others are probably thousands separators.
  const isSpaced = isSeq(node) && /,\s/.test(text.slice(node.range![0], node.range![1]));
  for (let i = 1; i < items.length; i++) {
    const before = valueOf(items[i - 1]);
    const start = before?.range?.[0];
    const next = isPair(items[i]) ? (items[i] as { key: unknown }).key : items[i];
    if (start === undefined || !isScalar(next) || !next.range) continue;
    if (isPair(items[i]) && hasValue((items[i] as { value: unknown }).value)) continue;
    const [number] = /^-?\d+(,\d+)+(\.\d+)?[^\s,\]}]*/.exec(text.slice(start, start + 64)) ?? [''];
    if (number === '' || start + number.length < next.range[1]) continue;
    if (isSeq(node) && !(isSpaced && /^[1-9]\d{0,2}(,\d{3})+$/.test(number))) continue;
    const unit = /[^\d,.-].*$/.exec(number)?.[0] ?? '';
    return {
      start,
      end: start + number.length,
      found: `the comma in ${number} ends the number here`,
      expected: isSeq(node) ? 'a number without commas, or a space after each' : 'a number without commas',
      meant: possibleNumbersOf(number.slice(0, number.length - unit.length)).map((meant) => meant + unit),
    };
  }
  return null;
}

function valueOf(item: unknown): Node | null {
  const value = isPair(item) ? item.value : item;
  return isNode(value) ? value : null;
}

function hasValue(value: unknown): boolean {
  return isNode(value) && !(isScalar(value) && value.value === null);
}
