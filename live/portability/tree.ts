/** A pod's resource tree, as in Solid. Each resource is an RDF graph in canonical N-Quads, or bytes with a media type. */
import { createHash } from 'node:crypto';
import { ArchiveError } from './archive-error.ts';
import { checkMediaType } from './rdf-formats.ts';
import { MAX_CONTAINERS, MAX_RESOURCE_BYTES, MAX_RESOURCES } from './limits.ts';
import { checkContainer, checkPath, containersAbove, POD_CONTAINERS } from './resource-path.ts';

interface GraphResource {
  readonly kind: 'graph';
  readonly path: string;
  /** Canonical N-Quads (see `graph.ts`). The pod's own IRIs start with POD_ROOT. */
  readonly canonical: string;
}

export interface ByteResource {
  readonly kind: 'bytes';
  readonly path: string;
  readonly mediaType: string;
  readonly bytes: Uint8Array;
}

export type Resource = GraphResource | ByteResource;

/** Both lists are sorted and all ancestor containers are listed, so each tree has one representation. */
export interface ResourceTree {
  readonly containers: readonly string[];
  readonly resources: readonly Resource[];
}

/** Builds a tree from resources and optional empty containers. Throws ArchiveError for an invalid or duplicate path. */
export function createTree(resources: readonly Resource[], containers: readonly string[] = []): ResourceTree {
  if (resources.length > MAX_RESOURCES)
    throw new ArchiveError('tree', `has ${resources.length} resources; the limit is ${MAX_RESOURCES}`);
  const all = new Set<string>(POD_CONTAINERS);
  const take = (path: string): void => {
    for (const container of containersAbove(path)) all.add(container);
  };
  for (const container of containers) {
    checkContainer(container);
    take(container);
    all.add(container);
  }
  const paths = new Set<string>();
  for (const resource of resources) {
    checkPath(resource.path);
    if (paths.has(resource.path)) throw new ArchiveError(resource.path, 'appears twice');
    paths.add(resource.path);
    take(resource.path);
    if (resource.kind === 'bytes') checkBytes(resource);
  }
  for (const container of all)
    if (paths.has(container.slice(0, -1)))
      throw new ArchiveError(container, 'is a container, and a resource has the same name');
  if (all.size > MAX_CONTAINERS)
    throw new ArchiveError('tree', `has ${all.size} containers; the limit is ${MAX_CONTAINERS}`);
  return {
    containers: [...all].sort(inOrder),
    resources: [...resources].sort((left, right) => inOrder(left.path, right.path)),
  };
}

/** Returns a tree's SHA-256, which does not depend on the RDF format. */
export function hashOfTree(
  { containers, resources }: ResourceTree,
  hashOfBytes: (bytes: Uint8Array) => string = hashOf,
): string {
  const lines = resources.map((resource) =>
    resource.kind === 'graph'
      ? ['graph', resource.path, hashOf(resource.canonical)]
      : [resource.mediaType, resource.path, hashOfBytes(resource.bytes)],
  );
  return hashOf(JSON.stringify({ containers, resources: lines }));
}

export function hashOf(bytes: Uint8Array | string): string {
  return createHash('sha256').update(bytes).digest('hex');
}

function checkBytes({ path, mediaType, bytes }: ByteResource): void {
  checkMediaType(mediaType, path);
  if (bytes.length > MAX_RESOURCE_BYTES)
    throw new ArchiveError(path, `has ${bytes.length} bytes; the limit is ${MAX_RESOURCE_BYTES}`);
}

/** Compares by code units, which does not depend on the locale. */
function inOrder(left: string, right: string): number {
  return left < right ? -1 : left > right ? 1 : 0;
}
