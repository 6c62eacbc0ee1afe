import { name } from './manifest.ts';
import { integer, peer, record, text, type Of } from '../kernel/shape.ts';
import { locationPolicyShape } from './location-policy.ts';

/** A pod's id is a hash of its owner and number. It ties the pod to the owner's key without revealing the owner. */
export const podId = text(128);

export const termsShape = record({
  owner: peer,
  number: integer,
  /** Starts at 1. The highest version applies. */
  version: integer,
  homeRegion: name,
  policy: locationPolicyShape,
  /** The pod's creation time, from which its retention is counted. */
  sinceWallUs: integer,
});
export type PolicyTerms = Readonly<Of<typeof termsShape>>;

/** A pod's policy, signed by its owner. */
export const podPolicyShape = record({ terms: termsShape, signature: text(256) });
export type PodPolicy = Readonly<Of<typeof podPolicyShape>>;

/** The owner's signed, irrevocable order to delete a pod. */
export const podDeletionShape = record({ owner: peer, number: integer, signature: text(256) });
export type PodDeletion = Readonly<Of<typeof podDeletionShape>>;

/** Starts the `signature` of a tombstone that operators have ordered. Their signed order follows (R6.2-5). */
export const ORDERED = 'order ';
/** A deletion as pod hosts store it. It has room for an order in place of the owner's signature. */
export const tombstoneShape = record({ owner: peer, number: integer, signature: text(16_384) });
