/** The data of a sequence chart. `subjects.ts` says what to look for, and `collector.ts` finds it in a trace. */
import type { Fate } from '../../../sim/world/watcher.ts';

/** A message, or something that happened on one node. */
export interface SequenceRow {
  /** When the message was sent. */
  readonly timeUs: number;
  readonly from: string;
  /** Null if the row is not a message. */
  readonly to: string | null;
  /** The message kind, e.g. `REQUEST/run`, or a description of what happened. */
  readonly label: string;
  readonly detail: string;
  /** The time until the message was handled or dropped. Null if it is unknown. */
  readonly spanUs: number | null;
  readonly dropped: Fate | null;
  /** The number of similar messages that the row stands for. */
  readonly count: number;
  /** True if the row is on the causal chain that leads to the outcome. */
  readonly isCausal: boolean;
  /** True for a violation, a failed job or a node that goes down. */
  readonly isFault: boolean;
}

export interface Sequence {
  readonly title: string;
  /** Nodes and people, in drawing order. */
  readonly lanes: readonly string[];
  /** In time order. */
  readonly rows: readonly SequenceRow[];
  /** Sentences about what the chart leaves out. */
  readonly notes: readonly string[];
}

/** What a chart is about. It is plain data, so that it can be sent to a worker thread. */
export interface SequencePlan {
  readonly title: string;
  /** Messages with one of these topics are shown. */
  readonly topics: readonly string[];
  /** The `account` that selects the messages in a trace without topics. */
  readonly account: string | null;
  readonly fromUs: number;
  readonly untilUs: number;
  /** Where the causal chain ends. If no event matches, it ends with the last message up to that time. */
  readonly outcome: { readonly timeUs: number; readonly node?: string; readonly event?: number };
  /** Things that happened on nodes. A mark without a node belongs to the end of the causal chain. */
  readonly marks: readonly Mark[];
}

export interface Mark {
  readonly timeUs: number;
  readonly node: string | null;
  readonly text: string;
  readonly isFault: boolean;
}

/** The answer to `api/sequence`. Ask again while the state is `working`. */
export type SequenceAnswer =
  | { readonly state: 'ready'; readonly sequence: Sequence }
  | { readonly state: 'working'; readonly from: 'trace' | 'rerun'; readonly share: number }
  | { readonly state: 'unavailable'; readonly reason: string };

/** A subject that has a chart, e.g. `deletion:france/pod-3`. */
export interface SequenceSubject {
  readonly of: string;
  readonly title: string;
}
