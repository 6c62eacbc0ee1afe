import type { ResolvedSeries, ResolvedTopology, ResolvedTrace } from './data/resolved-data.ts';
import type { ResolvedProfile } from './base/profile-schema.ts';
import type { ResolvedAccelerator, ResolvedObjective } from './base/serving-schema.ts';
import type { DetectorName } from '../../core/schema/config.ts';
import type { Parameters } from '../../core/schema/parameters.ts';
import type { ExtensionId, ResolvedUse } from '../extensions/definition.ts';
import type { ResolvedMembers, ResolvedTraits } from './aggregate/resolved-members.ts';
import type { ResolvedAggregate, ResolvedPrices } from './aggregate/resolved-aggregate.ts';
import type { ResolvedAudit } from './trust/resolved-audits.ts';
import type { ResolvedVouch } from './trust/resolved-vouches.ts';
import type { ResolvedAgents } from './agents/resolved-agents.ts';
import type { ResolvedPods } from './pods/resolved-pods.ts';
import type { ResolvedCalm, ResolvedExpectations } from './expect/resolved-expectations.ts';
import type { ResolvedBills, ResolvedEconomy } from './economy/resolved-economy.ts';
import type { ResolvedFault } from './faults/resolved-faults.ts';
import type { ResolvedAssembly, ResolvedGovernance } from './governance/resolved-governance.ts';
import type { ResolvedAdversary } from './adversaries/resolved-adversaries.ts';
import type { ResolvedOrder } from './orders/resolved-orders.ts';
import type { ResolvedSwarm } from './adversaries/resolved-swarm.ts';

export type { FaultKind, ResolvedFault } from './faults/resolved-faults.ts';
export type { MaliciousRole, ResolvedAdversary } from './adversaries/resolved-adversaries.ts';
export type { OrderKind, ResolvedOrder } from './orders/resolved-orders.ts';
export type { ResolvedSwarm } from './adversaries/resolved-swarm.ts';
export type {
  ResolvedCalm,
  ResolvedExpectations,
  ResolvedGoal,
  ResolvedLevel,
} from './expect/resolved-expectations.ts';

export const START_KINDS = ['cold', 'settled'] as const;
export type StartKind = (typeof START_KINDS)[number];

/**
 * A fully explicit scenario as plain JSON: names are resolved, groups are expanded and quantities are integers (µs,
 * bytes, ppm). The Watershed version, the resolved scenario and the seed together determine a run. An absent optional
 * list is empty.
 */
export interface ResolvedScenario {
  /** The version of the resolved scenario format. */
  readonly format: 1;
  /** The name of the scenario. */
  readonly name: string;
  /** A description for readers. It does not affect the simulation. */
  readonly about: string;
  /** Seeds all randomness in the run. */
  readonly seed: number;
  /** The simulated duration. */
  readonly durationUs: number;
  /** Present if the scenario has `fidelity: aggregate`. Run such a scenario with `simulateAggregate`. */
  readonly aggregate?: ResolvedAggregate;
  /** Set by `--fast`, which omits most keep-alives, probes, stream pieces and checks. */
  readonly isFast?: true;
  /** Set if `parameters.pieceUs` has its default for traces, which `fuzz` and `live` do not use. */
  readonly hasTracePieces?: true;
  /** Remarks for the user, such as the keys that the chosen fidelity ignores. */
  readonly notes?: readonly string[];
  /** Those of `notes` which say that only a part of a trace is replayed. */
  readonly excerptNotes?: readonly string[];
  /** `settled` nodes have already discovered each other at time 0. The default, `cold`, boots them at time 0. */
  readonly start?: StartKind;
  /** The extensions that the run needs, sorted by name. Reading a scenario never loads them. */
  readonly extensions?: readonly ExtensionId[];
  /** All metrics that the extensions define, with their parameters. */
  readonly metrics?: readonly ResolvedUse[];
  /** All invariants that the extensions define, with their parameters. */
  readonly invariants?: readonly ResolvedUse[];
  /** The protocol parameters, with defaults applied. */
  readonly parameters: Parameters;
  /** The regions that contain a cluster or node. */
  readonly regions: readonly ResolvedRegion[];
  /** Latency and loss between regions. */
  readonly network: ResolvedNetwork;
  /** The physical network from which the latencies derive, if the scenario has one. */
  readonly topology?: ResolvedTopology;
  /** Named time series, such as carbon intensities. */
  readonly series?: Readonly<Record<string, ResolvedSeries>>;
  /** The models that users can request. */
  readonly models: readonly ResolvedModel[];
  /** The clusters, in definition order. */
  readonly clusters: readonly ResolvedCluster[];
  /** The regional voting bodies, followed by the council. */
  readonly assemblies?: readonly ResolvedAssembly[];
  /** Ordered by cluster and then by group. The simulator numbers nodes in this order. */
  readonly nodes: readonly ResolvedNode[];
  /** Computers that several nodes share. Every other node has its own computer. */
  readonly computers?: readonly ResolvedComputer[];
  /** Node starts are spread over this duration. If absent, all nodes start at once. */
  readonly startsWithinUs?: number;
  /** Set if admissions, renewals and peerings go through a board on every node, as in a pilot. */
  readonly hasBoards?: true;
  /** Set if the same people chat, run agents and own pods. */
  readonly hasSharedAccounts?: true;
  /** One agreement per pair of peered clusters. */
  readonly peerings: readonly ResolvedPeering[];
  /** Sorted by time. */
  readonly rollouts?: readonly ResolvedRollout[];
  /** Trusted model publishers in addition to the publisher of the scenario's own models. */
  readonly publishers?: readonly string[];
  /** The inference workloads. */
  readonly workloads: readonly ResolvedWorkload[];
  /** Vouches between nodes. */
  readonly vouches?: readonly ResolvedVouch[];
  /** Third-party audits of nodes. */
  readonly audits?: readonly ResolvedAudit[];
  /** The agent workloads. */
  readonly agents?: readonly ResolvedAgents[];
  /** The pod workloads. */
  readonly pods?: readonly ResolvedPods[];
  /** Sorted by time. */
  readonly orders?: readonly ResolvedOrder[];
  /** Sorted by start time. */
  readonly faults: readonly ResolvedFault[];
  /** The Byzantine nodes. */
  readonly malice?: readonly ResolvedAdversary[];
  /** The bounds within which faults and adversaries were generated. Loading does not generate them again. */
  readonly swarm?: ResolvedSwarm;
  /** The request and serving metrics exclude the time before this. */
  readonly warmUpUs?: number;
  /** Present with `duration: auto`. It has the times that Watershed chose, because the scenario omitted them. */
  readonly chosenTimes?: { readonly warmUpUs?: number; readonly measuredUs?: number };
  /** The latency objective that defines goodput. */
  readonly objective?: ResolvedObjective;
  /** The prices of the projected monthly bill. */
  readonly bills?: ResolvedBills;
  /** The expected results of the run. */
  readonly expectations: ResolvedExpectations;
  /** The recovery phase, if the run has one. */
  readonly calm?: ResolvedCalm;
}

export interface ResolvedRegion {
  /** For example, `eu/fr`. */
  readonly path: string;
  readonly label: string;
  readonly latitude: number;
  readonly longitude: number;
}

export interface ResolvedNetwork {
  /** The 95th percentile of one-way delay, indexed [from][to] in the order of `regions`. The diagonal is intra-region. */
  readonly oneWayP95Us: readonly (readonly number[])[];
  /** The constant share of that delay. The rest is exponential, scaled so that the total has the given percentile. */
  readonly fixedPpm: number;
  /** Background probabilities that an envelope between two nodes is lost or duplicated. */
  readonly lossPpm: number;
  readonly duplicatePpm: number;
}

export interface ResolvedModel {
  readonly name: string;
  readonly requiredMemoryBytes: number;
  /** Tokens per second that an accelerator at 100% speed reads and writes for one request. */
  readonly readTokensPerSecond: number;
  readonly writeTokensPerSecond: number;
  /** Fixed overhead per request. Defaults to 0. */
  readonly requestUs?: number;
  /** Distribution settings. If absent, the model stays on the nodes where it is installed. */
  readonly moves?: MovingModel;
  /** The `hf:` source that live mode downloads, and the graph to use from it. */
  readonly source?: string;
  readonly file?: string;
}

export interface MovingModel {
  readonly chunkBytes: number;
  readonly licence: string;
  readonly purpose: string;
  /** The regions that may hold copies. Each region in `keptIn` must keep at least one. */
  readonly regions: readonly string[];
  readonly keptIn: readonly string[];
  /** Starts at version 1. `slowPpm` multiplies the compute time, and `failsPpm` is the failure rate. */
  readonly versions: readonly {
    readonly sizeBytes: number;
    readonly slowPpm: number;
    readonly failsPpm: number;
  }[];
  /** Set if an included file defines the model, in which case a derived scenario cannot redefine it. */
  readonly isIncluded?: true;
}

/** A publisher's release or withdrawal of a model version, or an operator's order to a node. */
export interface ResolvedRollout {
  readonly atUs: number;
  readonly model: string;
  /** The version that is released or withdrawn, or 0 for an order. */
  readonly version: number;
  /** For a withdrawal, the delay after which nodes must stop serving the version. Null otherwise. */
  readonly withdrawUs: number | null;
  /** The target of an order. `order` indexes MODEL_ORDERS, and is null for a release or withdrawal. */
  readonly node: string;
  readonly order: number | null;
}

export interface ResolvedOperators {
  readonly count: number;
  readonly threshold: number;
  /** The lifetime of an admission, and how early it is renewed. If absent, it lasts a year and is not renewed. */
  readonly termUs?: number;
  readonly renewBeforeUs?: number;
}

export interface ResolvedCluster {
  readonly name: string;
  readonly label: string;
  readonly region: string;
  /** The carbon intensity of its electricity in g/kWh, or the name of a series of it. */
  readonly carbon?: number | string;
  /** Models offered to peered clusters unless a peering overrides the list. `*` means all models. */
  readonly exports: readonly string[];
  /** Clusters whose bridges are known at start-up, in addition to those of peered clusters. */
  readonly seedClusters?: readonly string[];
  /** The number of operators and the signatures needed to admit a node. Defaults to one operator. */
  readonly operators?: ResolvedOperators;
  /** If absent, the operators do not vote. */
  readonly governance?: ResolvedGovernance;
  /** If absent, usage is free and is not metered. */
  readonly economy?: ResolvedEconomy;
  /** Aggregate mode: today's prices, if an override or a comparison made the first tariff differ from them. */
  readonly today?: ResolvedPrices;
  /** The auditors that the cluster accepts. */
  readonly auditors?: readonly string[];
  /** The failure detector. Defaults to `swim`. */
  readonly detector?: DetectorName;
  /** The routing policy of the cluster's gateways and bridges. Defaults to `least-work`. */
  readonly routing?: ResolvedUse;
  readonly scaling?: ResolvedScaling;
}

/** An agreement signed by two clusters. Models are exported only under a peering (R5.2-4). */
export interface ResolvedPeering {
  readonly between: readonly [string, string];
  /** The models that each side exports, in the order of `between`. `*` means all models. */
  readonly exports: readonly [readonly string[], readonly string[]];
  /** The validity period. A null `untilUs` means the end of the run. */
  readonly fromUs: number;
  readonly untilUs: number | null;
  /** Maximum number of concurrent requests that one side serves for the other, or null for no limit. */
  readonly maxInFlight: number | null;
  /** If absent, the clusters serve each other free of charge. */
  readonly price?: ResolvedPrice;
  /** Each side's payment behaviour, in the order of `between`. If absent, both pay in full immediately. */
  readonly pays?: readonly [ResolvedPaying, ResolvedPaying];
}

/** The price per thousand tokens that each side charges, in the order of `between`, in millionths of the currency. */
export interface ResolvedPrice {
  readonly currency: string;
  readonly micros: readonly [number, number];
}

/** A cluster pays `sharePpm` of its debt `afterUs` after each period ends, but not before `fromUs`. */
export interface ResolvedPaying {
  readonly afterUs: number;
  readonly fromUs: number;
  readonly sharePpm: number;
  /** If set, the creditor pays the debt from its own solidarity levy. */
  readonly isByLevy?: true;
  /** If set, the creditor enters payments in parts, repeats them and reverses mistakes. */
  readonly hasCorrections?: true;
}

export interface ResolvedNode {
  /** Unique in the scenario, e.g. `france/compute-1`. */
  readonly name: string;
  readonly cluster: string;
  readonly region: string;
  readonly types: readonly string[];
  /** The trust levels that the manifest claims and the attestor grants, from 1 (experimental) to 4 (verified). */
  readonly claimedTrust: number;
  readonly attestedTrust: number;
  /** The organisation that runs the node, if its attestation names one. */
  readonly runBy?: string;
  /** The regions of a live gateway's HTTP requests that name none. */
  readonly defaultRegions?: readonly string[];
  readonly podStorage: {
    readonly availableBytes: number;
    readonly maxPodBytes: number;
    /** Whether its manifest declares encryption (R6.1-4). */
    readonly encryption: boolean;
  } | null;
  readonly compute: { readonly gpuMemoryBytes: number; readonly supportedModels: readonly string[] } | null;
  readonly installedModels: readonly string[];
  /** Distributed models whose first version is on disk at the start (stocked), and those that the node follows (wanted). */
  readonly stockedModels?: readonly string[];
  readonly wantedModels?: readonly string[];
  /** Models whose versions, including unreleased ones, are all on the node's disk at the start. */
  readonly publishedModels?: readonly string[];
  /** Disk space for distributed models. Unlimited if absent. */
  readonly modelDiskBytes?: number;
  readonly slots: number;
  readonly queueLimit: number;
  /** True if the scenario sets no `queue`. The queue may then exceed `queueLimit` while it holds little work. */
  readonly isQueueElastic?: boolean;
  readonly bandwidthBytesPerSecond: number;
  /** Speed relative to the protocol's cost table and the models' token rates. */
  readonly speedPpm: number;
  /** Measured times that depend on the batch. They replace the token rates of the node's models. */
  readonly profile?: ResolvedProfile;
  /** The times of the models that run in their own passes, by model name. */
  readonly modelProfiles?: Readonly<Record<string, ResolvedProfile>>;
  /** GPUs, power and memory limits, from the node and its profile. */
  readonly accelerator?: ResolvedAccelerator;
  /** Overheads in addition to the cost of protocol steps. */
  readonly costs?: ResolvedCosts;
  /** The times at which the node is ordered to join and to leave. By default it is a member for the whole run. */
  readonly joinsUs?: number;
  readonly leavesUs?: number;
  /** If set, the node applies without a certificate, and operators approve its ticket after this delay. */
  readonly approvedAfterUs?: number;
  /** If false, operators let the node's admission expire. */
  readonly isRenewed?: false;
  /** If set, the node cannot accept connections, as if it were behind a firewall. */
  readonly isUnreachable?: true;
  /** If false, the node has no admission certificate. */
  readonly isAdmitted?: false;
}

/** Overheads of a node at 100% speed, in addition to the cost of protocol steps. */
export interface ResolvedCosts {
  /** CPU time to send or receive one message between nodes. */
  readonly messageUs: number;
  /** CPU time to receive a client request and send the response. */
  readonly requestUs: number;
  /** Bytes added to each message between nodes. */
  readonly framingBytes: number;
}

export interface ResolvedComputer {
  readonly nodes: readonly string[];
  readonly cores: number;
  /** Whether models run on the shared CPU or on each node's own accelerator. */
  readonly models: 'cpu' | 'gpu';
}

/** A group of users who send inference requests to one cluster. */
export interface ResolvedWorkload {
  readonly cluster: string;
  /** The name under which these requests have their own metrics. */
  readonly group?: string;
  /** Replaces the scenario's objective. */
  readonly objective?: ResolvedObjective;
  /** The mean pause between a person's answer and their next request. If it is set, `meanGapUs` is only an estimate. */
  readonly thinkUs?: number;
  /** The index before groups without people were removed. It selects the random stream, so variants stay paired. */
  readonly position?: number;
  /** The name of the gateway that these users try first. If absent, they are spread over all gateways. */
  readonly gateway?: string;
  readonly users: number;
  readonly fromUs: number;
  readonly untilUs: number;
  /** Mean time between requests for the whole group. `gapQuantiles` gives the distribution. A rate of 0 gives `NEVER_US`, which is 2^53 − 1. */
  readonly meanGapUs: number;
  readonly gapQuantiles: QuantileTable;
  /** True if the demand gives no gaps. They are then exponential, and `gapQuantiles` only summarises them. */
  readonly isPoisson?: boolean;
  readonly contextTokens: QuantileTable;
  readonly generatedTokens: QuantileTable;
  readonly bytesPerToken: number;
  readonly deadlineUs: number;
  readonly asks: readonly ResolvedAsk[];
  /** The limit that requests set on their answers. Absent or 0 if they set none. */
  readonly maxTokens?: number;
  /** The share of requests that the first user sends, in addition to an equal part of the rest. */
  readonly floodPpm?: number;
  /** The share of requests that carry their user's conversation key. */
  readonly conversationsPpm?: number;
  /** The length of a conversation whose prompts contain the earlier turns. */
  readonly turns?: number;
  /** An extension's model that changes the sampled gaps and sizes. */
  readonly demandModel?: ResolvedUse;
  /** The policy by which these users repeat failed requests. */
  readonly retry?: ResolvedUse;
  /** Aggregate mode: each user's own use. The rate and the quantiles then only summarise it. */
  readonly members?: ResolvedMembers;
  readonly traits?: ResolvedTraits;
  /** The requests to replay. The rate and the quantiles then only summarise them. */
  readonly trace?: ResolvedTrace;
  /** Replaces `trace` if the file has more than 500,000 rows, or if sessions or prefixes are read. See `trace-rows.ts`. */
  readonly packedTrace?: readonly string[];
  /** If set, each seed resamples this span of the trace in blocks. */
  readonly resample?: { readonly blockUs: number; readonly fromUs: number; readonly untilUs: number };
  /** The number of prompt tokens that each prefix hash of the trace stands for. */
  readonly prefixBlockTokens?: number;
  /** Absent if no request is streamed, cancelled or invalid. */
  readonly streaming?: ResolvedStreaming;
}

/** The shares of a workload's requests that are streamed, cancelled and invalid. They are drawn independently. */
export interface ResolvedStreaming {
  readonly streamedPpm: number;
  readonly cancelledPpm: number;
  readonly cancelWithinUs: number;
  readonly invalidPpm: number;
}

/** Evenly spaced quantiles from 0 to 1, linearly interpolated. Gaps are given in ppm of the mean. */
export type QuantileTable = readonly number[];

export interface ResolvedAsk {
  readonly model: string;
  /** Relative frequency within the workload. */
  readonly weight: number;
  readonly minTrust: number;
  readonly allowedRegions: readonly string[];
  /** Number of other users' pods that the model reads, subject to consent. Defaults to 0. */
  readonly pods?: number;
}

/** A cluster's scaling policy, the time between its decisions, the start-up delay, and the number of nodes at the start. */
export interface ResolvedScaling {
  readonly policy: ResolvedUse;
  readonly everyUs: number;
  readonly startupUs: number;
  readonly initial: number;
}
