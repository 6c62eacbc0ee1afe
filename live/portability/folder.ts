/** Reads a folder of ordinary files as a pod's resource tree. */
import { readdirSync, readFileSync, statSync } from 'node:fs';
import { join, resolve } from 'node:path';
import { ArchiveError } from './archive-error.ts';
import { checkMediaType, RDF_FORMATS, textOf } from './rdf-formats.ts';
import { MAX_RESOURCE_BYTES, MAX_RESOURCES } from './limits.ts';
import { mediaTypeOf } from './media-types.ts';
import { iriOfPath } from './resource-path.ts';
import { createTree, type Resource, type ResourceTree } from './tree.ts';

const ANY_BYTES = 'application/octet-stream';
/** Metadata files of desktop systems, in lower case. */
const DESKTOP_FILES = ['.ds_store', 'thumbs.db', 'desktop.ini'];

/** Reads a folder, except for `output`. RDF files become graphs, e.g. `card$.ttl` becomes `card`. Throws ArchiveError. */
export async function readFolder(folder: string, output?: string): Promise<ResourceTree> {
  const resources: Resource[] = [];
  const containers: string[] = [];
  const walk = async (below: string, path: string): Promise<void> => {
    const entries = readdirSync(join(folder, below), { withFileTypes: true });
    if (resources.length + entries.length > MAX_RESOURCES)
      throw new ArchiveError(join(folder, below), `a pod has at most ${MAX_RESOURCES} resources`);
    for (const entry of entries.sort((left, right) => (left.name < right.name ? -1 : 1))) {
      if (DESKTOP_FILES.includes(entry.name.toLowerCase())) continue;
      const file = join(below, entry.name);
      if (output !== undefined && resolve(folder, file) === resolve(output)) continue;
      const at = path + segmentOf(entry.name);
      if (entry.isDirectory()) {
        containers.push(`${at}/`);
        await walk(file, `${at}/`);
      } else if (entry.isFile()) resources.push(await readFile(join(folder, file), path, entry.name));
      else if (entry.isSymbolicLink())
        throw new ArchiveError(join(folder, file), 'is a link, and links are not followed');
      else throw new ArchiveError(join(folder, file), 'is neither a file nor a folder');
    }
  };
  await walk('', '');
  return createTree(resources, containers);
}

/** Normalises to NFC, because macOS encodes accents differently from other systems. */
function segmentOf(name: string): string {
  return encodeURIComponent(name.normalize('NFC'));
}

async function readFile(file: string, container: string, name: string): Promise<Resource> {
  if (statSync(file).size > MAX_RESOURCE_BYTES)
    throw new ArchiveError(file, `has more than ${MAX_RESOURCE_BYTES} bytes`);
  const bytes = readFileSync(file);
  const form = Object.values(RDF_FORMATS).find(({ ending }) => name.toLowerCase().endsWith(ending));
  if (form === undefined) {
    const mediaType = mediaTypeOf(name) ?? ANY_BYTES;
    checkMediaType(mediaType, file);
    return { kind: 'bytes', path: container + segmentOf(name), mediaType, bytes };
  }
  const isBare = name.toLowerCase().endsWith(`$${form.ending}`);
  const path = container + segmentOf(isBare ? name.slice(0, -form.ending.length - 1) : name);
  return { kind: 'graph', path, canonical: await form.read(textOf(bytes, file), iriOfPath(path), file) };
}
