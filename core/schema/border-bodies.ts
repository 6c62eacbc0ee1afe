import { flag, integer, list, optional, peer, record, text, upTo, type Of } from '../kernel/shape.ts';
import { clusterRecordShape, peeringShape, revocationShape } from './border-documents.ts';
import { manifestVersionShape, MAX_MODELS, name } from './manifest.ts';

export const exportsBody = record({ version: integer, models: list(name, MAX_MODELS) });
/** The limits on cluster records per envelope and on hops per record. The `clusterHops` parameter cannot exceed the latter. */
export const MAX_NEWS = 8;
export const MAX_HOPS = 16;
export const newsItemShape = record({
  record: clusterRecordShape,
  /** The number of hops that the record has travelled, including this one. */
  hops: upTo(MAX_HOPS),
  /** The time since a bridge of the record's own cluster sent it. */
  ageUs: integer,
});
export type NewsItem = Readonly<Of<typeof newsItemShape>>;
export const clusterNewsBody = record({
  records: list(newsItemShape, MAX_NEWS),
  /** True if the receiver should reply with the records that it knows. */
  asks: flag,
});
export const peeringBody = record({ peering: peeringShape, revocation: optional(revocationShape) });
export const findClustersBody = record({
  /** The offset of the first cluster to list. */
  from: integer,
});
export const offeredBody = record({ models: list(name, MAX_MODELS) });
export const MAX_CLUSTERS_LISTED = 32;
export const listedClusterShape = record({
  cluster: name,
  /** The genesis hash identifies the cluster, because names need not be unique. */
  genesis: text(128),
  region: name,
  bridges: integer,
  exports: list(name, MAX_MODELS),
  version: manifestVersionShape,
  /** The age of the cluster's record, and the bridge that sent it. */
  ageUs: integer,
  source: peer,
  isPeered: flag,
  isOwn: flag,
});
export const clustersBody = record({
  clusters: list(listedClusterShape, MAX_CLUSTERS_LISTED),
  total: integer,
});
export const sessionBody = record({
  /** The version of the sender's exports, and the last version of the receiver's exports that the sender has seen. */
  exportsVersion: integer,
  heardVersion: integer,
  /** Round-trip timing: the sender's monotonic time, the last timestamp from the receiver, and how long ago that arrived. */
  sentUs: integer,
  echoUs: integer,
  heldUs: integer,
  /** The genesis hash of the sender's cluster, and the version of the peering that the sender holds. */
  genesis: text(128),
  peeringVersion: integer,
});

export type Exports = Readonly<Of<typeof exportsBody>>;
export type ClusterNews = Readonly<Of<typeof clusterNewsBody>>;
export type PeeringNews = Readonly<Of<typeof peeringBody>>;
export type FindClusters = Readonly<Of<typeof findClustersBody>>;
export type ListedCluster = Readonly<Of<typeof listedClusterShape>>;
export type Clusters = Readonly<Of<typeof clustersBody>>;
export type Offered = Readonly<Of<typeof offeredBody>>;
export type Session = Readonly<Of<typeof sessionBody>>;
