/** Reads a pod from a Solid server, and restores its signed archive if `solid-upload.ts` put one there. */
import type { LiveIds } from '../base/identity.ts';
import {
  filesForManifest,
  listsLargeContents,
  MANIFEST,
  OWN_BYTES,
  packSigned,
  readArchive,
  SIGNATURE,
} from './archive.ts';
import { ArchiveError } from './archive-error.ts';
import { RDF_FORMATS, isRdf, textOf, type RdfFormatName } from './rdf-formats.ts';
import { MAX_ARCHIVE_BYTES, MAX_CONTAINERS, MAX_RESOURCE_BYTES, MAX_RESOURCES } from './limits.ts';
import { quadsOf } from './n-quads.ts';
import { rebase } from './rebase.ts';
import { iriOfPath, POD_ROOT, RESERVED_CONTAINER } from './resource-path.ts';
import {
  refused,
  solidRequestOk,
  solidStream,
  normalizeIri,
  SolidError,
  type SolidLocation,
} from './solid-http.ts';
import { createTree, type Resource, type ResourceTree } from './tree.ts';

const CONTAINS = 'http://www.w3.org/ns/ldp#contains';
/** Charsets that are compatible with UTF-8, which is assumed by default. */
const PLAIN_CHARSETS = ['', 'utf-8', 'us-ascii'];

export interface FoundOnServer {
  readonly tree: ResourceTree;
  /** The original archive, or null if there was none or the pod has changed. The owner then signs a new archive. */
  readonly packed: Uint8Array | null;
  /** A warning for each piece of information that is lost. */
  readonly notKept: readonly string[];
  /** The files in `watershed/`, if they describe large contents. `tree` lacks those, and `getLargeContents` streams them. */
  readonly large: ReadonlyMap<string, Uint8Array> | null;
}

interface FoundResources {
  readonly containers: readonly string[];
  readonly resources: readonly Resource[];
  /** The files in `watershed/`, by name. */
  readonly own: ReadonlyMap<string, Uint8Array>;
  readonly isLarge: boolean;
  readonly notKept: readonly string[];
}

/** Throws SolidError or ArchiveError. The server's data is untrusted. */
export async function readFromSolidServer(
  place: SolidLocation,
  form: RdfFormatName,
  ids: LiveIds,
): Promise<FoundOnServer> {
  const { resources, containers, own, notKept, isLarge } = await readResources(place, form);
  const tree = createTree(resources, containers);
  return { tree, packed: await restore(tree, own, ids), notKept, large: isLarge ? own : null };
}

/** Throws SolidError. */
export async function* getLargeContents(place: SolidLocation): AsyncGenerator<Uint8Array> {
  const answer = await solidStream(place, 'GET', OWN_BYTES, { headers: { accept: '*/*' } });
  if (!answer.ok) throw refused(answer, place.url + OWN_BYTES);
  yield* answer.pieces;
}

/** Throws SolidError or ArchiveError. */
export async function readResources(place: SolidLocation, form: RdfFormatName): Promise<FoundResources> {
  const found = {
    containers: [] as string[],
    resources: [] as Resource[],
    own: new Map<string, Uint8Array>(),
    notKept: [] as string[],
  };
  const take = async (path: string): Promise<void> => {
    const { resource, charset } = await getResource(place, path, form);
    found.resources.push(resource);
    if (!PLAIN_CHARSETS.includes(charset))
      found.notKept.push(`${path}: its bytes are kept, but its charset ${charset} is lost`);
  };
  let hasOwnBytes = false;
  const waiting = [''];
  for (let container = waiting.pop(); container !== undefined; container = waiting.pop()) {
    for (const path of await listContainer(place, container)) {
      if (path.endsWith('/')) {
        waiting.push(path);
        if (path !== RESERVED_CONTAINER) found.containers.push(path);
      } else if (container === RESERVED_CONTAINER) {
        const name = path.slice(container.length);
        // The manifest includes the receipts, so it can exceed the resource size limit.
        if ([MANIFEST, SIGNATURE].includes(name))
          found.own.set(name, (await get(place, path, '*/*', MAX_ARCHIVE_BYTES)).bytes);
        else
          found.notKept.push(`${path}: is left out, as ${container} is reserved for the archive’s metadata`);
      } else if (path === OWN_BYTES) hasOwnBytes = true;
      else await take(path);
    }
    if (found.resources.length > MAX_RESOURCES || found.containers.length > MAX_CONTAINERS)
      throw new SolidError(
        `${place.url}: has more than ${MAX_RESOURCES} resources or ${MAX_CONTAINERS} containers`,
      );
  }
  // Only the manifest says whether this resource fits in memory.
  const isLarge = hasOwnBytes && listsLargeContents(found.own.get(MANIFEST));
  if (hasOwnBytes && !isLarge) await take(OWN_BYTES);
  return { ...found, isLarge };
}

/** Rebuilds a pod's original archive. Returns null if the pod no longer matches it. */
async function restore(tree: ResourceTree, own: ReadonlyMap<string, Uint8Array>, ids: LiveIds) {
  const manifest = own.get(MANIFEST);
  const signature = own.get(SIGNATURE);
  if (manifest === undefined || signature === undefined) return null;
  try {
    const files = await filesForManifest(manifest, tree);
    const packed = packSigned(manifest, Buffer.from(signature).toString('latin1').trimEnd(), files);
    await readArchive(packed, ids);
    return packed;
  } catch (error) {
    if (!(error instanceof ArchiveError)) throw error;
    return null;
  }
}

async function listContainer(place: SolidLocation, container: string): Promise<string[]> {
  const iri = place.url + container;
  const { bytes } = await get(place, container, RDF_FORMATS.turtle.mediaType);
  const quads = quadsOf(await RDF_FORMATS.turtle.read(textOf(bytes, iri), iri, iri));
  const listed = quads.filter(({ predicate }) => predicate.value === CONTAINS);
  const own = listed.filter(({ subject }) => normalizeIri(subject.value) === normalizeIri(iri));
  if (own.length === 0 && listed.length > 0)
    throw new SolidError(
      `${iri}: the server lists ${listed[0]!.subject.value} instead; check whether that is the correct URL`,
    );
  return own.map(({ object }) => pathBelow(place, object.value)).sort();
}

function pathBelow({ url }: SolidLocation, iri: string): string {
  const root = normalizeIri(url);
  const whole = normalizeIri(iri);
  if (!whole.startsWith(root) || whole === root)
    throw new SolidError(`${url}: contains ${iri}, which is outside it`);
  return whole.slice(root.length);
}

async function getResource(
  place: SolidLocation,
  path: string,
  formName: RdfFormatName,
): Promise<{ resource: Resource; charset: string }> {
  const form = RDF_FORMATS[formName];
  // Accept any type first. If asked for RDF, Community Solid Server returns only the triples embedded in HTML, Markdown
  // or SVG.
  const stored = await get(place, path, '*/*');
  const isOtherForm = isRdf(stored.mediaType) && stored.mediaType !== form.mediaType;
  const { bytes, mediaType, charset } = isOtherForm
    ? await get(place, path, `${form.mediaType}, */*;q=0.1`)
    : stored;
  if (mediaType !== form.mediaType) return { resource: { kind: 'bytes', path, mediaType, bytes }, charset };
  const there = place.url + path;
  const served = await form.read(textOf(bytes, there), there, there);
  const here = rebase(served, place.url, POD_ROOT);
  const canonical = await RDF_FORMATS['n-quads'].read(here, iriOfPath(path), there);
  return { resource: { kind: 'graph', path, canonical }, charset: '' };
}

async function get(
  place: SolidLocation,
  path: string,
  accept: string,
  maxBytes = MAX_RESOURCE_BYTES,
): Promise<{ bytes: Uint8Array; mediaType: string; charset: string }> {
  const { headers, bytes } = await solidRequestOk(place, 'GET', path, { headers: { accept }, maxBytes });
  const [mediaType, ...parameters] = (headers.get('content-type') ?? '').toLowerCase().split(';');
  const charset = parameters.map((one) => /^\s*charset\s*=\s*"?([^"\s]*)/.exec(one)?.[1]).find(Boolean) ?? '';
  return { bytes, mediaType: mediaType!.trim(), charset };
}
