import { KEYS, type Peer } from '../../kernel/peers.ts';
import type { BodyFor, Kind } from '../../kernel/payload.ts';
import type { Now } from '../../kernel/time.ts';
import { DISK_FULL } from '../../schema/disk-conditions.ts';
import type { Envelope } from '../../kernel/envelope.ts';
import {
  AGREE,
  LIST_KEYS,
  MAX_POD_KEYS,
  NEW_KEY,
  TAKE_KEY,
  VERIFY_KEYS,
  WRAP,
  type KeysListed,
  type POD_KEY,
  type KEYED,
  type WRAPPED,
  POD_FOUND,
  POD_KEPT,
  POD_KEY_COPY,
  POD_KEY_GIVEN,
  REFUSED,
} from '../../schema/kinds.ts';
import type { Node, Step } from '../node.ts';
import { findConsentError } from '../../consent/consent.ts';
import { READING_USE } from '../../schema/consent-documents.ts';
import { allowsStorage } from '../../schema/location-policy.ts';
import { gatewayKeyConsentHash, podIdOf } from '../../schema/pod-documents.ts';
import {
  CONSENT_REQUIRED,
  NO_CAPABLE_NODE,
  NO_ELIGIBLE_NODE,
  NOT_READY,
  OVERLOADED,
} from '../../schema/outcomes.ts';
import { WALL_SKEW_BOUND_US } from '../../schema/request-spec.ts';
import { mayExport } from './exports.ts';
import { diskError, podError, GONE, refuse, type PodError } from '../base/errors.ts';
import { countOffers } from '../base/pacing.ts';
import { mayAcceptReplica } from '../metadata/lease.ts';
import { packReply, setKeylessAside } from './contents.ts';
import { findUseError, omitsVersion, readReplyFor, versionsForOwner } from './reads.ts';
import {
  isDeletedOrExpired,
  learnMetadata,
  dropReplica,
  NO_CONSENT_LOG,
  save,
} from '../metadata/metadata.ts';
import { placesOfPeerHosts, mayHaveKey, mayHold, ownPlace, type PlacementHost } from '../base/placement.ts';
import { KEPT, NOT_KEPT, type PodCopy, type PodKeyWanted, type PodRead } from '../../schema/pod-records.ts';
import {
  KEY_FOR_READ,
  KEY_FOR_GATEWAY,
  KEY_FOR_HOST,
  KEY_IMPORT,
  WAITING,
  type Freshness,
  type KeyRequest,
} from '../base/request-state.ts';
import {
  createReplicaPeer,
  createEntry,
  entriesInOrder,
  noteReplicaChanged,
  placementRuleOf,
  type PodEntry,
  type PodHost,
} from '../base/state.ts';
import { findWriterError, openPod } from './write-checks.ts';
import { send } from '../../base/send.ts';
import { replyTo, replyAddressOf, type ReplyAddress } from '../../base/reply-address.ts';
import { because } from '../../wording/reason.ts';

/**
 * Pod encryption keys (R6.1-4). The primary creates a key and gives it to other replica hosts before a write is
 * durable. With the owner's consent, a gateway gets it in memory for one boot, to encrypt writes and decrypt reads. A
 * compute node gets it to decrypt consented model input. Pod hosts never decrypt.
 */

const RETRY_US = 1_000_000;

/** Asks the KEYS device to list its pod keys. Only the device knows for certain which keys this host has. */
export function startKeys(step: Step): void {
  if (step.node.config.manifest.podStorage?.encryption === true) callKeysDevice(step, AGREE, {});
  callKeysDevice(step, LIST_KEYS, { after: 0 });
}

export function callKeysDevice<K extends Kind>(step: Step, kind: K, body: BodyFor<K>): number {
  return send(step, kind, KEYS, body);
}

export function onKeysListed(step: Step, pods: PodHost, { keys, next }: KeysListed): void {
  for (const { pod, keyId } of keys) {
    // This host may have a key for a pod whose metadata it lost or never stored. Other hosts will resend the metadata.
    const entry =
      pods.entries.get(pod) ??
      createEntry(pods, { pod, policy: null, deletion: null, consentLog: NO_CONSENT_LOG });
    addKey(pods, entry, keyId);
  }
  if (next !== 0) {
    callKeysDevice(step, LIST_KEYS, { after: next });
    return;
  }
  pods.areKeysListed = true;
  for (const entry of entriesInOrder(pods)) {
    if (entry.metadata.deletion === null) continue;
    dropReplica(step, pods, entry);
    if (entry.wanted !== entry.copy && entry.storing === 0) save(step, entry);
  }
}

function addKey(pods: PodHost, entry: PodEntry, keyId: number): void {
  if (entry.keys.includes(keyId) || entry.keys.length >= MAX_POD_KEYS) return;
  // `push` would reserve room for 17 keys in every pod.
  entry.keys = entry.keys.concat(keyId).sort((left, right) => left - right);
  noteReplicaChanged(pods, entry);
}

export function keysOf(copy: PodCopy | null): number[] {
  const names = (copy?.versions ?? []).map(({ content }) => content.keyId);
  return [...new Set(names)].filter((keyId) => keyId !== 0);
}

/** Checks the owner's consent for this gateway to decrypt the pod (R6.2-4). Returns the error, or null. */
export function findDecryptError(
  node: Node,
  now: Now,
  { opening, region }: Pick<PodKeyWanted, 'opening' | 'region'>,
  owner: Peer,
  pod: string,
  gateway: Peer,
): PodError | null {
  const refusal = findConsentError(
    node.pure,
    now,
    opening,
    owner,
    gatewayKeyConsentHash(node.pure, pod, gateway),
  );
  if (refusal === null) return null;
  return podError(CONSENT_REQUIRED, because('gateway-may-not-decrypt', region, refusal));
}

/** Gives a gateway the pod's key so that it can encrypt a write. Creates the key if there is none. */
export function onPodKey(step: Step, pods: PodHost, envelope: Envelope<typeof POD_KEY>): void {
  const { node, now } = step;
  const wanted = envelope.body;
  const { owner, number } = wanted.policy.terms;
  const pod = podIdOf(node.pure, owner, number);
  const problem = findKeyError(node, pods, now, wanted, envelope, pod);
  if (problem !== null) {
    refuse(step, envelope, problem);
    return;
  }

  const entry = openPod(step, pods, pod, wanted);
  if ('code' in entry) {
    refuse(step, envelope, entry);
    return;
  }

  const { from: to, origin, originBoot, n, attempt } = envelope;
  const ask: KeyRequest = {
    what: KEY_FOR_GATEWAY,
    pod,
    keyId: entry.keys[0] ?? 0,
    to,
    origin,
    originBoot,
    n,
    attempt,
    agreement: wanted.agreement,
    byWallUs: wanted.notAfterWallUs,
    wrapped: [],
    read: null,
    mayBeStale: false,
    strayWrites: [],
  };
  if (entry.keys.length > 0) {
    askWrap(step, pods, ask);
    return;
  }
  pods.keyAsks.set(node.nextN++, { ...ask, what: WAITING });
  if (entry.minting === 0) entry.minting = callKeysDevice(step, NEW_KEY, { pod });
}

function findKeyError(
  node: Node,
  pods: PodHost,
  now: Now,
  wanted: PodKeyWanted,
  envelope: Envelope,
  pod: string,
): PodError | null {
  const { policy, region, notAfterWallUs } = wanted;
  const { terms } = policy;
  const entry = pods.entries.get(pod);
  const problem = findWriterError(node, now, policy, notAfterWallUs, envelope.origin, entry);
  if (problem !== null) return problem;
  if (!pods.areKeysListed || (entry !== undefined && entry.destroying !== 0))
    return podError(NOT_READY, because('keys-busy'));
  if (pods.keyAsks.size >= node.config.parameters.maxPodRequests)
    return podError(OVERLOADED, because('key-request-limit'));
  const rule = placementRuleOf({
    pod,
    policy,
    deletion: null,
    consentLog: NO_CONSENT_LOG,
  } as PodEntry['metadata'])!;
  if (!allowsStorage(rule, region)) return podError(NO_ELIGIBLE_NODE, because('gateway-region'));
  return findDecryptError(node, now, wanted, terms.owner, pod, envelope.from);
}

function askWrap(step: Step, pods: PodHost, ask: KeyRequest): void {
  const { pod, keyId, agreement } = ask;
  pods.keyAsks.set(callKeysDevice(step, WRAP, { pod, keyId, agreement }), ask);
}

/**
 * Sends a reader the pod's contents, with their keys wrapped for the requesting node. The caller has just authorised
 * the read. Wrapping is asynchronous, so `continueRead` authorises it again after each key.
 */
export function sendPodContents(
  step: Step,
  pods: PodHost,
  entry: PodEntry,
  address: ReplyAddress,
  read: PodRead,
  { mayBeStale, strayWrites }: Freshness,
  wrapped: KeyRequest['wrapped'] = [],
): void {
  const { node, now } = step;
  const isOwner = address.origin === read.owner;
  const copy = { ...entry.copy!, versions: versionsForOwner(entry.copy!, read) };
  const whole = isOwner
    ? { policy: entry.metadata.policy!, copy, keys: [], leftUs: 0 }
    : readReplyFor(node, pods, now, entry, read, address);
  const isPartial = !isOwner && omitsVersion(entry.copy!, node.self, address);
  const packed = packReply(entry, read, whole, { isOwner, mayBeStale: mayBeStale || isPartial, strayWrites });
  const rounds = (address.attempt - 1) / pods.knownHosts.length;
  const found = setKeylessAside(entry, read, packed, rounds, isOwner);
  const needed = keysOf(found.copy);
  const next = needed.find((keyId) => !wrapped.some((key) => key.keyId === keyId));
  if (next === undefined) {
    if (read.use !== READING_USE)
      entry.inUseUntilUs = Math.max(entry.inUseUntilUs, now.monoUs + found.leftUs);
    replyTo(step, address, POD_FOUND, {
      ...found,
      keys: wrapped.filter(({ keyId }) => needed.includes(keyId)),
    });
    return;
  }

  const isFull = pods.keyAsks.size >= node.config.parameters.maxPodRequests;
  if (!isFull && entry.keys.includes(next) && entry.destroying === 0) {
    const { agreement } = read;
    const { to, origin, originBoot, n, attempt } = address;
    const id = { pod: entry.pod, keyId: next, to, origin, originBoot, n, attempt };
    askWrap(step, pods, {
      what: KEY_FOR_READ,
      ...id,
      agreement,
      byWallUs: 0,
      wrapped,
      read: read as KeyRequest['read'],
      mayBeStale,
      strayWrites,
    });
    return;
  }
  const detail = isFull ? because('key-request-limit') : because('key-not-received');
  const code = isFull ? OVERLOADED : NO_CAPABLE_NODE;
  replyTo(step, address, REFUSED, { code, retryAfterUs: 500_000, detail, rejected: [] });
}

/** Sends the pod's keys to the target hosts that have not acknowledged them. */
export function pushKeys(
  step: Step,
  pods: PodHost,
  entry: PodEntry,
  targets: readonly PlacementHost[],
  byWallUs: number,
): void {
  const { node, now } = step;
  if (entry.keys.length === 0 || entry.destroying !== 0) return;
  for (const place of targets) {
    const { peer } = place;
    const agreement = pods.peerHosts.get(peer)?.agreement ?? '';
    const other = entry.others.get(peer);
    const lacking = entry.keys.filter((keyId) => other === undefined || !other.keys.includes(keyId));
    const wasSentRecently =
      other !== undefined && other.keyReportedUs > 0 && now.monoUs - other.keyReportedUs < RETRY_US;
    if (!mayHaveKey(place) || lacking.length === 0 || wasSentRecently) continue;
    if (!mayExport(node, pods, entry, now, place, byWallUs)) continue;
    entry.others.set(peer, { ...(other ?? createReplicaPeer()), keyReportedUs: now.monoUs });
    countOffers(pods, peer, 1);
    for (const keyId of lacking) {
      if (pods.keyAsks.size >= node.config.parameters.maxPodRequests) return;
      const id = { to: peer, origin: node.self, originBoot: node.bootCount, n: node.nextN++, attempt: 0 };
      askWrap(step, pods, {
        what: KEY_FOR_HOST,
        pod: entry.pod,
        keyId,
        ...id,
        agreement,
        byWallUs,
        wrapped: [],
        read: null,
        mayBeStale: false,
        strayWrites: [],
      });
    }
  }
}

/** Accepts a key from another host under the same conditions as a replica, and acknowledges it once it is stored. */
export function onPodKeyCopy(step: Step, pods: PodHost, envelope: Envelope<typeof POD_KEY_COPY>): void {
  const { node, now } = step;
  const { policy, key, byWallUs } = envelope.body;
  const pod = podIdOf(node.pure, policy.terms.owner, policy.terms.number);
  const entry = learnMetadata(step, pods, { pod, policy, deletion: null, consentLog: NO_CONSENT_LOG });

  const rule = entry === null ? null : placementRuleOf(entry.metadata);
  const own = ownPlace(node, now);
  const isAsked = byWallUs > 0 && now.wallUs < byWallUs + WALL_SKEW_BOUND_US;
  const isWelcome =
    entry !== null &&
    rule !== null &&
    !isDeletedOrExpired(entry, now) &&
    pods.areKeysListed &&
    entry.destroying === 0 &&
    mayHold(rule, own) &&
    mayHaveKey(own) &&
    mayAcceptReplica(node, pods, now, isAsked) &&
    pods.keyAsks.size < node.config.parameters.maxPodRequests;
  const address = replyAddressOf(envelope);
  if (!isWelcome || entry.keys.includes(key.keyId)) {
    acknowledgeKeys(step, address, pod, entry, isWelcome ? KEPT : NOT_KEPT);
    return;
  }

  const { keyId, wrapped } = key;
  const asked = callKeysDevice(step, TAKE_KEY, { pod, keyId, wrapped });
  pods.keyAsks.set(asked, {
    ...address,
    what: KEY_IMPORT,
    pod,
    keyId,
    agreement: '',
    byWallUs,
    wrapped: [],
    read: null,
    mayBeStale: false,
    strayWrites: [],
  });
}

function acknowledgeKeys(
  step: Step,
  address: ReplyAddress,
  pod: string,
  entry: PodEntry | null,
  keeping: number,
): void {
  const keys = [...(entry?.keys ?? [])];
  const metadata = keeping === KEPT ? null : (entry?.metadata ?? null);
  replyTo(step, address, POD_KEPT, { pod, revision: 0, keeping, keys, metadata });
}

/** Handles the result of creating or importing a key. A key id of 0 means that the key could not be stored. */
export function onKeyStored(step: Step, pods: PodHost, { n, body }: Envelope<typeof KEYED>): PodEntry | null {
  const { pod, keyId } = body;
  const entry = pods.entries.get(pod);
  if (entry === undefined) return null;
  const ask = pods.keyAsks.get(n);
  if (ask !== undefined) {
    pods.keyAsks.delete(n);
    if (keyId !== 0) addKey(pods, entry, keyId);
    acknowledgeKeys(step, ask, pod, entry, keyId === 0 ? NOT_KEPT : KEPT);
    return null;
  }
  if (entry.minting !== n) return null;
  entry.minting = 0;
  if (keyId !== 0) addKey(pods, entry, keyId);
  const asks = [...pods.keyAsks].sort(([left], [right]) => left - right);
  for (const [waiting, one] of asks) {
    if (one.what !== WAITING || one.pod !== pod) continue;
    pods.keyAsks.delete(waiting);
    if (keyId !== 0) askWrap(step, pods, { ...one, what: KEY_FOR_GATEWAY, keyId });
    else {
      const refused = { retryAfterUs: 0, ...diskError(DISK_FULL), rejected: [] };
      replyTo(step, one, REFUSED, refused);
    }
  }
  return entry;
}

export function onWrapped(step: Step, pods: PodHost, { n, body }: Envelope<typeof WRAPPED>): void {
  const { node, now } = step;
  const ask = pods.keyAsks.get(n);
  if (ask === undefined) return;
  pods.keyAsks.delete(n);
  const { wrapped } = body;
  const entry = pods.entries.get(ask.pod);
  const { keyId, byWallUs } = ask;
  const isGone = entry === undefined || entry.metadata.policy === null || isDeletedOrExpired(entry, now);
  // The key may be damaged. Once this host has forgotten it, other hosts send it again.
  if (wrapped === null && !isGone) callKeysDevice(step, VERIFY_KEYS, { pod: ask.pod, keys: [keyId] });
  if (ask.what === KEY_FOR_HOST) {
    if (isGone || wrapped === null) return;
    const place = placesOfPeerHosts(node, pods.peerHosts, now).find(({ peer }) => peer === ask.to);
    if (place === undefined || !mayHaveKey(place)) return;
    if (!mayExport(node, pods, entry, now, place, byWallUs)) return;
    replyTo(step, ask, POD_KEY_COPY, {
      policy: entry.metadata.policy!,
      key: { keyId, wrapped },
      byWallUs,
    });
  } else if (isGone || wrapped === null) {
    const { code, detail } = isGone ? GONE : podError(NOT_READY, because('key-wrap-failed'));
    replyTo(step, ask, REFUSED, { code, retryAfterUs: 500_000, detail, rejected: [] });
  } else if (ask.what === KEY_FOR_GATEWAY)
    replyTo(step, ask, POD_KEY_GIVEN, { pod: ask.pod, key: { keyId, wrapped } });
  else continueRead(step, pods, entry, { ...ask, wrapped: [...ask.wrapped, { keyId, wrapped }] });
}

/** Authorises a read again after a key was wrapped, and continues it. */
function continueRead(step: Step, pods: PodHost, entry: PodEntry, ask: KeyRequest): void {
  const read = ask.read as PodRead;
  const problem = findUseError(step.node, pods, step.now, read, ask, entry, true);
  if (problem === null) sendPodContents(step, pods, entry, ask, read, ask, ask.wrapped);
  else {
    const refused = { code: problem.code, retryAfterUs: 500_000, detail: problem.detail, rejected: [] };
    replyTo(step, ask, REFUSED, refused);
  }
}
