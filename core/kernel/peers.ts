import type { Shape } from './shape.ts';

/** A node-local number for a node id. Use it only as a key or for equality; use `rank` for ordering and hashing. */
export type Peer = number;

/** A node's devices are peers with fixed negative numbers. Their envelopes never cross the network. */
export const DISK: Peer = -1;
export const ACCELERATOR: Peer = -2;
export const OBSERVER: Peer = -3;
export const KEYS: Peer = -4;
export const NETWORK: Peer = -5;

export const NOBODY: Peer = -9;

/** Maps peer numbers to ids. An id is the SHA-256 of a root public key, as 64 lower-case hexadecimal digits (R4-3). */
export interface Ids {
  idOf(peer: Peer): string;
  peerOf(id: string): Peer;
  /** The first 52 bits of the id as an integer: the canonical order of peers. */
  rank(peer: Peer): number;
}

/**
 * The pure functions that a driver provides to a node's steps.
 * - `verify` checks a signature over a hash. Signing needs a secret, so it goes through the KEYS device.
 * - `choose` returns 0, the production behaviour, unless the run explores alternatives that the protocol allows.
 * - `once` interns a value, so that thousands of simulated nodes share one copy.
 */
export interface Pure extends Ids {
  hash(bytes: Uint8Array): string;
  verify(signer: Peer, hash: string, signature: string): boolean;
  choose(label: string, count: number): number;
  once<T extends object>(shape: Shape<T>, value: T): T;
}

export function rankOfId(id: string): number {
  return parseInt(id.slice(0, 13), 16);
}
