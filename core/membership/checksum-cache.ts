import type { Digest } from '../kernel/digest.ts';
import type { Member } from './member.ts';

const PLACES = 1 << 14;

/**
 * Caches what a member's update adds to the sums over a table, since thousands of tables hold the same update. By a
 * hash of the peer; a newer entry takes the place of an older one.
 */
const members: (Member | null)[] = new Array<null>(PLACES).fill(null);
/** The rank that went into it, in eight bytes, and the two words that came of it. */
const ranks = new Float64Array(2 * PLACES);
const words = new Int32Array(ranks.buffer);

/** Puts into `term` what a member's words add; false if that is not known. */
export function recallTerm(member: Member, rank: number, term: Digest): boolean {
  const place = member.peer & (PLACES - 1);
  if (members[place] !== member || ranks[2 * place] !== rank) return false;
  term.high = words[4 * place + 2];
  term.low = words[4 * place + 3];
  return true;
}

export function keepTerm(member: Member, rank: number, { high, low }: Digest): void {
  const place = member.peer & (PLACES - 1);
  members[place] = member;
  ranks[2 * place] = rank;
  words[4 * place + 2] = high;
  words[4 * place + 3] = low;
}
