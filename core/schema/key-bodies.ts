import { podId } from './pod-terms.ts';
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

export const agreeBody = record({});
export const agreedBody = record({ agreement: agreementKey });
export const newKeyBody = record({ pod: podId });
export const takeKeyBody = record({ pod: podId, keyId: integer, wrapped: ref });
/** `keyId` is 0 if the key does not exist or could not be stored. */
export const keyedBody = record({ pod: podId, keyId: integer });
const namedKeyShape = record({ pod: podId, keyId: integer });
/** Requests the page of key ids after this one, in order; 0 starts from the beginning. */
export const listKeysBody = record({ after: integer });
export const keysListedBody = record({ keys: list(namedKeyShape, MAX_KEYS_PAGE), next: integer });
export const destroyKeysBody = record({ pod: podId });
export const keysDestroyedBody = record({ pod: podId, isDone: flag });
export const wrapBody = record({ pod: podId, keyId: integer, agreement: agreementKey });
/** Null if the key does not exist or cannot be wrapped for that agreement key. */
export const wrappedBody = record({ wrapped: optional(ref) });
export const sealBody = record({ pod: podId, keyId: integer, wrapped: ref, content: ref, bound });
/** Null if the key was not wrapped for this device in this boot, or the content fails authentication. */
export const sealedBody = record({ content: optional(ref) });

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
export type Open = Readonly<Of<typeof sealBody>>;
export type Opened = Readonly<Of<typeof sealedBody>>;
