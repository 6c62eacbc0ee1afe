/**
 * Names for the numbers of the built-in messages, so that any layer can send them. The role that handles a message
 * declares it in its `messages.ts`. This file also re-exports the bodies that several layers use.
 *
 * `core/schema/` defines the data that layers share: message bodies (`*-bodies.ts`), signed documents
 * (`*-documents.ts`), disk records, configuration and parameters.
 */
import type { Payload } from '../kernel/payload.ts';
import { record, type Of } from '../kernel/shape.ts';
import { AGENT_USE, COMPUTE_USE } from './consent-documents.ts';
import { loadShape, manifestVersionShape } from './manifest.ts';
import { kindOf } from './message-types.ts';

export const beatBody = record({ version: manifestVersionShape, load: loadShape });
export type Beat = Readonly<Of<typeof beatBody>>;
export type { Announcement } from './registry-bodies.ts';
export type * from './kind-bodies.ts';
export * from './border-bodies.ts';
export * from './request-bodies.ts';
export * from './device-bodies.ts';
export * from './key-bodies.ts';
export * from './notes.ts';
export { isKnownType, kindOf, typeOfKind, TYPES } from './message-types.ts';

export const FIND = kindOf('DISCOVER', 0);
export const FIND_OFFERS = kindOf('DISCOVER', 1);
export const FIND_MEMBERS = kindOf('DISCOVER', 2);
export const DIRECTORY = kindOf('DISCOVER', 3);
export const FIND_CLUSTERS = kindOf('DISCOVER', 4);
export const AGENTS = kindOf('DISCOVER', 5);
export const LEASE = kindOf('DISCOVER', 16);
/** A compute node asks whether the consent for a running job still holds. */
export const POD_CHECK = kindOf('DISCOVER', 17);
export const CLAIMS = kindOf('DISCOVER', 20);
export const MODEL_ROUND = kindOf('DISCOVER', 24);
export const FIND_HOLDERS = kindOf('DISCOVER', 25);
export const FIND_CANARY = kindOf('DISCOVER', 26);
export const POD_INVENTORY_WANTED = kindOf('DISCOVER', 32);
export const POD_VERSIONS_WANTED = kindOf('DISCOVER', 33);

export const MANIFEST = kindOf('ANNOUNCE', 0);
export const MANIFEST_WANTED = kindOf('ANNOUNCE', 1);
export const EXPORTS = kindOf('ANNOUNCE', 2);
export const EVIDENCE = kindOf('ANNOUNCE', 3);
export const CLUSTER_NEWS = kindOf('ANNOUNCE', 4);
export const PEERING = kindOf('ANNOUNCE', 5);
export const TESTIMONY = kindOf('ANNOUNCE', 6);
export const LEVEL = kindOf('ANNOUNCE', 7);
export const TESTIMONY_SUM = kindOf('ANNOUNCE', 8);
export const POD_CHECKED = kindOf('ANNOUNCE', 17);
export const POD_OVERRIDDEN = kindOf('ANNOUNCE', 18);
export const CLAIMS_HELD = kindOf('ANNOUNCE', 20);
export const MODEL_NEWS = kindOf('ANNOUNCE', 24);
export const CANARY = kindOf('ANNOUNCE', 25);
export const CANARY_WAITING = kindOf('ANNOUNCE', 32);
export const POD_INVENTORY = kindOf('ANNOUNCE', 33);
export const POD_VERSIONS = kindOf('ANNOUNCE', 34);

export const ASK = kindOf('REQUEST', 0);
export const RUN = kindOf('REQUEST', 1);
export const CROSS = kindOf('REQUEST', 2);
export const JOIN = kindOf('REQUEST', 3);
export const LEAVE = kindOf('REQUEST', 4);
export const APPROVE = kindOf('REQUEST', 5);
export const AGENT = kindOf('REQUEST', 6);
export const AGENT_STOP = kindOf('REQUEST', 7);
export const STEP = kindOf('REQUEST', 8);
/** See `cancelBody`. It is also what a node sends its ACCELERATOR to stop a job. */
export const CANCEL = kindOf('REQUEST', 13);
export const RESEND = kindOf('REQUEST', 14);
export const INQUIRE = kindOf('REQUEST', 40);
export const POD_WRITE = kindOf('REQUEST', 16);
export const POD_READ = kindOf('REQUEST', 17);
export const POD_DELETE = kindOf('REQUEST', 18);
export const POD_RULE = kindOf('REQUEST', 19);
/** An operator releases a pod host's quarantine or confirms its clock. */
export const POD_OVERRIDE = kindOf('REQUEST', 20);
export const RESET_MAJORITY = kindOf('REQUEST', 32);
export const POD_CONSENT = kindOf('REQUEST', 22);
export const POD_KEY = kindOf('REQUEST', 23);
export const MODEL = kindOf('REQUEST', 24);
export const PAGE_WANTED = kindOf('REQUEST', 25);
export const CHUNK_WANTED = kindOf('REQUEST', 26);
export const DRAIN = kindOf('REQUEST', 27);

export const FOUND = kindOf('RESPONSE', 0);
export const OFFERED = kindOf('RESPONSE', 1);
export const WORKING = kindOf('RESPONSE', 2);
export const ANSWER = kindOf('RESPONSE', 3);
export const REFUSED = kindOf('RESPONSE', 4);
export const JOINED = kindOf('RESPONSE', 5);
export const PENDING = kindOf('RESPONSE', 6);
export const LEFT = kindOf('RESPONSE', 7);
export const CLUSTERS = kindOf('RESPONSE', 9);
export const AGENT_STATE = kindOf('RESPONSE', 10);
export const AGENTS_FOUND = kindOf('RESPONSE', 11);
export const STEP_RESULT = kindOf('RESPONSE', 12);
export const LEASED = kindOf('RESPONSE', 16);
export const POD_WRITTEN = kindOf('RESPONSE', 17);
export const POD_FOUND = kindOf('RESPONSE', 18);
export const POD_DELETED = kindOf('RESPONSE', 19);
export const POD_RULED = kindOf('RESPONSE', 20);
/** See `pieceBody`. It is also what the ACCELERATOR sends its node while it streams. */
export const PIECE = kindOf('RESPONSE', 21);
export const POD_CONSENTED = kindOf('RESPONSE', 22);
export const POD_KEY_GIVEN = kindOf('RESPONSE', 23);
export const HOLDER = kindOf('RESPONSE', 24);
export const MODEL_STATE = kindOf('RESPONSE', 25);
export const POD_UPLOADED = kindOf('RESPONSE', 32);
export const MAJORITY_RESET = kindOf('RESPONSE', 33);
export const POD_WORKING = kindOf('RESPONSE', 34);
export const WAITING = kindOf('RESPONSE', 40);
export const STALLED = kindOf('RESPONSE', 41);

export const MEMBERS = kindOf('REPLICATE', 0);
export const ROWS = kindOf('REPLICATE', 1);
export const POD_COPY = kindOf('REPLICATE', 16);
export const POD_OFFER = kindOf('REPLICATE', 17);
export const POD_KEPT = kindOf('REPLICATE', 18);
export const POD_METADATA = kindOf('REPLICATE', 19);
export const POD_METADATA_STORED = kindOf('REPLICATE', 20);
export const POD_KEY_COPY = kindOf('REPLICATE', 23);
export const MODEL_PAGE = kindOf('REPLICATE', 24);
export const CHUNK = kindOf('REPLICATE', 25);
export const MODEL_STOCK = kindOf('REPLICATE', 26);
export const POD_CHUNK_WANTED = kindOf('REPLICATE', 32);
export const POD_CHUNK = kindOf('REPLICATE', 33);

export const BEAT = kindOf('HEARTBEAT', 0);
export const SESSION = kindOf('HEARTBEAT', 1);
export const PING = kindOf('HEARTBEAT', 2);
export const PING_REQ = kindOf('HEARTBEAT', 3);
export const ACK = kindOf('HEARTBEAT', 4);
export const NACK = kindOf('HEARTBEAT', 5);
export const GOSSIP = kindOf('HEARTBEAT', 6);

export const STORE = kindOf('DEVICE', 0);
export const STORED = kindOf('DEVICE', 1);
export const LOAD = kindOf('DEVICE', 2);
export const LOADED = kindOf('DEVICE', 3);
export const INFER = kindOf('DEVICE', 4);
export const INFERRED = kindOf('DEVICE', 5);
export const UPSTREAM_SLOTS = kindOf('DEVICE', 39);
export const NOTED = kindOf('DEVICE', 6);
export const SIGN = kindOf('DEVICE', 7);
export const SIGNED = kindOf('DEVICE', 8);
export const DIAL = kindOf('DEVICE', 9);
export const DIALLED = kindOf('DEVICE', 10);
export const ROUTE = kindOf('DEVICE', 11);
export const AGREE = kindOf('DEVICE', 12);
export const AGREED = kindOf('DEVICE', 13);
export const NEW_KEY = kindOf('DEVICE', 14);
export const TAKE_KEY = kindOf('DEVICE', 15);
export const KEYED = kindOf('DEVICE', 16);
export const LIST_KEYS = kindOf('DEVICE', 17);
export const KEYS_LISTED = kindOf('DEVICE', 18);
export const DESTROY_KEYS = kindOf('DEVICE', 19);
export const KEYS_DESTROYED = kindOf('DEVICE', 20);
export const WRAP = kindOf('DEVICE', 21);
export const WRAPPED = kindOf('DEVICE', 22);
export const SEAL = kindOf('DEVICE', 23);
export const LOAD_MODEL = kindOf('DEVICE', 24);
export const MODEL_LOADED = kindOf('DEVICE', 25);
export const UNLOAD_MODEL = kindOf('DEVICE', 26);
export const MODEL_UNLOADED = kindOf('DEVICE', 27);
export const SEALED = kindOf('DEVICE', 28);
export const OPEN = kindOf('DEVICE', 29);
export const OPENED = kindOf('DEVICE', 30);
export const CONTENT_FALSE = kindOf('DEVICE', 31);
export const VERIFY = kindOf('DEVICE', 32);
export const VERIFIED = kindOf('DEVICE', 33);
export const VERIFY_KEYS = kindOf('DEVICE', 34);
export const KEYS_VERIFIED = kindOf('DEVICE', 35);
export const VERIFY_RECORDS = kindOf('DEVICE', 36);
export const RECORDS_VERIFIED = kindOf('DEVICE', 37);
export const TRANSFERRING = kindOf('DEVICE', 38);

/** The pod requests that users send through a gateway. */
export const POD_REQUESTS = [POD_WRITE, POD_READ, POD_DELETE, POD_RULE, POD_CONSENT] as const;
export type PodRequestKind = (typeof POD_REQUESTS)[number];

/** Returns true for a compute node's read of model input, in which the compute node supplies the region and agreement key. */
export function isReadForModel({ kind, body }: Payload): boolean {
  if (kind !== POD_READ) return false;
  const { use } = body;
  return use === AGENT_USE || use === COMPUTE_USE;
}
