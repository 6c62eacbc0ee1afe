/** Resource paths in a pod. They are relative and encoded as by `encodeURIComponent`, so each has one spelling. */
import { ArchiveError } from './archive-error.ts';
import { MAX_PATH, MAX_PATH_SEGMENTS } from './limits.ts';

/** The placeholder root of a pod's IRIs (RFC 2606). A server that hosts the pod substitutes the real address. */
export const POD_ROOT = 'https://pod.invalid/';

/** The containers that every pod has (Solid: a container is a path that ends with `/`). */
export const POD_CONTAINERS = ['actions/', 'agents/', 'consent/', 'frames/', 'memory/', 'profile/'] as const;

/** The container on a Solid server for the archive's manifest and signature. See `solid-server.ts`. */
export const RESERVED_CONTAINER = 'watershed/';

export function iriOfPath(path: string): string {
  return POD_ROOT + path;
}

/** Throws ArchiveError if the resource path is invalid. */
export function checkPath(path: string): void {
  const error = findPathError(path);
  if (error !== null) throw new ArchiveError(JSON.stringify(path), error);
}

/** Throws ArchiveError if the container path is invalid. */
export function checkContainer(path: string): void {
  const error = path.endsWith('/') ? findPathError(path.slice(0, -1)) : 'a container path must end with “/”';
  if (error !== null) throw new ArchiveError(JSON.stringify(path), error);
}

/** Returns a path's ancestor containers, outermost first. */
export function containersAbove(path: string): string[] {
  const segments = path.replace(/\/$/, '').split('/');
  return segments.slice(1).map((_, i) => `${segments.slice(0, i + 1).join('/')}/`);
}

function findPathError(path: string): string | null {
  if (path.length > MAX_PATH) return `a path has at most ${MAX_PATH} characters`;
  const segments = path.split('/');
  if (segments.length > MAX_PATH_SEGMENTS) return `a path has at most ${MAX_PATH_SEGMENTS} segments`;
  for (const segment of segments) {
    const error = findSegmentError(segment);
    if (error !== null) return error;
  }
  return `${segments[0]!}/` === RESERVED_CONTAINER
    ? `${RESERVED_CONTAINER} is reserved for the archive’s metadata`
    : null;
}

function findSegmentError(segment: string): string | null {
  if (segment === '') return 'a path must not begin with “/” or have an empty segment';
  let name: string;
  try {
    name = decodeURIComponent(segment);
  } catch {
    return 'the percent-encoded bytes are not UTF-8';
  }
  if (name === '.' || name === '..') return 'a path must not contain “.” or “..”';
  // In file names, "$" separates the path from the format's extension.
  if (/[\u0000-\u001f\u007f/\\$]/.test(name))
    return 'a segment must not contain “/”, “\\”, “$” or a control character';
  if (encodeURIComponent(name) !== segment)
    return `a segment must be percent-encoded: ${encodeURIComponent(name)}`;
  if (/\.(acl|acr|meta)$/i.test(name)) return 'Solid servers reserve the extensions .acl, .acr and .meta';
  return null;
}
