/** Results may change between releases, so only the release that recorded a run is certain to reproduce it. */
import { VERSION } from '../../core/node/version.ts';

/** Names the release that a rerun needs. Returns null if that is this release, or if it is unknown. */
export function findNeededRelease(subject: string, version: unknown): string | null {
  if (typeof version !== 'string' || version === VERSION || !/^[\w.+-]+$/.test(version)) return null;
  return `Reproducing ${subject} needs Watershed ${version}, which recorded it. This is ${VERSION}, whose results may differ.`;
}
