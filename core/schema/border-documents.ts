import { addedField, integer, list, peer, record, text, upTo, type Of } from '../kernel/shape.ts';
import { address, genesisShape, MAX_OPERATORS, operatorSignatureShape } from './admission-documents.ts';
import { manifestVersionShape, MAX_MODELS, name } from './manifest.ts';

/** The signed documents that clusters exchange. `core/peering/` verifies them. */

export const MAX_CLUSTER_BRIDGES = 64;

const signatures = list(operatorSignatureShape, MAX_OPERATORS);

const clusterFields = {
  /** The hash of the genesis record is the cluster's identity, so the cluster record is self-certifying. */
  genesis: genesisShape,
  region: name,
  bridges: list(record({ peer, region: name, address }), MAX_CLUSTER_BRIDGES),
  /** The models that the cluster is willing to export, or `*` for all. Nothing is exported without a peering. */
  exports: list(name, MAX_MODELS),
  /** The version rises with each change, such as a new, moved or removed bridge. */
  version: manifestVersionShape,
};
export const clusterTermsShape = record(clusterFields);
export type ClusterTerms = Readonly<Of<typeof clusterTermsShape>>;

export const clusterRecordShape = record({ ...clusterFields, signatures });
/** A cluster's description of itself, signed by its operators (R5.1-5). */
export type ClusterRecord = Readonly<Of<typeof clusterRecordShape>>;

const sideFields = {
  cluster: name,
  genesis: text(128),
  /** The models that this side exports to the other, or `*` for all. */
  exports: list(name, MAX_MODELS),
};
export const sideShape = record({ ...sideFields, signatures });
export type PeeringSide = Readonly<Of<typeof sideShape>>;

/** The bound keeps the price of a million tokens an exact integer. */
const micros = upTo(1_000_000_000_000);
/** Each side's price per thousand tokens that it computes for the other, in millionths of the currency. */
const priceShape = record({ currency: text(8), leftMicros: micros, rightMicros: micros });

const termFields = {
  /** Between the same two clusters, the peering with the highest version applies. */
  version: integer,
  fromWallUs: integer,
  untilWallUs: integer,
  /** The maximum number of one side's requests in flight at the other; 0 means no limit. */
  maxInFlight: integer,
  /** Null if the two sides serve each other free of charge. */
  price: addedField(priceShape),
};
export const peeringTermsShape = record({
  left: record(sideFields),
  right: record(sideFields),
  ...termFields,
});
export type PeeringTerms = Readonly<Of<typeof peeringTermsShape>>;

export const peeringShape = record({ left: sideShape, right: sideShape, ...termFields });
/** An agreement between two clusters, signed by the operators of both. It defines all exports between them (R5.2-4). */
export type Peering = Readonly<Of<typeof peeringShape>>;

export const revocationShape = record({
  peering: text(128),
  signatures,
});
/** Ends a peering for both sides. The operators of either side may sign it. */
export type Revocation = Readonly<Of<typeof revocationShape>>;
