import { replyAddressShape } from '../base/reply-address.ts';
import { name } from '../schema/manifest.ts';
import { NEVER_US } from '../kernel/time.ts';
import {
  flag,
  integer,
  list,
  optional,
  peer,
  record,
  shared,
  table,
  upTo,
  type Of,
} from '../kernel/shape.ts';
import {
  channelShape,
  entryShape,
  MAX_PAGE,
  MAX_PAGES,
  pageShape,
  verdictShape,
  verdictTermsShape,
  versionId,
  withdrawalShape,
  type ModelEntry,
} from '../schema/model-documents.ts';

/** The signed documents about models. Each table holds at most MAX_TOLD; further documents are rejected and counted. */
const registryShape = record({
  entries: table(versionId, shared(entryShape)),
  /** The pointer of each model's stable channel. */
  channels: table(name, shared(channelShape)),
  withdrawals: table(versionId, shared(withdrawalShape)),
  verdicts: table(versionId, shared(verdictShape)),
});
export type Registry = Of<typeof registryShape>;

const heldPageShape = record({
  hashes: shared(pageShape),
  /** One flag per chunk, set if the chunk is stored here. */
  have: list(flag, MAX_PAGE),
  count: integer,
});
/** A complete or partial local copy of a version. */
const heldShape = record({
  pages: list(optional(heldPageShape), MAX_PAGES),
  /** True once every chunk is on disk. An incomplete copy is never served. */
  isWhole: flag,
  /** The last verification: the intact chunks so far, the pending VERIFY or 0, and the expiry of its result. */
  verification: optional(record({ count: integer, asking: integer, untilUs: integer })),
});
export type LocalCopy = Of<typeof heldShape>;

export const MAX_POLLED = 64;

/** The reasons for which a node does not run a model's latest release yet. */
export const WAIT_CAUSES = [
  'release-awaits-approval',
  'release-awaits-trial',
  'release-awaits-canary',
  'release-awaits-space',
  'release-awaits-source',
  'release-awaits-download',
] as const;
export type WaitCause = (typeof WAIT_CAUSES)[number];

const currentShape = record({
  /** The running version, or '' if there is none. */
  id: versionId,
  /** The previous version, kept for rollback until the new one has passed its trial. */
  previous: versionId,
  /** True while this node is the cluster's canary for the version. `sinceUs` is the start of the trial. */
  isTrial: flag,
  sinceUs: integer,
  /** True if the trial period has ended with too few jobs for a verdict. The node then runs trial jobs. */
  needsEvidence: flag,
  isWanted: flag,
  /** The canary poll: its deadline, its version, and whether another node goes first. */
  pollUntilUs: integer,
  pollFor: versionId,
  isOvertaken: flag,
  /** The time at which this node stops waiting for the verdict of earlier candidates. */
  waitUntilUs: integer,
  /** The canary candidates that precede this node, by rank. */
  ahead: list(peer, MAX_POLLED),
  /** The last version that was reported as too large for the accelerator. */
  unfit: versionId,
  /** The last release that was reported as waiting, with its index in WAIT_CAUSES. */
  wait: optional(record({ id: versionId, cause: upTo(WAIT_CAUSES.length - 1) })),
});
export type ActiveVersion = Of<typeof currentShape>;

const tallyShape = record({
  jobs: integer,
  failures: integer,
  /** The number of `jobs` that were trial jobs. They add no time or tokens. */
  trialRuns: integer,
  us: integer,
  readTokens: integer,
  writtenTokens: integer,
});
export type ModelTally = Of<typeof tallyShape>;

export function createTally(): ModelTally {
  return { jobs: 0, failures: 0, trialRuns: 0, us: 0, readTokens: 0, writtenTokens: 0 };
}

export const LOADING = 0;
export const LOADED = 1;
export const LEAVING = 2;
const loadStateShape = record({
  id: versionId,
  memoryBytes: integer,
  state: upTo(LEAVING),
  lastUsedUs: integer,
});
const MAX_LOADS = 64;

/** The backoff state after failed loads: the number of consecutive failures, and the time of the next attempt. */
const loadBackoffShape = record({ tries: integer, untilUs: integer });

export const MAX_HOLDERS = 32;
/** An outstanding request for a chunk or a page of chunk hashes. */
const wantedShape = record({
  holder: peer,
  n: integer,
  page: integer,
  /** The chunk's index in the page, or MAX_PAGE for the page itself. */
  place: upTo(MAX_PAGE),
  dueUs: integer,
  /** The sequence number of the pending STORE, or 0 if the data has not arrived yet. */
  storing: integer,
});
export type Wanted = Of<typeof wantedShape>;
const pullShape = record({
  id: versionId,
  holders: list(record({ peer, busy: integer, given: integer }), MAX_HOLDERS),
  wanted: list(wantedShape, 16),
  /** The backoff state of the search for holders. */
  nextAskUs: integer,
  restUntilUs: integer,
  tries: integer,
});
export type Pull = Of<typeof pullShape>;

/** A pending removal. It proceeds once every region that is guaranteed a copy has another one. */
const removalShape = record({
  owed: replyAddressShape,
  name,
  id: versionId,
  /** The guaranteed regions in which no other holder has confirmed a copy yet. */
  open: list(name, 32),
  untilUs: integer,
});

export const MAX_ASKERS = 32;
const relayedCopyShape = record({
  /** The copy is deleted if no request for it arrives by this time. */
  untilUs: integer,
  /** True if the local cluster wants the version. Only then is it fetched from a peered cluster, limiting it to one hop. */
  isForOwn: flag,
  /** The nodes to notify when the copy is complete. */
  askers: list(peer, MAX_ASKERS),
});

const uploadShape = record({ owed: replyAddressShape, id: versionId, page: integer, n: integer });
export const MAX_UPLOADS = 16;

const waitingShape = record({ owed: replyAddressShape, order: integer, name });
export const MAX_WAITING = 16;

/** A node's model state: the registry, local copies, running versions and pending operations. */
export const modelHostShape = record({
  registry: registryShape,
  held: table(versionId, heldShape),
  currents: table(name, currentShape),
  tallies: table(versionId, tallyShape),
  loads: list(loadStateShape, MAX_LOADS),
  setbacks: table(versionId, loadBackoffShape),
  pull: optional(pullShape),
  /** The holders that served corrupt data. They are not asked again. */
  liars: list(peer, MAX_HOLDERS),
  /** The versions that a bridge holds or fetches in order to relay them. */
  passing: table(versionId, relayedCopyShape),
  /** Uploaded pages whose disk writes are pending. */
  stocking: list(uploadShape, MAX_UPLOADS),
  removal: optional(removalShape),
  /** Operator commands that are answered on completion. */
  waiting: list(waitingShape, MAX_WAITING),
  /** Copies that this node has promised to keep while another node removes its own, until a running time (`runningUs`). */
  kept: table(versionId, integer),
  /** The verdict that is being signed, with the sequence number of the SIGN. */
  signing: optional(record({ n: integer, terms: verdictTermsShape })),
  nextRoundUs: integer,
  /** The time of the next rollout check. */
  nextLookUs: integer,
  /** The number of chunks served recently. It is halved in each anti-entropy round. */
  handed: integer,
});
export type ModelHost = Of<typeof modelHostShape>;

export function createModelHost(): ModelHost {
  return {
    registry: {
      entries: new Map(),
      channels: new Map(),
      withdrawals: new Map(),
      verdicts: new Map(),
    },
    held: new Map(),
    currents: new Map(),
    tallies: new Map(),
    loads: [],
    setbacks: new Map(),
    pull: null,
    liars: [],
    passing: new Map(),
    stocking: [],
    removal: null,
    waiting: [],
    kept: new Map(),
    signing: null,
    nextRoundUs: NEVER_US,
    nextLookUs: NEVER_US,
    handed: 0,
  };
}

/** Returns a map's keys in sorted order, so that behaviour never depends on insertion order. */
export function keysInOrder(of: ReadonlyMap<string, unknown>): string[] {
  return [...of.keys()].sort((left, right) => (left < right ? -1 : 1));
}

export function entryOf({ registry }: ModelHost, id: string): ModelEntry | null {
  return registry.entries.get(id) ?? null;
}

/** Returns the version that a model's stable channel points to, or null if the pointer or its entry is unknown. */
export function stableVersionOf({ registry }: ModelHost, model: string): string | null {
  const pointer = registry.channels.get(model);
  return pointer === undefined || !registry.entries.has(pointer.id) ? null : pointer.id;
}
