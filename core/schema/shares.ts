/** Members' shares of capacity (R2-13). A request's origin is its account, whichever API key or gateway it uses. */
import { NOBODY, type Peer } from '../kernel/peers.ts';
import { NO_ACCOUNT, type Priority } from './priority.ts';
import type { RequestSpec } from './request-spec.ts';

/** A job, a search or a new request. */
export interface Claim {
  readonly origin: Peer;
  readonly priority: Priority | null;
}

/** Returns the share that a request counts against. New keys are free, so callers without accounts have one together. */
export function shareOf({ origin, priority }: Claim): Peer {
  return priority === NO_ACCOUNT ? NOBODY : origin;
}

/** Returns a function that gives the number of `claims` with the same share as its argument. */
export function countByShare(claims: readonly Claim[]): (claim: Claim) => number {
  const counts = new Map<Peer, number>();
  for (const claim of claims) counts.set(shareOf(claim), (counts.get(shareOf(claim)) ?? 0) + 1);
  return (claim) => counts.get(shareOf(claim)) ?? 0;
}

const HELD_PER_FREE = 4;

/**
 * Returns true if a member may take no more of a table or buffer whose entries cannot be evicted.
 *
 * The limit is a multiple of the free space (a dynamic threshold). One member can fill four fifths, several heavy
 * members converge on equal parts, and some room always remains for a member who holds little.
 */
export function exceedsShare(held: number, free: number): boolean {
  return held > HELD_PER_FREE * free;
}

/** A live node's memory for prompts and answers, and the part that a member may hold however little is free. */
const BUFFER_BYTES = 64 * 1024 * 1024;
const LIGHT_BYTES = 4 * 1024 * 1024;

type Prompted = Claim & { readonly want: RequestSpec };

/** Returns true if a further prompt would give its member too much of the memory that the `open` requests use. */
export function exceedsPromptShare(open: readonly Prompted[], added: Claim, want: RequestSpec): boolean {
  let heldBytes = 0;
  let freeBytes = BUFFER_BYTES;
  for (const one of open) {
    freeBytes -= one.want.prompt.sizeBytes;
    if (shareOf(one) === shareOf(added)) heldBytes += one.want.prompt.sizeBytes;
  }
  const { sizeBytes } = want.prompt;
  return heldBytes > LIGHT_BYTES && exceedsShare(heldBytes + sizeBytes, freeBytes - sizeBytes);
}
