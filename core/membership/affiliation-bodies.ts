import { reasonShape } from '../wording/reason-shape.ts';
import { podId } from '../schema/pod-terms.ts';
import {
  flag,
  integer,
  trailingField,
  list,
  optional,
  peer,
  record,
  text,
  upTo,
  type Of,
} from '../kernel/shape.ts';
import {
  address,
  certificateShape,
  MAX_OPERATORS,
  MAX_SEEDS,
  seedShape,
  termsShape,
} from '../schema/admission-documents.ts';
import { manifestShape, manifestVersionShape } from '../schema/manifest.ts';
import type * as kinds from '../schema/kinds.ts';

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
export const MAX_UNMOVED_PODS = 64;
export const MAX_REMAINING = 64;
export const remainingShape = reasonShape(512);
/** Confirms a departure. `remaining` names the state that no other node took in time, and `staying` lists such pods. */
export const leftShape = record({
  staying: list(podId, MAX_UNMOVED_PODS),
  stayingCount: integer,
  remaining: trailingField(list(remainingShape, MAX_REMAINING)),
});
export type Left = Readonly<Of<typeof leftShape>>;

/** With `isHeld`, the node only drains and hands over. A further LEAVE completes the departure, and a JOIN cancels it. */
export const leaveShape = record({ isHeld: trailingField(flag) });
export type Leave = Readonly<Partial<Of<typeof leaveShape>>>;

export const MAX_CLAIMS = 4_096;
export const claimKey = text(16);
/** Hashes of stored items. A leaving node sends its own, and the reply repeats those that the member has on disk. */
export const claimsShape = record({
  items: list(record({ key: claimKey, version: integer }), MAX_CLAIMS),
  isLeaving: flag,
});
export type Claims = Readonly<Of<typeof claimsShape>>;

declare module '../kernel/payload.ts' {
  interface Bodies {
    [kinds.CLAIMS]: Claims;
    [kinds.CLAIMS_HELD]: Claims;
    [kinds.JOIN]: Join;
    [kinds.LEAVE]: Leave;
    [kinds.APPROVE]: Approve;
    [kinds.JOINED]: Joined;
    [kinds.PENDING]: Pending;
    [kinds.LEFT]: Left;
  }
}
