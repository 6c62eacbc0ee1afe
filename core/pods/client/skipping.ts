/**
 * Passes a write on from a host that cannot take it (R3-9).
 *
 * The gateway lists such hosts in the write, and the next eligible host then acts as the primary, as it would if they
 * were down. They are still asked in each round, because they may have recovered.
 */
import type { Payload } from '../../kernel/payload.ts';
import type { Peer } from '../../kernel/peers.ts';
import type { Now } from '../../kernel/time.ts';
import { LEFT } from '../../membership/member.ts';
import { memberStateOf } from '../../membership/members.ts';
import { POD_WRITE } from '../../schema/kinds.ts';
import { NOT_READY } from '../../schema/outcomes.ts';
import { because, codeOf, type Reason, type ReasonCode } from '../../wording/reason.ts';
import { podError, type PodError } from '../base/errors.ts';
import { isAlive, placesOfPeerHosts, type PlacementHost } from '../base/placement.ts';
import type { Node } from '../node.ts';
import { primariesAmong } from './candidates.ts';
import { MAX_DETOURS, pendingPayload, type PendingRequest, type PodClient } from './state.ts';

type Codes = readonly (ReasonCode | null)[];

/** Limits of one host, which waiting does not lift. */
const LACK_OF_ROOM: Codes = [
  'pod-disk-full',
  'pod-storage-full',
  'owner-space-share',
  'guest-storage-full',
  'pod-host-too-small',
];
/** Conditions of one host, which may pass before the deadline. */
const TROUBLE: Codes = [
  'pod-disk-failed',
  'disk-stalled',
  'pod-host-starting',
  'host-request-limit',
  'key-request-limit',
];
const NO_SECOND_HOST: Codes = ['no-second-host', 'no-second-key-host'];

export function isLackOfRoom(detail: Reason): boolean {
  return LACK_OF_ROOM.includes(codeOf(detail));
}

/** Records whether a host that has refused a request leaves it to the next one. */
export function noteRefusal(request: PendingRequest, host: Peer, detail: Reason): void {
  const code = codeOf(detail);
  const isFull = isLackOfRoom(detail);
  request.skipped = request.skipped.filter((one) => one !== host);
  if (isFull || TROUBLE.includes(code)) request.skipped.push(host);
  const lacksPartner = request.full.length > 0 && NO_SECOND_HOST.includes(code);
  if ((isFull || lacksPartner) && !request.full.includes(host)) request.full.push(host);
}

function offeredBytesOf({ self, config }: Node, { peerHosts }: PodClient, host: Peer): number {
  const storage = host === self ? config.manifest.podStorage : peerHosts.get(host)?.storage;
  return storage?.availableBytes ?? 0;
}

/** Returns true if no full host offers more space. The user is told the largest host's limit, not a small one's. */
export function isLargest(node: Node, client: PodClient, { full }: PendingRequest, host: Peer): boolean {
  return full.every((one) => offeredBytesOf(node, client, one) <= offeredBytesOf(node, client, host));
}

/** Returns true if the recorded error is a lack of room, but one of the candidates may yet take the write. */
export function mayFindRoom({ detail, full }: PendingRequest, places: readonly PlacementHost[]): boolean {
  return isLackOfRoom(detail) && places.some(({ peer }) => !full.includes(peer));
}

/** Returns a temporary error if the hosts that respond are full, but a larger one is down. Its outage is the real cause. */
export function findOutageError(
  node: Node,
  client: PodClient,
  now: Now,
  request: PendingRequest,
): PodError | null {
  const { kind, body } = pendingPayload(client, request);
  if (kind !== POD_WRITE || !isLackOfRoom(request.detail)) return null;
  const mostBytes = Math.max(...request.full.map((host) => offeredBytesOf(node, client, host)));
  const isAbsent = primariesAmong(placesOfPeerHosts(node, client.peerHosts, now), body).some(
    ({ peer }) =>
      !isAlive(node, peer) &&
      memberStateOf(node, peer) !== LEFT &&
      offeredBytesOf(node, client, peer) > mostBytes,
  );
  return isAbsent ? podError(NOT_READY, because('larger-host-timed-out')) : null;
}

/** Returns the id of the upload that a chunk or a final write belongs to, or null for any other request. */
function uploadOf({ origin, originBoot, n }: PendingRequest, { kind, body }: Payload) {
  if (kind !== POD_WRITE) return null;
  if (body.chunk) return { origin, boot: body.chunk.boot, n: body.chunk.n };
  return (body.file?.chunks ?? 0) > 0 ? { origin, boot: originBoot, n } : null;
}

function findDetour({ detours }: PodClient, upload: ReturnType<typeof uploadOf>): number {
  return detours.findIndex(
    ({ origin, boot, n }) => origin === upload?.origin && boot === upload.boot && n === upload.n,
  );
}

/** Sends an upload's call straight to the host that has its earlier chunks. A skipped host would restart the upload. */
export function followDetour(client: PodClient, request: PendingRequest): void {
  const at = findDetour(client, uploadOf(request, pendingPayload(client, request)));
  if (at < 0) return;
  const { skipped } = client.detours[at];
  request.tried = [...skipped];
  request.skipped = [...skipped];
  request.full = [...skipped];
}

/** Stores the hosts that the next call of the request's upload skips. */
export function setDetour(client: PodClient, request: PendingRequest, skipped: Peer[]): void {
  const upload = uploadOf(request, pendingPayload(client, request));
  if (upload === null) return;
  const at = findDetour(client, upload);
  if (at >= 0) client.detours.splice(at, 1);
  if (skipped.length > 0) client.detours = [...client.detours, { ...upload, skipped }].slice(-MAX_DETOURS);
}
