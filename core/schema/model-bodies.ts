import { name } from './manifest.ts';
import { flag, integer, list, optional, peer, record, ref, text, upTo, type Of } from '../kernel/shape.ts';
import {
  channelShape,
  entryShape,
  MAX_PAGE,
  MAX_PAGES,
  pageShape,
  verdictShape,
  versionId,
  withdrawalShape,
} from './model-documents.ts';
import { reasonShape } from '../wording/reason-shape.ts';

/** The maximum number of documents of one type in a message. */
export const MAX_MODEL_DOCUMENTS = 64;

/** Opens anti-entropy with a registry checksum. The receiver replies only if its own differs. */
export const roundBody = record({ sum: text(128) });
export type ModelRound = Readonly<Of<typeof roundBody>>;

export const modelNewsBody = record({
  entries: list(entryShape, MAX_MODEL_DOCUMENTS),
  channels: list(channelShape, MAX_MODEL_DOCUMENTS),
  withdrawals: list(withdrawalShape, MAX_MODEL_DOCUMENTS),
  verdicts: list(verdictShape, MAX_MODEL_DOCUMENTS),
  /** True if the receiver should reply with the documents that this message lacks. */
  asks: flag,
});
export type ModelNews = Readonly<Of<typeof modelNewsBody>>;

export const findHoldersBody = record({
  id: versionId,
  /** Asks the holder to keep its copy for a while, because the sender wants to remove its own. */
  isToKeep: flag,
  /** Asks a bridge without a copy to fetch and relay one. */
  isToPass: flag,
});
export type FindHolders = Readonly<Of<typeof findHoldersBody>>;

export const holderBody = record({
  id: versionId,
  region: name,
  isWhole: flag,
  /** True if the holder promises to keep its copy as requested. */
  keeps: flag,
  /** The number of chunks that the holder has served recently. */
  busy: integer,
});
export type Holder = Readonly<Of<typeof holderBody>>;

/** The canary poll, which a node sends before it tries a new version. */
export const findCanaryBody = record({ model: name, id: versionId });
export type FindCanary = Readonly<Of<typeof findCanaryBody>>;

export const canaryBody = record({
  model: name,
  id: versionId,
  /** True if the sender is a canary candidate. The poller waits for it if the sender has a lower rank. */
  isWilling: flag,
});
export type Canary = Readonly<Of<typeof canaryBody>>;

export const pageWantedBody = record({ id: versionId, page: upTo(MAX_PAGES - 1) });
export type PageWanted = Readonly<Of<typeof pageWantedBody>>;
export const chunkWantedBody = record({
  id: versionId,
  page: upTo(MAX_PAGES - 1),
  place: upTo(MAX_PAGE - 1),
});
export type ChunkWanted = Readonly<Of<typeof chunkWantedBody>>;
export const pageBody = record({ id: versionId, page: upTo(MAX_PAGES - 1), hashes: pageShape });
export type PageReply = Readonly<Of<typeof pageBody>>;
export const chunkBody = record({
  id: versionId,
  page: upTo(MAX_PAGES - 1),
  place: upTo(MAX_PAGE - 1),
  /** The driver delivers the message only once the receiver has exactly these bytes. */
  chunk: ref,
});
export type ChunkReply = Readonly<Of<typeof chunkBody>>;

/** A publisher's upload of one page of a version, with all its chunks. */
export const pageUploadBody = record({
  entry: entryShape,
  page: upTo(MAX_PAGES - 1),
  hashes: pageShape,
  /** The driver delivers the message only once the receiver has all of these chunks. */
  chunks: list(ref, MAX_PAGE),
});
export type PageUpload = Readonly<Of<typeof pageUploadBody>>;

/** Reports that an envelope from `peer` was dropped because its content did not match its hash. It reuses that request id. */
export const corruptContentBody = record({ peer });
export type CorruptContent = Readonly<Of<typeof corruptContentBody>>;

/** The operator's model commands. */
export const MODEL_ORDERS = ['pull', 'remove', 'check', 'update'] as const;
export const ORDER_PULL = 0;
export const ORDER_REMOVE = 1;
export const ORDER_CHECK = 2;
export const ORDER_UPDATE = 3;
export const modelOrderBody = record({ order: upTo(MODEL_ORDERS.length - 1), model: name });
export type ModelOrder = Readonly<Of<typeof modelOrderBody>>;

export const modelStateBody = record({
  model: name,
  /** The version that runs here and the channel's current version; null if there is none. */
  installed: optional(record({ id: versionId, version: integer })),
  latest: optional(record({ id: versionId, version: integer })),
  isLoaded: flag,
});
export type ModelState = Readonly<Of<typeof modelStateBody>>;

/** Asks the accelerator to load a version from its chunks, which are listed in order. */
export const loadModelBody = record({
  id: versionId,
  model: name,
  memoryBytes: integer,
  chunks: list(ref, MAX_PAGE * MAX_PAGES),
});
export type LoadModel = Readonly<Of<typeof loadModelBody>>;
export const unloadModelBody = record({ id: versionId });
export type UnloadModel = Readonly<Of<typeof unloadModelBody>>;
export const modelLoadedBody = record({
  id: versionId,
  /** The reason for a failed load; '' on success. */
  error: reasonShape(256),
  /** True if chunks could not be read from disk, which is not a fault of the version. */
  isUnread: flag,
});
export type ModelLoaded = Readonly<Of<typeof modelLoadedBody>>;
