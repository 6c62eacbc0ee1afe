/**
 * The portable pod archive (R6.2-3): a ZIP with the pod's resources, the owner's documents, and a signed manifest of
 * checksums. Equal input gives equal bytes, and the reader rejects any modification.
 *
 * tree.ts models the resources, rdf-formats.ts serialises them, and packing.ts writes the ZIP. pod-migration.ts moves
 * archives between federations, and the solid-*.ts files move them to and from Solid servers.
 */
import { z } from 'zod';
import { podIdOf } from '../../core/schema/pod-documents.ts';
import type { ByteSource } from '../base/byte-source.ts';
import { hashBytes, signHash, type Identity, type LiveIds } from '../base/identity.ts';
import type { FileDetails } from '../client/pod-responses.ts';
import { ArchiveError } from './archive-error.ts';
import type { FileNameEncoding } from './file-names.ts';
import { RDF_FORMAT_NAMES, RDF_FORMATS, type RdfFormatName } from './rdf-formats.ts';
import { documentsFromJson, documentsToJson, type OwnerDocuments } from './owner-documents.ts';
import { MAX_RESOURCE_BYTES } from './limits.ts';
import { packFiles, unpackFiles, WHOLE_ARCHIVE, type Files } from './packing.ts';
import { bytesOfJson, isTree, listedSchema, readJson } from './pod-content.ts';
import { POD_ROOT } from './resource-path.ts';
import { readTreeFiles, writeTreeFiles, type ManifestEntry } from './tree-files.ts';
import { createTree, hashOfTree, type ResourceTree } from './tree.ts';

/** Opaque bytes that are too large to hold in memory. large-archive.ts streams them. */
export interface LargeContents {
  readonly kind: 'large';
  readonly source: ByteSource;
  readonly sha256: string;
  readonly crc32: number;
}

/** A pod's contents: a resource tree, opaque bytes, or nothing if it was deleted. */
type PodContents =
  | { readonly kind: 'tree'; readonly tree: ResourceTree }
  | { readonly kind: 'bytes'; readonly bytes: Uint8Array }
  | LargeContents
  | { readonly kind: 'none' };

export interface PodArchive {
  readonly ownerId: string;
  /** The pod's number among the owner's pods. */
  readonly number: number;
  /** Creation time by the owner's clock, in UTC: `2026-01-31T12:00:00.000Z`. */
  readonly madeAt: string;
  /** The RDF format of the graphs. */
  readonly form: RdfFormatName;
  readonly contents: PodContents;
  readonly documents: OwnerDocuments;
  readonly file?: FileDetails;
}

export const MANIFEST = 'manifest.json';
export const SIGNATURE = 'manifest.sig';
const FORMAT = 'watershed pod archive';
/** Domain separation: a signature on another document is never valid for an archive. */
const SIGNED_DOMAIN = `${FORMAT}\0`;
/** The resource path under which opaque bytes are archived. */
export const OWN_BYTES = 'content';
export const OWN_TYPE = 'application/octet-stream';

const hash = z.string().regex(/^[0-9a-f]{64}$/, 'expected a hash of 64 hexadecimal digits');
const manifestSchema = z.strictObject({
  format: z.literal(FORMAT),
  /** Version 2 has decoded file names, and version 3 adds `file` and large contents. The lowest that fits is written. */
  version: z.union([z.literal(1), z.literal(2), z.literal(3)], {
    error: 'expected 1, 2 or 3: a later version of Watershed wrote this archive',
  }),
  owner: hash,
  number: z.int().nonnegative(),
  pod: z.string(),
  madeAt: z.iso.datetime({ precision: 3 }),
  form: z.enum(RDF_FORMAT_NAMES),
  /** The prefix of the pod's IRIs. */
  root: z.literal(POD_ROOT),
  contents: z.enum(['tree', 'bytes', 'none']),
  /** The hash of the resource tree, which is independent of the RDF format. */
  treeHash: hash,
  documents: z.unknown(),
  containers: z.array(z.string()),
  resources: listedSchema,
  file: z
    .strictObject({
      name: z.string().optional(),
      type: z.string().optional(),
      modifiedMs: z.int().min(-8.64e15).max(8.64e15).optional(),
    })
    .optional(),
});
type Manifest = z.infer<typeof manifestSchema>;
const NAMING: Readonly<Record<Manifest['version'], FileNameEncoding>> = {
  1: 'encoded',
  2: 'given',
  3: 'given',
};

/**
 * Large contents get an empty file, which `packArchive` fills.
 * @throws ArchiveError if the pod exceeds the archive limits, or the format cannot represent it
 */
export async function writeArchive(archive: PodArchive, owner: Identity, ids: LiveIds): Promise<Uint8Array> {
  const { ownerId, number, madeAt, form, contents, documents, file } = archive;
  if (owner.id !== ownerId) throw new ArchiveError(SIGNATURE, 'only the owner of a pod can sign its archive');
  const tree = treeOf(contents);
  const isPlain = tree.resources.every(({ path }) => decodeURIComponent(path) === path);
  const version = file !== undefined || contents.kind === 'large' ? 3 : isPlain ? 1 : 2;
  const { files, listed } = await writeTreeFiles(tree, RDF_FORMATS[form], NAMING[version]);
  const manifest: Manifest = {
    format: FORMAT,
    version,
    owner: ownerId,
    number,
    pod: podIdOf(ids, ids.peerOf(ownerId), number),
    madeAt,
    form,
    root: POD_ROOT,
    contents: contents.kind === 'large' ? 'bytes' : contents.kind,
    treeHash: hashOfTree(tree),
    documents: documentsToJson(documents, ids),
    containers: [...tree.containers],
    resources: listed,
    ...(contents.kind === 'large' && listLarge(contents)),
    ...(file && { file: { name: file.name, type: file.type, modifiedMs: file.modifiedMs } }),
  };
  return packSigned(bytesOfJson(manifest), signHash(owner, signedHash(bytesOfJson(manifest))), files);
}

/** Assembles an archive from an already signed manifest. */
export function packSigned(manifest: Uint8Array, signature: string, files: Files): Uint8Array {
  return packFiles(new Map([[MANIFEST, manifest], [SIGNATURE, Buffer.from(`${signature}\n`)], ...files]));
}

/** Serialises a tree with the format and file naming of an existing manifest. Throws ArchiveError. */
export async function filesForManifest(manifest: Uint8Array, tree: ResourceTree): Promise<Files> {
  const { form, version, containers } = readJson(manifest, MANIFEST, manifestSchema);
  // An empty container has no file, so the file list would not reveal it.
  const added = tree.containers.find((one) => !containers.includes(one));
  if (added !== undefined) throw new ArchiveError(added, 'is not listed in the manifest');
  return (await writeTreeFiles(tree, RDF_FORMATS[form], NAMING[version])).files;
}

/** Returns true if a manifest describes large contents. It verifies nothing. */
export function listsLargeContents(manifest: Uint8Array = Buffer.of()): boolean {
  try {
    const { contents, resources } = readJson(manifest, MANIFEST, manifestSchema);
    return contents === 'bytes' && resources.some(({ bytes }) => bytes > MAX_RESOURCE_BYTES);
  } catch {
    return false;
  }
}

function listLarge(contents: LargeContents): Pick<Manifest, 'treeHash' | 'containers' | 'resources'> {
  const { source, sha256 } = contents;
  const tree = treeOf(contents);
  const resource = {
    path: OWN_BYTES,
    mediaType: OWN_TYPE,
    file: `tree/${OWN_BYTES}`,
    bytes: source.size,
    sha256,
  };
  return {
    treeHash: hashOfTree(tree, () => sha256),
    containers: [...tree.containers],
    resources: [resource],
  };
}

/** Reads and fully verifies an archive. `large` stands for its empty file, if any. Throws ArchiveError. */
export async function readArchive(
  bytes: Uint8Array,
  ids: LiveIds,
  large?: LargeContents,
): Promise<PodArchive> {
  const files = unpackFiles(bytes);
  const names = [...files.keys()];
  if (isTree(bytes))
    throw new ArchiveError(WHOLE_ARCHIVE, 'is a packed folder, not an archive: use pod write');
  if (names[0] !== MANIFEST || names[1] !== SIGNATURE)
    throw new ArchiveError(WHOLE_ARCHIVE, `does not begin with ${MANIFEST} and ${SIGNATURE}`);
  const signed = files.get(MANIFEST)!;
  const manifest = readJson(signed, MANIFEST, manifestSchema);
  const owner = ids.peerOf(manifest.owner);
  checkSignature(signed, files.get(SIGNATURE)!, owner, ids);
  if (manifest.pod !== podIdOf(ids, owner, manifest.number))
    throw new ArchiveError(`${MANIFEST}.pod`, "does not match the manifest's owner and pod number");
  const where = `${MANIFEST}.documents`;
  const documents = documentsFromJson(manifest.documents, ids, owner, manifest.number, where);
  const isListed = large && Buffer.from(bytesOfJson({ ...manifest, ...listLarge(large) })).equals(signed);
  if (isListed === false) throw new ArchiveError(`tree/${OWN_BYTES}`, 'does not match its checksum');
  const tree = large ? treeOf(large) : await readTree(files, manifest, names);
  const { number, madeAt, form, file } = manifest;
  const contents = contentsOf(manifest, tree, documents);
  const archive = { ownerId: manifest.owner, number, madeAt, form, contents: large ?? contents, documents };
  return file === undefined ? archive : { ...archive, file: file as FileDetails };
}

async function readTree(
  files: Files,
  { form, version, resources, containers, treeHash }: Manifest,
  names: string[],
) {
  const listed: readonly ManifestEntry[] = resources;
  const expected = [MANIFEST, SIGNATURE, ...listed.map(({ file }) => file)];
  const stray = names.findIndex((name, i) => name !== expected[i]);
  if (stray >= 0) throw new ArchiveError(names[stray]!, 'is not in the order of the manifest');
  const tree = await readTreeFiles(files, listed, containers, RDF_FORMATS[form], NAMING[version]);
  if (tree.containers.join() !== containers.join())
    throw new ArchiveError(`${MANIFEST}.containers`, 'do not match the sorted containers of the tree');
  if (hashOfTree(tree) !== treeHash)
    throw new ArchiveError(
      `${MANIFEST}.treeHash`,
      'does not match the tree: the triples read differ from those written',
    );
  return tree;
}

/** Verifies the signature, which must be canonically encoded. */
function checkSignature(signed: Uint8Array, file: Uint8Array, owner: number, ids: LiveIds): void {
  const text = Buffer.from(file).toString('latin1');
  const [, signature, publicKey] = /^([^.]+)\.([^.\n]+)\n$/.exec(text) ?? [];
  const isOneWay =
    signature !== undefined &&
    publicKey !== undefined &&
    Buffer.from(signature, 'base64').toString('base64') === signature &&
    Buffer.from(publicKey, 'base64url').toString('base64url') === publicKey;
  if (!isOneWay || !ids.verify(owner, signedHash(signed), text.trimEnd()))
    throw new ArchiveError(SIGNATURE, 'the owner has not signed this manifest');
}

function signedHash(manifest: Uint8Array): string {
  return hashBytes(Buffer.concat([Buffer.from(SIGNED_DOMAIN), manifest]));
}

/** Returns the contents as a tree, in which large contents are an empty resource. */
export function treeOf(contents: PodContents): ResourceTree {
  if (contents.kind === 'tree') return contents.tree;
  if (contents.kind === 'none') return createTree([]);
  const bytes = contents.kind === 'large' ? Buffer.of() : contents.bytes;
  return createTree([{ kind: 'bytes', path: OWN_BYTES, mediaType: OWN_TYPE, bytes }]);
}

function contentsOf({ contents }: Manifest, tree: ResourceTree, { deletion }: OwnerDocuments): PodContents {
  const where = `${MANIFEST}.contents`;
  if ((contents === 'none') !== (deletion !== null))
    throw new ArchiveError(where, 'must be "none" if and only if the pod is deleted');
  if (contents === 'tree') return { kind: 'tree', tree };
  const [resource, more] = tree.resources;
  if (contents === 'none') {
    if (resource !== undefined) throw new ArchiveError(where, 'a deleted pod must have no resources');
    return { kind: 'none' };
  }
  if (more !== undefined || resource?.kind !== 'bytes' || resource.path !== OWN_BYTES)
    throw new ArchiveError(where, `a pod of plain bytes must have exactly one resource, named ${OWN_BYTES}`);
  return { kind: 'bytes', bytes: resource.bytes };
}
