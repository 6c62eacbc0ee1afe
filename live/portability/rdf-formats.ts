/** The three RDF formats for a pod's graphs. */
import { decodeText, SAVE_AS_UTF8 } from '../../formats/text-encoding.ts';
import { ArchiveError } from './archive-error.ts';
import { MAX_RESOURCE_BYTES } from './limits.ts';
import { readNQuads, writeNQuads } from './n-quads.ts';
import { readTurtle, writeTurtle } from './turtle.ts';

export type RdfFormatName = 'turtle' | 'json-ld' | 'n-quads';

export interface RdfFormat {
  readonly name: RdfFormatName;
  readonly mediaType: string;
  /** The file extension, with the dot. */
  readonly ending: string;
  /** @param iri the resource's IRI */
  write(canonical: string, iri: string): string | Promise<string>;
  read(text: string, iri: string, where: string): Promise<string>;
}

export const RDF_FORMATS: Readonly<Record<RdfFormatName, RdfFormat>> = {
  turtle: { name: 'turtle', mediaType: 'text/turtle', ending: '.ttl', write: writeTurtle, read: readTurtle },
  'json-ld': {
    name: 'json-ld',
    mediaType: 'application/ld+json',
    ending: '.jsonld',
    // The JSON-LD parser is large and the member page never uses it, so it is loaded on demand.
    write: async (canonical) => (await import('./json-ld.ts')).writeJsonLd(canonical),
    read: async (text, iri, where) => (await import('./json-ld.ts')).readJsonLd(text, iri, where),
  },
  'n-quads': {
    name: 'n-quads',
    mediaType: 'application/n-quads',
    ending: '.nq',
    write: writeNQuads,
    read: readNQuads,
  },
};
export const RDF_FORMAT_NAMES = Object.keys(RDF_FORMATS) as RdfFormatName[];

/** Unsupported RDF types. They cannot be stored as bytes, because a Solid server would parse them as triples. */
const UNSUPPORTED_RDF_TYPES = [
  'application/rdf+xml',
  'application/trig',
  'application/n-triples',
  'text/n3',
  'text/n-quads',
  'application/xhtml+xml+rdfa',
  'application/hal+json',
];
/** The top-level types of RFC 6838 and later additions: https://www.iana.org/assignments/media-types */
const MEDIA_TYPE =
  /^(application|audio|example|font|haptics|image|message|model|multipart|text|video)\/[a-z0-9][a-z0-9!#$&^_.+-]{0,126}$/;

export function isRdf(mediaType: string): boolean {
  return (
    UNSUPPORTED_RDF_TYPES.includes(mediaType) ||
    RDF_FORMAT_NAMES.some((name) => RDF_FORMATS[name].mediaType === mediaType)
  );
}

/** Throws ArchiveError unless a byte resource may have this media type. */
export function checkMediaType(mediaType: string, where: string): void {
  if (!MEDIA_TYPE.test(mediaType))
    throw new ArchiveError(
      where,
      `${JSON.stringify(mediaType)} is not a known media type in lower case without parameters`,
    );
  const form = RDF_FORMAT_NAMES.find((name) => RDF_FORMATS[name].mediaType === mediaType);
  if (form !== undefined)
    throw new ArchiveError(where, `${mediaType} must be stored as RDF triples, not as raw bytes`);
  if (UNSUPPORTED_RDF_TYPES.includes(mediaType))
    throw new ArchiveError(
      where,
      `${mediaType} is an unsupported RDF format: convert it to Turtle, JSON-LD or N-Quads`,
    );
}

/** Throws ArchiveError. */
export function textOf(bytes: Uint8Array, where: string): string {
  if (bytes.length > MAX_RESOURCE_BYTES)
    throw new ArchiveError(where, `has more than ${MAX_RESOURCE_BYTES} bytes`);
  const decoded = decodeText(bytes);
  if ('text' in decoded) return decoded.text;
  throw new ArchiveError(where, `${decoded.error}: ${SAVE_AS_UTF8}`);
}
