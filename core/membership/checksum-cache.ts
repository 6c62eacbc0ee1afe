import type { Digest } from '../kernel/digest.ts';
import type { Member } from './member.ts';

const PLACES = 1 << 14;

/** A direct-mapped cache of each update's contribution (term) to the table checksum. Thousands of tables share updates. */
const members: (Member | null)[] = new Array<null>(PLACES).fill(null);
/** Each entry holds the member's rank (eight bytes), followed by the two words of the term. */
const ranks = new Float64Array(2 * PLACES);
const words = new Int32Array(ranks.buffer);

/** Copies the cached checksum term of a member into `term`. Returns false on a cache miss. */
export function readCachedTerm(member: Member, rank: number, term: Digest): boolean {
  const place = member.peer & (PLACES - 1);
  if (members[place] !== member || ranks[2 * place] !== rank) return false;
  term.high = words[4 * place + 2];
  term.low = words[4 * place + 3];
  return true;
}

export function cacheTerm(member: Member, rank: number, { high, low }: Digest): void {
  const place = member.peer & (PLACES - 1);
  members[place] = member;
  ranks[2 * place] = rank;
  words[4 * place + 2] = high;
  words[4 * place + 3] = low;
}
