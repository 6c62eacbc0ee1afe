import type * as inference from '../inference/node.ts';
import type { Outbox } from '../kernel/envelope.ts';
import type { Peer } from '../kernel/peers.ts';
import type { Now } from '../kernel/time.ts';
import type { MembershipHooks } from '../membership/node.ts';
import type { Outcome } from '../base/request-outcome.ts';
import type { Priority } from '../schema/priority.ts';
import type { Answer } from '../schema/request-bodies.ts';
import type { RequestSpec } from '../schema/request-spec.ts';
import type { Bridge } from './bridge.ts';
import type { Gateway } from './gateway.ts';
import type { Stream } from './search-state.ts';

/** A node that may take requests, and get them answered. */
export interface Node extends inference.Node {
  readonly gateway: Gateway | null;
  readonly bridge: Bridge | null;
  readonly hooks: RequestHooks;
}

export interface RequestHooks extends MembershipHooks {
  /** A user asks a gateway: how well the request is protected, or why it is refused. Null: as all others. */
  rank(node: Node, now: Now, out: Outbox, request: AnsweredRequest): Ranking | null;
  /** A gateway has the answer to a request. True: it waits, see `releaseAnswer`. */
  holdsAnswer(node: Node, now: Now, out: Outbox, request: AnsweredRequest, answer: Answer): boolean;
  /** A gateway tells whoever asked for it the answer to a request. */
  onAnswer(node: Node, now: Now, out: Outbox, request: AnsweredRequest, answer: Answer): void;
  /** A bridge has an answer of another cluster for its own, or has had one computed for another. */
  onCrossed(
    node: Node,
    now: Now,
    out: Outbox,
    request: AnsweredRequest,
    answer: Answer,
    crossed: Crossed,
  ): void;
  /** Explains why a peered cluster is not served because of its debt, or returns null. Bridges report it as REJECTED_DEBT. */
  findExportFault(
    node: Node,
    now: Now,
    out: Outbox,
    cluster: string,
    priority: Priority | null,
  ): string | null;
}

export interface Crossed {
  /** The other cluster, by the hash of its genesis record. */
  readonly cluster: string;
  /** Whether this cluster has served the other. */
  readonly isServed: boolean;
}

export interface AnsweredRequest {
  readonly origin: Peer;
  readonly originBoot: number;
  readonly n: number;
  readonly want: RequestSpec;
  readonly stream?: Stream | null;
  /** See `Search`. Absent while the request is being ranked. */
  readonly acceptedWallUs?: number | null;
}

export interface Ranking {
  readonly priority: Priority;
  readonly refused: Outcome | null;
}
