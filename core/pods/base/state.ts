import { PodIndex } from './host-index.ts';
import type { Peer } from '../../kernel/peers.ts';
import { NEVER_US } from '../../kernel/time.ts';
import { attestationShape, MAX_ATTESTATIONS, name } from '../../schema/manifest.ts';
import type { Node } from '../node.ts';
import { agreementKey, MAX_POD_KEYS } from '../../schema/key-bodies.ts';
import { RequestTable } from '../../kernel/request-table.ts';
import {
  flag,
  integer,
  list,
  optional,
  own,
  peer,
  record,
  shared,
  table,
  text,
  upTo,
  type Of,
} from '../../kernel/shape.ts';
import { compilePolicy, type PlaceRule } from '../../schema/location-policy.ts';
import { podId } from '../../schema/pod-terms.ts';
import { MAX_SEEDS } from '../../schema/admission-documents.ts';
import {
  hostStorageShape,
  MAX_KNOWN_HOSTS,
  MAX_USE_COUNTERS,
  podCopyShape,
  podMetadataShape,
  spentShape,
  type PodCopy,
} from '../../schema/pod-records.ts';
import { sizeOf } from '../../schema/pod-version.ts';
import { keyRequestShape, operationShape, type Operation } from './request-state.ts';
import { pullShape, scrubShape, stagedShape, verificationShape } from './transfer-state.ts';
import { createMajority, majorityShape } from '../../majority/state.ts';

/** Tasks to run after a pod's write: acknowledge a replica, continue an operation or confirm metadata. */
export const ACK_REPLICA = 0;
export const CONTINUE_OPERATION = 1;
export const ACK_METADATA = 2;
const taskShape = record({
  what: upTo(2),
  /** For CONTINUE_OPERATION, the operation's key. */
  key: integer,
  /** For the other tasks, the reply address. */
  to: peer,
  boot: integer,
  n: integer,
  revision: integer,
});
export type Task = Of<typeof taskShape>;
const MAX_TASKS = 256;
/** The maximum number of pods whose counters are restarted in one boot. */
export const MAX_CORRUPT = 1_024;

/** Another host's replication state: the local revision that it acknowledged, and the time of the last send. */
const replicaPeerShape = record({
  revision: integer,
  reportedUs: integer,
  /** The time since which the other host has accepted nothing, or 0 once it has acknowledged the replica. */
  idleUs: integer,
  /** The pod's keys that the other host has. `keyReportedUs` is when a key was last sent to it. */
  keys: list(integer, MAX_POD_KEYS),
  keyReportedUs: integer,
  /** The local revision that the other host has verified in the current round. */
  verified: integer,
  /** The checksum in its inventory, or '' if it is not known to have an intact replica. */
  print: text(128),
  /** Replies to requests before this sequence number predate the other host's last reported change. */
  sinceN: integer,
  /** The latest local revision that the other host was unable to store. */
  declined: integer,
});

export function createReplicaPeer(): Of<typeof replicaPeerShape> {
  return {
    revision: 0,
    reportedUs: NEVER_SENT_US,
    idleUs: 0,
    keys: [],
    keyReportedUs: 0,
    verified: 0,
    print: '',
    sinceN: 0,
    declined: 0,
  };
}
/** Far enough in the past to send immediately, even just after boot. */
const NEVER_SENT_US = -1_000_000;

/** The time at which a metadata update reached a majority. */
const spreadShape = record({ logHash: text(128), sinceUs: integer });
const MAX_SPREAD = 8;

/** The states of a replica's record that could not be loaded: none, kept on disk, due for erasure, being replaced or erased. */
export const NOT_CORRUPT = 0;
export const CORRUPT_KEPT = 1;
export const CORRUPT_RELEASED = 2;
export const CORRUPT_WRITING = 3;

/** A host's state for one pod: its metadata and its replica (`copy`), if any. */
const podEntryShape = record({
  pod: podId,
  metadata: shared(podMetadataShape),
  /** This host's sequence number for the last metadata change; see lease.ts. */
  metadataSeq: integer,
  /** Sequence numbers of the stored metadata and of the metadata being written. */
  storedMetadataSeq: integer,
  storingMetadataSeq: integer,
  /** The replica on disk. `wanted` is its next state, and `writing` the state being written. */
  copy: optional(shared(podCopyShape)),
  wanted: optional(shared(podCopyShape)),
  writing: optional(shared(podCopyShape)),
  /** The version of the policy in the replica's record, on disk and in the write in progress. 0 if the record has none. */
  storedPolicyVersion: integer,
  flyingPolicyVersion: integer,
  corruption: upTo(CORRUPT_WRITING),
  /** Id of the write in progress, or 0. `isChanged` means that another write must follow. */
  storing: integer,
  isChanged: flag,
  /** Incremented whenever the stored replica changes. It restarts at each boot. */
  revision: integer,
  /** Checksums of the stored replica, and of its versions alone. */
  print: text(128),
  contents: text(128),
  /** Tasks waiting for the current write, and for the next one. */
  flying: list(taskShape, MAX_TASKS),
  queued: list(taskShape, MAX_TASKS),
  others: table(peer, replicaPeerShape),
  /** Hash of the placement last reported to the observer, or 0. */
  placed: integer,
  /** Ids of the pod's keys on this host. `minting` and `destroying` are pending KEYS request ids, or 0. */
  keys: list(integer, MAX_POD_KEYS),
  minting: integer,
  destroying: integer,
  /** Since when the replica has violated its policy, or 0. `isAstrayReported` is set once this is reported. */
  astrayUs: integer,
  isAstrayReported: flag,
  /** Monotonic time until which nodes that read the pod here may still start using it. */
  inUseUntilUs: integer,
  /** Counters that outlive the replica; see counters.ts. */
  counted: list(spentShape, MAX_USE_COUNTERS),
  /** Metadata updates that reached a majority but timed out. A retry waits only for the rest of the lease expiry period. */
  spread: list(spreadShape, MAX_SPREAD),
  /** For a deletion: the hosts that confirmed it, and extra hosts that gateways named (see witness.ts). */
  confirmed: list(peer, MAX_KNOWN_HOSTS),
  witnessed: list(peer, MAX_KNOWN_HOSTS),
  /** True once this host has signed a full or a qualified certificate. */
  isCertified: flag,
  staged: optional(stagedShape),
  /** The position of the replica's last change in this host's inventory; see inventory.ts. */
  inventorySeq: integer,
  /** The space that the pod takes, and the owner against whose share it is counted; see space.ts. */
  usedBytes: integer,
  chargedTo: optional(peer),
  isChargedAsDeleted: flag,
  /** The current round of verification by other hosts: its first request number and its end; see surplus.ts. */
  verifyFromN: integer,
  verifyUntilUs: integer,
});
export type PodEntry = Of<typeof podEntryShape>;

/** Another pod host's reported status and lease state. */
const peerHostShape = record({
  region: name,
  /** The host's claimed trust level, and its verified attestations. */
  trust: upTo(4),
  attestations: list(shared(attestationShape), MAX_ATTESTATIONS),
  /** The host's public key, used to wrap pod keys for it; '' if the host does not support encryption. */
  agreement: agreementKey,
  isLeaving: flag,
  storage: optional(shared(hostStorageShape)),
  heardUs: integer,
  /** The host's boot count. `seen` is the last of its metadata sequence numbers that this node has received. */
  boot: integer,
  seen: integer,
  /** Send time of the last lease request that the host granted, or -1. */
  grantedUs: integer,
  /** True if the host has sent all its metadata. That grants no lease if the host may have lost some metadata. */
  hasReported: flag,
  askedUs: integer,
  askedN: integer,
  /** True while the host reports that it is in quarantine, and null otherwise. */
  isQuarantined: optional(flag),
  /** The host's latest inventory position, or null until it has replied. `inventorySeen` has been received. */
  inventorySeq: optional(integer),
  inventorySeen: integer,
  /** Replies to requests before this sequence number may come from the host's previous boot. */
  sinceN: integer,
  /** The offers and keys that the host has not finished with; see pacing.ts. */
  openOffers: integer,
});
export type PeerHost = Of<typeof peerHostShape>;

/** The known pod hosts. Pod hosts and gateways both keep this table. */
export const peerHostsShape = table(peer, peerHostShape);
export type PeerHosts = Map<Peer, PeerHost>;

/** The state for hosts that the operators have removed; see removals.ts. */
const removalsShape = record({
  /** The removed hosts in a stored list that has no disk numbers. They stay out of the first set of hosts. */
  retired: list(peer, MAX_KNOWN_HOSTS),
  /** The time of this host's latest removal for which it has entered quarantine, or 0. */
  ownWallUs: integer,
});
export type Removals = Of<typeof removalsShape>;

export const MAX_VERIFICATIONS = 1_024;

export const podHostShape = record({
  entries: table(podId, podEntryShape),
  index: own(() => new PodIndex()),
  peerHosts: peerHostsShape,
  /** Every pod host that this host has ever known. The list is stored on disk (R6.2-2). */
  knownHosts: list(peer, MAX_KNOWN_HOSTS),
  majority: majorityShape,
  /** On a host that started with an empty disk: the seeds of unknown type, each of which could be a forgotten pod host. */
  unheard: list(peer, MAX_SEEDS),
  /** Pod hosts that were dead or had left when this host first heard of them. */
  absent: list(peer, MAX_KNOWN_HOSTS),
  areHostsStored: flag,
  /** Pods with unreadable disk records. */
  rotten: list(podId, MAX_CORRUPT),
  /** Id of the pending write of `knownHosts`, or 0. `knownHostsInWrite` is the number of hosts in that write. */
  knownHostsWrite: integer,
  knownHostsInWrite: integer,
  seenWallUs: integer,
  metadataSeq: integer,
  readyUs: integer,
  nextRenewUs: integer,
  nextRepairUs: integer,
  nextPushUs: integer,
  /** The last pod repaired in this round, or '' between rounds. */
  repairedTo: podId,
  works: own(() => new RequestTable(operationShape)),
  /** The public key that others use to wrap pod keys for this host. '' until KEYS reports it. */
  agreement: agreementKey,
  areKeysListed: flag,
  /** True while the host withholds its replicas after a long absence; see absence.ts. */
  isQuarantined: flag,
  /** Keyed by KEYS request id. */
  keyAsks: table(integer, keyRequestShape),
  /** Total length of the unconfirmed clock jumps. Null until this boot sees a jump or loads one from disk. */
  unconfirmedUs: optional(integer),
  /** Null unless a pod host has been removed. */
  removals: optional(removalsShape),
  /** The number of repair passes that still scan more pods in each round, because the hosts have changed. */
  hurriedPasses: integer,
  inventorySeq: integer,
  usedBytes: integer,
  bytesByOwner: table(peer, integer),
  /** The numbers of pods, including deleted ones, and of deleted pods alone; see pod-limits.ts. */
  recordsByOwner: table(peer, integer),
  tombstonesByOwner: table(peer, integer),
  tombstones: integer,
  pulls: table(podId, pullShape),
  nextPullUs: integer,
  /** Bytes that were pulled and are not on disk yet. */
  unstoredBytes: integer,
  /** When a pulled chunk was last stored, or 0. After a failed write, repair pulls nothing until `pausedUntilUs`. */
  pulledUs: integer,
  pausedUntilUs: integer,
  /** The verifications for other hosts and the rechecks of damaged chunks, in order. Only the first is running. */
  verifications: list(verificationShape, MAX_VERIFICATIONS),
  scrub: scrubShape,
});
export type PodHost = Of<typeof podHostShape>;

export function createPodHost(node: Pick<Node, 'self'>): PodHost {
  return {
    entries: new Map(),
    index: new PodIndex(),
    peerHosts: new Map(),
    knownHosts: [node.self],
    majority: createMajority(['pod-host'], true),
    unheard: [],
    absent: [],
    areHostsStored: false,
    rotten: [],
    knownHostsWrite: 0,
    knownHostsInWrite: 0,
    seenWallUs: 0,
    metadataSeq: 0,
    readyUs: NEVER_US,
    nextRenewUs: NEVER_US,
    nextRepairUs: NEVER_US,
    nextPushUs: NEVER_US,
    repairedTo: '',
    works: new RequestTable(operationShape),
    agreement: '',
    areKeysListed: false,
    isQuarantined: false,
    keyAsks: new Map(),
    unconfirmedUs: null,
    removals: null,
    hurriedPasses: 0,
    inventorySeq: 0,
    usedBytes: 0,
    bytesByOwner: new Map(),
    recordsByOwner: new Map(),
    tombstonesByOwner: new Map(),
    tombstones: 0,
    pulls: new Map(),
    nextPullUs: NEVER_US,
    unstoredBytes: 0,
    pulledUs: 0,
    pausedUntilUs: 0,
    verifications: [],
    scrub: { current: null, after: '', left: 0, startedUs: 0, nextUs: NEVER_US },
  };
}

/** Records when a timed-out metadata update reached a majority, so that a retry can resume from there. */
export function noteMajorityReached(entry: PodEntry, { logHash, majorityUs: sinceUs }: Operation): void {
  if (logHash === '' || sinceUs === 0) return;
  entry.spread = [...entry.spread.filter((one) => one.logHash !== logHash), { logHash, sinceUs }].slice(
    -MAX_SPREAD,
  );
}

export function createEntry(pods: PodHost, metadata: PodEntry['metadata']): PodEntry {
  const entry: PodEntry = {
    pod: metadata.pod,
    metadata,
    metadataSeq: 0,
    storedMetadataSeq: 0,
    storingMetadataSeq: 0,
    copy: null,
    wanted: null,
    writing: null,
    storedPolicyVersion: 0,
    flyingPolicyVersion: 0,
    corruption: NOT_CORRUPT,
    storing: 0,
    isChanged: false,
    revision: 0,
    print: '',
    contents: '',
    flying: [],
    queued: [],
    others: new Map(),
    placed: 0,
    keys: [],
    minting: 0,
    destroying: 0,
    astrayUs: 0,
    isAstrayReported: false,
    inUseUntilUs: 0,
    counted: [],
    spread: [],
    confirmed: [],
    witnessed: [],
    isCertified: false,
    staged: null,
    inventorySeq: 0,
    usedBytes: 0,
    chargedTo: null,
    isChargedAsDeleted: false,
    verifyFromN: 0,
    verifyUntilUs: 0,
  };
  pods.entries.set(metadata.pod, entry);
  pods.index.notePod(entry.pod);
  noteChange(pods, entry, 'metadataSeq');
  return entry;
}

/** Returns true if the pod's chunks may be on disk under a record that could not be loaded (R6.1-12). */
export function isCorrupt({ corruption }: PodEntry): boolean {
  return corruption !== NOT_CORRUPT;
}

/** Makes the pod's next write erase its replica, whether or not its record could be loaded. */
export function releaseReplica(entry: PodEntry): void {
  entry.wanted = null;
  if (entry.corruption === CORRUPT_KEPT) entry.corruption = CORRUPT_RELEASED;
}

/** Adds a change of a pod's replica or keys to this host's inventory. */
export function noteReplicaChanged(pods: PodHost, entry: PodEntry): void {
  noteChange(pods, entry, 'inventorySeq');
}

/** Gives an entry the next sequence number for its metadata or its replica. */
export function noteChange(pods: PodHost, entry: PodEntry, field: 'metadataSeq' | 'inventorySeq'): void {
  const { entries, index } = pods;
  entry[field] = ++pods[field];
  index[field].add(entry[field], entry.pod);
  if (index[field].size > 2 * entries.size) index[field].compact((pod) => entries.get(pod)![field]);
}

/** Hurries the current repair pass, or starts the next one by `dueUs`. */
export function hurryRepair(pods: PodHost, dueUs: number): void {
  pods.nextRepairUs = Math.min(pods.nextRepairUs, dueUs);
  pods.hurriedPasses = pods.repairedTo === '' ? 1 : 2;
}

/** Returns the hosts that must confirm a deletion: all that are known, possibly forgotten or named by gateways. */
export function awaitedFor({ knownHosts, unheard: silent }: PodHost, { witnessed }: PodEntry): Peer[] {
  return [...new Set([...knownHosts, ...witnessed, ...silent])];
}

/** Returns up to `most` entries in pod id order, starting after `after`. */
export function entriesInOrder({ entries, index }: PodHost, after = '', most = Infinity): PodEntry[] {
  return index.after(after, most).map((pod) => entries.get(pod)!);
}

/** Returns the placement rule for a pod's metadata, or null if the pod has no policy or is deleted. */
export function placementRuleOf({ policy, deletion }: PodEntry['metadata']): PlaceRule | null {
  if (policy === null || deletion !== null) return null;
  return compilePolicy(policy.terms.homeRegion, policy.terms.policy);
}

/** Like `placementRuleOf`, but an encrypted replica also requires hosts that support encryption. */
export function replicaRuleOf({ metadata, copy }: Pick<PodEntry, 'metadata' | 'copy'>): PlaceRule | null {
  const rule = placementRuleOf(metadata);
  const needsKey = (copy?.versions ?? []).some(({ content }) => content.keyId !== 0);
  return rule === null || !needsKey ? rule : Object.assign({}, rule, { needsKey });
}

export function hasLegalHold({ policy }: Pick<PodEntry['metadata'], 'policy'>): boolean {
  return policy?.terms.policy.retention.legalHold === true;
}

export function bytesOf(copy: PodCopy | null): number {
  let bytes = 0;
  for (const version of copy?.versions ?? []) bytes += sizeOf(version);
  return bytes;
}
