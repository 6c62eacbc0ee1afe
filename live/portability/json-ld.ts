/** JSON-LD (https://www.w3.org/TR/json-ld11/). It is written in expanded form, so readers need no context. */
import type { Quad, Term } from '@rdfjs/types';
import { JsonLdParser } from 'jsonld-streaming-parser';
import { ArchiveError } from './archive-error.ts';
import { GraphReader, LONE_SURROGATE } from './graph.ts';
import { MAX_JSON_DEPTH } from './limits.ts';
import { quadsOf } from './n-quads.ts';

const RDF_TYPE = 'http://www.w3.org/1999/02/22-rdf-syntax-ns#type';
const XSD_STRING = 'http://www.w3.org/2001/XMLSchema#string';

/** Remote contexts are never loaded: they can change, and fetching one reveals the reader to its host. */
const NOTHING_IS_LOADED = {
  load(url: string): never {
    throw new Error(`the context ${url} is remote and is not loaded; copy it into the file`);
  },
};

/** A JSON-LD node object, which describes one subject. */
type NodeObject = Record<string, unknown[] | string>;

/** Writes one object per subject. It avoids native numbers, lists and JSON literals, which lose the lexical form. */
export function writeJsonLd(canonical: string): string {
  const nodes = new Map<string, NodeObject>();
  for (const { subject, predicate, object } of quadsOf(canonical)) {
    const id = nameOf(subject);
    let node = nodes.get(id);
    if (node === undefined) nodes.set(id, (node = { '@id': id }));
    const isType = predicate.value === RDF_TYPE && object.termType !== 'Literal';
    const values = (node[isType ? '@type' : predicate.value] ??= []) as unknown[];
    values.push(isType ? nameOf(object) : valueOf(object));
  }
  return `${JSON.stringify([...nodes.values()], null, 2)}\n`;
}

function valueOf(object: Quad['object']): object {
  if (object.termType !== 'Literal') return { '@id': nameOf(object) };
  const { value, language, datatype } = object;
  if (language !== '') return { '@value': value, '@language': language };
  return datatype.value === XSD_STRING ? { '@value': value } : { '@value': value, '@type': datatype.value };
}

function nameOf({ termType, value }: Term): string {
  return termType === 'BlankNode' ? `_:${value}` : value;
}

/** Parses a file to canonical N-Quads, resolving relative IRIs against `iri`. Throws ArchiveError. */
export async function readJsonLd(text: string, iri: string, where: string): Promise<string> {
  checkJson(text, where);
  const graph = new GraphReader(where, iri);
  const parser = new JsonLdParser({
    baseIRI: iri,
    documentLoader: NOTHING_IS_LOADED,
    // Otherwise the parser silently drops what it does not understand.
    strictValues: true,
    rdfstar: false,
  });
  parser.end(text);
  try {
    for await (const quad of parser) graph.add(quad as Quad);
  } catch (error) {
    if (error instanceof ArchiveError) throw error;
    const { message } = error as Error;
    const [, term] = /^Invalid predicate IRI: (.*)$/s.exec(message) ?? [];
    throw new ArchiveError(
      where,
      term === undefined ? message : `“${term}” is not in its @context: its value would be lost`,
    );
  }
  return graph.canonical();
}

const NUMBER = /-?[\d.eE+-]+/y;

/** Rejects integers beyond 2^53, which JSON parsing would alter. */
function checkNumber(number: string, text: string, at: number, where: string): void {
  if (!/^-?\d{16,}(\.0*)?$/.test(number) || Number.isSafeInteger(Number(number))) return;
  const line = text.slice(0, at).split('\n').length;
  const exact = `{"@value": "${number}", "@type": "http://www.w3.org/2001/XMLSchema#integer"}`;
  throw new ArchiveError(where, `line ${line} has ${number}, which JSON rounds: write ${exact}`);
}

/** Rejects deep nesting, which would overflow the stack, and lone surrogates, which would be silently replaced. */
function checkJson(text: string, where: string): void {
  let depth = 0;
  let isText = false;
  for (let i = 0; i < text.length; i++) {
    const letter = text[i];
    if (letter === '"') isText = !isText;
    else if (isText) i += letter === '\\' ? 1 : 0;
    else if (letter === '[' || letter === '{') depth++;
    else if (letter === ']' || letter === '}') depth--;
    else if (letter === '-' || (letter >= '0' && letter <= '9')) {
      NUMBER.lastIndex = i;
      const [number] = NUMBER.exec(text) ?? [letter];
      checkNumber(number, text, i, where);
      i += number.length - 1;
    }
    if (depth > MAX_JSON_DEPTH) throw new ArchiveError(where, `nests deeper than ${MAX_JSON_DEPTH}`);
  }
  const isHalf = (value: unknown): boolean => typeof value === 'string' && LONE_SURROGATE.test(value);
  try {
    JSON.parse(text, (key: string, value: unknown) => {
      if (isHalf(key) || isHalf(value))
        throw new SyntaxError('a string contains invalid Unicode (a lone surrogate)');
      return value;
    });
  } catch (error) {
    throw new ArchiveError(where, `is not valid JSON: ${(error as Error).message}`);
  }
}
