import type { CodedReason } from '../../core/wording/reason.ts';
import type { ServingInput } from './serving.ts';

/**
 * The static description of a recording, which precedes its frames. Run files, live federations and the dashboard's
 * in-browser simulation all use this format.
 */
export interface FrameHeader {
  /** Format version. */
  readonly format: 1;
  /** `run` for a simulation, `live` for real nodes. */
  readonly source: 'run' | 'live';
  /** Scenario name. */
  readonly name: string;
  /** Scenario description. */
  readonly about: string;
  /** Random seed. */
  readonly seed: number;
  /** Planned duration. */
  readonly durationUs: number;
  /** Start of a live federation, in ms since 1970. */
  readonly startedWallMs?: number;
  /** Set if the live dashboard's server also lists the current problems. */
  readonly hasDiagnosis?: true;
  /** Interval between frames. */
  readonly periodUs: number;
  /** Regions, with display labels and coordinates in degrees. */
  readonly regions: readonly { path: string; label: string; latitude: number; longitude: number }[];
  /** Clusters. Frames refer to them by zero-based index. */
  readonly clusters: readonly { name: string; label: string; region: string }[];
  /** Nodes. Frames refer to them by zero-based index. */
  readonly nodes: readonly FrameNode[];
  /** Pairs of peered clusters, by name. */
  readonly peerings: readonly (readonly [string, string])[];
  /** The scenario's pods. Absent if there are none. */
  readonly pods?: readonly { name: string; cluster: string; homeRegion: string }[];
  /** Target number of replicas per pod. Absent if there are no pods. */
  readonly copiesOfPods?: number;
  /** Model names. Absent in live mode. */
  readonly models?: readonly string[];
  /** The optional inputs of the serving metrics that each cluster has. Absent if frames have no `serving`. */
  readonly servingInputs?: readonly (readonly ServingInput[])[];
  /** The planned faults. Empty in live mode. */
  readonly faults: readonly PlannedFault[];
  /** The Byzantine nodes. Absent if there are none, and in older runs. */
  readonly byzantine?: readonly ByzantineNode[];
  /** The guarantees that the simulator can check. Absent in older runs. */
  readonly guarantees?: readonly GuaranteeText[];
}

/** A node that the scenario makes misbehave. */
export interface ByzantineNode {
  /** Node name. */
  readonly node: string;
  /** The adversary role, e.g. `region-liar`. */
  readonly role: string;
  /** When the node starts to misbehave. */
  readonly fromUs: number;
  /** When it stops. Null means the end of the run. */
  readonly untilUs: number | null;
  /** The falsely claimed region. Empty for roles that claim none. */
  readonly claimedRegion: string;
}

/** The description of a guarantee. */
export interface GuaranteeText {
  /** Invariant name. */
  readonly name: string;
  /** The property, as one sentence. */
  readonly statement: string;
  /** True if the scenario lists the invariant under `expect.always`. Otherwise absent. */
  readonly isExpected?: true;
}

export interface PlannedFault {
  /** Description of the fault and its target. */
  readonly label: string;
  /** Fault kind. */
  readonly kind: string;
  /** Planned start time. */
  readonly atUs: number;
  /** Planned end time. Null if the fault lasts until the end of the run. */
  readonly untilUs: number | null;
  /** The fault's name in the scenario. */
  readonly name?: string;
  /** True if an event at or after `atUs` triggers the fault, so its start time is not known in advance. */
  readonly isAnchored?: true;
  /** The pairs of sides that a `cut` or `hold` separates, as cluster and node names. Absent if only some message types are blocked. */
  readonly sides?: readonly { from: readonly string[]; to: readonly string[]; bothWays: boolean }[];
}

/** The static description of a node. */
export interface FrameNode {
  /** Node name, e.g. `france/compute-1`. */
  readonly name: string;
  /** Cluster name. */
  readonly cluster: string;
  /** Region path. */
  readonly region: string;
  /** The node's roles. */
  readonly types: readonly string[];
  /** Effective trust level, from 1 (experimental) to 4 (verified). */
  readonly trust: number;
  /** The trust level that the node claims. Absent in live mode. */
  readonly claimedTrust?: number;
  /** The trust level that an attestor has granted. Absent in live mode. */
  readonly attestedTrust?: number;
  /** The models installed at the start. */
  readonly models: readonly string[];
  /** False if the cluster has not admitted the node. Absent if it has, or if this is unknown. */
  readonly isAdmitted?: false;
  /** True for a peered cluster's bridge in a node's dashboard, whose `trust` is a placeholder. Otherwise absent. */
  readonly isTrustUnknown?: true;
}

/** The models and trust levels of a live federation at one time. */
export interface Standings {
  /** In header order. Null for a node about which nothing has been reported. */
  readonly nodes: readonly (NodeStanding | null)[];
  /** The newest versions in each cluster's model registry, in header order. Null until a member has reported them. */
  readonly registries: readonly (readonly ModelRelease[] | null)[];
}

/** A live node's trust level and models. */
export interface NodeStanding {
  /** Effective trust level, from 1 (experimental) to 4 (verified). */
  readonly level: number;
  /** The trust level that the node claims. */
  readonly claimed: number;
  /** The rulings and vouches that apply to the node, as text. Empty if there are none. */
  readonly why: string;
  /** The models that it serves. The version is null for a preinstalled model. Null if the node has not reported. */
  readonly models: readonly (readonly [model: string, version: number | null])[] | null;
}

/** A published version of a model. */
export interface ModelRelease {
  /** Model name. */
  readonly model: string;
  /** The publisher's version number. */
  readonly version: number;
  /** True if the model's stable channel points to this version. */
  readonly isStable: boolean;
  /** True if the version failed the cluster's canary trial. */
  readonly hasFailed: boolean;
  /** When its withdrawal takes effect, in ms since 1970. Null if it is not withdrawn. */
  readonly withdrawnWallMs: number | null;
}

export type NodeState = 'up' | 'starting' | 'down' | 'paused';

/** The majority view of a member that its cluster does not consider alive. */
export type MembershipView = 'suspect' | 'dead' | 'left';

/** A change in a cluster's majority view of a member. In live mode, also a process exit or restart. */
export interface MemberChange {
  /** Time of the change. */
  readonly timeUs: number;
  /** Index of the node in the header. */
  readonly node: number;
  /** The change. */
  readonly what: 'joined' | 'dead' | 'left' | 'back' | 'down' | 'up';
}

/** The state of the federation at one time, and its activity since the previous frame. */
export interface Frame {
  /** Time of the frame. */
  readonly timeUs: number;
  /** The state of each node, in header order. */
  readonly states: readonly NodeState[];
  /** Running and queued requests on each node. */
  readonly loads: readonly number[];
  /** The nodes on which requests wait for a slot, with their number. Absent in older runs. */
  readonly queues?: readonly (readonly [node: number, requests: number])[];
  /** The cash of each cluster that has billing, in millionths of its currency. Absent in live mode and in older runs. */
  readonly cash?: readonly (readonly [cluster: number, micros: number])[];
  /**
   * Each cluster's totals since time 0: GPU ms, busy GPU ms, slot ms, busy slot ms, prompt tokens, cached tokens, output tokens, requests
   * judged by the objective, requests within it, joules, and µg of CO2e. Absent without users and agents, in live mode and in older runs.
   */
  readonly serving?: readonly (readonly number[])[];
  /** Fully partitioned directions, as pairs of cluster indexes (from, to). */
  readonly cuts: readonly (readonly [number, number])[];
  /** The nodes that their cluster does not consider alive, with its majority view. Absent if not recorded. */
  readonly regards?: readonly (readonly [number, MembershipView])[];
  /** For each pod host: its replicas, how many of them are under-replicated, and its pending deletions. */
  readonly pods?: readonly (readonly [node: number, held: number, short: number, deleting: number])[];
  /** The running pod hosts that are in quarantine and serve no replicas. Absent if there are none. */
  readonly quarantined?: readonly number[];
  /** Pairs of a pod host and another host whose deletion confirmation it awaits. Live mode only. */
  readonly awaited?: readonly (readonly [host: number, of: number])[];
  /** Pairs of peered clusters in which the first has no bridge session with the second. */
  readonly silent?: readonly (readonly [number, number])[];
  /** Running nodes that lag behind their cluster's decision log, with the number of missing entries. Absent without governance. */
  readonly behind?: readonly (readonly [node: number, entries: number])[];
  /** True if the federation has billing. Live mode only. */
  readonly isPriced?: boolean;
  /** The models and trust levels, if they changed since the previous frame. Live mode only. */
  readonly standings?: Standings;
  /** Membership changes since the previous frame. */
  readonly changes?: readonly MemberChange[];
  /** Envelopes between clusters since the previous frame, as (from, to, sent, lost). */
  readonly traffic: readonly (readonly [number, number, number, number])[];
  /** Requests that ended since the previous frame, by outcome (OK or an error code). */
  readonly outcomes: Readonly<Record<string, number>>;
  /** Successful requests since the previous frame, by where they were served. */
  readonly servedBy: { readonly local: number; readonly cluster: number; readonly federation: number };
  /** Number of open requests. */
  readonly open: number;
  /** Pod requests that ended since the previous frame, by result or error code. Absent without pods, and in live mode. */
  readonly podsEnded?: Readonly<Record<string, number>>;
}

/** The trace of an inference request. */
export interface RequestTrace {
  /** Request id, unique within the run. */
  readonly id: string;
  /** When the user sent the request. */
  readonly askedUs: number;
  /** When the user received the outcome, or the end of the run if the request is open. */
  readonly endedUs: number;
  /** The user's home cluster. */
  readonly cluster: string;
  /** The last gateway that the user tried. */
  readonly gateway: string;
  /** The requested model. */
  readonly model: string;
  /** The regions in which the prompt may be processed. Absent in live mode and in older runs. */
  readonly regions?: readonly string[];
  /** Prompt length in tokens. Absent in live mode. */
  readonly contextTokens?: number;
  /** Answer length in tokens, or null if there was no answer. Absent in live mode. */
  readonly generatedTokens?: number | null;
  /** Queueing time on the serving node. If there was no answer, it is null, or absent in live mode. */
  readonly waitedUs?: number | null;
  /** Compute time on the serving node, or null if there was no answer. Absent in live mode. */
  readonly computedUs?: number | null;
  /** Time to first token, or null if none arrived. Absent if the request is not streamed, and in live mode if none arrived. */
  readonly firstTokenUs?: number | null;
  /** Mean time per output token after the first, or null if it was not measured. Absent if the request is not streamed, and in live mode. */
  readonly perTokenUs?: number | null;
  /** Prompt tokens that came from a prefix cache. Absent if there were none, and in live mode. */
  readonly cachedTokens?: number;
  /** True if the user cancelled the request. Otherwise absent. */
  readonly isCancelled?: boolean;
  /** OK, an error code, or OPEN if the run ended first. */
  readonly outcome: string;
  /** `local`, `cluster` or `federation`. Null if the request was not served. */
  readonly servedBy: 'local' | 'cluster' | 'federation' | null;
  /** The node that computed the answer, or null. */
  readonly server: string | null;
  /** Error detail, often empty. */
  readonly detail: string;
  /** The reason code and arguments of `detail`. Absent if it has none. */
  readonly reason?: CodedReason;
  /** True if fast mode left `steps` empty, because the first attempt succeeded. Otherwise absent. */
  readonly isBrief?: true;
  /** The routing steps, in time order. */
  readonly steps: readonly RequestTraceStep[];
}

/** The trace of a pod request. */
export interface PodTrace {
  /** Request id, e.g. `p12`, unique within the run. */
  readonly id: string;
  /** Pod name. */
  readonly pod: string;
  /** The operation. `rule` sets a policy, and `log` fetches receipts. */
  readonly what: 'write' | 'read' | 'rule' | 'delete' | 'log';
  /** True if the pod's owner sent the request. */
  readonly isOwner: boolean;
  /** When the request was sent. */
  readonly askedUs: number;
  /** When the client received the outcome, or the end of the run if the request is open. */
  readonly endedUs: number;
  /** The last gateway that accepted the request. */
  readonly gateway: string;
  /** The result (e.g. `written`), an error code, or OPEN if the run ended first. */
  readonly outcome: string;
  /** Error detail, often empty. */
  readonly detail: string;
  /** The reason code and arguments of `detail`. Absent if it has none. */
  readonly reason?: CodedReason;
  /** The routing steps between gateways and hosts, in time order. */
  readonly steps: readonly RequestTraceStep[];
}

/** One routing step in a request's trace. */
export interface RequestTraceStep {
  /** Time of the step. */
  readonly timeUs: number;
  /** The node that reported the step. */
  readonly node: string;
  /**
   * The node accepted the request (`opened`), forwarded it (`asked`), rejected a candidate (`struck`) or finished it
   * (`outcome`).
   */
  readonly what: 'opened' | 'asked' | 'struck' | 'outcome';
  /** Where the node was searching: itself, its cluster or other clusters. */
  readonly stage: 'local' | 'cluster' | 'federation';
  /** The node that was called or that served the request. Null for the reporting node itself. */
  readonly about: string | null;
  /** The error code that the called node returned. Null after a timeout or if no node was called. */
  readonly refusal: string | null;
  /** The candidates rejected so far, each with a reason and its reason code. */
  readonly struck: readonly { node: string; cluster: string; reason: string; code?: string }[];
}

/** A notable event concerning a pod, model, node, agent, decision or setting. The `why` command uses facts to explain outcomes. */
export interface Fact {
  /** Time of the event. */
  readonly timeUs: number;
  /** The node that reported the event. */
  readonly node: string;
  /** The type of the subject. */
  readonly sort: 'pod' | 'model' | 'node' | 'agent' | 'decision' | 'setting';
  /** The event name: a node's note, or `down` or `ready` from the simulator. */
  readonly what: string;
  /** Name of the pod, model, node, agent, proposal or setting. */
  readonly subject: string;
  /** The peer that the reporting node chose or heard from. Null for the reporting node itself. */
  readonly about: string | null;
  /** For `level`: 1 (experimental) to 4 (verified). For `decided`: 0 passed, 1 rejected, 2 no quorum, 3 extended. Otherwise 0. */
  readonly level: number;
  /** The reason as text, or empty if none was given. */
  readonly why: string;
  /** The reason code and arguments of `why`. Absent if it has none. */
  readonly reason?: CodedReason;
  /** For `down`: true if the node lost its disk. Otherwise absent. */
  readonly isWiped?: boolean;
  /**
   * The other nodes considered, each with a reason. For `pod-placed`, `code` is `holder`, `region` (forbidden region),
   * `away`, `left`, `later`, `unfit` or `idle`. A saved run may lack `code`.
   */
  readonly others: readonly { node: string; region: string; reason: string; code?: string }[];
}
