/** Handles the replies of pod hosts and of the KEYS device to a pending request. */
import { NOBODY, type Peer } from '../../kernel/peers.ts';
import { expectBody } from '../../kernel/payload.ts';
import { mark } from '../../kernel/marks.ts';
import type { Envelope } from '../../kernel/envelope.ts';
import * as kinds from '../../schema/kinds.ts';
import type { Step } from '../node.ts';
import {
  DEADLINE_EXCEEDED,
  isRetryable,
  NO_CAPABLE_NODE,
  NOT_READY,
  OVERLOADED,
  UNKNOWN_OUTCOME,
} from '../../schema/outcomes.ts';
import {
  AT_HOST,
  FETCHING_KEY,
  DECRYPTING,
  ENCRYPTING,
  type PendingRequest,
  type PodClient,
  pendingPayload,
} from './state.ts';
import { requestEncrypt } from './encryption.ts';
import { isStray, mergeReadReplies } from '../replication/strays.ts';
import { because, codeOf } from '../../wording/reason.ts';
import { check } from '../../kernel/check.ts';
import { askNext, decryptNext, finish, recordError, sendToHost, skipHost } from './attempts.ts';
import { explainExpiry } from './progress.ts';
import { isLackOfRoom, isLargest, noteRefusal, setDetour } from './skipping.ts';

/** Handles a pod host's reply. Returns false if no request is waiting for it. */
export function onPodAnswer(step: Step, client: PodClient, envelope: Envelope): boolean {
  const { origin, originBoot, n, from, kind, body } = envelope;
  const request = client.pending.get(origin, originBoot, n);
  if (request === undefined || (from !== step.node.self && !client.peerHosts.has(from))) return false;
  if (request.stage === ENCRYPTING || request.stage === DECRYPTING) return true;

  if (kind === kinds.POD_KEY_GIVEN) {
    if (request.stage === FETCHING_KEY && request.asked === from) {
      const write = expectBody(pendingPayload(client, request), kinds.POD_WRITE);
      request.stage = ENCRYPTING;
      request.asking = requestEncrypt(step, request, write, body);
    }
    return true;
  }
  if (kind === kinds.POD_FOUND) {
    if (request.kind !== kinds.POD_READ) return true;
    const read = expectBody(pendingPayload(client, request), kinds.POD_READ);
    const earlier = client.found.byKey.get(request.key);
    request.opened = [];
    const merged = earlier === undefined ? body : mergeReadReplies(step.node, read, earlier, body);
    client.found.byKey.set(request.key, merged);
    const wantsMore = isStray(body) || (merged.strayWrites?.length ?? 0) > 0;
    if (origin !== read.owner || !wantsMore) decryptNext(step, client, request);
    else if (request.asked === from || request.asked === NOBODY) askNext(step, client, request);
    return true;
  }
  if (kind === kinds.POD_UPLOADED) {
    // A skipped host that stores a chunk has recovered.
    const hasChunks = (host: Peer): boolean => host === from && body.chunks > 0;
    setDetour(
      client,
      request,
      request.skipped.filter((host) => !hasChunks(host)),
    );
  }
  if (kind !== kinds.REFUSED) {
    finish(step, client, request, kind, body);
    return true;
  }
  onHostRefusal(step, client, request, envelope);
  return true;
}

/** Ends the request if the host's refusal is final, and otherwise tries the next host. */
function onHostRefusal(
  step: Step,
  client: PodClient,
  request: PendingRequest,
  envelope: Envelope<typeof kinds.REFUSED>,
): void {
  const { from, kind } = envelope;
  if (envelope.body.code === UNKNOWN_OUTCOME) request.isDoubtful = true;
  // A stalled host may still apply the request, but the next host can complete it sooner.
  const isStalled = codeOf(envelope.body.detail) === 'disk-stalled';
  const body = isStalled ? { ...envelope.body, code: NOT_READY } : envelope.body;
  const { code } = body;
  if (!isRetryable(code) || code === UNKNOWN_OUTCOME || code === DEADLINE_EXCEEDED) {
    check?.(
      'pod-host-failover',
      code !== NO_CAPABLE_NODE && code !== OVERLOADED && code !== NOT_READY,
      'one host’s temporary error ends a request',
    );
    // An earlier host that timed out may have applied the write.
    const mayBeApplied = request.isDoubtful && request.kind === kinds.POD_WRITE;
    mark('write-in-doubt', mayBeApplied);
    const refusal = { ...body, code: mayBeApplied ? UNKNOWN_OUTCOME : code };
    if (code === UNKNOWN_OUTCOME) refusal.detail = explainExpiry(request, step.now, body.detail);
    finish(step, client, request, kind, refusal);
    return;
  }

  const hadCause = request.code === OVERLOADED || request.code === NOT_READY;
  // Keep the earlier host's error. This host's refusal only says that it is not responsible.
  const isExplained = request.tried.length > 1 && hadCause && code === NO_CAPABLE_NODE;
  const isKeyless = code === NO_CAPABLE_NODE && codeOf(request.detail) === 'key-not-received';
  if (code === NO_CAPABLE_NODE && request.asked === from) request.misses++;
  noteRefusal(request, from, body.detail);
  // A lack of room replaces only that of a smaller host.
  const isMinor =
    request.tried.length > 1 &&
    hadCause &&
    isLackOfRoom(body.detail) &&
    !(isLackOfRoom(request.detail) && isLargest(step.node, client, request, from));
  if (!isExplained && !isKeyless && !isMinor) recordError(request, body);
  check?.(
    'pod-host-failover',
    code === NO_CAPABLE_NODE
      ? !hadCause || request.tried.length <= 1 || request.code !== code
      : isMinor || (request.code === code && request.retryAfterUs === body.retryAfterUs),
    'a host’s error or retry delay is lost',
  );
  if (request.asked === from) askNext(step, client, request);
}

/** Handles content that the KEYS device has encrypted or decrypted. */
export function onClientCipherResult(
  step: Step,
  client: PodClient,
  { kind, n, body }: Envelope<typeof kinds.SEALED | typeof kinds.OPENED>,
): void {
  // Ignore id 0, which would match every request that has no pending KEYS call.
  if (n === 0) return;
  const request = client.pending.entries().find(({ asking }) => asking === n);
  if (request === undefined) return;
  request.asking = 0;
  const { content } = body;
  if (content === null) skipHost(step, client, request, because('decryption-failed'));
  else if (kind === kinds.SEALED) {
    const write = expectBody(pendingPayload(client, request), kinds.POD_WRITE);
    request.stage = AT_HOST;
    sendToHost(step, client, request, kinds.POD_WRITE, { ...write, content, opening: null });
  } else {
    request.opened.push(content);
    decryptNext(step, client, request);
  }
}
