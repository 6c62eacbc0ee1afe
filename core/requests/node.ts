import type * as inference from '../inference/node.ts';
import type { Peer } from '../kernel/peers.ts';
import type { PodHooks } from '../pods/node.ts';
import type { Outcome } from '../base/request-outcome.ts';
import type { Priority } from '../schema/priority.ts';
import type { RejectionReason } from '../schema/outcomes.ts';
import type { Answer, CrossingPrice } from '../schema/request-bodies.ts';
import type { RequestSpec } from '../schema/request-spec.ts';
import type { Bridge } from './bridge.ts';
import type { Gateway } from './gateway.ts';
import type { Stream } from './search-state.ts';
import type { Reason } from '../wording/reason.ts';
import type { StepContext } from '../kernel/step.ts';

export interface Node extends inference.Node {
  readonly gateway: Gateway | null;
  readonly bridge: Bridge | null;
  readonly hooks: RequestHooks;
}

export type Step = StepContext<Node>;

export interface RequestHooks extends PodHooks {
  /** Returns the priority of a user's request, and any refusal. Null means the default priority. */
  rank(step: Step, request: AnsweredRequest): Ranking | null;
  /** Called when a gateway has an answer. Returning true holds the answer back until `releaseAnswer`. */
  holdsAnswer(step: Step, request: AnsweredRequest, answer: Answer): boolean;
  /** Called when a gateway sends an answer to the user. */
  onAnswer(step: Step, request: AnsweredRequest, answer: Answer): void;
  /** Called when a bridge has a priced answer to relay. Returning true holds the answer back until `releaseCrossing`. */
  holdsCrossing(step: Step, request: AnsweredRequest, answer: Answer, crossed: CrossClusterAnswer): boolean;
  /** Returns true if the peered cluster with this genesis hash has demoted `bridge`, one of that cluster's own bridges. */
  isReportedDemoted(node: Node, cluster: string, bridge: Peer): boolean;
  /** Explains why the account with a peered cluster allows no further request, or returns null. */
  findExportFault(step: Step, cluster: string, priority: Priority | null): ExportError | null;
}

export interface ExportError {
  readonly reason: RejectionReason;
  readonly detail: Reason;
}

export interface CrossClusterAnswer {
  /** The genesis hash of the other cluster. */
  readonly cluster: string;
  /** True if this cluster computed the answer for the other one. */
  readonly isServed: boolean;
  readonly price: CrossingPrice;
}

export interface AnsweredRequest {
  readonly origin: Peer;
  readonly originBoot: number;
  readonly n: number;
  readonly want: RequestSpec;
  readonly stream?: Stream | null;
  /** When this node accepted the request; see `Search`. Absent while the request's priority is being assigned. */
  readonly acceptedWallUs?: number;
}

export interface Ranking {
  readonly priority: Priority;
  readonly refused: Outcome | null;
}
