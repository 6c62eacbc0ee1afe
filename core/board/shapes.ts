/**
 * The documents with which operators run a cluster, and their JSON form.
 *
 * Every node keeps a copy of the cluster's board (board.ts) and exchanges it with the other members. The board
 * holds a card from each node, the batches that operators sign (batches.ts), a report from each partner cluster
 * (reports.ts), and drafts of charters and ledger entries (drafts.ts).
 * supply.ts derives the node's documents from the board, and agenda.ts lists the items that operators
 * should sign. The drivers store the board and carry it between nodes.
 */
import { knownModelShape, MAX_ADMITTED, MAX_PARTNERS } from '../documents/documents.ts';
import type { Ids, Peer, Pure } from '../kernel/peers.ts';
import {
  flag,
  integer,
  trailingField,
  list,
  optional,
  peer,
  record,
  sinceVersion,
  text,
  upTo,
  type Of,
  type Shape,
} from '../kernel/shape.ts';
import { address, MAX_OPERATORS, operatorSignatureShape } from '../schema/admission-documents.ts';
import {
  clusterRecordShape,
  clusterTermsShape,
  MAX_CLUSTER_BRIDGES,
  peeringTermsShape,
  revocationShape,
} from '../schema/border-documents.ts';
import { MAX_MODELS, name } from '../schema/manifest.ts';
import { VERIFIED } from '../trust/attestation.ts';
import { toJson } from '../kernel/json-shape.ts';
import { ByteWriter, measureText } from '../kernel/bytes.ts';
import { ledgerDocumentShape } from '../economy/ledger/documents.ts';
import { rulingShape } from '../rulings/ruling.ts';
import { charterShape } from '../governance/documents/documents.ts';

export const DAY_US = 24 * 3_600_000_000;
/** An application or a batch is dropped if it has not been fully signed within this time. */
export const PENDING_US = 30 * DAY_US;
/** A document dated further ahead than this is refused. */
export const MAX_AHEAD_US = 600_000_000;
export const MAX_CARDS = 2 * MAX_ADMITTED;
export const MAX_BATCHES = 1_024;
export const MAX_DRAFTS = 256;
/** The number of peerings and of revocations that are kept for one partner. */
export const MAX_PEERINGS = 64;
/** The number of rulings on one cluster's bridges that a revocation list can hold. */
export const MAX_BRIDGE_RULINGS = 1_024;
/** The size limit of a board or a report as JSON. */
export const MAX_BOARD_BYTES = 4_000_000;

const hash = text(64);
const signature = text(256);

const cardFields = {
  genesis: hash,
  node: peer,
  /** The name within the cluster, without the cluster's name. */
  name,
  roles: list(name, 16),
  region: name,
  address,
  /** The models that are pinned on the node or served by its upstreams. */
  models: list(knownModelShape, MAX_MODELS),
  hasLeft: flag,
  issuedWallUs: integer,
};
export const cardTermsShape = record(cardFields);
export type CardTerms = Of<typeof cardTermsShape>;
export const cardShape = record({ ...cardFields, signature });
/** A node's signed description of itself. The card of a node that has never been admitted is its application. */
export type Card = Of<typeof cardShape>;

const admissionShape = record({ subject: peer, name, trust: upTo(VERIFIED), runBy: name });
export type Admission = Of<typeof admissionShape>;

export const batchTermsShape = record({
  genesis: hash,
  /** The validity of the certificates and attestations. */
  fromWallUs: integer,
  untilWallUs: integer,
  admissions: list(admissionShape, MAX_ADMITTED),
  record: optional(clusterTermsShape),
  peerings: list(peeringTermsShape, MAX_PARTNERS),
  /** The hashes of the peerings that end. */
  revocations: list(hash, MAX_PEERINGS),
});
export type BatchTerms = Of<typeof batchTermsShape>;

/** One operator's signatures, in the order of `hashesOf`. */
const endorsementShape = record({ operator: peer, signatures: list(signature, 4 * MAX_ADMITTED) });
export type Endorsement = Of<typeof endorsementShape>;

export const batchShape = record({
  terms: batchTermsShape,
  endorsements: list(endorsementShape, MAX_OPERATORS),
  /** True once enough operators in office have signed. Each node determines this itself. */
  isComplete: flag,
});
/** Documents that operators sign together. */
export type Batch = Of<typeof batchShape>;

export const draftTermsShape = record({
  draftedWallUs: integer,
  /** For a tariff: the hash of the latest tariff when it was drafted, or ''. */
  basis: hash,
  /** Exactly one document is set. Its own list of signatures is unused. */
  charter: optional(charterShape),
  entry: optional(ledgerDocumentShape),
});
export type DraftTerms = Of<typeof draftTermsShape>;
export const draftsShape = list(
  record({ terms: draftTermsShape, endorsements: list(endorsementShape, MAX_OPERATORS) }),
  MAX_DRAFTS,
);
/** A charter or a ledger entry that is collecting signatures. */
export type Draft = Of<typeof draftsShape>[number];

export const draftStatesShape = list(
  record({
    hash,
    /** Why the draft cannot take effect, or ''. */
    fault: text(1_024),
    /** For a reversal, the entry that it cancels. */
    reverses: optional(ledgerDocumentShape),
  }),
  MAX_DRAFTS,
);
/** A node's assessment of a draft that has not taken effect. */
export type DraftState = Of<typeof draftStatesShape>[number];

const offerShape = record({
  terms: peeringTermsShape,
  signatures: list(operatorSignatureShape, MAX_OPERATORS),
});
/** A peering with the signatures of one side. */
export type Offer = Of<typeof offerShape>;

const sideFields = {
  offers: list(offerShape, MAX_PEERINGS),
  revocations: list(revocationShape, MAX_PEERINGS),
};
const reportFields = {
  /** The genesis hash of the cluster that the report is for. */
  to: hash,
  bridge: peer,
  record: clusterRecordShape,
  /** The charter and the decisions as JSON, or '' while the founders are the operators. */
  decisions: text(MAX_BOARD_BYTES),
  ...sideFields,
  /** The exported models, and the nodes that can appear in answers. Both are empty without a peering in force. */
  models: list(knownModelShape, MAX_MODELS),
  names: list(record({ node: peer, name }), MAX_ADMITTED),
  issuedWallUs: integer,
};
export const reportTermsShape = record(reportFields);
export type ReportTerms = Of<typeof reportTermsShape>;
export const reportShape = record({ ...reportFields, signature });
/** A bridge's signed statement of its cluster's side of the relation with another cluster. */
export type Report = Of<typeof reportShape>;

const evidenceFields = {
  /** The decision log, as in a report. */
  decisions: text(MAX_BOARD_BYTES),
  record: optional(clusterRecordShape),
  /** Each attestor's latest ruling on each bridge. */
  rulings: list(rulingShape, MAX_BRIDGE_RULINGS),
};
export const revocationListShape = record({
  /** The genesis hashes of the cluster that the documents belong to, and of its partner. */
  from: hash,
  to: hash,
  ...evidenceFields,
  revocations: sideFields.revocations,
});
/** The signed documents with which a cluster takes rights away. The list itself is unsigned; see revocation-lists.ts. */
export type RevocationList = Of<typeof revocationListShape>;

const standingShape = record({
  /** `decisions` is '' and `record` is null unless they are newer than those in the partner's report. */
  ...evidenceFields,
  /** The operators in office, and the number of them that must sign. */
  operators: list(peer, MAX_OPERATORS),
  threshold: integer,
  /** The bridges in the newest record that no decision has removed. They need not have sent a report yet. */
  contacts: list(peer, MAX_CLUSTER_BRIDGES),
  /** The bridges that may forward only test requests. */
  demoted: list(peer, MAX_CLUSTER_BRIDGES),
});
/** A partner's newest verified documents, and the operators and bridges that result from them (standing.ts). */
export type Standing = Of<typeof standingShape>;

export const partnerShape = record({
  report: reportShape,
  /** The start of the partner's current operator term. A report with an earlier term is refused. */
  sinceWallUs: integer,
  /** The bridges in the report's record that a decision has removed, or that a newer record omits. */
  removed: list(peer, MAX_CLUSTER_BRIDGES),
  ...sideFields,
  standing: sinceVersion(2, standingShape),
});
/** Another cluster: its latest report, and the verified offers and revocations of all its reports and revocation lists. */
export type Partner = Of<typeof partnerShape>;

export const boardShape = record({
  cards: list(cardShape, MAX_CARDS),
  batches: list(batchShape, MAX_BATCHES),
  partners: list(partnerShape, MAX_PARTNERS),
  drafts: trailingField(draftsShape),
});
export type BoardContents = Of<typeof boardShape>;
export const EMPTY_BOARD: BoardContents = { cards: [], batches: [], partners: [], drafts: null };

/** A command or request cannot be carried out. The message names the cause and the remedy. */
export class ClusterError extends Error {
  override readonly name = 'ClusterError';
}

export function jsonOf<T>(shape: Shape<T>, value: T, ids: Ids): unknown {
  return toJson(shape, value, (one) => ids.idOf(one));
}

/** Hashes a value's canonical JSON, whose field order the shape fixes. `domain` separates the kinds of document. */
export function hashOf<T>(domain: string, shape: Shape<T>, value: T, ids: Pure): string {
  return hashText(`watershed ${domain}\n${JSON.stringify(jsonOf(shape, value, ids))}`, ids);
}

const writer = new ByteWriter();

/** Hashes the UTF-8 bytes of a text, without the length prefix that the writer adds. */
export function hashText(value: string, ids: Pure): string {
  writer.clear();
  writer.text(value);
  return ids.hash(writer.view().subarray(writer.length - measureText(value)));
}

/** Caches a function of a document. Documents are immutable, and each belongs to one table of ids. */
export function memoizeByDocument<Document extends object, Rest extends unknown[], T>(
  compute: (document: Document, ...rest: Rest) => T,
): (document: Document, ...rest: Rest) => T {
  const results = new WeakMap<Document, T>();
  return (document, ...rest) => {
    if (!results.has(document)) results.set(document, compute(document, ...rest));
    return results.get(document)!;
  };
}

/** The holder of a private key, which stays in the driver. */
export interface Signer {
  readonly ids: Pure;
  readonly peer: Peer;
  readonly sign: (hash: string) => string;
}

/** Returns the first 80 bits of an id or a hash, in groups that people can read aloud. */
export function fingerprintOf(hex: string): string {
  return hex.slice(0, 20).replace(/(.{4})(?=.)/g, '$1-');
}
