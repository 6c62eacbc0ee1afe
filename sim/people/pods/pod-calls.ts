/**
 * The calls that make up a pod request. Most requests are one call. A write of several chunks uploads them first, and a
 * read downloads the versions that its reply only lists. Each call has its own deadline.
 */
import type { Envelope } from '../../../core/kernel/envelope.ts';
import * as kinds from '../../../core/schema/kinds.ts';
import {
  CANCELLED,
  DEADLINE_EXCEEDED,
  NO_ELIGIBLE_NODE,
  NOT_READY,
  OK,
  UNKNOWN_OUTCOME,
  type ErrorCode,
} from '../../../core/schema/outcomes.ts';
import type { PodFound, PodWrite, PodRead } from '../../../core/schema/pod-records.ts';
import {
  chunksOf,
  contextAfterRead,
  totalBytesOf,
  type Dot,
  type Version,
} from '../../../core/schema/pod-version.ts';
import { codeOf } from '../../../core/wording/reason.ts';
import type { World } from '../../world/world.ts';
import { timeoutCodeOf, type PodRequest } from './owned-pod.ts';
import { deadlineOf, POD_TIMEOUT_US, withDecryptConsent } from './pod-actions.ts';
import { earlyConfirmationUs } from '../../invariants/fault-model/clock-jumps.ts';

/** The boot number in the ids of chunk calls. Their `n` is the request's position times `CALLS`, plus a counter. */
export const CHUNK_BOOT = 2;
export const CALLS = 2 ** 16;
/** The retry interval, and the grace period after a deadline. */
export const RETRY_US = 3_000_000;
const GRACE_US = 3_000_000;
/** An upload fails after this many rewinds and repeated final writes. */
const MAX_SETBACKS = 3;

/** Sends a request's first call. */
export function startCalls(world: World, request: PodRequest): void {
  if (request.chunks.length === 0) return sendCall(world, request);
  startTransfer(request, null);
  upload(world, request, 0);
}

/** Sends one attempt of the current call. */
export function sendCall(world: World, request: PodRequest): void {
  const { person, kind, pod, transfer } = request;
  const call = transfer?.call ?? request;
  const cluster = world.podOwners.clusterOf(pod.owner);
  const { peer } = world.client.gatewayOf(person, cluster, request.gateway);
  const body = withDecryptConsent(world, request, call.body!, peer);
  if (!request.askedOf.includes(peer)) request.askedOf.push(peer);
  call.gateway = request.gateway;
  world.client.say(person, cluster, call, kind, body, call === request ? 0 : CHUNK_BOOT);
}

/** Repeats the current call if it is unanswered. Returns the request's outcome if it has timed out. */
export function retryCall(world: World, request: PodRequest): ErrorCode | null {
  const { nowUs } = world;
  const { transfer, dueUs } = request;
  if (transfer !== null && nowUs - transfer.sinceUs < RETRY_US) return null;
  if (transfer !== null) transfer.wasRetried = true;
  if (nowUs >= dueUs + GRACE_US) return fail(world, request, timeoutCodeOf(request));
  if (nowUs >= dueUs) return null;
  // Fail over after the second unanswered attempt.
  if ((transfer?.call ?? request).attempt > 1) request.gateway++;
  sendCall(world, request);
  return null;
}

/** Handles a reply. Returns the request's outcome, or null if the request continues. */
export function receiveReply(world: World, request: PodRequest, envelope: Envelope): ErrorCode | null {
  const { kind, originBoot, n, body } = envelope;
  const { pod, act, device, transfer } = request;
  if (kind === kinds.POD_WRITTEN && act === 'write') {
    const { vector, isFragile } = body;
    request.isFragile = isFragile;
    pod.contexts[device] = vector as Dot[];
    pod.latest[device] = [request];
    return OK;
  }
  const isCurrent = originBoot === CHUNK_BOOT ? n === transfer?.call?.n : !transfer?.call;
  if (!isCurrent) return null;
  if (kind === kinds.REFUSED) {
    const { code, detail } = body;
    if (transfer?.call && codeOf(detail) === 'version-key-missing') return download(world, request, null);
    if (code !== NOT_READY) return fail(world, request, code);
    // The gateway may stay unready for a long time, so the next retry uses another gateway.
    request.gateway++;
  } else if (kind === kinds.POD_UPLOADED && transfer !== null && act === 'write') {
    const { chunks } = body;
    if (chunks >= request.abandonsAt && request.attempt === 0) return CANCELLED;
    const isRewound = chunks <= (transfer.call?.index ?? Infinity);
    if (isRewound && ++transfer.setbacks > MAX_SETBACKS) return fail(world, request, DEADLINE_EXCEEDED);
    upload(world, request, chunks);
  } else if (kind === kinds.POD_FOUND && act === 'read') return download(world, request, body);
  else if (kind === kinds.POD_CONSENTED && act === 'log') return OK;
  else if (kind === kinds.POD_RULED && act === 'rule') {
    const earlyUs = earlyConfirmationUs(world, world.podOwners.clusterOf(pod.owner));
    pod.policies[pod.policies.length - 1].inForceUs = world.nowUs + earlyUs;
    return OK;
  } else if (kind === kinds.POD_DELETED && act === 'delete') {
    const { isCertified, missing } = body;
    pod.unconfirmed = missing;
    if (isCertified) pod.certifiedUs = Math.min(pod.certifiedUs, world.nowUs);
    return OK;
  }
  return null;
}

/** Returns the outcome after a failed call, or null if the final write of an upload is repeated. */
function fail(world: World, request: PodRequest, code: ErrorCode): ErrorCode | null {
  const { act, attempt, transfer } = request;
  if (act !== 'write') return code;
  // No version exists until the final write has been sent.
  if (transfer?.call)
    return attempt > 0 ? UNKNOWN_OUTCOME : code === UNKNOWN_OUTCOME ? DEADLINE_EXCEEDED : code;
  // The second host may need longer than one call to pull all chunks.
  if (transfer !== null && code === UNKNOWN_OUTCOME && ++transfer.setbacks <= MAX_SETBACKS) {
    upload(world, request, Infinity);
    return null;
  }
  // An earlier attempt may have succeeded.
  return attempt > 1 ? UNKNOWN_OUTCOME : code;
}

function startTransfer(request: PodRequest, reply: PodFound | null): void {
  const hashes = reply?.copy.versions.map(({ content }) => content.hash) ?? [];
  request.transfer = { call: null, calls: 0, sinceUs: 0, setbacks: 0, wasRetried: false, reply, hashes };
}

/** Sends the chunk at `index`, or the final write if there is none. */
function upload(world: World, request: PodRequest, index: number): void {
  const { chunks, n } = request;
  if (index >= chunks.length) return startCall(world, request, null);
  const chunk = { boot: 0, n, index, totalBytes: totalBytesOf([...chunks, request.content!]) };
  startCall(world, request, { index, version: null, fields: { content: chunks[index], chunk, file: null } });
}

/**
 * Takes the reply to a read or to a request for a chunk, and asks for the next chunk. Returns OK after the last.
 * `found` is null if the version's key is missing, and the download then continues with the next version.
 */
function download(world: World, request: PodRequest, found: PodFound | null): ErrorCode | null {
  if (request.transfer === null && found?.listed) startTransfer(request, found);
  const { pod, person, device, transfer } = request;
  const { copy, listed, mayBeStale } = transfer?.reply ?? found!;
  const call = transfer?.call ?? null;
  const isNextVersion = call === null || found === null || call.index === chunksOf(call.version!).length - 1;
  if (call !== null && found !== null && isNextVersion)
    transfer!.hashes.push(found.copy.versions[0].content.hash);
  const version = listed?.at(call === null ? 0 : listed.indexOf(call.version!) + Number(isNextVersion));
  if (version !== undefined) {
    const index = isNextVersion ? 0 : call.index + 1;
    const chunks = chunksOf(version);
    const chunk = { dot: version.dot, index, isLast: index === chunks.length - 1, hash: chunks[index].hash };
    startCall(world, request, { index, version, fields: { options: { chunk } } });
    return null;
  }
  if (transfer?.hashes.length === 0) return NO_ELIGIBLE_NODE;
  const versions = [...copy.versions, ...(listed ?? [])];
  request.found = transfer?.hashes ?? versions.map(({ content }) => content.hash);
  request.mayBeStale = mayBeStale === true;
  if (person === pod.owner) {
    pod.contexts[device] = contextAfterRead(world.identities, versions, request.mayBeStale);
    pod.latest[device] = versions.flatMap((one) => world.podOwners.writeOf(one) ?? []);
  }
  return OK;
}

function startCall(
  world: World,
  request: PodRequest,
  chunk: {
    readonly index: number;
    readonly version: Version | null;
    readonly fields: Partial<PodWrite & PodRead>;
  } | null,
): void {
  const transfer = request.transfer!;
  request.body = { ...request.body!, ...deadlineOf(world) };
  request.dueUs = world.nowUs + POD_TIMEOUT_US;
  transfer.sinceUs = world.nowUs;
  transfer.call = chunk && {
    n: (request.n - world.podOwners.offset) * CALLS + transfer.calls++,
    index: chunk.index,
    version: chunk.version,
    body: { ...request.body!, ...chunk.fields },
    gateway: request.gateway,
    attempt: 0,
  };
  sendCall(world, request);
}
