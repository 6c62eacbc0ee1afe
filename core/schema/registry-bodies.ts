import { flag, integer, list, optional, peer, record, text, upTo, word, type Of } from '../kernel/shape.ts';
import {
  attestationShape,
  MAX_ATTESTATIONS,
  loadShape,
  manifestShape,
  manifestVersionShape,
} from './manifest.ts';

/** A node's signed manifest with its attestations. */

export const announcementShape = record({
  manifest: manifestShape,
  version: manifestVersionShape,
  signature: text(256),
  attestations: list(attestationShape, MAX_ATTESTATIONS),
});
export type Announcement = Readonly<Of<typeof announcementShape>>;

/** Two manifests that one node signed with the same version. Any node can verify this proof of equivocation (R4-3). */
export const evidenceShape = record({ first: announcementShape, second: announcementShape });
export type Evidence = Readonly<Of<typeof evidenceShape>>;

/** The bound on hop counts. The `maxHops` parameter cannot exceed it. */
const MAX_PASSES = 8;
export const evidenceBody = record({ evidence: evidenceShape, hopsLeft: upTo(MAX_PASSES) });
export type EvidenceFound = Readonly<Of<typeof evidenceBody>>;

/** A summary of a directory entry, sufficient for two index nodes to determine which has the newer one. */
const heldShape = record({
  peer,
  version: manifestVersionShape,
  high: word,
  low: word,
  isQuarantined: flag,
});
export type Held = Readonly<Of<typeof heldShape>>;
export const MAX_HELD = 128;

export const directoryBody = record({
  /** In the opening message, the two-word checksum of each rank range. It is empty in replies. */
  sums: list(word, 64),
  /** In a reply, the sender's entries with ranks in [fromRank, untilRank), and the entries that it requests. */
  fromRank: integer,
  untilRank: integer,
  held: list(heldShape, MAX_HELD),
  wanted: list(peer, MAX_HELD),
});
export type DirectoryPart = Readonly<Of<typeof directoryBody>>;

const rowShape = record({
  announced: announcementShape,
  load: optional(loadShape),
  /** The time since the sender last heard from the node directly. */
  ageUs: integer,
  hopsLeft: upTo(MAX_PASSES),
});
export type Row = Readonly<Of<typeof rowShape>>;
export const MAX_ROWS = 8;
export const rowsBody = record({ rows: list(rowShape, MAX_ROWS) });
export type Rows = Readonly<Of<typeof rowsBody>>;
