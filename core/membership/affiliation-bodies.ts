import { podId } from '../schema/pod-terms.ts';
import { integer, list, optional, peer, record, text, upTo, type Of } from '../kernel/shape.ts';
import {
  address,
  certificateShape,
  MAX_OPERATORS,
  MAX_SEEDS,
  seedShape,
  termsShape,
} from '../schema/admission-documents.ts';
import { manifestShape, manifestVersionShape } from '../schema/manifest.ts';

const applicationShape = record({
  manifest: manifestShape,
  version: manifestVersionShape,
  signature: text(256),
  address,
});
/** The body of JOIN: an applicant's request to a sponsor if `application` is set, else an operator's join command. */
export const joinShape = record({
  application: optional(applicationShape),
  certificate: optional(certificateShape),
  seeds: list(seedShape, MAX_SEEDS),
});
/** An operator's approval of an applicant. The ticket is the hash of the admission terms. */
export const approveShape = record({ ticket: text(128), signature: text(256) });

export const joinedShape = record({ certificate: certificateShape });
export const pendingShape = record({
  ticket: text(128),
  /** The member that holds the ticket and collects the signatures. */
  sponsor: peer,
  /** Included so that an operator can review the terms before signing. */
  terms: termsShape,
  /** The number of operator signatures collected and required. */
  signed: upTo(MAX_OPERATORS),
  needed: upTo(MAX_OPERATORS),
});

export type Application = Readonly<Of<typeof applicationShape>>;
export type Join = Readonly<Of<typeof joinShape>>;
export type Approve = Readonly<Of<typeof approveShape>>;
export type Joined = Readonly<Of<typeof joinedShape>>;
export type Pending = Readonly<Of<typeof pendingShape>>;

/** The maximum number of pods listed in a LEFT reply. */
export const MAX_STAYING = 64;
/** Confirms a departure, and lists the pods that remain on disk because no other host could take them in time. */
export const leftShape = record({ staying: list(podId, MAX_STAYING), stayingCount: integer });
export type Left = Readonly<Of<typeof leftShape>>;
