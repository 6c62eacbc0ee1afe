/**
 * What a window on a federation is shown: one type for the file of a run, a live socket, and a simulation in
 * the page's own worker. A header, then frames in order of time, and a story for each request that has ended.
 */
export interface FrameHeader {
  /** Of this file. */
  readonly format: 1;
  /** Whether it was simulated, or nodes ran. */
  readonly source: 'run' | 'live';
  /** Of the scenario. */
  readonly name: string;
  /** What the scenario says of itself. */
  readonly about: string;
  /** Of all chance in the run. */
  readonly seed: number;
  /** How long the scenario is to last. */
  readonly durationUs: number;
  /** When a live federation began, ms since 1970. */
  readonly startedWallMs?: number;
  /** Between two frames. */
  readonly periodUs: number;
  /** With their names for people, and degrees. */
  readonly regions: readonly { path: string; label: string; latitude: number; longitude: number }[];
  /** Frames call them by their places in this list, from 0. */
  readonly clusters: readonly { name: string; label: string; region: string }[];
  /** Frames call them by their places in this list, from 0. */
  readonly nodes: readonly FrameNode[];
  /** Pairs of cluster names with a peering. */
  readonly peerings: readonly (readonly [string, string])[];
  /** Pods that people may entrust to the federation, where there are any. */
  readonly pods?: readonly { name: string; cluster: string; homeRegion: string }[];
  /** Copies that a pod is to have, where there are pods. */
  readonly copiesOfPods?: number;
  /** Models that the scenario names. Absent live. */
  readonly models?: readonly string[];
  /** Faults as planned, for the timeline: label and when. Empty when live. */
  readonly faults: readonly PlannedFault[];
}

export interface PlannedFault {
  /** What it does to whom, in words. */
  readonly label: string;
  /** What it does. */
  readonly kind: string;
  /** When it is to begin. */
  readonly atUs: number;
  /** When it is to end; null: with the run. */
  readonly untilUs: number | null;
  /** What its author calls it. */
  readonly name?: string;
  /** It waits for an event from `atUs` on: nobody can plan when it comes. */
  readonly isAnchored?: true;
}

export interface FrameNode {
  /** As `france/compute-1`. */
  readonly name: string;
  /** Its cluster. */
  readonly cluster: string;
  /** Where it stands. */
  readonly region: string;
  /** What it does. */
  readonly types: readonly string[];
  /** Effective trust, 1 experimental … 4 verified. */
  readonly trust: number;
  /** The level that it claims. Absent live. */
  readonly claimedTrust?: number;
  /** The level that is attested of it. Absent live. */
  readonly attestedTrust?: number;
  /** That it can run from the start. */
  readonly models: readonly string[];
  /** False: its cluster has not admitted it. Absent: it has, or nobody says. */
  readonly isAdmitted?: false;
}

export type NodeState = 'up' | 'starting' | 'down' | 'paused';

/** What most of a cluster who run think of a member, where it is not that it is alive. */
export type MembershipView = 'suspect' | 'dead' | 'left';

/** A member has come, is given up, has left, or is back, in the eyes of most of its cluster; live also: its process has ended, or runs again. */
export interface MemberChange {
  /** When. */
  readonly timeUs: number;
  /** Its place in the header. */
  readonly node: number;
  /** What has become of it. */
  readonly what: 'joined' | 'dead' | 'left' | 'back' | 'down' | 'up';
}

/** The federation at one moment, and what has happened since the frame before. */
export interface Frame {
  /** The moment. */
  readonly timeUs: number;
  /** By node, in the order of the header. */
  readonly states: readonly NodeState[];
  /** Requests at work and waiting, by node. */
  readonly loads: readonly number[];
  /** Directions in which nothing passes: indices of clusters. */
  readonly cuts: readonly (readonly [number, number])[];
  /** By node, where it is other than alive. Absent where nobody looks. */
  readonly regards?: readonly (readonly [number, MembershipView])[];
  /** By pod host: copies on its disk, those of them with fewer holders than there should be, and deletions that wait for others. */
  readonly pods?: readonly (readonly [node: number, held: number, short: number, deleting: number])[];
  /** Pod hosts, each with one that has not confirmed a deletion asked of it. Absent in runs. */
  readonly awaited?: readonly (readonly [host: number, of: number])[];
  /** Peered clusters of which the first hears no bridge of the second. */
  readonly silent?: readonly (readonly [number, number])[];
  /** Nodes that run and lack entries of their cluster's decisions that another has: how many. Absent where nobody decides anything. */
  readonly behind?: readonly (readonly [node: number, entries: number])[];
  /** True where people pay for what they use. Absent in runs. */
  readonly isPriced?: boolean;
  /** What has become of members since the frame before. */
  readonly changes?: readonly MemberChange[];
  /** Envelopes sent between two clusters since the frame before: from, to, how many, how many of them were lost. */
  readonly traffic: readonly (readonly [number, number, number, number])[];
  /** Requests that ended since the frame before, by outcome: OK or an error code. */
  readonly outcomes: Readonly<Record<string, number>>;
  /** The OK ones, by where they were served. */
  readonly servedBy: { readonly local: number; readonly cluster: number; readonly federation: number };
  /** Requests that users wait for. */
  readonly open: number;
  /** What was asked of pods and ended since the frame before: by what was done, or by the error. Absent where there are no pods, and live. */
  readonly podsEnded?: Readonly<Record<string, number>>;
}

export interface RequestStory {
  /** Unique in the run. */
  readonly id: string;
  /** When its user asked. */
  readonly askedUs: number;
  /** When its user knew how it ended; of an open one the end of the run. */
  readonly endedUs: number;
  /** Home cluster of the user. */
  readonly cluster: string;
  /** The gateway that was asked last. */
  readonly gateway: string;
  /** That is to answer. */
  readonly model: string;
  /** Length of the question. Absent live. */
  readonly contextTokens?: number;
  /** Length of the answer; null: there was none. Absent live. */
  readonly generatedTokens?: number | null;
  /** Time in the queue of the node that answered; null: nobody did. Absent live. */
  readonly waitedUs?: number | null;
  /** Time on the accelerator of that node; null: nobody answered. Absent live. */
  readonly computedUs?: number | null;
  /** Time from asking to the first piece; null: none arrived. Absent live, and if the request was not streamed. */
  readonly firstTokenUs?: number | null;
  /** True if its user cancelled it; absent otherwise. */
  readonly isCancelled?: boolean;
  /** OK or an error code; OPEN if the run ended before it. */
  readonly outcome: string;
  /** `local`, `cluster`, `federation`, or null when it was not served. */
  readonly servedBy: 'local' | 'cluster' | 'federation' | null;
  /** The node that computed the answer, or null. */
  readonly server: string | null;
  /** What an error says besides; mostly nothing. */
  readonly detail: string;
  /** What nodes noted about it, in order of time. */
  readonly steps: readonly StoryStep[];
}

/** What somebody has asked of a pod, and what came of it. */
export interface PodStory {
  /** `p12`: unique in the run. */
  readonly id: string;
  /** Of which pod. */
  readonly pod: string;
  /** To write it, to read it, to set a policy, to delete it, or to take over receipts. */
  readonly what: 'write' | 'read' | 'rule' | 'delete' | 'log';
  /** Whether its owner asks, and not somebody else. */
  readonly isOwner: boolean;
  /** When it was asked. */
  readonly askedUs: number;
  /** When whoever asked knew how it ended; of an open one the end of the run. */
  readonly endedUs: number;
  /** The gateway that took it last. */
  readonly gateway: string;
  /** What was done, as `written`, or an error code; OPEN if the run ended before it. */
  readonly outcome: string;
  /** What an error says besides; mostly nothing. */
  readonly detail: string;
  /** What gateways did with it and heard of hosts, in order of time. */
  readonly steps: readonly StoryStep[];
}

/** Something that a node noted about a request. */
export interface StoryStep {
  /** When. */
  readonly timeUs: number;
  /** Who noted it. */
  readonly node: string;
  /** It has the request, has asked somebody, has passed somebody over, or knows how it ended. */
  readonly what: 'opened' | 'asked' | 'struck' | 'outcome';
  /** Where it looks for an answer: at itself, in its cluster, or in others. */
  readonly stage: 'local' | 'cluster' | 'federation';
  /** Whom it is about: the node asked, or the one that served; null for itself. */
  readonly about: string | null;
  /** With which error whoever was asked refused; null where it was silent, or nobody was asked. */
  readonly refusal: string | null;
  /** Who was passed over so far, and why. */
  readonly struck: readonly { node: string; cluster: string; reason: string }[];
}

/**
 * Something that a node noted of a pod, a model, a member or a decision, or that befell a node: what is known of the causes of how things are.
 * In the order of time.
 */
export interface Fact {
  /** When. */
  readonly timeUs: number;
  /** Who noted it. */
  readonly node: string;
  /** What it is about. */
  readonly sort: 'pod' | 'model' | 'node' | 'agent' | 'decision' | 'setting';
  /** One of the notes of nodes; or `down` and `ready`, which the world knows. */
  readonly what: string;
  /** Name of the pod, the model, the node, the agent, the proposal or the setting that it is about. */
  readonly subject: string;
  /** Whom who noted it chose or heard it from; null: itself. */
  readonly about: string | null;
  /** Of `level`: 1 experimental … 4 verified. Of `decided`: 0 passed, 1 rejected, 2 no quorum, 3 extended. Otherwise 0. */
  readonly level: number;
  /** The reason, in words; empty: none was given. */
  readonly why: string;
  /**
   * The others that it had before it, each with what it held of it. Of `pod-placed` the code says it, too: `holder`, `region` (not allowed
   * there), `away`, `left`, `later`, `unfit` or `idle`. Earlier runs have none.
   */
  readonly others: readonly { node: string; region: string; reason: string; code?: string }[];
}
