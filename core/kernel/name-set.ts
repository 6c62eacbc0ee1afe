import { rankOfId } from './peers.ts';

const PARTS = 256;
const MODULUS = 2 ** 52;

/**
 * An immutable set of hashes, in 256 buckets by their first two digits. Two nodes find their differences cheaply by
 * comparing the total checksum, then the bucket checksums, then the names in the buckets that differ.
 */
export interface NameSet {
  /** The buckets, each sorted. */
  readonly parts: readonly (readonly string[])[];
  readonly sums: readonly number[];
  readonly sum: number;
}

export const NO_NAMES: NameSet = {
  parts: new Array<string[]>(PARTS).fill([]),
  sums: new Array<number>(PARTS).fill(0),
  sum: 0,
};

function partOf(name: string): number {
  return parseInt(name.slice(0, 2), 16);
}

/** Returns the bucket in which a page begins. A cursor comes from a client; if it is not a hash, the page is empty. */
function partOfCursor(cursor: string): number {
  const at = cursor === '' ? 0 : partOf(cursor);
  return at >= 0 ? at : PARTS;
}

export function nameSetOf(names: Iterable<string>): NameSet {
  const parts = NO_NAMES.parts.map((): string[] => []);
  for (const name of names) parts[partOf(name)].push(name);
  for (const part of parts) part.sort((left, right) => (left < right ? -1 : 1));
  const sums = parts.map((part) => part.reduce(addName, 0));
  return { parts, sums, sum: sums.reduce((sum, one) => (sum + one) % MODULUS, 0) };
}

function addName(sum: number, name: string): number {
  return (sum + rankOfId(name)) % MODULUS;
}

/** Returns a copy with `name` added. The name must not be in the set. */
export function withName({ parts, sums, sum }: NameSet, name: string): NameSet {
  const at = partOf(name);
  const part = parts[at].toSpliced(placeAfter(parts[at], name), 0, name);
  const more = { parts: parts.slice(), sums: sums.slice(), sum: addName(sum, name) };
  more.parts[at] = part;
  more.sums[at] = addName(sums[at], name);
  return more;
}

/** Returns up to `most` names after `name`, in order. Pass '' to start at the beginning. */
export function namesAfter({ parts }: NameSet, name: string, most: number): string[] {
  const next: string[] = [];
  const first = partOfCursor(name);
  for (let at = first; at < PARTS && next.length < most; at++)
    for (const other of parts[at]) if (next.length < most && (at > first || other > name)) next.push(other);
  return next;
}

/** Returns the `n`th name after `name`, counting from 1, or null if there are fewer. It skips whole buckets. */
export function nthNameAfter({ parts }: NameSet, name: string, n: number): string | null {
  const first = partOfCursor(name);
  let left = n;
  for (let at = first; at < PARTS; at++) {
    const part = parts[at];
    const start = at === first ? placeAfter(part, name) : 0;
    if (start + left <= part.length) return part[start + left - 1];
    left -= part.length - start;
  }
  return null;
}

/** Returns the index of the first name in a sorted bucket that is greater than `name`. */
function placeAfter(part: readonly string[], name: string): number {
  let low = 0;
  let high = part.length;
  while (low < high) {
    const middle = (low + high) >> 1;
    if (part[middle] > name) high = middle;
    else low = middle + 1;
  }
  return low;
}

/** Returns as many leading buckets of `among` as fit in `most` hashes, together with those hashes. */
export function namesIn(
  set: NameSet,
  among: readonly number[],
  most: number,
): { readonly parts: number[]; readonly names: string[] } {
  const parts: number[] = [];
  const names: string[] = [];
  for (const at of among) {
    if (names.length + set.parts[at].length > most) break;
    parts.push(at);
    names.push(...set.parts[at]);
  }
  return { parts, names };
}
