import { ERROR_CODES } from './outcomes.ts';
import { attestationShape, MAX_ATTESTATIONS, name } from './manifest.ts';
import {
  addedField,
  flag,
  integer,
  trailingField,
  list,
  optional,
  peer,
  record,
  ref,
  text,
  upTo,
  type Of,
  type Shape,
  type WithOptional,
  inJsonAs,
} from '../kernel/shape.ts';
import { agreementKey, MAX_POD_KEYS } from './key-bodies.ts';
import { consentLogShape, permissionShape, USES } from './consent-documents.ts';
import { AUTHORISATIONS, consentShape } from './authorisations.ts';
import { podDeletionShape, podId, podPolicyShape, tombstoneShape } from './pod-terms.ts';
import { MAX_DEADLINE_US } from './request-spec.ts';
import {
  dotShape,
  listedVersionShape,
  MAX_SIBLINGS,
  MAX_VERSIONS,
  vectorShape,
  versionShape,
} from './pod-version.ts';
import { listingShape, readOptionsShape, uploadedChunkShape, writtenFileShape } from './pod-chunks.ts';
import { reasonShape } from '../wording/reason-shape.ts';
import { hostQueryShape, hostReportShape, storedHostSetShape } from './host-sets.ts';

/** The maximum number of receipts that a pod holds until its owner collects them. One reader may use half. */
export const MAX_OPEN_RECEIPTS = 256;
const MAX_RECEIPTS = 1_024;
/** The maximum number of use counters for limited authorisations. */
export const MAX_USE_COUNTERS = 64;
/** The maximum number of pod hosts in a cluster. */
export const MAX_KNOWN_HOSTS = 256;
/** The number of recent write ids that a replica keeps, to detect duplicates. */
export const MAX_RECENT_WRITES = 16;

/** A receipt for the owner, which records that another party received the pod's data and under which consent (R6.2-1). */
export const receiptShape = record({
  /** The receipt's id: the issuing host and its counter. */
  dot: dotShape,
  /** The user of the data, and the id of the request that fetched it on that user's behalf. */
  reader: peer,
  asker: peer,
  askerBoot: integer,
  n: integer,
  use: upTo(USES.length - 1),
  purpose: text(128),
  /** The kind of authorisation, and the hashes of the proposal and of the pattern, if any. */
  authorisation: upTo(AUTHORISATIONS.length - 1),
  proposal: text(128),
  pattern: text(128),
  /** The versions that were disclosed. */
  versions: list(dotShape, MAX_SIBLINGS),
  wallUs: integer,
  /** The complete permission, for emergency access only. */
  permission: optional(permissionShape),
});
export type Receipt = Readonly<Of<typeof receiptShape>>;

/** The number of times that a host has disclosed the data under an authorisation with a use limit. */
export const spentShape = record({ under: text(128), host: peer, epoch: integer, uses: integer });
export type HostUseCounter = Readonly<Of<typeof spentShape>>;

const writeIdShape = record({ writer: peer, writerBoot: integer, n: integer });
export type WriteId = Readonly<Of<typeof writeIdShape>>;

export const podCopyShape = record({
  /** The current versions, and under a legal hold also the overwritten ones. */
  versions: list(versionShape, MAX_VERSIONS),
  recent: list(writeIdShape, MAX_RECENT_WRITES),
  receipts: list(receiptShape, MAX_RECEIPTS),
  /** The receipts up to this vector have been collected by the owner and dropped. */
  taken: vectorShape,
  spent: list(spentShape, MAX_USE_COUNTERS),
});
export type PodCopy = Readonly<Of<typeof podCopyShape>>;

export const EMPTY_COPY: PodCopy = { versions: [], recent: [], receipts: [], taken: [], spent: [] };

/** A pod's metadata. Every pod host of the cluster stores it, even without a replica. */
export const podMetadataShape = record({
  pod: podId,
  /** Null once the pod is deleted. */
  policy: optional(podPolicyShape),
  deletion: optional(tombstoneShape),
  /** The consent log; empty once the pod is deleted. */
  consentLog: inJsonAs('book', consentLogShape),
});
export type PodMetadata = Readonly<Of<typeof podMetadataShape>>;

/** The disk record of all pod hosts that this node has ever known, and of the time at which the node was last running. */
export const knownHostsRecordShape = record({
  hosts: list(peer, MAX_KNOWN_HOSTS),
  seenWallUs: integer,
  /** The removed hosts that stay out of the first set of hosts, and the latest removal of this host that it knows. */
  removals: addedField(record({ retired: list(peer, MAX_KNOWN_HOSTS), ownWallUs: integer })),
  majority: addedField(storedHostSetShape),
});
/** On disk while a host is in quarantine or has an unconfirmed clock jump, whose length is `unconfirmedUs` (R6.2-2). */
export const absenceRecordShape = record({ isQuarantined: flag, unconfirmedUs: integer });
const podRecordFields = record({
  pod: podId,
  copy: podCopyShape,
  /** A second copy of the policy, with which a salvage makes the replica readable if its metadata record is lost. */
  policy: addedField(podPolicyShape),
});
export const podRecordShape: Shape<WithOptional<Of<typeof podRecordFields>, 'policy'>> = podRecordFields;

export const KNOWN_HOSTS_KEY = 'pods';
export const ABSENCE_KEY = 'pods-absence';
export const podKey = (pod: string): string => `pod/${pod}`;
export const metadataKey = (pod: string): string => `pod-law/${pod}`;
/** The key of the counters that a host keeps for a pod after dropping its replica. They are stored as an empty replica. */
export const savedCountersKey = (pod: string): string => `pod-past/${pod}`;

/** The deadline fields that pod requests share. */
const time = { timeLeftUs: upTo(MAX_DEADLINE_US), notAfterWallUs: integer };
export const leaseBody = record({
  /** How far the sender has read the receiver's metadata log, and which boot of the receiver that position refers to. */
  boot: integer,
  seen: integer,
  /** True if the sender wants the metadata. Gateways do not. */
  wantsMetadata: flag,
  region: name,
  /** True if the sender's clock has jumped, and it wants to compare clocks. */
  wantsClock: trailingField(flag),
  /** Sent by pod hosts, which get a report in the reply. */
  majority: trailingField(hostQueryShape),
});
/** A pod host's wall clock, and whether that clock has an unconfirmed jump of its own. */
const clockReadingShape = record({ wallUs: integer, isUnconfirmed: flag });
export type ClockReading = Readonly<Of<typeof clockReadingShape>>;
/** An operator's command to a pod host. The reply has the same fields, and says which parts had an effect. */
export const podOverrideBody = record({ release: flag, confirmClock: flag });
export type PodOverride = Readonly<Of<typeof podOverrideBody>>;
/** A reply has at most `FEW_METADATA` entries with a consent log. */
export const MAX_METADATA_PER_REPLY = 64;
export const FEW_METADATA = 8;
/** The space that a host offers for pods, in total and for each. */
export const hostStorageShape = record({ availableBytes: integer, maxPodBytes: integer });
export const leasedBody = record({
  boot: integer,
  seen: integer,
  isComplete: flag,
  metadata: list(podMetadataShape, MAX_METADATA_PER_REPLY),
  region: name,
  /** The host's own view of its trust level (R8.1-2). Attestations are included if the caller has not seen this boot yet. */
  trust: upTo(4),
  attestations: list(attestationShape, MAX_ATTESTATIONS),
  /** The host's agreement key for wrapping pod keys; '' if it declares no encryption. */
  agreement: agreementKey,
  /** True if the host accepts no more replicas and is handing over its own (R5.1-3). */
  isLeaving: flag,
  /** True while the host is in quarantine (R6.2-2), so that other hosts take over its pods. */
  isQuarantined: trailingField(flag),
  /** Present if the request set `wantsClock`. */
  clock: trailingField(clockReadingShape),
  /** For a readmitted host, the time of the latest removal after which it has quarantined its replicas. */
  removedWallUs: trailingField(integer),
  /** The latest position in the host's inventory of replicas. */
  inventorySeq: trailingField(integer),
  majority: trailingField(hostReportShape),
  /** After a salvage, the time up to which consents and API keys are void. */
  voidedWallUs: trailingField(integer),
  storage: trailingField(hostStorageShape),
});
/** The hosts that have told the gateway that they cannot take a write, so that none of them is its primary (R3-9). */
const skipped = trailingField(list(peer, MAX_KNOWN_HOSTS));
const podWriteFields = record({
  policy: podPolicyShape,
  content: ref,
  /** The versions that the writer has seen, which this write supersedes. */
  context: vectorShape,
  /** For an encrypted pod, the owner's consent that the gateway encrypts the content. It is not forwarded to hosts. */
  opening: optional(consentShape),
  ...time,
  /** Set if `content` is a chunk of an unfinished upload, which creates no version yet. */
  chunk: trailingField(uploadedChunkShape),
  /** Set if the version has details, or chunks that were uploaded before. */
  file: trailingField(writtenFileShape),
  skipped,
});
export const podWriteBody: Shape<PodWrite> = podWriteFields;
/** The `plan` value with which an owner also reads the overwritten versions that a legal hold keeps. */
export const ALL_VERSIONS = 'all versions';
const podReadFields = record({
  owner: peer,
  number: integer,
  /** The owner's permission if the reader is not the owner, followed by the intended use. */
  permission: optional(permissionShape),
  use: upTo(USES.length - 1),
  plan: text(128),
  /** The region of the gateway or compute node that receives the data, as stated by that node. */
  region: name,
  /** For an encrypted pod: the owner's consent that the gateway decrypts it, and the decrypting node's agreement key. */
  opening: optional(consentShape),
  agreement: agreementKey,
  ...time,
  /** True if an agent's step reads the pod, and its result will be encrypted for the agent's owner (R6.1-4). */
  isResultEncrypted: trailingField(flag),
  /** Set by a reader that understands `listed` and `mayBeStale` in the reply. */
  options: trailingField(readOptionsShape),
});
export const podReadBody: Shape<PodRead> = podReadFields;
/** The use of a pod by a running job, with the same fields as the read that began it. */
export const podCheckBody = record({
  owner: peer,
  number: integer,
  permission: optional(permissionShape),
  use: upTo(USES.length - 1),
  plan: text(128),
  region: name,
  /** The sender's monotonic time. The reply repeats it, because a lease is timed from the request (R6.1-3). */
  askedUs: integer,
});
export type PodCheck = Readonly<Of<typeof podCheckBody>>;
/** `refusal` says why the use is no longer allowed, and is null if it still is. */
export const podCheckedBody = record({
  askedUs: integer,
  refusal: optional(record({ code: upTo(ERROR_CODES.length - 1), detail: reasonShape(256) })),
});
export type PodChecked = Readonly<Of<typeof podCheckedBody>>;
/** Submits consent documents for a pod, or queries its consent state if `told` is empty (R6.2-4). */
export const podConsentBody = record({
  owner: peer,
  number: integer,
  submitted: consentLogShape,
  /** The owner has collected the receipts up to this vector. */
  taken: vectorShape,
  ...time,
});
/** The part of the consent log that the caller may see, and the receipts if the caller is the owner. */
export const podConsentedBody = record({
  pod: podId,
  consentLog: inJsonAs('book', consentLogShape),
  receipts: list(receiptShape, MAX_RECEIPTS),
  taken: vectorShape,
  /** For the owner: true if the pod has encrypted content, which restricts its use by agents (R6.1-4). */
  hasSealed: flag,
});
export const podDeleteBody = record({
  deletion: podDeletionShape,
  /** All pod hosts that the gateway has ever known. The gateway sets this field. */
  knownHosts: list(peer, MAX_KNOWN_HOSTS),
  ...time,
});
export const podPolicyBody = record({ policy: podPolicyShape, ...time });
const podWrittenFields = record({
  /** The context for the writer's next write. */
  vector: vectorShape,
  /** True if only one host stores the write, because no second host is allowed or available. */
  isFragile: flag,
  primary: peer,
  /** True if the file's details were stored. */
  hasDetails: trailingField(flag),
  /** True if a later write has already replaced this one. */
  isSuperseded: trailingField(flag),
});
export const podWrittenBody: Shape<PodWritten> = podWrittenFields;
/** A pod key, wrapped for one KEYS device. */
export const wrappedKeyShape = record({ keyId: integer, wrapped: ref });
const podFoundFields = record({
  policy: podPolicyShape,
  copy: podCopyShape,
  /** The wrapped keys that the reader needs to decrypt the contents. */
  keys: list(wrappedKeyShape, MAX_POD_KEYS),
  /** The use must start within this time of the request, or the pod must be read again. 0 for the owner, who has no limit. */
  leftUs: integer,
  /** Further versions, which are too large to send. The reader requests their chunks one by one. */
  listed: trailingField(list(listedVersionShape, MAX_VERSIONS)),
  /** True if the host could not establish that the reply has every acknowledged write (R6.1-8). */
  mayBeStale: trailingField(flag),
  /** If the mark's only cause is that stray replicas have further writes: those writes, which the owner's gateway collects. */
  strayWrites: trailingField(list(dotShape, MAX_VERSIONS)),
});
export const podFoundBody: Shape<PodFound> = podFoundFields;
/** A gateway's request for a pod key to encrypt a write. It is checked like a write, and needs the owner's consent. */
const podKeyFields = record({
  policy: podPolicyShape,
  opening: optional(consentShape),
  agreement: agreementKey,
  region: name,
  ...time,
  skipped,
});
export const podKeyBody: Shape<PodKeyWanted> = podKeyFields;
export const podKeyGivenBody = record({ pod: podId, key: wrappedKeyShape });
export const podKeyCopyBody = record({ policy: podPolicyShape, key: wrappedKeyShape, byWallUs: integer });
export const podDeletedBody = record({
  pod: podId,
  /** True if every pod host has confirmed the deletion. Otherwise `missing` lists those that have not. */
  isCertified: flag,
  missing: list(peer, MAX_KNOWN_HOSTS),
  by: peer,
  atWallUs: integer,
  /**
   * Empty while the deletion is pending. With `isCertified` false, a signature makes this a qualified certificate: all
   * the hosts in `missing` have been removed from the cluster, and all other hosts have confirmed.
   */
  signature: text(256),
});
export const podRuledBody = record({
  pod: podId,
  version: integer,
  /** The hosts that have not confirmed the policy, or null. They cannot act on an older policy, but may still hold a replica. */
  missing: trailingField(list(peer, MAX_KNOWN_HOSTS)),
});
const podCopyFields = record({
  policy: podPolicyShape,
  copy: podCopyShape,
  /** The sender's revision of its replica, which the reply echoes. */
  revision: integer,
  /** The deadline of a write that the owner is waiting for, which needs no lease; 0 if there is none. */
  byWallUs: integer,
  /** The replica's versions, if `copy` does not carry them. The receiver pulls the chunks that it lacks. */
  listing: trailingField(listingShape),
  /** True if the sender wants to erase its replica, so the receiver must verify its own first (R6.1-9). */
  wantsVerified: trailingField(flag),
});
export const podCopyBody: Shape<PodCopied> = podCopyFields;
const podOfferFields = record({
  pod: podId,
  revision: integer,
  print: text(128),
  /** A checksum of the versions only. */
  contents: text(128),
  /** The writes whose data cannot be sent in its current form. A host that has them, or later versions, is up to date. */
  writes: trailingField(list(dotShape, MAX_VERSIONS)),
  wantsVerified: trailingField(flag),
});
export const podOfferBody: Shape<PodOffer> = podOfferFields;
/** The possible replies to a replica or an offer. The numbers appear on the wire, so they must never be reused. */
export const REPLICA_REPLIES = [
  'kept',
  'refused',
  'wanted',
  'records-wanted',
  'pulling',
  'verifying',
  'unable',
] as const;
export const KEPT = 0;
export const NOT_KEPT = 1;
export const WANTED = 2;
/** The receiver has the same versions, and needs only the receipts and use counters. */
export const RECORDS_WANTED = 3;
/** The receiver is making progress with its pulls, or with its verifications, and will reply again. */
export const PULLING = 4;
export const VERIFYING = 5;
/** The receiver has no room or its disk fails, so a write does not wait for it (R3-9). */
export const UNABLE = 6;
const podKeptFields = record({
  pod: podId,
  revision: integer,
  keeping: upTo(REPLICA_REPLIES.length - 1),
  /** The ids of the pod's keys that the replying host has stored. */
  keys: list(integer, MAX_POD_KEYS),
  /** Metadata that the replica's sender lacks. */
  metadata: optional(podMetadataShape),
  /** True if the host has just read its replica and keys from its disk, and found them intact. */
  isVerified: trailingField(flag),
});
export const podKeptBody: Shape<PodKept> = podKeptFields;
export const podMetadataBody = record({
  metadata: podMetadataShape,
  /** The sender's sequence number for metadata, which the reply echoes. */
  seq: integer,
});
export const podMetadataAckBody = record({
  pod: podId,
  version: integer,
  isDeleted: flag,
  /** Confirms that the metadata up to this sequence number is on disk. */
  seq: integer,
  /** For how long nodes that received the pod's data earlier may still start to use it. */
  inUseUs: integer,
  /** The pod hosts that the confirming host knows. They must confirm too. */
  knownHosts: list(peer, MAX_KNOWN_HOSTS),
  majority: trailingField(hostReportShape),
});
export type Lease = Readonly<Of<typeof leaseBody>>;
export type Leased = Readonly<Of<typeof leasedBody>>;
export type PodWrite = WithOptional<Of<typeof podWriteFields>, 'chunk' | 'file' | 'skipped'>;
export type PodConsent = Readonly<Of<typeof podConsentBody>>;
export type PodConsented = Readonly<Of<typeof podConsentedBody>>;
export type PodRead = WithOptional<Of<typeof podReadFields>, 'isResultEncrypted' | 'options'>;
export type PodDelete = Readonly<Of<typeof podDeleteBody>>;
export type PodRule = Readonly<Of<typeof podPolicyBody>>;
export type PodWritten = WithOptional<Of<typeof podWrittenFields>, 'hasDetails' | 'isSuperseded'>;
export type PodFound = WithOptional<Of<typeof podFoundFields>, 'listed' | 'mayBeStale' | 'strayWrites'>;
export type PodDeleted = Readonly<Of<typeof podDeletedBody>>;
export type PodRuled = Readonly<Of<typeof podRuledBody>>;
export type PodCopied = WithOptional<Of<typeof podCopyFields>, 'listing' | 'wantsVerified'>;
export type PodOffer = WithOptional<Of<typeof podOfferFields>, 'wantsVerified'>;
export type PodKept = WithOptional<Of<typeof podKeptFields>, 'isVerified'>;
export type PodMetadataUpdate = Readonly<Of<typeof podMetadataBody>>;
export type PodKeyWanted = WithOptional<Of<typeof podKeyFields>, 'skipped'>;
export type PodKeyGiven = Readonly<Of<typeof podKeyGivenBody>>;
export type PodKeyCopied = Readonly<Of<typeof podKeyCopyBody>>;
export type PodMetadataAck = Readonly<Of<typeof podMetadataAckBody>>;
