/** Reads a tariff file, which uses the keys of `economy` in scenarios. */
import { isAlias, isMap, isNode, isScalar, isSeq, LineCounter, parseDocument } from 'yaml';
import { findYamlPitfalls, findTypo } from '../../formats/yaml-pitfalls.ts';
import { spellingHint } from './change-text.ts';
import { TERMS, type TariffInput } from './tariff-text.ts';

const KEYS = TERMS.map((term): string => (term === 'block' ? 'blocks' : term));
const BLOCKS = 'blocks: expected a list such as [{ upTo: 100000, price: 0.002EUR }, { price: 0.004EUR }]';

/** Returns each value as it was typed, so that it is read like a command-line option. Throws RangeError. */
export function readTariffFile(written: string, file: string): TariffInput {
  const text = written.replace(/\r(?!\n)/g, '\n');
  const lines = new LineCounter();
  const document = parseDocument(text, { lineCounter: lines, prettyErrors: false, uniqueKeys: false });
  const placeAt = (offset: number): string => `${file}:${lines.linePos(offset).line}`;
  const placeOf = (node: unknown): string => placeAt(isNode(node) ? (node.range?.[0] ?? 0) : 0);
  const refuse = (node: unknown, reason: string): never => {
    throw new RangeError(`${placeOf(node)}: ${reason}`);
  };
  const [syntax] = document.errors;
  if (syntax !== undefined) {
    const reason = findTypo(text, syntax.pos[0])?.join('; expected ') ?? `not YAML: ${syntax.message}`;
    throw new RangeError(`${placeAt(syntax.pos[0])}: ${reason}`);
  }
  const { misread, twice } = findYamlPitfalls(document, text);
  const error = misread ?? twice[0];
  if (error !== undefined)
    throw new RangeError(`${placeAt(error.start)}: ${error.found}; expected ${error.expected}`);

  const typed = (node: unknown, key: string): string => {
    const value = isAlias(node) ? node.resolve(document) : node;
    if (!isScalar(value)) return refuse(node, `${key} takes a single value`);
    if (value.value === null) refuse(node, `${key} has no value: omit it to keep the current value`);
    return value.source ?? String(value.value);
  };
  const readBlock = (node: unknown): string => {
    if (!isMap(node) || !node.has('price') || node.items.length > (node.has('upTo') ? 2 : 1))
      return refuse(node, BLOCKS);
    const price = typed(node.get('price', true), 'price');
    return node.has('upTo') ? `${typed(node.get('upTo', true), 'upTo')}=${price}` : price;
  };

  const { contents } = document;
  if (!isMap(contents)) return refuse(contents, 'expected lines such as "fixed: 3.50EUR"');
  const values: Record<string, string | string[]> = {};
  const places: Record<string, string[]> = {};
  for (const { key, value } of contents.items) {
    const name = String(key);
    if (!KEYS.includes(name)) refuse(key, `a tariff has no field ${name}${spellingHint(name, KEYS)}`);
    if (name !== 'blocks') [values[name], places[name]] = [typed(value, name), [placeOf(key)]];
    else if (!isSeq(value)) refuse(key, BLOCKS);
    else [values['block'], places['block']] = [value.items.map(readBlock), value.items.map(placeOf)];
  }
  return { ...values, places };
}
