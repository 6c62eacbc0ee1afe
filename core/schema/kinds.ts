/**
 * The numbers of all message kinds. This file also re-exports their bodies.
 *
 * `core/schema/` defines the data that layers share: message bodies (`*-bodies.ts`), kind numbers (`*-kinds.ts`),
 * signed documents (`*-documents.ts`), disk records, configuration and parameters. The protocol table in
 * `core/node/protocol.ts` links each kind to its body.
 */
import { loadShape, manifestVersionShape } from './manifest.ts';
import { record, type Of } from '../kernel/shape.ts';
import { ANNOUNCE, DEVICE, DISCOVER, HEARTBEAT, REPLICATE, REQUEST, RESPONSE } from './message-types.ts';

export const beatBody = record({ version: manifestVersionShape, load: loadShape });
export type Beat = Readonly<Of<typeof beatBody>>;
export type { Announcement } from './registry-bodies.ts';
export * from './border-bodies.ts';
export * from './request-bodies.ts';
export * from './device-bodies.ts';
export * from './pod-kinds.ts';
export * from './model-kinds.ts';
export * from './standing-kinds.ts';
export * from './key-kinds.ts';
export * from './notes.ts';
export { isKnownType, kindOf, typeOfKind, TYPES, type KindRow } from './message-types.ts';

export const FIND = DISCOVER * 32;
export const FIND_OFFERS = DISCOVER * 32 + 1;
export const FIND_MEMBERS = DISCOVER * 32 + 2;
export const DIRECTORY = DISCOVER * 32 + 3;
export const FIND_CLUSTERS = DISCOVER * 32 + 4;
export const AGENTS = DISCOVER * 32 + 5;
export const CLAIMS = DISCOVER * 32 + 20;

export const MANIFEST = ANNOUNCE * 32;
export const MANIFEST_WANTED = ANNOUNCE * 32 + 1;
export const EXPORTS = ANNOUNCE * 32 + 2;
export const EVIDENCE = ANNOUNCE * 32 + 3;
export const CLUSTER_NEWS = ANNOUNCE * 32 + 4;
export const PEERING = ANNOUNCE * 32 + 5;
export const CLAIMS_HELD = ANNOUNCE * 32 + 20;

export const ASK = REQUEST * 32;
export const RUN = REQUEST * 32 + 1;
export const CROSS = REQUEST * 32 + 2;
export const JOIN = REQUEST * 32 + 3;
export const LEAVE = REQUEST * 32 + 4;
export const APPROVE = REQUEST * 32 + 5;
export const AGENT = REQUEST * 32 + 6;
export const AGENT_STOP = REQUEST * 32 + 7;
export const STEP = REQUEST * 32 + 8;
/** See `cancelBody`. It is also what a node sends its ACCELERATOR to stop a job. */
export const CANCEL = REQUEST * 32 + 13;
export const RESEND = REQUEST * 32 + 14;
export const DRAIN = REQUEST * 32 + 27;

export const FOUND = RESPONSE * 32;
export const OFFERED = RESPONSE * 32 + 1;
export const WORKING = RESPONSE * 32 + 2;
export const ANSWER = RESPONSE * 32 + 3;
export const REFUSED = RESPONSE * 32 + 4;
export const JOINED = RESPONSE * 32 + 5;
export const PENDING = RESPONSE * 32 + 6;
export const LEFT = RESPONSE * 32 + 7;
export const CLUSTERS = RESPONSE * 32 + 9;
export const AGENT_STATE = RESPONSE * 32 + 10;
export const AGENTS_FOUND = RESPONSE * 32 + 11;
export const STEP_RESULT = RESPONSE * 32 + 12;
/** See `pieceBody`. It is also what the ACCELERATOR sends its node while it streams. */
export const PIECE = RESPONSE * 32 + 21;

export const MEMBERS = REPLICATE * 32;
export const ROWS = REPLICATE * 32 + 1;

export const BEAT = HEARTBEAT * 32;
export const SESSION = HEARTBEAT * 32 + 1;
export const PING = HEARTBEAT * 32 + 2;
export const PING_REQ = HEARTBEAT * 32 + 3;
export const ACK = HEARTBEAT * 32 + 4;
export const NACK = HEARTBEAT * 32 + 5;
export const GOSSIP = HEARTBEAT * 32 + 6;

export const STORE = DEVICE * 32;
export const STORED = DEVICE * 32 + 1;
export const LOAD = DEVICE * 32 + 2;
export const LOADED = DEVICE * 32 + 3;
export const INFER = DEVICE * 32 + 4;
export const INFERRED = DEVICE * 32 + 5;
export const NOTED = DEVICE * 32 + 6;
export const SIGN = DEVICE * 32 + 7;
export const SIGNED = DEVICE * 32 + 8;
export const DIAL = DEVICE * 32 + 9;
export const DIALLED = DEVICE * 32 + 10;
export const ROUTE = DEVICE * 32 + 11;
