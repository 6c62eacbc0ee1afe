/** Sends a pending request to one pod host after another, and returns the decrypted result to its sender. */
import { NOBODY } from '../../kernel/peers.ts';
import { expectBody, type BodyFor, type Kind, type Payload } from '../../kernel/payload.ts';
import * as kinds from '../../schema/kinds.ts';
import type { Step } from '../node.ts';
import { NO_ELIGIBLE_NODE } from '../../schema/outcomes.ts';
import { candidatesFor, explainNoHost } from './candidates.ts';
import {
  AT_HOST,
  FETCHING_KEY,
  DECRYPTING,
  type PendingRequest,
  type PodClient,
  pendingPayload,
} from './state.ts';
import { podError, type PodError } from '../base/errors.ts';
import { requestDecrypt, needsEncryption, nextVersion, withPlaintext } from './encryption.ts';
import { findOutageError, isLackOfRoom, mayFindRoom, setDetour } from './skipping.ts';
import { because, codeOf, type Reason } from '../../wording/reason.ts';
import { check } from '../../kernel/check.ts';

/** Retry delay after every host has rejected the request. */
export const ROUND_US = 500_000;
/** The delay grows by this much per attempt, up to a limit, so that a lasting refusal does not flood the hosts. */
const BACKOFF_US = 100_000;
const MAX_ROUND_US = 2_000_000;

/** The number of rounds after which a version's key counts as missing, instead of being in transit. */
const KEY_ROUNDS = 3;

/** The host's deadline is this much earlier than the client's, so that its reply arrives in time. */
const REPLY_MARGIN_US = 300_000;

/** Sends the request to the next host. After all hosts, it waits and starts again, until the deadline. */
export function askNext(step: Step, client: PodClient, request: PendingRequest): void {
  const { node, now } = step;
  const payload = pendingPayload(client, request);
  const places = candidatesFor(node, client.peerHosts, now, request.pod, payload, request.tries === 0);
  const next = places.find(({ peer }) => !request.tried.includes(peer));
  // Discard a result that could not be decrypted.
  if (request.stage === DECRYPTING) client.found.byKey.delete(request.key);
  request.stage = AT_HOST;
  request.asking = 0;

  // No further host can add to the replies that are waiting to be merged (see strays.ts).
  if (next === undefined && client.found.byKey.has(request.key)) {
    request.opened = [];
    decryptNext(step, client, request);
    return;
  }
  if (next === undefined && isKeyMissing(request, payload, places.length)) {
    const refused = {
      ...podError(NO_ELIGIBLE_NODE, because('version-key-missing')),
      retryAfterUs: 0,
      rejected: [],
    };
    return finish(step, client, request, kinds.REFUSED, refused);
  }
  if (next === undefined || client.agreement === '') {
    // Record the error to return at the deadline.
    if (places.length === 0) recordError(request, explainNoHost(node, client.peerHosts, now, payload));
    const outage = findOutageError(node, client, now, request);
    if (outage !== null) recordError(request, outage);
    // If no host will have room before the deadline, refuse now.
    if (request.retryAfterUs > request.dueUs - now.monoUs && !mayFindRoom(request, places))
      request.dueUs = now.monoUs;
    check?.(
      'pod-host-failover',
      client.agreement === '' || places.every(({ peer }) => request.tried.includes(peer)),
      'a round ends before every host was asked',
    );
    request.tried = [];
    request.full = [];
    request.asked = NOBODY;
    const delayUs = Math.min(MAX_ROUND_US, Math.max(ROUND_US, request.tries * BACKOFF_US));
    client.pending.deadlines.set(request.key, Math.min(request.dueUs, now.monoUs + delayUs));
    return;
  }

  check?.('pod-host-failover', !request.tried.includes(next.peer), 'a host is asked twice in one round');
  request.tried.push(next.peer);
  request.asked = next.peer;
  const { agreement } = client;
  if (payload.kind === kinds.POD_WRITE && needsEncryption(payload.body)) {
    const { policy, opening, timeLeftUs, notAfterWallUs } = payload.body;
    const { region } = node.config.manifest;
    request.stage = FETCHING_KEY;
    sendToHost(step, client, request, kinds.POD_KEY, {
      policy,
      opening,
      agreement,
      region,
      notAfterWallUs,
      timeLeftUs,
    });
  } else if (payload.kind === kinds.POD_READ)
    sendToHost(step, client, request, payload.kind, { ...payload.body, agreement });
  else sendToHost(step, client, request, payload.kind, payload.body);
}

/** Returns true if hosts have a requested chunk but not its key. A host that was busy or timed out may still have both. */
function isKeyMissing(
  { tries, misses, detail }: PendingRequest,
  { kind, body }: Payload,
  hostCount: number,
): boolean {
  if (kind !== kinds.POD_READ || !body.options?.chunk) return false;
  return codeOf(detail) === 'key-not-received' && misses === tries && tries >= KEY_ROUNDS * hostCount;
}

/** Sends a message to the request's current host, with the time that is left, and starts the timeout. */
export function sendToHost<K extends kinds.PodRequestKind | typeof kinds.POD_KEY>(
  { node, now, out }: Step,
  client: PodClient,
  request: PendingRequest,
  kind: K,
  body: BodyFor<K>,
): void {
  const timeLeftUs = Math.max(1, request.dueUs - now.monoUs - REPLY_MARGIN_US);
  request.tries++;
  // The timeout also fires if the host is merely waiting for other hosts. Retrying the request elsewhere is still safe.
  const silentAtUs = Math.min(request.dueUs, now.monoUs + node.config.parameters.podSilenceUs);
  client.pending.deadlines.set(request.key, silentAtUs);
  check?.(
    'pod-host-failover',
    client.pending.deadlines.nextUs <= now.monoUs + node.config.parameters.podSilenceUs,
    'a request waits for a host beyond the timeout',
  );
  const { asked, origin, originBoot, n, tries } = request;
  const isWrite = kind === kinds.POD_WRITE || kind === kinds.POD_KEY;
  const skipped = request.skipped.length === 0 ? null : [...request.skipped];
  const sent = isWrite ? { ...body, timeLeftUs, skipped } : { ...body, timeLeftUs };
  out.send(kind, node.self, asked, origin, originBoot, n, tries, sent);
}

export function recordError(request: PendingRequest, { code, detail, retryAfterUs = 0 }: PodError): void {
  Object.assign(request, { code, detail, retryAfterUs });
}

/** Decrypts the next version, or replies once all are decrypted. */
export function decryptNext(step: Step, client: PodClient, request: PendingRequest): void {
  const found = client.found.byKey.get(request.key)!;
  let version = nextVersion(found, request.opened);
  for (; version !== null && version.content.keyId === 0; version = nextVersion(found, request.opened))
    request.opened.push(version.content);
  if (version === null) {
    finish(step, client, request, kinds.POD_FOUND, withPlaintext(found, request.opened));
    return;
  }
  request.stage = DECRYPTING;
  const read = expectBody(pendingPayload(client, request), kinds.POD_READ);
  request.asking = requestDecrypt(step, request.pod, read, found, version);
  if (request.asking === 0) skipHost(step, client, request, because('decryption-key-missing'));
}

/** Skips a host whose reply was unusable, and tries the next. */
export function skipHost(step: Step, client: PodClient, request: PendingRequest, detail: Reason): void {
  recordError(request, podError(NO_ELIGIBLE_NODE, detail));
  askNext(step, client, request);
}

export function finish<K extends Kind>(
  { node, out }: Step,
  client: PodClient,
  request: PendingRequest,
  kind: K,
  body: BodyFor<K>,
): void {
  const { origin, originBoot, n, attempt } = request;
  if (kind === kinds.REFUSED && isLackOfRoom(request.detail)) setDetour(client, request, []);
  client.pending.delete(request);
  client.bodies.byKey.delete(request.key);
  client.found.byKey.delete(request.key);
  out.send(kind, node.self, origin, origin, originBoot, n, attempt, body);
}
