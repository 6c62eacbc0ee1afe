/** Canonicalises triples by RDFC-1.0 (https://www.w3.org/TR/rdf-canon/), so that equal graphs have equal N-Quads. */
import type { BaseQuad, Literal, Term } from '@rdfjs/types';
import { canonize } from 'rdf-canonize';
import { ArchiveError } from './archive-error.ts';
import { MAX_DEEP_ITERATIONS, MAX_IRI, MAX_RESOURCE_BYTES, MAX_TRIPLES_OF_RESOURCE } from './limits.ts';

/** An absolute IRI (RFC 3987) that all three formats can write without escapes. */
const IRI = /^[A-Za-z][A-Za-z0-9+.-]*:[^\u0000-\u0020<>"{}|\\^`\u007f-\u009f]*$/;
/** A lone surrogate, which UTF-8 cannot encode. */
export const LONE_SURROGATE = /\p{Surrogate}/u;
const LANGUAGE = /^[a-z]{1,8}(-[a-z0-9]{1,8})*$/;

const LANGUAGE_TYPES = ['langString', 'dirLangString'].map(
  (name) => `http://www.w3.org/1999/02/22-rdf-syntax-ns#${name}`,
);

interface PlainTerm {
  readonly termType: string;
  readonly value: string;
  readonly language?: string;
  readonly datatype?: PlainTerm;
}

interface PlainQuad {
  readonly subject: PlainTerm;
  readonly predicate: PlainTerm;
  readonly object: PlainTerm;
  readonly graph: PlainTerm;
}

const DEFAULT_GRAPH: PlainTerm = { termType: 'DefaultGraph', value: '' };

/** Collects and validates one resource's triples from a parser. */
export class GraphReader {
  private readonly where: string;
  private readonly iri: string;
  /** Keyed by content to remove duplicates, which would otherwise be hashed twice. */
  private readonly quads = new Map<string, PlainQuad>();
  /** Blank nodes are relabelled, because rdf-canonize 5 skips labels that start with its own prefix. */
  private readonly blankNodes = new Map<string, string>();
  private characters = 0;

  /** `where` is the location for error messages. `iri` is the resource's IRI, and the only graph name allowed. */
  constructor(where: string, iri: string) {
    this.where = where;
    this.iri = iri;
  }

  /** Throws ArchiveError. */
  add({ subject, predicate, object, graph }: BaseQuad): void {
    if (this.quads.size >= MAX_TRIPLES_OF_RESOURCE)
      throw this.error(`a resource has at most ${MAX_TRIPLES_OF_RESOURCE} triples`);
    if (graph.termType !== 'DefaultGraph' && graph.value !== this.iri)
      throw this.error(
        `a resource may contain only its own graph, not ${graph.termType === 'BlankNode' ? '_:' : ''}${graph.value}`,
      );
    const plain = {
      subject: this.termOf(subject, 'subject', ['NamedNode', 'BlankNode']),
      predicate: this.termOf(predicate, 'predicate', ['NamedNode']),
      object: this.termOf(object, 'object', ['NamedNode', 'BlankNode', 'Literal']),
      graph: DEFAULT_GRAPH,
    };
    this.quads.set(JSON.stringify([plain.subject, plain.predicate.value, plain.object]), plain);
    // The canonical text is at least this long. This check stops prefix expansion from exhausting memory.
    if (this.characters > MAX_RESOURCE_BYTES)
      throw this.error(`its expanded triples exceed ${MAX_RESOURCE_BYTES} bytes`);
  }

  /** Returns the canonical text: one line per triple, sorted, each ending in `\n`. Throws ArchiveError. */
  async canonical(): Promise<string> {
    let text: string;
    try {
      text = await canonize([...this.quads.values()], {
        algorithm: 'RDFC-1.0',
        format: 'application/n-quads',
        maxDeepIterations: MAX_DEEP_ITERATIONS + this.quads.size,
      });
    } catch (error) {
      throw this.error(`its blank nodes are too similar to canonicalise: ${(error as Error).message}`);
    }
    if (Buffer.byteLength(text) > MAX_RESOURCE_BYTES)
      throw this.error(`its expanded triples exceed ${MAX_RESOURCE_BYTES} bytes`);
    return text;
  }

  private termOf(term: Term, place: string, allowed: readonly string[]): PlainTerm {
    const { termType, value } = term;
    if (!allowed.includes(termType)) throw this.error(`a ${place} cannot be a ${termType}`);
    this.characters += value.length;
    if (termType === 'NamedNode') return { termType, value: this.checkIri(value) };
    if (termType === 'Literal') return this.literalOf(term as Literal);
    let name = this.blankNodes.get(value);
    if (name === undefined) this.blankNodes.set(value, (name = `b${this.blankNodes.size}`));
    return { termType, value: name };
  }

  private literalOf({ value, language, direction, datatype }: Literal): PlainTerm {
    if (LONE_SURROGATE.test(value)) throw this.error('a literal contains invalid Unicode (a lone surrogate)');
    if (direction) throw this.error('text direction in literals (RDF 1.2) is not supported');
    // Language tags are case-insensitive (RDF 1.1 Concepts, 3.3).
    const lower = language.toLowerCase();
    if (language !== '' && !LANGUAGE.test(lower)) throw this.error(`“${language}” is not a language tag`);
    if (language === '' && LANGUAGE_TYPES.includes(datatype.value))
      throw this.error('a language-tagged string needs a language tag');
    const ofType: PlainTerm = { termType: 'NamedNode', value: this.checkIri(datatype.value) };
    return { termType: 'Literal', value, language: lower, datatype: ofType };
  }

  private checkIri(iri: string): string {
    if (iri.length > MAX_IRI) throw this.error(`an IRI has at most ${MAX_IRI} characters`);
    if (!IRI.test(iri) || LONE_SURROGATE.test(iri))
      throw this.error(`${JSON.stringify(iri)} is not an absolute IRI`);
    return iri;
  }

  private error(message: string): ArchiveError {
    return new ArchiveError(this.where, message);
  }
}
