import type { Step } from '../feature/feature.ts';
import { enqueueGossip, gossipListShape } from '../kernel/gossip-queue.ts';
import {
  derived,
  flag,
  integer,
  trailingField,
  optional,
  record,
  shared,
  table,
  text,
  type Of,
  peer,
} from '../kernel/shape.ts';
import {
  archiveShape,
  documentOf,
  nameOfDocument,
  openArchive,
  type Archive,
  type ArchiveContext,
} from './log/archive.ts';
import { consensusShape } from './consensus/consensus.ts';
import {
  CLUSTER,
  documentId,
  documentShape,
  type Charter,
  type Entry,
  type GovernanceDocument,
} from './documents/documents.ts';
import { findActiveEffects, activeEffectsShape } from './rules/effects.ts';
import { noteEntries } from './notes.ts';
import { isOfCluster } from './rules/scopes.ts';
import { acceptDocument } from './log/intake.ts';
import type { Reason } from '../wording/reason.ts';
import { mark } from '../kernel/marks.ts';

/** A node's state for one decision log. It is created when the charter arrives. */
const governanceShape = record({
  archive: archiveShape,
  inForce: activeEffectsShape,
  /** On a validator, the consensus state for the next height. */
  consensus: optional(consensusShape),
  /** The hash of the entry that the consensus state follows, or null if it is unknown. */
  consensusAfter: optional(documentId),
  /** The node epoch in which the consensus state was stored; see `governanceRecordShape`. */
  epoch: integer,
  /** Write id of the consensus state, or null once it is on disk. */
  storing: optional(integer),
  /** Documents being signed, by request id. */
  signing: table(integer, shared(documentShape)),
  fresh: gossipListShape,
  /** Monotonic times of the next gossip, anti-entropy round and validator wake-up. */
  nextPassUs: integer,
  nextRoundUs: integer,
  nextLookUs: integer,
  /** During recovery, the time of the next question. */
  nextAskUs: integer,
  /** During a sole validator's recovery, the length of each member's log. */
  logLengths: table(peer, integer),
  /** The members whose logs contradicted this one in their latest anti-entropy exchange. */
  conflicts: table(peer, flag),
  /** Cached validity of offered entries, by hash. Cleared when the log changes. */
  verdicts: derived<ReadonlyMap<string, boolean>>(),
  /** The entry that this validator would offer. Null if there is none; undefined if it must be recomputed. */
  next: derived<Entry | null | undefined>(),
  /** After a restart, the boot in which the charter was first stored. Null if unknown. */
  sinceBoot: optional(integer),
});
export type Governance = Of<typeof governanceShape>;

/** Keyed by `logKeyOf`. */
export const scopesShape = record({ scopes: table(text(64), governanceShape) });
export type Scopes = Of<typeof scopesShape>;

/** A disk record: a document or a validator's consensus state. */
export const governanceRecordShape = record({
  document: optional(shared(documentShape)),
  /** When the node first saw the document. */
  wallUs: integer,
  consensus: optional(consensusShape),
  /** The node's epoch, or 0 except in a charter or consensus state. A mismatch reveals that a backup was restored. */
  epoch: integer,
  /** For a charter, the boot in which the node first stored it. */
  boot: trailingField(integer),
  consensusAfter: trailingField(documentId),
});
export type GovernanceRecord = Readonly<Of<typeof governanceRecordShape>>;
export type GovernanceStep = Step<Scopes>;

export function createGovernance(step: GovernanceStep, charter: Charter): Governance {
  const { node, now } = step;
  const archive = openArchive(node.pure, node.given.genesis, charter);
  const state: Governance = {
    archive,
    inForce: findActiveEffects(archive.chain, now.wallUs),
    consensus: null,
    consensusAfter: null,
    epoch: 0,
    storing: null,
    signing: new Map(),
    fresh: [],
    verdicts: new Map(),
    next: undefined,
    sinceBoot: null,
    nextPassUs: now.monoUs,
    nextRoundUs: now.monoUs,
    nextLookUs: now.monoUs,
    nextAskUs: 0,
    logLengths: new Map(),
    conflicts: new Map(),
  };
  step.state = { scopes: new Map(step.state?.scopes).set(logKeyOf(archive), state) };
  return state;
}

/** Returns a log's key: CLUSTER for the node's own cluster, otherwise the charter hash. */
export function logKeyOf({ charter, chain }: Archive): string {
  return isOfCluster(charter) ? CLUSTER : chain.id;
}

export function archiveContextOf(step: GovernanceStep, { archive }: Governance): ArchiveContext {
  const { node, now } = step;
  const place = logKeyOf(archive);
  const keep = (key: string, document: GovernanceDocument | null): void => {
    step.keep(
      `${place}/${key}`,
      document === null ? null : governanceRecordOf({ document, wallUs: now.wallUs }),
    );
  };
  return { pure: node.pure, now, archive, keep };
}

export function governanceRecordOf(one: Partial<GovernanceRecord>): GovernanceRecord {
  return { document: null, wallUs: 0, consensus: null, epoch: 0, boot: null, consensusAfter: null, ...one };
}

/** Gossip delay, so that related documents such as a round's votes share a message. */
const BATCH_US = 50_000;

export function queueGossip({ now }: GovernanceStep, state: Governance, name: string): void {
  enqueueGossip(state.fresh, name);
  state.nextPassUs = Math.min(state.nextPassUs, now.monoUs + BATCH_US);
}

/** Adds a document, queues it for gossip and invalidates what depends on it. Returns the error, or null. */
export function ingestDocument(
  step: GovernanceStep,
  state: Governance,
  document: GovernanceDocument,
): Reason | null {
  const keeper = archiveContextOf(step, state);
  const { height, head } = state.archive.chain;
  const error = acceptDocument(keeper, document);
  if (error !== null) return error;
  const { chain } = state.archive;
  queueGossip(step, state, nameOfDocument(keeper.pure, document));
  state.nextLookUs = step.now.monoUs;
  // Offers, votes and comments do not affect the next entry.
  if (document.offer === null && document.vote === null && document.comment === null) state.next = undefined;
  if (chain.height !== height || chain.head !== head) {
    state.verdicts = new Map();
    state.inForce = { ...state.inForce, untilWallUs: 0 };
    noteEntries(step, state, height);
    // The last endorsement is not stored, but becomes part of the entry.
    if (mark('log-continued', document.endorsement !== null)) queueGossip(step, state, chain.head);
    if (chain.names[height] !== head) state.conflicts.clear();
    // A council's log may be waiting for this region's decision.
    for (const other of step.state!.scopes.values()) {
      other.nextLookUs = step.now.monoUs;
      other.next = undefined;
    }
  }
  return null;
}

/** Starts signing a document. `onSigned` completes it. */
export function sign(step: GovernanceStep, state: Governance, one: Partial<GovernanceDocument>): void {
  const document = documentOf(one);
  const name = nameOfDocument(step.node.pure, document);
  const isUnderWay = [...state.signing.values()].some(
    (other) => nameOfDocument(step.node.pure, other) === name,
  );
  if (!isUnderWay) state.signing.set(step.sign(name), document);
}

/** Finds an open or decided document by hash. */
export function findDocument({ archive }: Governance, name: string): GovernanceDocument | null {
  const { chain, charter, decisions, open } = archive;
  const found = open.get(name);
  if (found !== undefined) return found;
  const height = chain.names.indexOf(name);
  if (height < 0) return null;
  return height === 0 ? documentOf({ charter }) : documentOf({ decision: decisions[height - 1] });
}

/** Returns the node's copy of its own cluster's log, or null without a charter. */
export function clusterArchiveOf({ features }: Pick<GovernanceStep['node'], 'features'>): Archive | null {
  return features.governance?.scopes.get(CLUSTER)?.archive ?? null;
}

/** Returns true if a decision of the cluster bans this node now. The node's configuration can be one step behind. */
export function isSelfRemoved({ node, now, state }: GovernanceStep): boolean {
  const own = state?.scopes.get(CLUSTER);
  if (own === undefined) return false;
  const isCurrent = now.wallUs < own.inForce.untilWallUs;
  const { removedNodes } = isCurrent ? own.inForce : findActiveEffects(own.archive.chain, now.wallUs);
  return removedNodes.includes(node.self);
}
