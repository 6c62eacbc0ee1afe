import type { Peer } from '../kernel/peers.ts';
import type { ClusterRecord, Peering, Revocation } from './border-documents.ts';
import type { Attestation, Manifest } from './manifest.ts';
import type { Audit, Vouch } from './standing-documents.ts';
import type { Certificate, Genesis, Seed } from './admission-documents.ts';
import type { Parameters } from './parameters.ts';

/** `swim`: members probe one another; `heartbeat`: they tell the index nodes that they are there. */
export const DETECTORS = ['swim', 'heartbeat'] as const;
export type DetectorName = (typeof DETECTORS)[number];

/** A model that the federation knows of, whoever offers it. */
export interface KnownModel {
  readonly name: string;
  readonly requiredMemoryBytes: number;
}

/** A model that the node serves through an OpenAI-compatible server of its operator. */
export interface Upstream {
  readonly model: string;
  /** Where the server runs. A request must allow both this region and the node's, and its answer names this one. */
  readonly region: string;
  /** Whether the server may be given pod data. Even then, it gets none unless it runs in the node's own region. */
  readonly mayReceivePods: boolean;
}

export interface SeedBridge {
  readonly peer: Peer;
  /** Where it listens, in the words of the driver. */
  readonly address: string;
}

/** A peering, and what withdraws it if it is over before its time. */
export interface AgreedPeering {
  readonly peering: Peering;
  readonly revocation: Revocation | null;
}

/** Since when tariffs take a decision, and which have been decided on, by their hash, with the time from which that holds (R2-8). */
export interface DecidedTariffs {
  readonly sinceWallUs: number;
  readonly fromWallUs: ReadonlyMap<string, number>;
}

/** What operators have decided together since the node was configured, beside parameters (R8.2-3). */
export interface Decided {
  /** Models that are exported to nobody, and names of clusters with which no peering is in force. */
  readonly withheldModels: readonly string[];
  readonly suspendedClusters: readonly string[];
  /** Versions, as `lifeos/summary-v1@sha256:…`: whether they may run. Where one of a model has been approved, others wait until they are. */
  readonly versions: ReadonlyMap<string, boolean>;
  /** What the protocol can do since, see `capabilities.ts`. */
  readonly capabilities: readonly string[];
  readonly tariffs: DecidedTariffs;
}

/** What an operator gives a node at boot. Never changed by a step; nodes may share parts of it. */
export interface NodeConfig {
  readonly manifest: Manifest;
  /** Of the cluster that it belongs to, or wants to. */
  readonly genesis: Genesis;
  /** That it belongs to the cluster; null: it has yet to be admitted. */
  readonly certificate: Certificate | null;
  /** Where others reach it. */
  readonly address: string;
  /** Where it asks to be let in, and for the members of its cluster, besides those it knew last (R5.1-1). */
  readonly seeds: readonly Seed[];
  /** Who may tell it to join and to leave: whoever runs it. */
  readonly orderedBy: readonly Peer[];
  readonly attestations: readonly Attestation[];
  /** Whose attestations count in this cluster (R4-4). */
  readonly attestors: readonly Peer[];
  /** For whom it vouches, signed by itself: each is said once its time has come; and what auditors say of it (R8.1-3). */
  readonly vouches: readonly Vouch[];
  readonly audits: readonly Audit[];
  /** Whose audits count in this cluster. */
  readonly auditors: readonly Peer[];
  /** How the cluster finds out who (R5.2-2). */
  readonly detector: DetectorName;
  /** Whom it sends heartbeats where that is all that it does; else the index nodes are those among the members. */
  readonly indexNodes: readonly Peer[];
  /** What the cluster says of itself to others, signed by its operators; null: it speaks to no others. */
  readonly record: ClusterRecord | null;
  /** What it has agreed on with others (R5.2-4). Nothing else is exported. */
  readonly peerings: readonly AgreedPeering[];
  /** Bridges of other clusters to begin with: who else there is, records tell (R5.1-5). */
  readonly seedBridges: readonly SeedBridge[];
  readonly models: readonly KnownModel[];
  /** On disk here, and held in memory from the start; sorted. */
  readonly installedModels: readonly string[];
  /** Whose word on models counts (R7.1-1); nobody's: models do not move, and what is installed is all there is. */
  readonly publishers: readonly Peer[];
  /** Models that this node is to have, in the version that their publishers point at. */
  readonly wantedModels: readonly string[];
  /** Room for models on its disk. */
  readonly modelDiskBytes: number;
  /** Jobs that the accelerator works on at once, and jobs that may wait. */
  readonly slots: number;
  readonly queueLimit: number;
  readonly parameters: Parameters;
  /** The installed models that an upstream server computes. */
  readonly upstreams?: readonly Upstream[];
  /**
   * True if accelerators run each job to its end. The node then neither stops jobs that nobody waits for nor rechecks consent while
   * a job runs. Only the simulator sets it, for scenarios without streams and cancellations.
   */
  readonly hasAtomicJobs?: boolean;
  /** Never given, and only there once there is something. */
  readonly decided?: Decided;
}

/** What was given, as a plain record: drivers may work fields out only when they are asked for. */
export function plainConfig(config: NodeConfig): NodeConfig {
  const { manifest, genesis, certificate, address, seeds, orderedBy, attestations, attestors } = config;
  const { detector, indexNodes, record, peerings, seedBridges, models, installedModels } = config;
  const { vouches, audits, auditors } = config;
  const { publishers, wantedModels, modelDiskBytes, slots, queueLimit, parameters } = config;
  return {
    manifest,
    genesis,
    certificate,
    address,
    seeds,
    orderedBy,
    attestations,
    attestors,
    detector,
    indexNodes,
    record,
    peerings,
    seedBridges,
    models,
    installedModels,
    vouches,
    audits,
    auditors,
    publishers,
    wantedModels,
    modelDiskBytes,
    slots,
    queueLimit,
    parameters,
    ...(config.upstreams === undefined ? {} : { upstreams: config.upstreams }),
    ...(config.hasAtomicJobs === true ? { hasAtomicJobs: true } : {}),
  };
}
