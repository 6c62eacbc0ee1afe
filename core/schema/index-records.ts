import type { Peer } from '../kernel/peers.ts';
import { integer, list, peer, record } from '../kernel/shape.ts';
import { evidenceShape } from './registry-bodies.ts';

/** The disk records of an index node. The directory is not stored, because nodes announce themselves again. */

/** The limits on nodes per uptime record and on the number of records. The uptime of further nodes is not stored. */
export const MAX_CONDUCT_PAGE = 64;
export const MAX_CONDUCT_PAGES = 15;

/** A snapshot of the observed uptime of vouched-for nodes (R8.1-3). */
export const conductRecordShape = record({
  atWallUs: integer,
  subjects: list(record({ subject: peer, observedUs: integer, awayUs: integer }), MAX_CONDUCT_PAGE),
});

export function conductKey(page: number): string {
  return `conduct/${page}`;
}

/** Proof that a node has equivocated (R4-3), by the node's id. */
export const evidenceRecordShape = evidenceShape;

export function evidenceKey(idOf: (peer: Peer) => string, culprit: Peer): string {
  return `evidence/${idOf(culprit)}`;
}
