import { name } from './manifest.ts';
import { integer, list, optional, peer, record, text, upTo, type Of } from '../kernel/shape.ts';

/** The maximum number of operators in a cluster, and so of signatures on a certificate. */
export const MAX_OPERATORS = 16;
/** A node's network address. Only the driver interprets it. */
export const address = text(256);
/** The address of an outbound-only node, which accepts no connections. */
export const NO_ADDRESS = 'none';

/** A cluster's founding record: its name, its region, and the operators who admit nodes (R5.1-2). */
export const genesisShape = record({
  cluster: name,
  region: name,
  operators: list(peer, MAX_OPERATORS),
  /** The number of operators who must sign a certificate. */
  threshold: upTo(MAX_OPERATORS),
});
export type Genesis = Readonly<Of<typeof genesisShape>>;

export const operatorSignatureShape = record({ operator: peer, signature: text(256) });
export type OperatorSignature = Readonly<Of<typeof operatorSignatureShape>>;

const terms = {
  genesis: text(128),
  subject: peer,
  fromWallUs: integer,
  untilWallUs: integer,
};
/** The signed part of a certificate. */
export const termsShape = record(terms);
export type AdmissionTerms = Readonly<Of<typeof termsShape>>;

export const certificateShape = record({
  ...terms,
  /** The signatures may be in any order. Each operator counts once. */
  signatures: list(operatorSignatureShape, MAX_OPERATORS),
});
/** The operators' statement that a node is a member of their cluster for a limited time. */
export type Certificate = Readonly<Of<typeof certificateShape>>;

/** A contact for joining a cluster. Its identity may be unknown until it answers. */
export const seedShape = record({ peer: optional(peer), address });
export const MAX_SEEDS = 64;
export type Seed = Readonly<Of<typeof seedShape>>;
