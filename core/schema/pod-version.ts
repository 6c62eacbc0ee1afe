/** Dotted version vectors, which order the writes to a pod and keep concurrent ones as siblings. */
import type { Peer, Pure } from '../kernel/peers.ts';
import {
  addedField,
  integer,
  list,
  peer,
  record,
  ref,
  text,
  type Of,
  type Ref,
  type Shape,
  type WithOptional,
} from '../kernel/shape.ts';

/** The maximum number of (host, epoch) entries in a version vector. A pod with more accepts no writes. */
export const MAX_VECTOR = 64;
/** The limits on concurrent versions. Above MAX_OPEN_SIBLINGS, a pod accepts no writes until its owner merges them. */
export const MAX_OPEN_SIBLINGS = 8;
export const MAX_SIBLINGS = 64;
/** The maximum number of versions, including those that a legal hold keeps. */
export const MAX_VERSIONS = 256;

/** A dot identifies the n-th write that a host accepted. After a disk wipe, the host starts a new epoch and count. */
export const dotShape = record({ host: peer, epoch: integer, n: integer });
export type Dot = Readonly<Of<typeof dotShape>>;
/** A version vector: the latest known write of each host, sorted by rank and epoch. */
export const vectorShape = list(dotShape, MAX_VECTOR);
export type Vector = readonly Dot[];

/** Content up to this size is one chunk, which every release can read. Live nodes accept no larger chunk. */
export const CHUNK_BYTES = 4 * 1024 * 1024;
/** The maximum number of chunks before a version's last one. */
export const MAX_CHUNKS = 256;
/** The maximum number of chunks in all of a pod's versions, so that their names fit in one message. */
export const MAX_POD_CHUNKS = 4_096;
export const MAX_DETAILS_BYTES = 2_048;

/** Names a chunk. Unlike a `ref`, it does not make a driver send or store the bytes. */
export const chunkNameShape: Shape<Ref> = record({ hash: text(128), sizeBytes: integer, keyId: integer });

function versionShapeOf(chunk: Shape<Ref>) {
  return record({
    /** The whole content, or its last chunk if `chunks` is set. */
    content: chunk,
    dot: dotShape,
    /** The writes that the writer had seen. This version supersedes exactly those. */
    context: vectorShape,
    /** The id of the write request, for deduplication (R5.3-2). */
    writer: peer,
    writerBoot: integer,
    n: integer,
    wallUs: integer,
    /** The chunks before `content`, in order. */
    chunks: addedField(list(chunk, MAX_CHUNKS)),
    /** The file's name, type and date, which the owner has encrypted. Nodes cannot read them. */
    details: addedField(text(MAX_DETAILS_BYTES)),
  });
}

/** A version of a pod: its content, the write that created it, and that write's causal context. */
export type Version = WithOptional<Of<ReturnType<typeof versionShapeOf>>, 'chunks' | 'details'>;
export const versionShape: Shape<Version> = versionShapeOf(ref);
/** A version without its bytes. The receiver requests the chunks that it needs. */
export const listedVersionShape: Shape<Version> = versionShapeOf(chunkNameShape);

export function chunksOf({ chunks, content }: Pick<Version, 'chunks' | 'content'>): Ref[] {
  return [...(chunks ?? []), content];
}

export function isChunked({ chunks }: Version): boolean {
  return (chunks ?? null) !== null;
}

export function sizeOf(version: Pick<Version, 'chunks' | 'content'>): number {
  return totalBytesOf(version.chunks ?? []) + version.content.sizeBytes;
}

export function totalBytesOf(chunks: readonly Pick<Ref, 'sizeBytes'>[]): number {
  let bytes = 0;
  for (const { sizeBytes } of chunks) bytes += sizeBytes;
  return bytes;
}

/** Returns a text that is equal for versions with the same stored bytes. */
function contentIdOf(version: Version): string {
  if (!isChunked(version)) return version.content.hash;
  return chunksOf(version)
    .map(({ hash }) => hash)
    .join(' ');
}

type Order = Pick<Pure, 'rank'>;
type Write = Pick<Version, 'dot' | 'context'>;

export function compareDots(pure: Order, left: Dot, right: Dot): number {
  if (left.host !== right.host) return pure.rank(left.host) - pure.rank(right.host);
  return left.epoch !== right.epoch ? left.epoch - right.epoch : left.n - right.n;
}

/** Returns the vector's counter for a host and epoch, or 0. */
export function countOf(vector: Vector, { host, epoch }: Dot): number {
  for (const dot of vector) if (dot.host === host && dot.epoch === epoch) return dot.n;
  return 0;
}

export function isSeen(vector: Vector, dot: Dot): boolean {
  return countOf(vector, dot) >= dot.n;
}

/** Returns the element-wise maximum of two vectors. */
export function mergeVectors(pure: Order, left: Vector, right: Vector): Dot[] {
  const joined = left.map((dot) => ({ ...dot, n: Math.max(dot.n, countOf(right, dot)) }));
  for (const dot of right) if (countOf(left, dot) === 0) joined.push({ ...dot });
  return joined.sort((one, other) => compareDots(pure, one, other));
}

/** Returns the vector of a reader who has seen these versions. */
export function vectorOf(pure: Order, versions: readonly Write[]): Dot[] {
  let all: Dot[] = [];
  for (const { context, dot } of versions) all = mergeVectors(pure, mergeVectors(pure, all, context), [dot]);
  return all;
}

/**
 * Returns the context for a write that follows a read. `known` is what the writer had seen before.
 *
 * A vector that covers a host's write also covers all its earlier ones. A possibly stale read may lack one of those,
 * e.g. after the host handed its replica over. The context then stops before the gap, so the next write keeps both the
 * unseen version and those after it. After a complete read, a gap is a write that no longer exists.
 */
export function contextAfterRead(
  pure: Order,
  versions: readonly Write[],
  mayBeStale: boolean,
  known: Vector = [],
): Dot[] {
  if (!mayBeStale) return vectorOf(pure, versions);
  let context = [...known];
  for (const version of versions) context = mergeVectors(pure, context, version.context);
  for (const { dot } of [...versions].sort((one, other) => one.dot.n - other.dot.n))
    context = vectorAfterWrite(pure, { context, dot });
  return context;
}

export function nextDot(context: Vector, versions: readonly Version[], host: Peer, epoch: number): Dot {
  const known = versions.flatMap(({ context: seen, dot }) => [...seen, dot]);
  return nextDotOf(context, known, host, epoch);
}

/** Returns a dot above all of the host's dots in `vector` and `dots`. */
export function nextDotOf(vector: Vector, dots: readonly Dot[], host: Peer, epoch: number): Dot {
  const own = { host, epoch, n: 0 };
  let n = countOf(vector, own);
  for (const dot of dots) n = Math.max(n, countOf([dot], own));
  return { host, epoch, n: n + 1 };
}

/**
 * Returns a writer's version vector after its write. A vector has no gaps, so the write is omitted if the host accepted
 * earlier writes that the writer has not seen. Otherwise the writer's next write would discard those unread.
 */
export function vectorAfterWrite(pure: Order, { context, dot }: Pick<Version, 'context' | 'dot'>): Dot[] {
  const isNext = countOf(context, dot) >= dot.n - 1;
  return isNext ? mergeVectors(pure, context, [dot]) : [...context];
}

/**
 * CRDT merge of two version sets. It keeps the versions that are not superseded (R6.1-6), or all of them under a legal
 * hold (R6.1-5). A host that lost a write may reuse its dot for other content, and then both versions are kept.
 */
export function mergeVersions(
  pure: Order,
  left: readonly Version[],
  right: readonly Version[],
  isHeld = false,
): Version[] {
  const all = [...left, ...right];
  const ordered = (isHeld ? all : currentVersionsOf(all)).sort((one, other) => {
    const difference = compareDots(pure, one.dot, other.dot);
    if (difference !== 0) return difference;
    const oneId = contentIdOf(one);
    const otherId = contentIdOf(other);
    if (oneId !== otherId) return oneId < otherId ? -1 : 1;
    // A host that lost a write may accept the same write again under the same dot. The earlier one wins. A stored version
    // may lack its details.
    return one.wallUs - other.wallUs || Number(!one.details) - Number(!other.details);
  });
  return ordered
    .filter((version, i) => {
      const before = ordered[i - 1];
      return (
        i === 0 ||
        compareDots(pure, version.dot, before.dot) !== 0 ||
        contentIdOf(version) !== contentIdOf(before)
      );
    })
    .slice(0, isHeld ? MAX_VERSIONS : MAX_SIBLINGS);
}

/** Returns the versions that no other version supersedes. */
export function currentVersionsOf<V extends Write>(versions: readonly V[]): V[] {
  return versions.filter(
    (version) => !versions.some(({ context }) => countOf(context, version.dot) >= version.dot.n),
  );
}

/**
 * Returns one version per write request (R5.3-2). During a network partition, two hosts may both accept a retried
 * write. Replicas keep both versions, because a host's counter must have no gaps, but readers are shown only one.
 */
export function onePerWrite<V extends Version>(versions: readonly V[]): V[] {
  // Prefer a current version, because under a legal hold one of the duplicates may already be superseded.
  const preferred = [...currentVersionsOf(versions), ...versions];
  return versions.filter((version) => preferred.find((one) => isSameWrite(one, version)) === version);
}

type RequestId = Pick<Version, 'writer' | 'writerBoot' | 'n'>;

export function isSameRequest(one: RequestId, other: RequestId): boolean {
  return one.writer === other.writer && one.writerBoot === other.writerBoot && one.n === other.n;
}

function isSameWrite(one: Version, other: Version): boolean {
  if (!isSameRequest(one, other)) return false;
  // Each attempt encrypts its chunks anew, and a listed version still has the hashes of the ciphertext.
  return one.content.keyId !== 0 && isChunked(one)
    ? sizeOf(one) === sizeOf(other)
    : contentIdOf(one) === contentIdOf(other);
}

/** Returns the writes that these versions neither include nor supersede. */
export function unknownTo(versions: readonly Version[], writes: readonly Dot[]): Dot[] {
  const isSame = (one: Dot, other: Dot): boolean => one.n === other.n && isSeen([one], other);
  return writes.filter(
    (write) => !versions.some(({ dot, context }) => isSame(dot, write) || isSeen(context, write)),
  );
}
