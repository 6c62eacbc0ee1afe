import { podId } from './pod-terms.ts';
import { CONTROL, DEVICES } from './message-classes.ts';
import { DEVICE, type KindRow } from './message-types.ts';
import { flag, integer, list, optional, record, ref, text, type Of } from '../kernel/shape.ts';

/**
 * The messages between a node and its KEYS device about pod data keys (R6.1-4). The core knows keys only by id. A key
 * leaves the device only when wrapped for another device's agreement key, which is created at each boot and never
 * stored.
 */

/** The maximum number of keys per pod. A pod gains a key if it is first written on both sides of a network partition. */
export const MAX_POD_KEYS = 8;
/** The maximum number of key ids in one reply. */
export const MAX_KEYS_PAGE = 64;
export const agreementKey = text(128);
/** The hash of the write that a ciphertext is bound to, in addition to its pod. */
const bound = text(128);

const agreeBody = record({});
const agreedBody = record({ agreement: agreementKey });
const newKeyBody = record({ pod: podId });
const takeKeyBody = record({ pod: podId, keyId: integer, wrapped: ref });
/** `keyId` is 0 if the key does not exist or could not be stored. */
const keyedBody = record({ pod: podId, keyId: integer });
const namedKeyShape = record({ pod: podId, keyId: integer });
/** Requests the page of key ids after this one, in order; 0 starts from the beginning. */
const listKeysBody = record({ after: integer });
const keysListedBody = record({ keys: list(namedKeyShape, MAX_KEYS_PAGE), next: integer });
const destroyKeysBody = record({ pod: podId });
const keysDestroyedBody = record({ pod: podId, isDone: flag });
const wrapBody = record({ pod: podId, keyId: integer, agreement: agreementKey });
/** Null if the key does not exist or cannot be wrapped for that agreement key. */
const wrappedBody = record({ wrapped: optional(ref) });
const sealBody = record({ pod: podId, keyId: integer, wrapped: ref, content: ref, bound });
const sealedBody = record({ content: optional(ref) });
const openBody = sealBody;
/** Null if the key was not wrapped for this device in this boot, or the content fails authentication. */
const openedBody = sealedBody;

export type Agreed = Readonly<Of<typeof agreedBody>>;
export type NewKey = Readonly<Of<typeof newKeyBody>>;
export type TakeKey = Readonly<Of<typeof takeKeyBody>>;
export type Keyed = Readonly<Of<typeof keyedBody>>;
export type ListKeys = Readonly<Of<typeof listKeysBody>>;
export type KeysListed = Readonly<Of<typeof keysListedBody>>;
export type DestroyKeys = Readonly<Of<typeof destroyKeysBody>>;
export type KeysDestroyed = Readonly<Of<typeof keysDestroyedBody>>;
export type Wrap = Readonly<Of<typeof wrapBody>>;
export type Wrapped = Readonly<Of<typeof wrappedBody>>;
export type Seal = Readonly<Of<typeof sealBody>>;
export type Sealed = Readonly<Of<typeof sealedBody>>;
export type Open = Readonly<Of<typeof openBody>>;
export type Opened = Readonly<Of<typeof openedBody>>;

export const AGREE = DEVICE * 32 + 12;
export const AGREED = DEVICE * 32 + 13;
export const NEW_KEY = DEVICE * 32 + 14;
export const TAKE_KEY = DEVICE * 32 + 15;
export const KEYED = DEVICE * 32 + 16;
export const LIST_KEYS = DEVICE * 32 + 17;
export const KEYS_LISTED = DEVICE * 32 + 18;
export const DESTROY_KEYS = DEVICE * 32 + 19;
export const KEYS_DESTROYED = DEVICE * 32 + 20;
export const WRAP = DEVICE * 32 + 21;
export const WRAPPED = DEVICE * 32 + 22;
export const SEAL = DEVICE * 32 + 23;
export const SEALED = DEVICE * 32 + 28;
export const OPEN = DEVICE * 32 + 29;
export const OPENED = DEVICE * 32 + 30;

export const KEY_ROWS: readonly KindRow[] = [
  [AGREE, 'agree', 'node → KEYS', agreeBody, CONTROL, 0, 'R6.1-4'],
  [AGREED, 'agreed', 'KEYS → node', agreedBody, DEVICES, 10, 'R6.1-4'],
  [NEW_KEY, 'new-key', 'node → KEYS', newKeyBody, CONTROL, 0, 'R6.1-4'],
  [TAKE_KEY, 'take-key', 'node → KEYS', takeKeyBody, CONTROL, 0, 'R6.1-4'],
  [KEYED, 'keyed', 'KEYS → node', keyedBody, DEVICES, 20, 'R6.1-4'],
  [LIST_KEYS, 'list-keys', 'node → KEYS', listKeysBody, CONTROL, 0, 'R6.1-4'],
  [KEYS_LISTED, 'keys', 'KEYS → node', keysListedBody, DEVICES, 40, 'R6.1-4'],
  [DESTROY_KEYS, 'destroy-keys', 'node → KEYS', destroyKeysBody, CONTROL, 0, 'R6.2-2'],
  [KEYS_DESTROYED, 'keys-destroyed', 'KEYS → node', keysDestroyedBody, DEVICES, 20, 'R6.2-2'],
  [WRAP, 'wrap', 'node → KEYS', wrapBody, CONTROL, 0, 'R6.1-4'],
  [WRAPPED, 'wrapped', 'KEYS → node', wrappedBody, DEVICES, 20, 'R6.1-4'],
  [SEAL, 'seal', 'node → KEYS', sealBody, CONTROL, 0, 'R6.1-4'],
  [SEALED, 'sealed', 'KEYS → node', sealedBody, DEVICES, 20, 'R6.1-4'],
  [OPEN, 'open', 'node → KEYS', openBody, CONTROL, 0, 'R6.1-4'],
  [OPENED, 'opened', 'KEYS → node', openedBody, DEVICES, 20, 'R6.1-4'],
];

/** Returns true for the KEYS messages about pod data keys. */
export function isKeysKind(kind: number): boolean {
  return (kind >= AGREED && kind <= SEAL) || (kind >= SEALED && kind <= OPENED);
}
