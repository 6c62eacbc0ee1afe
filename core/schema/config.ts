import type { Peer } from '../kernel/peers.ts';
import type { ClusterRecord, Peering, Revocation } from './border-documents.ts';
import type { Attestation, Manifest } from './manifest.ts';
import type { Audit, Vouch } from './standing-documents.ts';
import type { Certificate, Genesis, Seed } from './admission-documents.ts';
import type { Parameters } from './parameters.ts';

/** The failure detectors. With `swim`, members probe each other. With `heartbeat`, they report to the index nodes. */
export const DETECTORS = ['swim', 'heartbeat'] as const;
export type DetectorName = (typeof DETECTORS)[number];

/** A model that the federation knows, whether or not any node offers it. */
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

interface SeedBridge {
  readonly peer: Peer;
  readonly address: string;
}

/** A peering, and its revocation if it was ended early. */
export interface AgreedPeering {
  readonly peering: Peering;
  readonly revocation: Revocation | null;
}

/** The time from which tariffs need a decision, and the approval time of each approved tariff, by hash (R2-8). */
export interface DecidedTariffs {
  readonly sinceWallUs: number;
  readonly fromWallUs: ReadonlyMap<string, number>;
}

/** The governance decisions, other than parameters, made since the node was configured (R8.2-3). */
interface Decided {
  /** The models that are never exported, and the names of the clusters whose peerings are suspended. */
  readonly withheldModels: readonly string[];
  readonly suspendedClusters: readonly string[];
  /** Whether each version (`lifeos/summary-v1@sha256:…`) may run. Once one version of a model is approved, all need approval. */
  readonly versions: ReadonlyMap<string, boolean>;
  /** The enabled protocol extensions; see `capabilities.ts`. */
  readonly capabilities: readonly string[];
  readonly tariffs: DecidedTariffs;
  /** The keys that have been given a role (true) or have lost it (false). */
  readonly attestors: ReadonlyMap<Peer, boolean>;
  readonly publishers: ReadonlyMap<Peer, boolean>;
  readonly auditors?: ReadonlyMap<Peer, boolean>;
  /** The time from which attestations of the level `verified` need an audit. Absent if they need none (R8.1-4). */
  readonly auditsSinceWallUs?: number | undefined;
  /** When each node's latest removal took effect. It includes nodes that have been readmitted since. */
  readonly removals: ReadonlyMap<Peer, number>;
}

/** The effect of the rulings on one node (R8.1-5). */
export interface Ruled {
  /** The highest trust level that the node may have. */
  readonly ceiling: number;
  /** The granted trust level, in the form of an attestation. Null if no current attestor has ruled. */
  readonly grant: Attestation | null;
  /** When the grant was signed. */
  readonly grantedWallUs?: number;
  /** The audits by accredited auditors that meet the cluster's parameters, including expired ones. */
  readonly audits?: readonly (Audit & { readonly report: string })[];
}

/** The configuration that an operator supplies at boot. It is immutable, so nodes may share parts of it. */
export interface NodeConfig {
  readonly manifest: Manifest;
  /** The genesis record of the cluster that the node belongs to or wants to join. */
  readonly genesis: Genesis;
  /** The node's admission certificate; null if it has not been admitted yet. */
  readonly certificate: Certificate | null;
  readonly address: string;
  /** The contacts for joining the cluster, in addition to the members remembered on disk (R5.1-1). */
  readonly seeds: readonly Seed[];
  /** The key of the node's owner, and then those of its admins. They may send it orders such as join and leave. */
  readonly orderedBy: readonly Peer[];
  /** True if the operators in office own the node together, as under `watershed live`, and so may send it orders too. */
  readonly obeysOperators?: boolean;
  readonly attestations: readonly Attestation[];
  /** The issuers whose attestations this cluster accepts, besides its operators in office (R4-4). */
  readonly attestors: readonly Peer[];
  /** This node's signed vouches for other nodes, each published once it takes effect, and audits of this node (R8.1-3). */
  readonly vouches: readonly Vouch[];
  readonly audits: readonly Audit[];
  readonly auditors: readonly Peer[];
  /** The cluster's failure detector (R5.2-2). */
  readonly detector: DetectorName;
  /** The index nodes for the `heartbeat` detector. With `swim` they come from the member table. */
  readonly indexNodes: readonly Peer[];
  /** The cluster's signed record; null if the cluster does not communicate with others. */
  readonly record: ClusterRecord | null;
  /** The cluster's peerings, which define all its exports (R5.2-4). */
  readonly peerings: readonly AgreedPeering[];
  /** The initial contacts in other clusters. Further clusters are discovered by gossip (R5.1-5). */
  readonly seedBridges: readonly SeedBridge[];
  readonly models: readonly KnownModel[];
  /** The pinned models, which are on disk and in memory from the start. The list is sorted. */
  readonly installedModels: readonly string[];
  /** The model publishers besides the operators in office (R7.1-1). If the list is empty, only the pinned models are available. */
  readonly publishers: readonly Peer[];
  /** The models that this node downloads and keeps at their publishers' stable version. */
  readonly wantedModels: readonly string[];
  readonly modelDiskBytes: number;
  /** The maximum numbers of running and of queued jobs. Each upstream server has slots and a queue of its own. */
  readonly slots: number;
  readonly queueLimit: number;
  /** True if the queue may exceed `queueLimit` while it holds little work. Set unless the operator chose a limit. */
  readonly isQueueElastic?: boolean;
  readonly parameters: Parameters;
  /** A shorter notice period for erasures, in simulations. It is no parameter, so that operators cannot change it. */
  readonly erasureNoticeUs?: number | undefined;
  /** The installed models that an upstream server computes. */
  readonly upstreams?: readonly Upstream[];
  /** True once the node's owner supplies its signed documents at run time; see `core/documents/`. */
  readonly hasSuppliedDocuments?: boolean;
  /** The nodes that have signed a statement that they have left the cluster. */
  readonly departed?: readonly Peer[];
  /** The admitted nodes on the cluster's board that store API keys. Empty without a board. */
  readonly keyHosts?: readonly Peer[];
  /** The admitted pod hosts on the cluster's board. Empty without a board. */
  readonly podHosts?: readonly Peer[];
  /** The bridges that the cluster's record has dropped, and when. Empty without a board. */
  readonly formerBridges?: readonly { readonly bridge: Peer; readonly untilWallUs: number }[];
  /** The current operators and demoted bridges of the partners that have changed either, by genesis hash. */
  readonly partnerStandings?: readonly {
    readonly genesis: string;
    readonly operators: readonly Peer[];
    readonly demoted: readonly Peer[];
  }[];
  /** The admissions on the cluster's board. */
  readonly admitted?: readonly { readonly subject: Peer; readonly untilWallUs: number }[];
  /** The admitted gateways on the cluster's board, whether or not they run. */
  readonly gateways?: readonly Peer[];
  /** Consents that are dated up to this time are void. Absent until the cluster has had a salvage or a rollback. */
  readonly voidedWallUs?: number | undefined;
  /** The same for API keys. */
  readonly voidedKeysWallUs?: number | undefined;
  /** True while this node's records may be outdated, or its cluster awaits the operators' resubmissions (R6.1-14). */
  readonly isClosed?: boolean | undefined;
  /** While the node is closed: the index of the last operator term that its surviving records knew. */
  readonly firstLostTerm?: number | undefined;
  /** True if every operator has resubmitted since the cluster's latest rollback. */
  readonly isResubmitted?: boolean | undefined;
  /** Set by governance, never by the operator. Absent until the first decision. */
  readonly decided?: Decided;
  /** The effect of trust rulings on each node. Absent until the first ruling. */
  readonly ruled?: ReadonlyMap<Peer, Ruled>;
}

/** Copies a configuration into a plain object, because drivers may implement its fields as lazy getters. */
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
    ...(config.gateways === undefined ? {} : { gateways: config.gateways }),
    ...(config.upstreams === undefined ? {} : { upstreams: config.upstreams }),
    ...(config.erasureNoticeUs === undefined ? {} : { erasureNoticeUs: config.erasureNoticeUs }),
    ...(config.isQueueElastic === true ? { isQueueElastic: true } : {}),
    ...(config.obeysOperators === true ? { obeysOperators: true } : {}),
  };
}

/** Returns true if a salvage has voided the consents and API keys with this date (R6.1-12). */
export function isVoid({ voidedWallUs }: Pick<NodeConfig, 'voidedWallUs'>, signedWallUs: number): boolean {
  return voidedWallUs !== undefined && signedWallUs <= voidedWallUs;
}

export function isKeyVoid({ voidedKeysWallUs = 0 }: NodeConfig, issuedWallUs: number): boolean {
  return voidedKeysWallUs > 0 && issuedWallUs <= voidedKeysWallUs;
}
