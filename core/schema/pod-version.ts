/** Dotted version vectors, which order the writes to a pod and keep concurrent ones as siblings. */
import type { Peer, Pure } from '../kernel/peers.ts';
import { integer, list, peer, record, ref, type Of } from '../kernel/shape.ts';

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

/** A version of a pod: its complete content, the write that created it, and that write's causal context. */
export const versionShape = record({
  content: ref,
  dot: dotShape,
  /** The writes that the writer had seen. This version supersedes exactly those. */
  context: vectorShape,
  /** The id of the write request, for deduplication (R5.3-2). */
  writer: peer,
  writerBoot: integer,
  n: integer,
  wallUs: integer,
});
export type Version = Readonly<Of<typeof versionShape>>;

type Order = Pick<Pure, 'rank'>;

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
export function vectorOf(pure: Order, versions: readonly Version[]): Dot[] {
  let all: Dot[] = [];
  for (const { context, dot } of versions) all = mergeVectors(pure, mergeVectors(pure, all, context), [dot]);
  return all;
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
export function vectorAfterWrite(pure: Order, { context, dot }: Version): Dot[] {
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
    // A host that lost a write may accept the same write again under the same dot. The earlier one wins.
    if (one.content.hash === other.content.hash) return one.wallUs - other.wallUs;
    return one.content.hash < other.content.hash ? -1 : 1;
  });
  return ordered
    .filter(({ dot, content }, i) => {
      const before = ordered[i - 1];
      return i === 0 || compareDots(pure, dot, before.dot) !== 0 || content.hash !== before.content.hash;
    })
    .slice(0, isHeld ? MAX_VERSIONS : MAX_SIBLINGS);
}

/** Returns the versions that no other version supersedes. */
export function currentVersionsOf<V extends Version>(versions: readonly V[]): V[] {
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

function isSameWrite(one: Version, { writer, writerBoot, n, content }: Version): boolean {
  return (
    one.writer === writer && one.writerBoot === writerBoot && one.n === n && one.content.hash === content.hash
  );
}
