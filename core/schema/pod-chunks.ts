/** The messages and disk records that move, stage, verify and compare the chunks of pods. */
import { flag, integer, list, optional, record, ref, text, upTo, type Of } from '../kernel/shape.ts';
import { MAX_POD_KEYS } from './key-bodies.ts';
import { podId } from './pod-terms.ts';
import {
  chunkNameShape,
  dotShape,
  listedVersionShape,
  MAX_CHUNKS,
  MAX_DETAILS_BYTES,
  MAX_POD_CHUNKS,
  MAX_VERSIONS,
} from './pod-version.ts';

export const chunkHash = text(128);

/** A chunk's place in an upload. `boot` and `n` are the request id of the write that will complete the upload. */
export const uploadedChunkShape = record({
  boot: integer,
  n: integer,
  index: upTo(MAX_CHUNKS - 1),
  /** The size of the whole version, or 0 if it is unknown. The host reserves that much space. */
  totalBytes: integer,
});
/** `chunks` is the number of uploaded chunks that precede the write's own content. */
export const writtenFileShape = record({
  chunks: upTo(MAX_CHUNKS),
  details: optional(text(MAX_DETAILS_BYTES)),
});
/** The reply to a chunk, and to a write whose chunks are missing: the host has the upload's first `chunks` chunks. */
export const podUploadedBody = record({ chunks: upTo(MAX_CHUNKS) });
export type PodUploaded = Readonly<Of<typeof podUploadedBody>>;

/** With `chunk`, the reply has one version, whose content is that chunk of a listed version. */
export const readOptionsShape = record({
  chunk: optional(record({ dot: dotShape, index: upTo(MAX_CHUNKS), isLast: flag, hash: chunkHash })),
});

export const listingShape = record({
  versions: list(listedVersionShape, MAX_VERSIONS),
  /** The chunks that the sender cannot supply. */
  damaged: list(chunkHash, MAX_POD_CHUNKS),
});
export const podChunkWantedBody = record({ pod: podId, hash: chunkHash });
export type PodChunkWanted = Readonly<Of<typeof podChunkWantedBody>>;
/** `chunk` is null if the host lacks the chunk or may not send it. */
export const podChunkBody = record({ pod: podId, hash: chunkHash, chunk: optional(ref) });
export type PodChunk = Readonly<Of<typeof podChunkBody>>;

/** The maximum number of unfinished uploads to one pod. */
export const MAX_UPLOADS = 4;
/** Keeps the chunks of unfinished uploads and pulls on disk, and lists the replica's damaged chunks. */
export const stagedRecordShape = record({
  pod: podId,
  chunks: list(ref, 2 * MAX_POD_CHUNKS + MAX_UPLOADS * MAX_CHUNKS),
  damaged: list(chunkHash, MAX_POD_CHUNKS),
});
export const stagedKey = (pod: string): string => `pod-staged/${pod}`;

/** Asks the disk to read a stored chunk and compare it with its hash. `pod` is '' for a model's chunk. */
export const verifyBody = record({ pod: podId, chunk: chunkNameShape });
export type Verify = Readonly<Of<typeof verifyBody>>;
/** The disk also sends this unasked, with sequence number 0, when a read finds damage. `pod` is then '' if it is unknown. */
export const verifiedBody = record({ pod: podId, hash: chunkHash, isIntact: flag });
export type Verified = Readonly<Of<typeof verifiedBody>>;
/** Asks the KEYS device to read these keys from its disk. The reply lists those that it has lost. */
export const verifyKeysBody = record({ pod: podId, keys: list(integer, MAX_POD_KEYS) });
export type VerifyKeys = Readonly<Of<typeof verifyKeysBody>>;
/** Asks the disk to read back the records that it needs to serve a pod after a restart, or all records if `pod` is ''. */
export const verifyRecordsBody = record({ pod: podId });
export type VerifyRecords = Readonly<Of<typeof verifyRecordsBody>>;
/** `isIntact` is true if the records that were stored before the request are intact, or have been rewritten from memory. */
export const recordsVerifiedBody = record({ isIntact: flag });
export type RecordsVerified = Readonly<Of<typeof recordsVerifiedBody>>;

export const MAX_INVENTORY_PAGE = 256;
/** Requests the checksums of the replicas that changed after this position. */
export const inventoryWantedBody = record({ after: integer });
export type InventoryWanted = Readonly<Of<typeof inventoryWantedBody>>;
export const inventoryBody = record({
  boot: integer,
  /** The page covers the positions after `after`, up to `seen`. */
  after: integer,
  seen: integer,
  /** `print` is the replica's checksum, or '' if the host has no intact replica. */
  replicas: list(
    record({ pod: podId, print: text(128), keys: list(integer, MAX_POD_KEYS) }),
    MAX_INVENTORY_PAGE,
  ),
});
export type Inventory = Readonly<Of<typeof inventoryBody>>;

/** The current versions on the sender's disk. The request and the reply have the same fields, and `key` links them. */
export const podVersionsBody = record({
  pod: podId,
  key: integer,
  writes: list(dotShape, MAX_VERSIONS),
  /** True if the sender cannot replicate these versions, so that waiting for them is pointless. */
  isStuck: flag,
});
export type PodVersions = Readonly<Of<typeof podVersionsBody>>;
