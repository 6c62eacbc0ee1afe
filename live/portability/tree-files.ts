/** Converts a tree to files and back. Each resource is one file, at its path below `tree/`. */
import { ArchiveError } from './archive-error.ts';
import { fileOf, isInTree, type FileNameEncoding } from './file-names.ts';
import { RDF_FORMAT_NAMES, RDF_FORMATS, textOf, type RdfFormat } from './rdf-formats.ts';
import { iriOfPath } from './resource-path.ts';
import { createTree, hashOf, type Resource, type ResourceTree } from './tree.ts';
import type { Files } from './packing.ts';

/** A resource's entry in the manifest. */
export interface ManifestEntry {
  readonly path: string;
  /** For a graph, this is the media type of the archive's RDF format. */
  readonly mediaType: string;
  readonly file: string;
  readonly bytes: number;
  readonly sha256: string;
}

/** Throws ArchiveError if a graph does not survive a round trip through the format. */
export async function writeTreeFiles(
  { resources }: ResourceTree,
  form: RdfFormat,
  naming: FileNameEncoding = 'encoded',
): Promise<{ files: Map<string, Uint8Array>; listed: ManifestEntry[] }> {
  const files = new Map<string, Uint8Array>();
  const listed: ManifestEntry[] = [];
  for (const resource of resources) {
    const file = fileOf(resource, form, naming);
    const bytes = resource.kind === 'bytes' ? resource.bytes : await writeGraph(resource, form, file);
    files.set(file, bytes);
    const mediaType = resource.kind === 'bytes' ? resource.mediaType : form.mediaType;
    listed.push({ path: resource.path, mediaType, file, bytes: bytes.length, sha256: hashOf(bytes) });
  }
  return { files, listed };
}

/** Reads the listed files. Throws ArchiveError if any is missing, altered or unlisted. */
export async function readTreeFiles(
  files: Files,
  listed: readonly ManifestEntry[],
  containers: readonly string[],
  form: RdfFormat,
  naming: FileNameEncoding = 'encoded',
): Promise<ResourceTree> {
  const resources: Resource[] = [];
  for (const entry of listed) {
    const bytes = files.get(entry.file);
    if (bytes === undefined) throw new ArchiveError(entry.file, 'is listed in the manifest, but missing');
    if (bytes.length !== entry.bytes)
      throw new ArchiveError(entry.file, `has ${bytes.length} bytes, not ${entry.bytes}`);
    if (hashOf(bytes) !== entry.sha256) throw new ArchiveError(entry.file, 'does not match its checksum');
    const resource = await readResource(entry, bytes, form);
    if (fileOf(resource, form, naming) !== entry.file)
      throw new ArchiveError(entry.file, `is not the file name for ${entry.path}`);
    resources.push(resource);
  }
  const names = new Set(listed.map(({ file }) => file));
  for (const name of files.keys())
    if (isInTree(name) && !names.has(name)) throw new ArchiveError(name, 'is not listed in the manifest');
  return createTree(resources, containers);
}

async function readResource(
  { path, mediaType, file }: ManifestEntry,
  bytes: Uint8Array,
  form: RdfFormat,
): Promise<Resource> {
  if (mediaType === form.mediaType) {
    const canonical = await form.read(textOf(bytes, file), iriOfPath(path), file);
    return { kind: 'graph', path, canonical };
  }
  if (RDF_FORMAT_NAMES.some((name) => RDF_FORMATS[name].mediaType === mediaType))
    throw new ArchiveError(file, `is ${mediaType} in an archive of ${form.mediaType}`);
  return { kind: 'bytes', path, mediaType, bytes };
}

async function writeGraph(
  { path, canonical }: { path: string; canonical: string },
  form: RdfFormat,
  file: string,
): Promise<Uint8Array> {
  const iri = iriOfPath(path);
  const text = await form.write(canonical, iri);
  if ((await form.read(text, iri, file)) !== canonical)
    throw new ArchiveError(path, `cannot be written as ${form.name} without loss`);
  return Buffer.from(text);
}
