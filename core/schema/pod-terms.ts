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
