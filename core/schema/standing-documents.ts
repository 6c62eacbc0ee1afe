import { attestationShape, MAX_ATTESTATIONS } from './manifest.ts';
import { integer, list, peer, record, text, upTo, type Of } from '../kernel/shape.ts';

/** The terms of a vouch. Vouches and audits are the signed documents by which nodes earn trust (R8.1-3). */

const vouchTerms = {
  voucher: peer,
  subject: peer,
  /** If a node has vouched for the same subject several times, the highest version applies. */
  version: integer,
  /** The level vouched for: 2 (peer) or 3 (community). 0 withdraws the vouch. */
  level: upTo(3),
  fromWallUs: integer,
  untilWallUs: integer,
};
export const vouchTermsShape = record(vouchTerms);
export const vouchShape = record({ ...vouchTerms, signature: text(256) });
export type Vouch = Readonly<Of<typeof vouchShape>>;
const auditTerms = {
  auditor: peer,
  subject: peer,
  /** The hash of the audited organisation's financial disclosure. It must not be empty. */
  disclosure: text(128),
  /** The availability that the organisation promises. */
  promisedPpm: integer,
  fromWallUs: integer,
  untilWallUs: integer,
};
export const auditTermsShape = record(auditTerms);
export const auditShape = record({ ...auditTerms, signature: text(256) });
/** A third party's signed audit of a node and its operator. */
export type Audit = Readonly<Of<typeof auditShape>>;
/** The limits on vouches by one node and on audits of one node. */
export const MAX_SUBJECTS = 32;
export const MAX_AUDITS = 4;
const MAX_PASSES = 8;

/** All the trust documents of one node: its attestations, its vouches for others, and its audits. */
const testimonyShape = record({
  speaker: peer,
  attestations: list(attestationShape, MAX_ATTESTATIONS),
  vouches: list(vouchShape, MAX_SUBJECTS),
  audits: list(auditShape, MAX_AUDITS),
});
export type Testimony = Readonly<Of<typeof testimonyShape>>;

export const testimonyBody = record({ testimony: testimonyShape, hopsLeft: upTo(MAX_PASSES) });
export type TestimonyMessage = Readonly<Of<typeof testimonyBody>>;

/** A checksum of an index node's testimonies, for anti-entropy. */
export const testimonySumBody = record({ sum: text(128), asks: upTo(1) });
export type TestimonySum = Readonly<Of<typeof testimonySumBody>>;

/** An index node's report of a node's trust level. 0 means that the node has lost all trust, despite its attestations. */
export const levelBody = record({ level: upTo(4), holdsUs: integer });
export type LevelReport = Readonly<Of<typeof levelBody>>;
