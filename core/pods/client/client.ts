/** A gateway's pod client: admits requests and runs their timers. attempts.ts sends them, and replies.ts handles the replies. */
import { KEYS, NOBODY, type Peer } from '../../kernel/peers.ts';
import type { Payload, BodyOf } from '../../kernel/payload.ts';
import { NEVER_US, type Now } from '../../kernel/time.ts';
import { drainReasonOf } from '../../membership/affiliation.ts';
import type { Envelope } from '../../kernel/envelope.ts';
import * as kinds from '../../schema/kinds.ts';
import type { Node, Step } from '../node.ts';
import { reply, send } from '../../base/send.ts';
import { findPodPolicyError, podIdOf } from '../../schema/pod-documents.ts';
import {
  DEADLINE_EXCEEDED,
  NO_ELIGIBLE_NODE,
  NOT_READY,
  OVERLOADED,
  UNKNOWN_OUTCOME,
} from '../../schema/outcomes.ts';
import { MAX_DEADLINE_US } from '../../schema/request-spec.ts';
import { AT_HOST, FETCHING_KEY, type PendingRequest, type PodClient, pendingPayload } from './state.ts';
import { classOfRequest, displacedError, findSlot } from '../base/capacity.ts';
import { podError, refuse, type PodError } from '../base/errors.ts';
import { updatePeerHost, renewLeases } from '../metadata/lease.ts';
import { forgetRemovedHosts, isUnawareOfRemoval } from '../metadata/removals.ts';
import { findWriterError } from '../access/write-checks.ts';
import { because } from '../../wording/reason.ts';
import { askNext, finish, ROUND_US } from './attempts.ts';
import { explainExpiry } from './progress.ts';
import { followDetour } from './skipping.ts';

/** A change to one of these may let a host serve a waiting request. */
const HOST_STATUS = ['boot', 'region', 'trust', 'agreement', 'isLeaving', 'isQuarantined'] as const;

const NO_ANSWER = because('pod-request-timed-out');

/** Handles a pod request at a gateway, from the owner or a consented reader. */
export function onPodRequest(step: Step, client: PodClient, envelope: Envelope<kinds.PodRequestKind>): void {
  const { node, now } = step;
  const { origin, originBoot, n, kind, attempt } = envelope;
  const known = client.pending.get(origin, originBoot, n);
  if (known !== undefined) {
    known.attempt = attempt;
    return;
  }

  // A departing node still reads pods for its own jobs.
  const draining = envelope.from === node.self ? null : drainReasonOf(node);
  const classOf = (one: PendingRequest): number => classOfRequest(pendingPayload(client, one), one.origin);
  const slot = findSlot(node, client.pending, classOf, envelope);
  if (draining !== null || slot === null) {
    const code = draining === null ? OVERLOADED : NOT_READY;
    const detail = draining ?? because('gateway-pod-request-limit');
    reply(step, envelope, kinds.REFUSED, { code, retryAfterUs: ROUND_US, detail, rejected: [] });
    return;
  }
  const problem = findError(node, now, envelope);
  if (problem !== null) {
    refuse(step, envelope, { ...problem, retryAfterUs: 0 });
    return;
  }
  if (slot.displaced !== null) displace(step, client, slot.displaced);

  const body = bodyFor(node, client, envelope);
  const { timeLeftUs } = body;
  const request: PendingRequest = {
    key: client.pending.takeKey(),
    origin,
    originBoot,
    n,
    attempt,
    kind,
    pod: podOf(node, envelope),
    asked: NOBODY,
    tried: [],
    skipped: [],
    full: [],
    tries: 0,
    misses: 0,
    isDoubtful: false,
    dueUs: now.monoUs + Math.min(timeLeftUs, MAX_DEADLINE_US),
    movingUntilUs: 0,
    stage: AT_HOST,
    asking: 0,
    opened: [],
    code: DEADLINE_EXCEEDED,
    detail: NO_ANSWER,
    retryAfterUs: 0,
  };
  client.bodies.byKey.set(request.key, body);
  followDetour(client, request);

  if (!client.isAgreeing) {
    client.isAgreeing = true;
    send(step, kinds.AGREE, KEYS, {});
  }
  client.pending.add(request, request.dueUs);
  if (client.nextRenewUs <= now.monoUs) renew(step, client);
  askNext(step, client, request);
}

function displace(step: Step, client: PodClient, request: PendingRequest): void {
  const error = displacedError(request.isDoubtful || mayBeApplied(request));
  finish(step, client, request, kinds.REFUSED, { ...error, retryAfterUs: ROUND_US, rejected: [] });
}

/** Adds the gateway's region to a read, and its known pod hosts to a deletion. */
function bodyFor(
  { config, pods }: Node,
  client: PodClient,
  { kind, body }: Payload<kinds.PodRequestKind>,
): BodyOf<kinds.PodRequestKind> {
  if (kind === kinds.POD_READ) return { ...body, region: config.manifest.region };
  if (kind === kinds.POD_DELETE) return { ...body, knownHosts: [...(pods?.knownHosts ?? client.knownHosts)] };
  return body;
}

/** Rejects a request that every host would reject, e.g. one with an obsolete policy, so that its data is sent nowhere. */
function findError(node: Node, now: Now, envelope: Envelope<kinds.PodRequestKind>): PodError | null {
  const { kind, body, origin } = envelope;
  if (kind === kinds.POD_RULE) {
    const refusal = findPodPolicyError(node.pure, body.policy);
    return refusal === null ? null : podError(NO_ELIGIBLE_NODE, refusal);
  }
  if (kind !== kinds.POD_WRITE) return null;
  const { policy, content, notAfterWallUs } = body;
  if (content.keyId !== 0) return podError(NO_ELIGIBLE_NODE, because('plaintext-expected'));
  const entry = node.pods?.entries.get(podOf(node, envelope));
  return findWriterError(node, now, policy, notAfterWallUs, origin, entry);
}

function podOf(node: Node, { kind, body }: Payload<kinds.PodRequestKind>): string {
  if (kind === kinds.POD_READ || kind === kinds.POD_CONSENT) {
    const { owner, number } = body;
    return podIdOf(node.pure, owner, number);
  }
  const { owner, number } = kind === kinds.POD_DELETE ? body.deletion : body.policy.terms;
  return podIdOf(node.pure, owner, number);
}

export function onPodClientLeased(
  node: Node,
  client: PodClient,
  now: Now,
  envelope: Envelope<typeof kinds.LEASED>,
): boolean {
  const before = { ...client.peerHosts.get(envelope.from) };
  const peerHost = updatePeerHost(node, client.peerHosts, now, envelope);
  if (peerHost === null) return false;
  const leased = envelope.body;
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
    const detail = isRefused ? due.detail : explainExpiry(due, now, NO_ANSWER);
    const retryAfterUs = isRefused ? due.retryAfterUs : 0;
    finish(step, client, due, kinds.REFUSED, { code, retryAfterUs, detail, rejected: [] });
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
export function onClientAgreed(
  { now }: Step,
  client: PodClient,
  { body }: Envelope<typeof kinds.AGREED>,
): void {
  client.agreement = body.agreement;
  wakeWaiting(client, now);
}
