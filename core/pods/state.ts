import { PodIndex } from './host-index.ts';
import type { Peer } from '../kernel/peers.ts';
import { NEVER_US } from '../kernel/time.ts';
import { attestationShape, MAX_ATTESTATIONS, name } from '../schema/manifest.ts';
import { hashDocument } from '../kernel/document-codec.ts';
import type { Node } from './node.ts';
import { agreementKey, MAX_POD_KEYS } from '../schema/key-kinds.ts';
import { RequestTable } from '../kernel/request-table.ts';
import {
  added,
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
} from '../kernel/shape.ts';
import { compilePolicy, type PlaceRule } from '../schema/location-policy.ts';
import { podId } from '../schema/pod-terms.ts';
import { MAX_SEEDS } from '../schema/admission-documents.ts';
import {
  MAX_KNOWN_HOSTS,
  MAX_SPENT,
  podCopyShape,
  podLawShape,
  storedPodReadShape,
  spentShape,
  wrappedKeyShape,
  type PodCopy,
} from '../schema/pod-records.ts';
import { MAX_VERSIONS, versionShape } from '../schema/pod-version.ts';

/** What to do when a pod's STORE is done: tell another host, or go on with a request. */
export const TELL_KEPT = 0;
export const GO_ON = 1;
export const TELL_METADATA = 2;
const taskShape = record({
  what: upTo(2),
  /** GO_ON: the key of the request. */
  key: integer,
  /** The others: whom to tell, under which id. */
  to: peer,
  boot: integer,
  n: integer,
  revision: integer,
});
export type Task = Of<typeof taskShape>;
const MAX_TASKS = 256;
/** More are erased at the next boot. */
export const MAX_ROTTEN = 1_024;

/** What this host knows of what another host holds of a pod: up to which revision of its own, and when it was last told. */
const otherShape = record({
  revision: integer,
  toldUs: integer,
  /** Since when it has taken nothing of what it was told; 0: it has said that it holds it. */
  idleUs: integer,
  /** Keys of the pod that it has, and when one was last handed to it. */
  keys: list(integer, MAX_POD_KEYS),
  keyToldUs: integer,
});

/** Of a host that was told nothing yet. */
export function createOther(): Of<typeof otherShape> {
  return { revision: 0, toldUs: NEVER_TOLD_US, idleUs: 0, keys: [], keyToldUs: 0 };
}
/** Long enough ago to tell it at once, also just after a start. */
const NEVER_TOLD_US = -1_000_000;

/** Since when most pod hosts know something that was said of a pod. */
const spreadShape = record({ said: text(128), sinceUs: integer });
const MAX_SPREAD = 8;

/** All of one pod that this host knows: its metadata, and its copy if there is one. */
export const podEntryShape = record({
  pod: podId,
  law: shared(podLawShape),
  /** When the metadata changed, in this host's own count: see pod-lease. */
  lawSeq: integer,
  /** The last metadata that is on disk, and the one that is being written. */
  storedLawSeq: integer,
  flyingLawSeq: integer,
  /** On disk; what is to be there next; and what is being written. */
  copy: optional(shared(podCopyShape)),
  wanted: optional(shared(podCopyShape)),
  writing: optional(shared(podCopyShape)),
  /** The STORE under way, 0: none; and whether something has changed since it began. */
  storing: integer,
  isChanged: flag,
  /** Counts the copies that were on disk here in this boot. */
  revision: integer,
  /** Hashes of what is on disk: of all, and of the versions alone. */
  print: text(128),
  contents: text(128),
  /** What waits for the STORE under way, and for the next. */
  flying: list(taskShape, MAX_TASKS),
  queued: list(taskShape, MAX_TASKS),
  others: table(peer, otherShape),
  /** A print of where it is to be, as that was last told to the observer; 0: never. */
  placed: integer,
  /** Names of the pod's keys that KEYS holds here, and the questions to it under way, 0: none. */
  keys: list(integer, MAX_POD_KEYS),
  minting: integer,
  destroying: integer,
  /** Since when its copy has been where it may not be, 0: it may; and whether that has been told. */
  astrayUs: integer,
  isAstrayTold: flag,
  /** Until then nodes that were given it here may begin to use it, by this host's steady clock. */
  inUseUntilUs: integer,
  /** What is known of the copy that this host had: see pod-past. */
  counted: list(spentShape, MAX_SPENT),
  /** What was said when a request for it ended too early to hear that it is in force: who says it again waits for the rest only. */
  spread: list(spreadShape, MAX_SPREAD),
  /** Of a deletion: who has confirmed, and pod hosts that gateways knew of whom it was asked through (see pod-witness). */
  confirmed: list(peer, MAX_KNOWN_HOSTS),
  witnessed: list(peer, MAX_KNOWN_HOSTS),
  /** Whether all have, once. */
  isCertified: flag,
});
export type PodEntry = Of<typeof podEntryShape>;

/** What another pod host says of itself, and how the lease with it stands. */
const peerHostShape = record({
  region: name,
  /** What it says that it is worth, and what attestors have really signed of it. */
  trust: upTo(4),
  attestations: list(shared(attestationShape), MAX_ATTESTATIONS),
  /** What keys are wrapped with for it; '': it declares no encryption. */
  agreement: agreementKey,
  isLeaving: flag,
  heardUs: integer,
  /** Its boot, and up to where its metadata is known here. */
  boot: integer,
  seen: integer,
  /** When the question was sent that it last granted a lease on; −1: never. */
  grantedUs: integer,
  /** Whether it has told all metadata that it knows. It grants no lease if it may have forgotten others. */
  hasTold: flag,
  askedUs: integer,
  askedN: integer,
  /** True while it reports that it is in quarantine, and null otherwise. */
  isQuarantined: added(flag),
});
export type PeerHost = Of<typeof peerHostShape>;

/** Whoever deals with pods knows the pod hosts of the cluster: they themselves, and gateways. */
export const peerHostsShape = table(peer, peerHostShape);
export type PeerHosts = Map<Peer, PeerHost>;

export const WRITING = 0;
export const RULING = 1;
export const DELETING = 2;
export const READING = 3;
/** Somebody says something of consent, which is to be in force. */
export const CONSENTING = 4;

/** A request of an owner that this host is at work on. */
const operationShape = record({
  key: integer,
  origin: peer,
  originBoot: integer,
  n: integer,
  attempt: integer,
  asker: peer,
  what: upTo(CONSENTING),
  pod: podId,
  /** A write: what it made, and the revision that has it. */
  version: optional(shared(versionShape)),
  revision: integer,
  /** What is to come into force: the version of a policy, or a hash of what is said of consent; '': nothing. */
  said: text(128),
  /** Somebody else reads: what was asked. */
  read: optional(shared(storedPodReadShape)),
  /** Who has confirmed, this host apart. */
  heard: list(peer, MAX_KNOWN_HOSTS),
  /** The version of the policy that is to hold; of what is said of consent, up to where metadata is to be known elsewhere. */
  lawVersion: integer,
  majorityUs: integer,
  /** Until then somebody who was given the data before may begin to use them. */
  inUseUntilUs: integer,
  dueUs: integer,
  byWallUs: integer,
  /** The question to KEYS under way. */
  signing: integer,
  atWallUs: integer,
});
export type Operation = Of<typeof operationShape>;

/** Why a key is asked for. WAITING: it is being made. */
export const WAITING = 0;
export const GIVING = 1;
export const FINDING = 2;
export const HANDING = 3;
export const TAKING = 4;
/** A question to KEYS about a key, and for whom. */
const keyAskShape = record({
  what: upTo(TAKING),
  pod: podId,
  keyId: integer,
  /** Who gets it, under which request. */
  to: peer,
  origin: peer,
  originBoot: integer,
  n: integer,
  attempt: integer,
  agreement: agreementKey,
  /** HANDING: see PodKeyCopied. */
  byWallUs: integer,
  /** FINDING: those that have been wrapped for it. */
  wrapped: list(wrappedKeyShape, MAX_POD_KEYS),
  /** FINDING: what was asked. */
  read: optional(shared(storedPodReadShape)),
});
export type KeyAsk = Of<typeof keyAskShape>;

export const podHostShape = record({
  entries: table(podId, podEntryShape),
  index: own(() => new PodIndex()),
  peerHosts: peerHostsShape,
  /** Every pod host of the cluster that this one has ever known, on disk (R6.2-2). */
  circle: list(peer, MAX_KNOWN_HOSTS),
  /** Of a host without a past: configured seeds of which nobody has told it yet what they are. Each may be a pod host that it has forgotten. */
  unheard: list(peer, MAX_SEEDS),
  /** Pod hosts that were dead or had left when this one first heard of them. */
  absent: list(peer, MAX_KNOWN_HOSTS),
  isCircleStored: flag,
  /** Pods of which the disk had something that nobody can read. */
  rotten: list(podId, MAX_ROTTEN),
  /** The STORE of it that is under way, 0: none, and how many it names. */
  circleStoring: integer,
  circleFlying: integer,
  seenWallUs: integer,
  lawSeq: integer,
  readyUs: integer,
  nextRenewUs: integer,
  nextRepairUs: integer,
  nextPushUs: integer,
  /** Up to which pod, in their order, this round of repair has come; '': all. */
  repairedTo: podId,
  works: own(() => new RequestTable(operationShape)),
  /** What keys of pods are wrapped with for this host; '': KEYS has not said so yet. */
  agreement: agreementKey,
  /** Whether KEYS has named all keys that it holds from before. */
  areKeysListed: flag,
  /** Whether it withholds its replicas after a long absence: see pod-absence. */
  isQuarantined: flag,
  /** By the number of the question. */
  keyAsks: table(integer, keyAskShape),
  /** The total length of the clock jumps that nobody has confirmed. Null until this boot sees a jump or loads one from disk. */
  unconfirmedUs: added(integer),
});
export type PodHost = Of<typeof podHostShape>;

export function createPodHost(node: Pick<Node, 'self'>): PodHost {
  return {
    entries: new Map(),
    index: new PodIndex(),
    peerHosts: new Map(),
    circle: [node.self],
    unheard: [],
    absent: [],
    isCircleStored: false,
    rotten: [],
    circleStoring: 0,
    circleFlying: 0,
    seenWallUs: 0,
    lawSeq: 0,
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
  };
}

/** A request for something to come into force has ended: who asks again goes on from there. */
export function noteSpread(entry: PodEntry, { said, majorityUs: sinceUs }: Operation): void {
  if (said === '' || sinceUs === 0) return;
  entry.spread = [...entry.spread.filter((one) => one.said !== said), { said, sinceUs }].slice(-MAX_SPREAD);
}

export function createEntry(pods: PodHost, law: PodEntry['law']): PodEntry {
  const entry: PodEntry = {
    pod: law.pod,
    law,
    lawSeq: ++pods.lawSeq,
    storedLawSeq: 0,
    flyingLawSeq: 0,
    copy: null,
    wanted: null,
    writing: null,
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
    isAstrayTold: false,
    inUseUntilUs: 0,
    counted: [],
    spread: [],
    confirmed: [],
    witnessed: [],
    isCertified: false,
  };
  pods.entries.set(law.pod, entry);
  return entry;
}

/** Whose word a deletion needs: that of every pod host that this one has known, or may have forgotten, and that gateways have named with it. */
export function awaitedFor({ circle, unheard }: PodHost, { witnessed }: PodEntry): Peer[] {
  return [...new Set([...circle, ...witnessed, ...unheard])];
}

/** Pods in an order that is the same everywhere: all, or those after one. */
export function entriesInOrder({ entries, index }: PodHost, after = '', most = Infinity): PodEntry[] {
  return index.after(after, most, entries).map((pod) => entries.get(pod)!);
}

/** Where the data of the pod may be by the metadata as it is known here; null: nowhere any more. */
export function ruleOf({ policy, deletion }: PodEntry['law']): PlaceRule | null {
  if (policy === null || deletion !== null) return null;
  return compilePolicy(policy.terms.homeRegion, policy.terms.policy);
}

/** The same for who is to hold it: what was sealed before is of no use to hosts that can have no key. */
export function holdersRuleOf({ law, copy }: Pick<PodEntry, 'law' | 'copy'>): PlaceRule | null {
  const rule = ruleOf(law);
  const needsKey = (copy?.versions ?? []).some(({ content }) => content.keyId !== 0);
  return rule === null || !needsKey ? rule : Object.assign({}, rule, { needsKey });
}

/** Whether a legal hold keeps all that is in the pod, what was written over included (R6.1-5). */
export function isHeld({ policy }: Pick<PodEntry['law'], 'policy'>): boolean {
  return policy?.terms.policy.retention.legalHold === true;
}

export function bytesOf(copy: PodCopy | null): number {
  let bytes = 0;
  for (const { content } of copy?.versions ?? []) bytes += content.sizeBytes;
  return bytes;
}

/** What is taken of the room that this host offers, with what is about to be written. */
export function usedBytes({ entries }: PodHost): number {
  let bytes = 0;
  for (const { copy, wanted } of entries.values()) bytes += Math.max(bytesOf(copy), bytesOf(wanted));
  return bytes;
}

const printedShape = podCopyShape;
const contentsShape = record({ versions: list(versionShape, MAX_VERSIONS) });

/** Two holders with the same print hold the same, and with the same print of contents the same versions. */
export function fingerprintOf(node: Node, copy: PodCopy | null): string {
  if (copy === null) return '';
  const told = { ...copy, recent: [] } as Of<typeof podCopyShape>;
  return hashDocument(node.pure, printedShape, told);
}

export function contentsFingerprintOf(node: Node, copy: PodCopy | null): string {
  if (copy === null) return '';
  const { versions } = copy as Of<typeof podCopyShape>;
  return hashDocument(node.pure, contentsShape, { versions });
}
