/** N-Quads (https://www.w3.org/TR/n-quads/). Each quad's graph name is the IRI of its resource. */
import type { Quad } from '@rdfjs/types';
import { Parser } from 'n3';
import { ArchiveError } from './archive-error.ts';
import { GraphReader } from './graph.ts';

/** Number of characters fed to the parser at a time. Parsing can stop between pieces. */
const PIECE = 64 * 1024;
const END_OF_TRIPLE = / \.$/gm;

/** Parses canonical text, preserving its order. */
export function quadsOf(canonical: string): Quad[] {
  return new Parser({ format: 'N-Quads', blankNodePrefix: '' }).parse(canonical);
}

export function writeNQuads(canonical: string, iri: string): string {
  return canonical.replace(END_OF_TRIPLE, ` <${iri}> .`);
}

/** Parses a file to canonical N-Quads. Throws ArchiveError. */
export function readNQuads(text: string, iri: string, where: string): Promise<string> {
  return readWithN3(text, 'N-Quads', iri, where);
}

/** Parses Turtle or N-Quads with the N3 library. Throws ArchiveError. */
export async function readWithN3(text: string, format: string, iri: string, where: string): Promise<string> {
  const graph = new GraphReader(where, iri);
  const problem: { found: Error | null } = { found: null };
  let hand = (_piece: string): void => {};
  let end = (): void => {};
  const source = {
    on(event: string, take: (piece: string) => void): void {
      if (event === 'data') hand = take;
      else if (event === 'end') end = take as () => void;
    },
  };
  // The parser labels anonymous nodes n3-0, n3-1 and so on. The prefix stops a file's own labels from colliding.
  const parser = new Parser({ format, baseIRI: iri, blankNodePrefix: 'named-' });
  // Feed the parser through a fake synchronous stream, so that parsing stops at the first error.
  parser.parse(source as never, (error, quad) => {
    if (problem.found !== null) return;
    try {
      if (error !== null) problem.found = new ArchiveError(where, (error as Error).message);
      else if (quad !== null) graph.add(quad);
    } catch (thrown) {
      problem.found = thrown as Error;
    }
  });
  try {
    for (let at = 0; at < text.length && problem.found === null; at += PIECE)
      hand(text.slice(at, at + PIECE));
    if (problem.found === null) end();
  } catch (error) {
    // The parser can also throw, with or without reporting an error first.
    problem.found ??= new ArchiveError(where, `cannot be read: ${(error as Error).message}`);
  }
  if (problem.found !== null) throw problem.found;
  return graph.canonical();
}
