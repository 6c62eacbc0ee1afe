/** Selects the bytes that the reply to a read carries: whole versions up to a limit, or one chunk of a larger one. */
import { NO_CAPABLE_NODE, NO_ELIGIBLE_NODE, NOT_READY } from '../../schema/outcomes.ts';
import type { PodFound, PodRead } from '../../schema/pod-records.ts';
import { CHUNK_BYTES, chunksOf, isChunked, isSeen, sizeOf, type Version } from '../../schema/pod-version.ts';
import { because } from '../../wording/reason.ts';
import { withoutDetails } from '../base/checksums.ts';
import { podError, type PodError } from '../base/errors.ts';
import type { Freshness } from '../base/request-state.ts';
import { hasDamagedChunk } from '../base/staging.ts';
import type { PodEntry } from '../base/state.ts';

/** The limit for all versions in one message. */
export const MAX_CARRIED_BYTES = 4 * CHUNK_BYTES;

const DAMAGED = podError(NOT_READY, because('replica-damaged'));

/** Returns the versions whose bytes one message can carry. A first version always fits unless it has several chunks. */
function carriedOf(versions: readonly Version[]): Version[] {
  let bytes = 0;
  return versions
    .filter((one) => !isChunked(one))
    .filter((one, i) => (bytes += sizeOf(one)) <= MAX_CARRIED_BYTES || i === 0);
}

function fitsInMessage(versions: readonly Version[]): boolean {
  return carriedOf(versions).length === versions.length;
}

/** Returns the requested chunk as a version of its own, or null. */
function findChunk(versions: readonly Version[], { options }: PodRead): Version | null {
  const { dot, index, hash } = options!.chunk!;
  const version = versions.find(
    (one) => isSeen([one.dot], dot) && one.dot.n === dot.n && chunksOf(one).at(index)?.hash === hash,
  );
  return version === undefined
    ? null
    : { ...version, content: chunksOf(version)[index], chunks: null, details: null };
}

/** Returns why this host cannot send an authorised reader these versions, or null. */
export function findContentsError(
  entry: PodEntry,
  read: PodRead,
  versions: readonly Version[],
): PodError | null {
  const chunk = read.options?.chunk ?? null;
  if (chunk !== null) {
    if (findChunk(versions, read) !== null)
      return entry.staged?.damaged.includes(chunk.hash) === true ? DAMAGED : null;
    return entry.copy!.versions.some(({ context }) => isSeen(context, chunk.dot))
      ? podError(NO_ELIGIBLE_NODE, because('version-overwritten'))
      : podError(NO_CAPABLE_NODE, because('chunk-missing'));
  }
  if (read.options) return null;
  if (versions.some((version) => hasDamagedChunk(entry, version))) return DAMAGED;
  if (fitsInMessage(versions)) return null;
  return podError(
    NO_ELIGIBLE_NODE,
    because(
      'version-too-large',
      versions.reduce((sum, one) => sum + sizeOf(one), 0),
    ),
  );
}

export function lacksKey({ keys }: PodEntry, { content }: Version): boolean {
  return content.keyId !== 0 && !keys.includes(content.keyId);
}

/**
 * Removes the versions whose key this host lacks from a reply's contents, so that they do not block the others.
 * `rounds` is how often the gateway has asked every host. At first the reply is unchanged, and so is refused, because
 * another host may have all keys.
 */
export function setKeylessAside(
  entry: PodEntry,
  { options }: PodRead,
  found: PodFound,
  rounds: number,
  isOwner: boolean,
): PodFound {
  if (options?.chunk || rounds < (options ? 1 : 2)) return found;
  const keyless = found.copy.versions.filter((version) => lacksKey(entry, version));
  if (keyless.length === 0) return found;
  const versions = found.copy.versions.filter((version) => !keyless.includes(version));
  const copy = { ...found.copy, versions };
  if (options) return { ...found, copy, listed: [...(found.listed ?? []), ...keyless] };
  // A reader that asked for no list, such as a model, cannot be told of the omission, so an owner's next write must not cover such a version.
  const isCovered = ({ dot }: Version): boolean => versions.some((one) => isSeen([one.dot], dot));
  return versions.length === 0 || (isOwner && keyless.some(isCovered)) ? found : { ...found, copy };
}

/** Fits a reply to its reader. `findContentsError` must have found no error. */
export function packReply(
  entry: PodEntry,
  read: PodRead,
  found: PodFound,
  { isOwner, mayBeStale, strayWrites }: Freshness & { readonly isOwner: boolean },
): PodFound {
  const copy = isOwner && read.options ? found.copy : withoutDetails(found.copy);
  if (!read.options) return { ...found, copy, listed: null, mayBeStale: null, strayWrites: null };
  if (read.options.chunk !== null) {
    const versions = [findChunk(entry.copy!.versions, read)!];
    const bare = { versions, recent: [], receipts: [], taken: [], spent: [] };
    return { ...found, copy: bare, listed: null, mayBeStale: null, strayWrites: null };
  }
  // A damaged version is listed, so that the reader can get its chunks from other hosts, and the owner can overwrite it.
  const versions = carriedOf(copy.versions.filter((version) => !hasDamagedChunk(entry, version)));
  const listed = copy.versions.filter((version) => !versions.includes(version));
  return {
    ...found,
    copy: { ...copy, versions },
    listed: listed.length === 0 ? null : listed,
    mayBeStale: mayBeStale || strayWrites.length > 0 ? true : null,
    strayWrites: isOwner && !mayBeStale && strayWrites.length > 0 ? strayWrites : null,
  };
}
