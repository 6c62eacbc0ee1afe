/**
 * Carries a pod to a Solid server: each resource is PUT where it lies in the tree, and its IRIs begin with the address of the pod there.
 *
 * What else an archive has lies in `watershed/`, for the owner alone: so what comes back is, where nobody has changed it, the archive that
 * went there, signature and all.
 */
import { MANIFEST, SIGNATURE, type PodArchive } from './archive.ts';
import { ArchiveFault } from './archive-error.ts';
import { FORMS } from './rdf-formats.ts';
import { unpackFiles } from './packing.ts';
import { rebase } from './rebase.ts';
import { POD_ROOT, RESERVED_CONTAINER } from './resource-path.ts';
import { writeAccess, writeTrial, type AccessLanguage, type SolidAccess } from './solid-access.ts';
import { ask, askFor, linkTo, refused, respell, SolidFault, type SolidPlace } from './solid-http.ts';
import { readResources } from './solid-server.ts';
import { createTree, type Resource, type ResourceTree } from './tree.ts';

const CONTAINER_TYPE = '<http://www.w3.org/ns/ldp#BasicContainer>; rel="type"';
const ACP_TYPE = 'http://www.w3.org/ns/solid/acp#AccessControlResource';
const GONE = [404, 410];
/** The manifest is no JSON there: some servers write JSON anew, and its signature is of these very bytes. */
const OWN_FILES = [
  [MANIFEST, 'application/octet-stream'],
  [SIGNATURE, 'text/plain'],
] as const;

/**
 * Puts a pod where nothing is yet, access first: nothing of it is ever to be read by more than may. Returns what the server has
 * stored otherwise than it was sent, a line each.
 * Throws SolidFault, having changed nothing of what was there, and having taken back what it put there as far as the server let it.
 */
export async function putOnSolidServer(
  packed: Uint8Array,
  { contents }: PodArchive,
  place: SolidPlace,
  access: SolidAccess,
): Promise<readonly string[]> {
  if (contents.kind === 'none')
    throw new ArchiveFault(MANIFEST, 'the pod is deleted: there is nothing to bring');
  const files = unpackFiles(packed);
  const tree =
    contents.kind === 'tree'
      ? contents.tree
      : createTree([
          { kind: 'bytes', path: 'content', mediaType: 'application/octet-stream', bytes: contents.bytes },
        ]);
  // Not every server heeds a condition on a container: whether one is there is looked at first.
  const there = await ask(place, 'HEAD', '');
  if (!GONE.includes(there.status)) throw refused(there, place.url);
  const made: string[] = [];
  const put = async (path: string, headers: Record<string, string>, body: string | Uint8Array) => {
    // Without an answer, or with a proxy's 504, it may have been stored all the same.
    made.push(path);
    const answer = await ask(place, 'PUT', path, { headers: { ...headers, 'if-none-match': '*' }, body });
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
    for (const resource of tree.resources) {
      const [mediaType, body] = await writeResource(place, resource);
      await put(resource.path, { 'content-type': mediaType }, body);
    }
    await putContainer(RESERVED_CONTAINER);
    await putAccess(place, RESERVED_CONTAINER, { ...access, readers: [] });
    for (const [name, mediaType] of OWN_FILES)
      await put(RESERVED_CONTAINER + name, { 'content-type': mediaType }, files.get(name)!);
    return await findChanged(place, tree, files);
  } catch (error) {
    const left = await takeBack(place, made);
    if (left !== null)
      throw new SolidFault(`${(error as Error).message}; what was put there before is left: ${left}`);
    throw error;
  }
}

async function writeResource(place: SolidPlace, resource: Resource): Promise<[string, string | Uint8Array]> {
  if (resource.kind === 'bytes') return [resource.mediaType, resource.bytes];
  const { mediaType, write } = FORMS.turtle;
  const text = await write(rebase(resource.canonical, POD_ROOT, place.url), place.url + resource.path);
  return [mediaType, Buffer.from(text)];
}

/**
 * Whoever is named as the owner has to be who asks, or the pod would be shut to its owner, and nobody could put that right. So at first
 * the container, still empty, is anybody's to take away, and only its owner sees the rules.
 */
async function checkOwner(place: SolidPlace, webId: string): Promise<void> {
  const { url, language, subject } = await findAccess(place, '');
  const body = writeTrial(language, subject, webId);
  await askFor(place, 'PUT', url, { headers: { 'content-type': 'text/turtle' }, body });
  const seen = await ask(place, 'HEAD', url);
  if (!seen.ok)
    throw new SolidFault(
      `${place.url}: who asks there is not ${webId}, and could not read the pod: is that the WebID, to its last letter?`,
    );
}

/** In the language of the server, which it names where it keeps what is said in it. */
async function putAccess(place: SolidPlace, path: string, access: SolidAccess): Promise<void> {
  const { url, language, subject } = await findAccess(place, path);
  const body = writeAccess(language, subject, access);
  await askFor(place, 'PUT', url, { headers: { 'content-type': 'text/turtle' }, body });
}

/** Where a server keeps who may read a container, in which language, and what it is called there. Throws SolidFault. */
export async function findAccess(
  place: SolidPlace,
  path: string,
): Promise<{ url: string; language: AccessLanguage; subject: string }> {
  const at = place.url + path;
  const target = linkTo(await askFor(place, 'HEAD', path), 'acl');
  if (target === null) throw new SolidFault(`${at}: the server does not say where it keeps who may read it`);
  const url = new URL(target, at).href;
  const about = await ask(place, 'HEAD', url);
  const isAcp = (about.headers.get('link') ?? '').includes(ACP_TYPE) || url.endsWith('.acr');
  // Rules that spell its address otherwise than the server does apply to nothing, and shut out the owner, too.
  const spelled = new URL('.', url).href;
  return { url, language: isAcp ? 'acp' : 'wac', subject: respell(spelled) === respell(at) ? spelled : at };
}

/** Reads all of it back: a server that says that it has something may have written it anew. */
async function findChanged(
  place: SolidPlace,
  tree: ResourceTree,
  files: ReadonlyMap<string, Uint8Array>,
): Promise<string[]> {
  const found = await readResources(place, 'turtle');
  const there = new Map(found.resources.map((resource) => [resource.path, resource]));
  const changed = tree.resources.filter((resource) => !isSame(resource, there.get(resource.path)));
  const lines = changed.map(({ path }) => `${path}: the server has stored this otherwise than it was sent`);
  const isSigned = OWN_FILES.every(([name]) =>
    Buffer.from(files.get(name)!).equals(found.own.get(name) ?? Buffer.of()),
  );
  if (!isSigned)
    lines.push(`${RESERVED_CONTAINER}${MANIFEST}: is stored otherwise: what comes back will not be signed`);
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

/** Removes what was put there, the last first. Gives the address of what is left; null: nothing is. */
async function takeBack(place: SolidPlace, made: readonly string[]): Promise<string | null> {
  let isGone = true;
  for (const path of made.toReversed()) {
    const answer = await ask(place, 'DELETE', path).catch(() => null);
    if (answer === null) return place.url;
    isGone = answer.ok || GONE.includes(answer.status);
  }
  // The last is the pod's own container, which goes only when it is empty.
  return isGone ? null : place.url;
}
