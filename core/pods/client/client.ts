import { KEYS, NOBODY, type Peer } from '../../kernel/peers.ts';
import { mark } from '../../kernel/marks.ts';
import { NEVER_US, type Now } from '../../kernel/time.ts';
import { drainReasonOf } from '../../membership/affiliation.ts';
import type { Envelope } from '../../kernel/envelope.ts';
import * as kinds from '../../schema/kinds.ts';
import type { Node, Step } from '../node.ts';
import { reply, send } from '../../base/send.ts';
import { findPodPolicyFault, podIdOf } from '../../schema/pod-documents.ts';
import {
  DEADLINE_EXCEEDED,
  isRetryable,
  NO_CAPABLE_NODE,
  NO_ELIGIBLE_NODE,
  NOT_READY,
  OVERLOADED,
  UNKNOWN_OUTCOME,
} from '../../schema/outcomes.ts';
import { MAX_DEADLINE_US } from '../../schema/request-spec.ts';
import { candidatesFor, explainNoHost } from './candidates.ts';
import {
  AT_HOST,
  FETCHING_KEY,
  DECRYPTING,
  ENCRYPTING,
  type PendingRequest,
  type PodClient,
} from './state.ts';
import { classOfRequest, displacedFault, findSlot } from '../base/capacity.ts';
import { fault, refuse, type Fault } from '../base/errors.ts';
import { updatePeerHost, renewLeases } from '../metadata/lease.ts';
import { forgetRemovedHosts, isUnawareOfRemoval } from '../metadata/removals.ts';
import type {
  Leased,
  PodConsent,
  PodDelete,
  PodFound,
  PodKeyGiven,
  PodRead,
  PodRule,
  PodWrite,
} from '../../schema/pod-records.ts';
import { bodyForHost, canServe, markedReply, needsUpgrade } from './earlier-hosts.ts';
import { requestDecrypt, requestEncrypt, needsEncryption, nextVersion, withPlaintext } from './encryption.ts';
import { isStray, mergeReadReplies } from '../replication/strays.ts';
import { findWriterFault } from '../access/write-checks.ts';
import { because, type Reason } from '../../wording/reason.ts';
import { check } from '../../kernel/check.ts';

/** Retry delay after every host has rejected the request. */
const ROUND_US = 500_000;
/** The delay grows by this much per attempt, up to a limit, so that a lasting refusal does not flood the hosts. */
const BACKOFF_US = 100_000;
const MAX_ROUND_US = 2_000_000;

/** The host's deadline is this much earlier than the client's, so that its reply arrives in time. */
const REPLY_MARGIN_US = 300_000;

/** A change to one of these may let a host serve a waiting request. */
const HOST_STATUS = ['boot', 'region', 'trust', 'agreement', 'isLeaving', 'isQuarantined'] as const;

const NO_ANSWER = because('pod-request-timed-out');

/** Handles a pod request at a gateway, from the owner or a consented reader. */
export function onPodRequest(step: Step, client: PodClient, envelope: Envelope): void {
  const { node, now } = step;
  const { origin, originBoot, n, kind, attempt } = envelope;
  const known = client.pending.get(origin, originBoot, n);
  if (known !== undefined) {
    known.attempt = attempt;
    return;
  }

  // A departing node still reads pods for its own jobs.
  const draining = envelope.from === node.self ? null : drainReasonOf(node);
  const classOf = (one: PendingRequest): number =>
    classOfRequest({ kind: one.kind, origin: one.origin, body: client.bodies.byKey.get(one.key) });
  const slot = findSlot(node, client.pending, classOf, envelope);
  if (draining !== null || slot === null) {
    const code = draining === null ? OVERLOADED : NOT_READY;
    const detail = draining ?? because('gateway-pod-request-limit');
    reply(step, envelope, kinds.REFUSED, { code, retryAfterUs: ROUND_US, detail, struck: [] });
    return;
  }
  const problem = findFault(node, now, envelope);
  if (problem !== null) {
    refuse(step, envelope, { ...problem, retryAfterUs: 0 });
    return;
  }
  if (slot.displaced !== null) displace(step, client, slot.displaced);

  const body = bodyFor(node, client, kind, envelope.body);
  const { timeLeftUs } = body as PodWrite;
  const request: PendingRequest = {
    key: client.pending.takeKey(),
    origin,
    originBoot,
    n,
    attempt,
    kind,
    pod: podOf(node, kind, body),
    asked: NOBODY,
    tried: [],
    tries: 0,
    isDoubtful: false,
    dueUs: now.monoUs + Math.min(timeLeftUs, MAX_DEADLINE_US),
    stage: AT_HOST,
    asking: 0,
    opened: [],
    code: DEADLINE_EXCEEDED,
    detail: NO_ANSWER,
    retryAfterUs: 0,
  };
  client.bodies.byKey.set(request.key, body);

  if (!client.isAgreeing) {
    client.isAgreeing = true;
    send(step, kinds.AGREE, KEYS, {});
  }
  client.pending.add(request, request.dueUs);
  if (client.nextRenewUs <= now.monoUs) renew(step, client);
  askNext(step, client, request);
}

function displace(step: Step, client: PodClient, request: PendingRequest): void {
  const error = displacedFault(request.isDoubtful || mayBeApplied(request));
  finish(step, client, request, kinds.REFUSED, { ...error, retryAfterUs: ROUND_US, struck: [] });
}

/** Adds the gateway's region to a read, and its known pod hosts to a deletion. */
function bodyFor({ config, pods }: Node, client: PodClient, kind: number, body: unknown): unknown {
  if (kind === kinds.POD_READ) return { ...(body as PodRead), region: config.manifest.region };
  if (kind === kinds.POD_DELETE)
    return { ...(body as PodDelete), circle: [...(pods?.circle ?? client.circle)] };
  return body;
}

/** Rejects a request that every host would reject, e.g. one with an obsolete policy, so that its data is sent nowhere. */
function findFault(node: Node, now: Now, { kind, body, origin }: Envelope): Fault | null {
  if (kind === kinds.POD_RULE) {
    const refusal = findPodPolicyFault(node.pure, (body as PodRule).policy);
    return refusal === null ? null : fault(NO_ELIGIBLE_NODE, refusal);
  }
  if (kind !== kinds.POD_WRITE) return null;
  const { policy, content, notAfterWallUs } = body as PodWrite;
  if (content.keyId !== 0) return fault(NO_ELIGIBLE_NODE, because('plaintext-expected'));
  const entry = node.pods?.entries.get(podOf(node, kind, body));
  return findWriterFault(node, now, policy, notAfterWallUs, origin, entry);
}

function podOf(node: Node, kind: number, body: unknown): string {
  if (kind === kinds.POD_READ || kind === kinds.POD_CONSENT) {
    const { owner, number } = body as PodRead | PodConsent;
    return podIdOf(node.pure, owner, number);
  }
  const { owner, number } =
    kind === kinds.POD_DELETE ? (body as PodDelete).deletion : (body as PodWrite | PodRule).policy.terms;
  return podIdOf(node.pure, owner, number);
}

/** Sends the request to the next host. After all hosts, it waits and starts again, until the deadline. */
function askNext(step: Step, client: PodClient, request: PendingRequest): void {
  const { node, now } = step;
  const body = client.bodies.byKey.get(request.key);
  const places = candidatesFor(node, client.peerHosts, now, request, body).filter(({ peer }) =>
    canServe(node, peer, request.kind, body),
  );
  if (needsUpgrade(node, places, request.kind, body)) {
    const refused = {
      ...fault(request.isDoubtful ? UNKNOWN_OUTCOME : NO_ELIGIBLE_NODE, because('chunks-need-upgrade')),
      retryAfterUs: 0,
      struck: [],
    };
    return finish(step, client, request, kinds.REFUSED, refused);
  }
  const next = places.find(({ peer }) => !request.tried.includes(peer));
  // Discard a result that could not be decrypted.
  if (request.stage === DECRYPTING) client.found.byKey.delete(request.key);
  request.stage = AT_HOST;
  request.asking = 0;

  // Only stray replicas (plaintext under a policy that requires encryption) were found, so return those.
  if (next === undefined && client.found.byKey.has(request.key)) {
    request.opened = [];
    decryptNext(step, client, request);
    return;
  }
  if (next === undefined || client.agreement === '') {
    // Record the error to return at the deadline.
    if (places.length === 0)
      recordFault(request, explainNoHost(node, client.peerHosts, now, request.kind, body));
    // If no host will have room before the deadline, refuse now.
    if (request.retryAfterUs > request.dueUs - now.monoUs) request.dueUs = now.monoUs;
    check?.(
      'owners-advised',
      client.agreement === '' || places.every(({ peer }) => request.tried.includes(peer)),
      'a round ends before every host was asked',
    );
    request.tried = [];
    request.asked = NOBODY;
    const delayUs = Math.min(MAX_ROUND_US, Math.max(ROUND_US, request.tries * BACKOFF_US));
    client.pending.deadlines.set(request.key, Math.min(request.dueUs, now.monoUs + delayUs));
    return;
  }

  check?.('owners-advised', !request.tried.includes(next.peer), 'a host is asked twice in one round');
  request.tried.push(next.peer);
  request.asked = next.peer;
  const { agreement } = client;
  if (needsEncryption(request.kind, body)) {
    const { policy, opening, notAfterWallUs } = body as PodWrite;
    const { region } = node.config.manifest;
    request.stage = FETCHING_KEY;
    sendToHost(step, client, request, kinds.POD_KEY, {
      policy,
      opening,
      agreement,
      region,
      notAfterWallUs,
    });
  } else {
    const isReading = request.kind === kinds.POD_READ;
    sendToHost(step, client, request, request.kind, {
      ...(body as object),
      ...(isReading ? { agreement } : {}),
    });
  }
}

/** Sends a message to the request's current host and starts the timeout. */
function sendToHost(
  { node, now, out }: Step,
  client: PodClient,
  request: PendingRequest,
  kind: number,
  body: object,
): void {
  const timeLeftUs = Math.max(1, request.dueUs - now.monoUs - REPLY_MARGIN_US);
  request.tries++;
  // The timeout also fires if the host is merely waiting for other hosts. Retrying the request elsewhere is still safe.
  const silentAtUs = Math.min(request.dueUs, now.monoUs + node.config.parameters.podSilenceUs);
  client.pending.deadlines.set(request.key, silentAtUs);
  check?.(
    'owners-advised',
    client.pending.deadlines.nextUs <= now.monoUs + node.config.parameters.podSilenceUs,
    'a request waits for a host beyond the timeout',
  );
  const { asked, origin, originBoot, n, tries } = request;
  out.send(
    kind,
    node.self,
    asked,
    origin,
    originBoot,
    n,
    tries,
    bodyForHost(node, asked, kind, { ...body, timeLeftUs }),
  );
}

/** Handles a pod host's reply. Returns false if no request is waiting for it. */
export function onPodAnswer(step: Step, client: PodClient, envelope: Envelope): boolean {
  const { origin, originBoot, n, from, kind, body } = envelope;
  const request = client.pending.get(origin, originBoot, n);
  if (request === undefined || (from !== step.node.self && !client.peerHosts.has(from))) return false;
  if (request.stage === ENCRYPTING || request.stage === DECRYPTING) return true;

  if (kind === kinds.POD_KEY_GIVEN) {
    if (request.stage === FETCHING_KEY && request.asked === from) {
      const write = client.bodies.byKey.get(request.key) as PodWrite;
      request.stage = ENCRYPTING;
      request.asking = requestEncrypt(step, request, write, body as PodKeyGiven);
    }
    return true;
  }
  if (kind === kinds.POD_FOUND) {
    const read = client.bodies.byKey.get(request.key) as PodRead;
    const stray = client.found.byKey.get(request.key) as PodFound | undefined;
    const found = markedReply(step.node, from, read, body as PodFound);
    request.opened = [];
    client.found.byKey.set(
      request.key,
      stray === undefined ? found : mergeReadReplies(step.node, read, stray, found),
    );
    if (origin !== read.owner || !isStray(found)) decryptNext(step, client, request);
    else if (request.asked === from || request.asked === NOBODY) askNext(step, client, request);
    return true;
  }
  if (kind !== kinds.REFUSED) {
    finish(step, client, request, kind, body);
    return true;
  }
  onHostRefusal(step, client, request, envelope);
  return true;
}

/** Ends the request if the host's refusal is final, and otherwise tries the next host. */
function onHostRefusal(step: Step, client: PodClient, request: PendingRequest, envelope: Envelope): void {
  const { from, kind, body } = envelope;
  const { code } = body as kinds.Refused;
  if (code === UNKNOWN_OUTCOME) request.isDoubtful = true;
  if (!isRetryable(code) || code === UNKNOWN_OUTCOME || code === DEADLINE_EXCEEDED) {
    check?.(
      'owners-advised',
      code !== NO_CAPABLE_NODE && code !== OVERLOADED && code !== NOT_READY,
      'one host’s temporary error ends a request',
    );
    // An earlier host that timed out may have applied the write.
    const mayBeApplied = request.isDoubtful && request.kind === kinds.POD_WRITE;
    mark('write-in-doubt', mayBeApplied);
    const refusal = { ...(body as kinds.Refused), code: mayBeApplied ? UNKNOWN_OUTCOME : code };
    finish(step, client, request, kind, refusal);
    return;
  }

  const hadCause = request.code === OVERLOADED || request.code === NOT_READY;
  // Keep the earlier host's error. This host's refusal only says that it is not responsible.
  const isExplained = request.tried.length > 1 && hadCause && code === NO_CAPABLE_NODE;
  if (!isExplained) recordFault(request, body as kinds.Refused);
  check?.(
    'owners-advised',
    code === NO_CAPABLE_NODE
      ? !hadCause || request.tried.length <= 1 || request.code !== code
      : request.code === code && request.retryAfterUs === (body as kinds.Refused).retryAfterUs,
    'a host’s error or retry delay is lost',
  );
  if (request.asked === from) askNext(step, client, request);
}

function recordFault(request: PendingRequest, { code, detail, retryAfterUs = 0 }: Fault): void {
  Object.assign(request, { code, detail, retryAfterUs });
}

/** Decrypts the next version, or replies once all are decrypted. */
function decryptNext(step: Step, client: PodClient, request: PendingRequest): void {
  const found = client.found.byKey.get(request.key) as PodFound;
  let version = nextVersion(found, request.opened);
  for (; version !== null && version.content.keyId === 0; version = nextVersion(found, request.opened))
    request.opened.push(version.content);
  if (version === null) {
    finish(step, client, request, kinds.POD_FOUND, withPlaintext(found, request.opened));
    return;
  }
  request.stage = DECRYPTING;
  const read = client.bodies.byKey.get(request.key) as PodRead;
  request.asking = requestDecrypt(step, request.pod, read, found, version);
  if (request.asking === 0) skipHost(step, client, request, because('decryption-key-missing'));
}

/** Skips a host whose reply was unusable, and tries the next. */
function skipHost(step: Step, client: PodClient, request: PendingRequest, detail: Reason): void {
  recordFault(request, fault(NO_ELIGIBLE_NODE, detail));
  askNext(step, client, request);
}

/** Handles content that the KEYS device has encrypted or decrypted. */
export function onClientCipherResult(step: Step, client: PodClient, { kind, n, body }: Envelope): void {
  // Ignore id 0, which would match every request that has no pending KEYS call.
  if (n === 0) return;
  const request = client.pending.entries().find(({ asking }) => asking === n);
  if (request === undefined) return;
  request.asking = 0;
  const { content } = body as kinds.Sealed;
  if (content === null) skipHost(step, client, request, because('decryption-failed'));
  else if (kind === kinds.SEALED) {
    const write = client.bodies.byKey.get(request.key) as PodWrite;
    request.stage = AT_HOST;
    sendToHost(step, client, request, kinds.POD_WRITE, { ...write, content, opening: null });
  } else {
    request.opened.push(content);
    decryptNext(step, client, request);
  }
}

export function onPodClientLeased(node: Node, client: PodClient, now: Now, envelope: Envelope): boolean {
  const before = { ...client.peerHosts.get(envelope.from) };
  const peerHost = updatePeerHost(node, client.peerHosts, now, envelope);
  if (peerHost === null) return false;
  const leased = envelope.body as Leased;
  peerHost.boot = leased.boot;
  // The host may still hold deleted pods. A host without a known region gets no requests.
  if (isUnawareOfRemoval(node, envelope.from, leased)) peerHost.region = '';
  if (HOST_STATUS.some((field) => peerHost[field] !== before[field])) wakeWaiting(client, now);
  return true;
}

/** Retries at once the requests that are waiting for a usable host. */
function wakeWaiting({ pending }: PodClient, now: Now): void {
  for (const { key, asked } of pending.entries())
    if (asked === NOBODY) pending.deadlines.set(key, now.monoUs);
}

/** Handles a failed connection to a pod host by timing out its requests immediately. */
export function onPodHostUnreached({ pending }: PodClient, now: Now, host: Peer): void {
  for (const { key, asked, stage } of pending.entries())
    if (asked === host && stage <= FETCHING_KEY) pending.deadlines.set(key, now.monoUs);
}

function finish(
  { node, out }: Step,
  client: PodClient,
  request: PendingRequest,
  kind: number,
  body: unknown,
): void {
  const { origin, originBoot, n, attempt } = request;
  client.pending.delete(request);
  client.bodies.byKey.delete(request.key);
  client.found.byKey.delete(request.key);
  out.send(kind, node.self, origin, origin, originBoot, n, attempt, body);
}

export function onPodClientAlarm(step: Step, client: PodClient): void {
  const { now } = step;
  const { pending } = client;
  for (let due = pending.firstDue(now.monoUs); due !== undefined; due = pending.firstDue(now.monoUs)) {
    if (now.monoUs < due.dueUs) {
      // Timeout: the host may have applied the request.
      if (mayBeApplied(due)) due.isDoubtful = true;
      askNext(step, client, due);
      continue;
    }
    const isDoubtful = due.isDoubtful || mayBeApplied(due);
    const code = isDoubtful ? UNKNOWN_OUTCOME : due.asked === NOBODY ? due.code : DEADLINE_EXCEEDED;
    const isRefused = !isDoubtful && due.asked === NOBODY;
    const detail = isRefused ? due.detail : NO_ANSWER;
    const retryAfterUs = isRefused ? due.retryAfterUs : 0;
    finish(step, client, due, kinds.REFUSED, { code, retryAfterUs, detail, struck: [] });
  }
  if (now.monoUs >= nextPodClientUs(client)) renew(step, client);
}

/** Returns true if a host has been sent the request and may have changed the pod. */
function mayBeApplied({ asked, kind, stage }: PendingRequest): boolean {
  return asked !== NOBODY && kind !== kinds.POD_READ && stage === AT_HOST;
}

function renew(step: Step, client: PodClient): void {
  const { node, now } = step;
  client.nextRenewUs = now.monoUs + node.config.parameters.podRenewUs;
  forgetRemovedHosts(node, client.peerHosts, now);
  renewLeases(step, client.peerHosts, false);
}

/** An idle gateway sets no timer and sends nothing to pod hosts. */
export function nextPodClientUs({ pending, nextRenewUs }: PodClient): number {
  return pending.size === 0 ? NEVER_US : Math.min(pending.deadlines.nextUs, nextRenewUs);
}

/** Stores this gateway's wrapping key. */
export function onClientAgreed({ now }: Step, client: PodClient, { body }: Envelope): void {
  client.agreement = (body as kinds.Agreed).agreement;
  wakeWaiting(client, now);
}
