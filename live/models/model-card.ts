/** Reads the licence and the base model from a model card's metadata, which the hub calls `cardData`. */
import { readFileSync, statSync } from 'node:fs';
import { parseDocument } from 'yaml';
import { decodeLoosely } from '../../formats/text-encoding.ts';

export interface ModelCard {
  readonly licence?: string;
  /** The repository that this model was converted or fine-tuned from. */
  readonly baseModel?: string;
}

const MAX_CARD_BYTES = 4 * 1024 * 1024;
const PRINTABLE = /^[^\p{C}]{1,120}$/u;

export function parseCardData(data: unknown): ModelCard {
  const fields = (data ?? {}) as Record<string, unknown>;
  const textsOf = (key: string): string[] =>
    [fields[key]].flat().filter((one): one is string => typeof one === 'string' && PRINTABLE.test(one));
  const named = textsOf('license').join(', ');
  // A licence that is not on the hub's list is written as `license: other` with a `license_name`.
  const licence = named === 'other' ? (textsOf('license_name')[0] ?? named) : named;
  const [baseModel, ...merged] = textsOf('base_model');
  return {
    ...(PRINTABLE.test(licence) && { licence }),
    ...(baseModel !== undefined && merged.length === 0 && { baseModel }),
  };
}

/** Reads the YAML front matter of a README.md. Returns no fields if the card is missing or malformed. */
export function readModelCard(path: string): ModelCard {
  const stats = statSync(path, { throwIfNoEntry: false });
  if (stats?.isFile() !== true || stats.size > MAX_CARD_BYTES) return {};
  const lines = decodeLoosely(readFileSync(path))
    .trimStart()
    .split(/\r\n?|\n/);
  const end = lines.findIndex((line, i) => i > 0 && line.trimEnd() === '---');
  if (lines[0]!.trimEnd() !== '---' || end < 0) return {};
  try {
    return parseCardData(parseDocument(lines.slice(1, end).join('\n')).toJS());
  } catch {
    return {};
  }
}
