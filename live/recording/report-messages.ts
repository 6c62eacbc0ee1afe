/** The messages from which the live recorder builds the dashboard. */
import type { Priority } from '../../core/schema/priority.ts';
import type { Decisions } from '../../sim/record/decisions.ts';
import type { NodeState, RequestTraceStep } from '../../sim/record/frame.ts';
import type { NodeView } from '../node/node-view.ts';
import type { StandingReport } from './standing-report.ts';

export type ReportMessage =
  | NodeReport
  /** The node's full view of its cluster's decisions, sent whenever it changes. */
  | { readonly type: 'decisions'; readonly decisions: Decisions }
  /** The node's view of models and trust levels, sent whenever it changes. */
  | { readonly type: 'standing'; readonly standing: StandingReport }
  | RequestNoted
  | RequestEnded;

/** A status report, sent once a second. */
export interface NodeReport {
  readonly type: 'report';
  readonly state: NodeState;
  readonly load: number;
  /** The part of `load` that waits for a slot. */
  readonly queued: number;
  readonly open: number;
  readonly isDiskFull: boolean;
  readonly view: NodeView;
  /** The height of the decision log, or null if there is no charter. */
  readonly decisions: number | null;
  /** True if the cluster has a current or future tariff. */
  readonly isPriced: boolean;
  /** Envelopes sent to each peer since the last report, and how many of them were dropped. */
  readonly traffic: readonly (readonly [id: string, sent: number, dropped: number])[];
}

/** A node has taken a routing step for a request. */
export interface RequestNoted {
  readonly type: 'note';
  readonly request: string;
  readonly step: TraceStep;
}

/** A request has ended. */
export interface RequestEnded {
  readonly type: 'ended';
  readonly story: EndedTrace;
  /** The request's priority class (see PRIORITIES), or null if the cluster does not bill. */
  readonly priority: Priority | null;
  /** Time on the accelerator, or null if the request was not served. */
  readonly computedUs: number | null;
}

/** A step of a request trace, with its wall time. */
export interface TraceStep extends Omit<RequestTraceStep, 'timeUs'> {
  readonly wallUs: number;
}

export interface EndedTrace {
  readonly request: string;
  readonly askedWallUs: number;
  readonly endedWallUs: number;
  /** Absent unless a piece of a streamed answer arrived. */
  readonly firstTokenUs?: number;
  /** The queueing time on the serving node. Absent if there was no answer. */
  readonly waitedUs?: number;
  readonly model: string;
  readonly outcome: string;
  readonly servedBy: 'local' | 'cluster' | 'federation' | null;
  readonly server: string | null;
  readonly detail: string;
  /** The reason code and arguments of `detail`, unchecked because the node may run another release. */
  readonly reason?: unknown;
}
