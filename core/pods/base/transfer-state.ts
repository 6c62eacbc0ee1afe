/** A pod host's state for unfinished uploads, pulls of replicas, and verification. */
import { replyAddressShape } from '../../base/reply-address.ts';
import {
  flag,
  integer,
  list,
  optional,
  peer,
  record,
  ref,
  shared,
  text,
  type Of,
} from '../../kernel/shape.ts';
import { chunkHash, MAX_UPLOADS } from '../../schema/pod-chunks.ts';
import { MAX_KNOWN_HOSTS, podCopyBody } from '../../schema/pod-records.ts';
import { podId } from '../../schema/pod-terms.ts';
import { chunkNameShape, MAX_CHUNKS, MAX_POD_CHUNKS } from '../../schema/pod-version.ts';

const uploadShape = record({
  /** The request id of the write that will complete the upload. Its writer is the pod's owner. */
  boot: integer,
  n: integer,
  chunks: list(ref, MAX_CHUNKS),
  reservedBytes: integer,
  dueUs: integer,
});
export type Upload = Of<typeof uploadShape>;

/** The part of a pod's disk state that is not in its replica. An entry has none unless a transfer or a repair is open. */
export const stagedShape = record({
  uploads: list(uploadShape, MAX_UPLOADS),
  /** The chunks of an unfinished pull. They are kept until `pulledUntilUs`, so that another pull can resume. */
  pulled: list(ref, MAX_POD_CHUNKS),
  pulledUntilUs: integer,
  /** The space that the pull will need when it is complete. */
  reservedBytes: integer,
  /** The replica's chunks that failed verification. */
  damaged: list(chunkHash, MAX_POD_CHUNKS),
  /** The time from which the damaged chunks are read again. */
  recheckUs: integer,
  /** Received chunks that wait for the next write, and those in the current one. Both count against the window. */
  arrived: list(ref, MAX_POD_CHUNKS),
  flying: list(ref, MAX_POD_CHUNKS),
  /** If the current write ends later than this, the disk has stalled. */
  stalledUs: integer,
  isChanged: flag,
  /** True if a record may be on disk, and if the current write leaves one. */
  isOnDisk: flag,
  isWritingRecord: flag,
});
export type Staged = Of<typeof stagedShape>;

/** The transfer of a replica from one host. It ends by handling `replica` again, when all its chunks are here. */
export const pullShape = record({
  pod: podId,
  source: replyAddressShape,
  /** The host that is asked for the chunks: the source, or a nearer holder. */
  supplier: peer,
  replica: shared(podCopyBody),
  /** The chunks that have not arrived, and those of them that have been requested. */
  missing: list(chunkNameShape, MAX_POD_CHUNKS),
  asked: list(chunkNameShape, MAX_POD_CHUNKS),
  dueUs: integer,
  /** The number of consecutive timeouts, and of all timeouts. Each one doubles the next. */
  silences: integer,
  timeouts: integer,
});
export type Pull = Of<typeof pullShape>;

/** Reads one replica's chunks and keys from disk, and its records too if another host is waiting. */
export const verificationShape = record({
  pod: podId,
  /** True if only the damaged chunks are read. */
  isRecheck: flag,
  /** The checksum of the versions when reading began, and the position of the next read. */
  contents: text(128),
  index: integer,
  /** The id of the pending device request, or 0. */
  asking: integer,
  /** The hosts that wait for the result. */
  waiting: list(record({ source: replyAddressShape, revision: integer }), MAX_KNOWN_HOSTS),
});
export type Verification = Of<typeof verificationShape>;

export const scrubShape = record({
  current: optional(verificationShape),
  /** The last pod scrubbed, and the number of entries left in this pass. */
  after: podId,
  left: integer,
  startedUs: integer,
  nextUs: integer,
});
