/**
 * Uploads a pod to a Solid server, with its IRIs rebased to the new address. The manifest and signature go in the
 * owner-only container `watershed/`, so an unchanged pod can be downloaded as the same signed archive.
 */
import { piecesOf, withProgress } from '../base/byte-source.ts';
import type { TransferOptions } from '../client/pod-responses.ts';
import { MANIFEST, OWN_BYTES, OWN_TYPE, SIGNATURE, treeOf, type PodArchive } from './archive.ts';
import { hashPieces } from './large-archive.ts';
import { ArchiveError } from './archive-error.ts';
import { RDF_FORMATS } from './rdf-formats.ts';
import { unpackFiles } from './packing.ts';
import { rebase } from './rebase.ts';
import { POD_ROOT, RESERVED_CONTAINER } from './resource-path.ts';
import { writeAccess, writeTemporaryAccess, type AccessLanguage, type SolidAccess } from './solid-access.ts';
import {
  solidRequest,
  solidRequestOk,
  solidStream,
  linkTo,
  refused,
  normalizeIri,
  SolidError,
  type SolidLocation,
} from './solid-http.ts';
import { getLargeContents, readResources } from './solid-server.ts';
import { type Resource, type ResourceTree } from './tree.ts';

const CONTAINER_TYPE = '<http://www.w3.org/ns/ldp#BasicContainer>; rel="type"';
const ACP_TYPE = 'http://www.w3.org/ns/solid/acp#AccessControlResource';
const ALTERED = 'the server altered this resource';
const GONE = [404, 410];
/** The manifest is uploaded as bytes, because some servers reformat JSON, which would break its signature. */
const OWN_FILES = [
  [MANIFEST, 'application/octet-stream'],
  [SIGNATURE, 'text/plain'],
] as const;

/**
 * Uploads a pod to an unused address. Access rules go first, so that the data is never exposed. Returns a warning for
 * each resource that the server altered. On failure it deletes what it created, as far as possible, and throws
 * SolidError. It never changes existing resources.
 */
export async function putOnSolidServer(
  packed: Uint8Array,
  { contents }: PodArchive,
  place: SolidLocation,
  access: SolidAccess,
  { onProgress }: TransferOptions = {},
): Promise<readonly string[]> {
  if (contents.kind === 'none')
    throw new ArchiveError(MANIFEST, 'the pod is deleted: there is nothing to upload');
  const files = unpackFiles(packed);
  const tree = treeOf(contents);
  // Check for an existing container first, because some servers ignore If-None-Match on containers.
  const there = await solidRequest(place, 'HEAD', '');
  if (!GONE.includes(there.status)) throw refused(there, place.url);
  const made: string[] = [];
  const put = async (
    path: string,
    more: Record<string, string>,
    body: string | Uint8Array | AsyncGenerator<Uint8Array>,
  ) => {
    // Record the path first: after a timeout or a proxy's 504, the resource may exist.
    made.push(path);
    const headers = { ...more, 'if-none-match': '*' };
    const answer = await (typeof body === 'string' || body instanceof Uint8Array
      ? solidRequest(place, 'PUT', path, { headers, body })
      : solidStream(place, 'PUT', path, { headers, body }));
    if (answer.ok) return;
    if (answer.status < 500) made.pop();
    throw refused(answer, place.url + path);
  };
  const putContainer = (path: string) =>
    put(path, { 'content-type': 'text/turtle', link: CONTAINER_TYPE }, '');
  try {
    await putContainer('');
    await checkOwner(place, access.ownerWebId);
    await putAccess(place, '', access);
    for (const container of tree.containers) await putContainer(container);
    if (contents.kind === 'large') {
      const { source } = contents;
      const headers = { 'content-type': OWN_TYPE, 'content-length': String(source.size) };
      await put(OWN_BYTES, headers, withProgress(piecesOf(source), 'sending', source.size, onProgress));
    } else
      for (const resource of tree.resources) {
        const [mediaType, body] = await writeResource(place, resource);
        await put(resource.path, { 'content-type': mediaType }, body);
      }
    await putContainer(RESERVED_CONTAINER);
    await putAccess(place, RESERVED_CONTAINER, { ...access, readers: [] });
    for (const [name, mediaType] of OWN_FILES)
      await put(RESERVED_CONTAINER + name, { 'content-type': mediaType }, files.get(name)!);
    if (contents.kind !== 'large') return await findChanged(place, tree, files);
    const pieces = withProgress(getLargeContents(place), 'receiving', contents.source.size, onProgress);
    const altered = (await hashPieces(pieces)) === contents.sha256 ? [] : [`${OWN_BYTES}: ${ALTERED}`];
    return [...altered, ...(await findChanged(place, { ...tree, resources: [] }, files))];
  } catch (error) {
    const left = await rollBack(place, made);
    if (left !== null)
      throw new SolidError(`${(error as Error).message}; the partial upload could not be removed: ${left}`);
    throw error;
  }
}

async function writeResource(
  place: SolidLocation,
  resource: Resource,
): Promise<[string, string | Uint8Array]> {
  if (resource.kind === 'bytes') return [resource.mediaType, resource.bytes];
  const { mediaType, write } = RDF_FORMATS.turtle;
  const text = await write(rebase(resource.canonical, POD_ROOT, place.url), place.url + resource.path);
  return [mediaType, Buffer.from(text)];
}

/**
 * Checks that the caller is the owner's WebID, because a wrong WebID would lock the owner out permanently. The empty
 * container gets temporary rules that only the owner can read, but that let anyone delete it.
 */
async function checkOwner(place: SolidLocation, webId: string): Promise<void> {
  const { url, language, subject } = await findAccess(place, '');
  const body = writeTemporaryAccess(language, subject, webId);
  await solidRequestOk(place, 'PUT', url, { headers: { 'content-type': 'text/turtle' }, body });
  const seen = await solidRequest(place, 'HEAD', url);
  if (!seen.ok)
    throw new SolidError(
      `${place.url}: your credentials are not those of ${webId}, so you could not read the pod: check the exact spelling of the WebID`,
    );
}

/** Writes a container's access rules in the language that the server uses. */
async function putAccess(place: SolidLocation, path: string, access: SolidAccess): Promise<void> {
  const { url, language, subject } = await findAccess(place, path);
  const body = writeAccess(language, subject, access);
  await solidRequestOk(place, 'PUT', url, { headers: { 'content-type': 'text/turtle' }, body });
}

/** Returns the URL and language of a container's access rules, and its IRI for use in them. Throws SolidError. */
export async function findAccess(
  place: SolidLocation,
  path: string,
): Promise<{ url: string; language: AccessLanguage; subject: string }> {
  const at = place.url + path;
  const target = linkTo(await solidRequestOk(place, 'HEAD', path), 'acl');
  if (target === null) throw new SolidError(`${at}: the server sends no link to its access rules`);
  const url = new URL(target, at).href;
  const about = await solidRequest(place, 'HEAD', url);
  const isAcp = (about.headers.get('link') ?? '').includes(ACP_TYPE) || url.endsWith('.acr');
  // Use the server's spelling of the address. With any other, the rules match nothing and lock out the owner.
  const spelled = new URL('.', url).href;
  return {
    url,
    language: isAcp ? 'acp' : 'wac',
    subject: normalizeIri(spelled) === normalizeIri(at) ? spelled : at,
  };
}

/** Reads everything back, because a server may rewrite what it stores. */
async function findChanged(
  place: SolidLocation,
  tree: ResourceTree,
  files: ReadonlyMap<string, Uint8Array>,
): Promise<string[]> {
  const found = await readResources(place, 'turtle');
  const there = new Map(found.resources.map((resource) => [resource.path, resource]));
  const changed = tree.resources.filter((resource) => !isSame(resource, there.get(resource.path)));
  const lines = changed.map(({ path }) => `${path}: ${ALTERED}`);
  const isSigned = OWN_FILES.every(([name]) =>
    Buffer.from(files.get(name)!).equals(found.own.get(name) ?? Buffer.of()),
  );
  if (!isSigned)
    lines.push(`${RESERVED_CONTAINER}${MANIFEST}: the server altered it, so a download will not be signed`);
  return lines;
}

function isSame(sent: Resource, found: Resource | undefined): boolean {
  if (sent.kind === 'graph') return found?.kind === 'graph' && found.canonical === sent.canonical;
  return (
    found?.kind === 'bytes' &&
    found.mediaType === sent.mediaType &&
    Buffer.from(sent.bytes).equals(found.bytes)
  );
}

/** Deletes the created resources in reverse order. Returns the pod's URL if anything remains, and otherwise null. */
async function rollBack(place: SolidLocation, made: readonly string[]): Promise<string | null> {
  let isGone = true;
  for (const path of made.toReversed()) {
    const answer = await solidRequest(place, 'DELETE', path).catch(() => null);
    if (answer === null) return place.url;
    isGone = answer.ok || GONE.includes(answer.status);
  }
  // The last deletion is the pod's own container, which succeeds only if it is empty.
  return isGone ? null : place.url;
}
