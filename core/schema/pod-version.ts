import type { Peer, Pure } from '../kernel/peers.ts';
import { integer, list, peer, record, ref, type Of } from '../kernel/shape.ts';

/** Hosts, in their epochs, that have taken writes of one pod. A pod with more takes no writes. */
export const MAX_VECTOR = 64;
/** Concurrent versions that a pod can have; above the first number it takes no writes until its owner has merged them. */
export const MAX_OPEN_SIBLINGS = 8;
export const MAX_SIBLINGS = 64;
/** Versions that a pod can have with those that a legal hold keeps. */
export const MAX_VERSIONS = 256;

/** The n-th write that a host has taken. A host whose disk was wiped has another epoch, and so counts anew. */
export const dotShape = record({ host: peer, epoch: integer, n: integer });
export type Dot = Readonly<Of<typeof dotShape>>;
/** The last write of each host that is known of. Sorted by rank and epoch. */
export const vectorShape = list(dotShape, MAX_VECTOR);
export type Vector = readonly Dot[];

/** What a pod holds after a write: its content as a whole, which write made it, and what that write came after. */
export const versionShape = record({
  content: ref,
  dot: dotShape,
  /** All writes that the writer had seen: this one comes after them, and after no others. */
  context: vectorShape,
  /** The request that wrote it: the same request writes once (R5.3-2). */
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

/** Up to which of its writes a vector knows of a host. */
export function countOf(vector: Vector, { host, epoch }: Dot): number {
  for (const dot of vector) if (dot.host === host && dot.epoch === epoch) return dot.n;
  return 0;
}

/** Whether somebody who has seen these writes has seen that one. */
export function isSeen(vector: Vector, dot: Dot): boolean {
  return countOf(vector, dot) >= dot.n;
}

/** The least vector that knows of every write that one of both knows of. */
export function joinVectors(pure: Order, left: Vector, right: Vector): Dot[] {
  const joined = left.map((dot) => ({ ...dot, n: Math.max(dot.n, countOf(right, dot)) }));
  for (const dot of right) if (countOf(left, dot) === 0) joined.push({ ...dot });
  return joined.sort((one, other) => compareDots(pure, one, other));
}

/** All writes that some versions know of: what somebody has seen who has read them. */
export function vectorOf(pure: Order, versions: readonly Version[]): Dot[] {
  let all: Dot[] = [];
  for (const { context, dot } of versions) all = joinVectors(pure, joinVectors(pure, all, context), [dot]);
  return all;
}

/** The next write of a host: unlike every one that it has taken. */
export function nextDot(context: Vector, versions: readonly Version[], host: Peer, epoch: number): Dot {
  const known = versions.flatMap(({ context: seen, dot }) => [...seen, dot]);
  return nextDotOf(context, known, host, epoch);
}

/** The next number of a host above all that are known of it. */
export function nextDotOf(vector: Vector, dots: readonly Dot[], host: Peer, epoch: number): Dot {
  const own = { host, epoch, n: 0 };
  let n = countOf(vector, own);
  for (const dot of dots) n = Math.max(n, countOf([dot], own));
  return { host, epoch, n: n + 1 };
}

/**
 * What a writer has seen after a write: itself too, unless its host has taken other writes meanwhile that the writer has not
 * seen. A vector has no gaps, and who said to have seen those would have them dropped unread.
 */
export function seenAfter(pure: Order, { context, dot }: Version): Dot[] {
  const isNext = countOf(context, dot) >= dot.n - 1;
  return isNext ? joinVectors(pure, context, [dot]) : [...context];
}

/**
 * What is left of two sets of versions: those that no other comes after (R6.1-6), and under a legal hold all (R6.1-5). A join: the order
 * in which sets meet, and how often, does not matter. A host whose disk has lost a write may give its number to another: both stand.
 */
export function joinVersions(
  pure: Order,
  left: readonly Version[],
  right: readonly Version[],
  isHeld = false,
): Version[] {
  const all = [...left, ...right];
  const ordered = (isHeld ? all : lastOf(all)).sort((one, other) => {
    const difference = compareDots(pure, one.dot, other.dot);
    if (difference !== 0) return difference;
    // A host whose disk has lost a write may take it again under the same number: the earlier one wins.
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

/** The versions that no other comes after: what the pod holds now. */
export function lastOf<V extends Version>(versions: readonly V[]): V[] {
  return versions.filter(
    (version) => !versions.some(({ context }) => countOf(context, version.dot) >= version.dot.n),
  );
}

/**
 * One version for each write (R5.3-2). Two hosts that do not hear each other may both take a write that is asked for again. Copies keep both,
 * since the numbers of a host must have no gaps; whoever uses the contents takes one, and the vector of all.
 */
export function onePerWrite<V extends Version>(versions: readonly V[]): V[] {
  // Under a legal hold one of the two may have been written over.
  const preferred = [...lastOf(versions), ...versions];
  return versions.filter((version) => preferred.find((one) => isSameWrite(one, version)) === version);
}

function isSameWrite(one: Version, { writer, writerBoot, n, content }: Version): boolean {
  return (
    one.writer === writer && one.writerBoot === writerBoot && one.n === n && one.content.hash === content.hash
  );
}
