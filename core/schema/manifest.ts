import { flag, integer, list, optional, peer, record, text, upTo, type Of } from '../kernel/shape.ts';

/** A node's signed description of itself, which rarely changes. Its health is observed by others and is not included. */
export type Manifest = Readonly<Of<typeof manifestShape>>;

/** The known node types. Other types in a manifest are kept and forwarded, but ignored for routing (R4-2). */
export const NODE_TYPES = ['pod-host', 'compute', 'gateway', 'index', 'bridge'] as const;
export type NodeType = (typeof NODE_TYPES)[number];

/** The maximum length of the name of a model, cluster, region or node type. */
export const MAX_NAME_BYTES = 128;
export const MAX_MODELS = 64;
export const name = text(MAX_NAME_BYTES);

export const manifestShape = record({
  id: peer,
  types: list(name, 16),
  cluster: name,
  /** A path such as `eu/fr`. */
  region: name,
  podStorage: optional(
    record({
      availableBytes: integer,
      maxPodBytes: integer,
      /** True if the host stores data keys, and so can hold pods that require encryption (R6.1-4). */
      encryption: flag,
    }),
  ),
  compute: optional(
    record({
      gpuMemoryBytes: integer,
      /** The models that the node could run, whether or not they are installed (R4-5). */
      supportedModels: list(name, MAX_MODELS),
    }),
  ),
  /** The trust level that the node claims, from 1 (experimental) to 4 (verified). Its effective level may be lower (R4-4). */
  claimedTrust: upTo(4),
  /** The fields that this version does not know, as JSON strings. They are kept and forwarded (R4-2). */
  unknown: list(record({ field: name, json: text(4_096) }), 16),
});

/** Orders the manifests of one node. The higher (epoch, version) wins (R3-2). */
export const manifestVersionShape = record({ epoch: integer, version: integer });
export type ManifestVersion = Readonly<Of<typeof manifestVersionShape>>;

export const attestationShape = record({
  subject: peer,
  /** The attested trust level, from 1 to 4. */
  level: upTo(4),
  issuer: peer,
  fromWallUs: integer,
  untilWallUs: integer,
  /** The organisation that runs the node, as named by the issuer. All nodes with '' count as one organisation (R8.1-3). */
  runBy: name,
  signature: text(256),
});
export const MAX_ATTESTATIONS = 8;
/** An attestor's signed statement of a node's trust level (R4-4). */
export type Attestation = Readonly<Of<typeof attestationShape>>;

/** A node's load and models, which change often and are sent with its heartbeats (R4-5). */
export const loadShape = record({
  /** The numbers of running jobs, queued jobs and job slots. */
  running: integer,
  queued: integer,
  slots: integer,
  /** The number of further jobs that the node is sure to have room for. */
  room: integer,
  /** The expected duration of an average job that starts now, or 0 if that is unknown. */
  serviceUs: integer,
  freeMemoryBytes: integer,
  installedModels: list(name, MAX_MODELS),
  loadedModels: list(name, MAX_MODELS),
  /** A draining node accepts no new work. */
  draining: flag,
});
export type Load = Readonly<Of<typeof loadShape>>;

export function compareVersions(left: ManifestVersion, right: ManifestVersion): number {
  return left.epoch !== right.epoch ? left.epoch - right.epoch : left.version - right.version;
}

export function hasType(manifest: Manifest, type: NodeType): boolean {
  return manifest.types.includes(type);
}
