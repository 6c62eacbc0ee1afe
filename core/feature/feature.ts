import type { Holding } from '../base/holding.ts';
import { sign } from '../base/device-calls.ts';
import type { Outbox } from '../kernel/envelope.ts';
import type { BodyFor, Kind } from '../kernel/payload.ts';
import type { Peer } from '../kernel/peers.ts';
import { writeDocument } from '../kernel/document-codec.ts';
import type { Shape } from '../kernel/shape.ts';
import type { StepContext } from '../kernel/step.ts';
import type { Now } from '../kernel/time.ts';
import { sampleMembers } from '../membership/members.ts';
import { samplePeeredBridges } from '../peering/sessions.ts';
import type { StepDone } from '../agents/node.ts';
import type { Answer } from '../schema/request-bodies.ts';
import { releaseCrossing } from '../requests/bridge.ts';
import { releaseAnswer } from '../requests/gateway.ts';
import type { AnsweredRequest, CrossClusterAnswer, ExportError, Ranking } from '../requests/node.ts';
import type { NodeConfig } from '../schema/config.ts';
import type { Priority } from '../schema/priority.ts';
import { write } from './feature-writes.ts';
import { forgetNextWake, type NameOfState, type Node } from './node.ts';
import { reply, send, type ReplyTarget } from '../base/send.ts';
import type { Message } from '../base/message.ts';

/**
 * A plug-in of the core, with its own folder and one line in `features.ts`. The core calls it only through these hooks.
 * Each hook gets a `Step` for state, messages, storage and signing. Failed writes are retried by feature-writes.ts.
 */
export interface Feature<State = unknown, Saved = unknown> {
  /** A permanent, unique name. It appears in digests and storage keys, and must be declared in `FeatureStates`. */
  readonly name: NameOfState<State>;
  /** In-memory state. It is null, and uses no memory, until the feature sets it. */
  readonly state: Shape<State>;
  /** The shape of the records that the feature stores under its own keys. */
  readonly disk?: Shape<Saved>;
  readonly messages?: readonly Message<Step<State>>[];
  /** Called during startup for each stored record. */
  onRestored?(step: Step<State>, key: string, saved: Saved): void;
  /** Called during startup if one of the feature's records is unreadable. */
  onCorrupt?(step: Step<State>): void;
  onReady?(step: Step<State>): void;
  /** Returns the monotonic time at which to call `onWake`. */
  nextWakeUs?(state: State): number;
  onWake?(step: Step<State>): void;
  /** Called when a member presents an admission certificate (its own or this node's) signed by unknown operators. */
  onUnknownOperators?(step: Step<State>, sponsor: Peer): void;
  /** Called when this node has refused to add a node that asked for the member table. */
  onCertificateRejected?(step: Step<State>, sender: Peer): void;
  /** Called when a gateway joins or leaves this node's list of live members. */
  onGatewaysChanged?(step: Step<State>): void;
  /** Called when a bridge has received its peerings from the cluster's board. */
  onPeeringsSupplied?(step: Step<State>): void;
  /** Lists the stored state that other members must have before this node leaves. It must not change the node. */
  holdings?(state: State, node: Node, now: Now): Holding[];
  /** Called when the node starts to leave. Send any state that regular replication would not move. */
  onLeaving?(step: Step<State>): void;
  /** Called at each drain command before a shutdown. Store any state that is otherwise stored only periodically. */
  onStopping?(step: Step<State>): void;
  /** Reports the result of `keep`. A failed write is retried automatically until it succeeds or is superseded. */
  onKept?(step: Step<State>, n: number, isKept: boolean): void;
  onSigned?(step: Step<State>, n: number, signature: string): void;
  /** Returns the configuration overrides that apply while the feature has this state. */
  configure?(state: State, config: NodeConfig): Partial<NodeConfig>;
  /** Assigns a priority to a user's request at a gateway, or rejects it. Null expresses no preference. */
  rank?(step: Step<State>, request: AnsweredRequest): Ranking | null;
  /** Return true to hold an answer at the gateway until `step.release` or the deadline. Retries are told to keep waiting. */
  holdsAnswer?(step: Step<State>, request: AnsweredRequest, answer: Answer): boolean;
  /** Called when a gateway sends an answer to its client. */
  onAnswer?(step: Step<State>, request: AnsweredRequest, answer: Answer): void;
  /** Called when a compute node has stored an agent step's result, and again after each restart. */
  onStepDone?(step: Step<State>, done: StepDone): void;
  /** Called when a priced answer crosses a bridge. Return true to hold it until `step.releaseCrossing` or the deadline. */
  holdsCrossing?(
    step: Step<State>,
    request: AnsweredRequest,
    answer: Answer,
    crossed: CrossClusterAnswer,
  ): boolean;
  /** Returns a reason for a bridge to reject another cluster's request, or null. `cluster` is its genesis hash. */
  findExportError?(step: Step<State>, cluster: string, priority: Priority | null): ExportError | null;
}

/** A feature as the core sees it, without the types of its messages. */
export interface RegisteredFeature<State = unknown> extends Omit<Feature<State>, 'name' | 'messages'> {
  readonly name: string;
  readonly messages?: readonly { readonly kind: Kind }[];
}

/** The step context of a feature. It adds the feature's state, and the actions available to it. */
export class Step<State> implements StepContext<Node> {
  readonly node: Node;
  /** Use `wallUs` for times that outlive a restart. `monoUs` never jumps, but resets at each boot. */
  readonly now: Now;
  readonly out: Outbox;
  private readonly feature: RegisteredFeature<State>;

  constructor(feature: RegisteredFeature<State>, { node, now, out }: StepContext<Node>) {
    forgetNextWake(node);
    this.feature = feature;
    this.node = node;
    this.now = now;
    this.out = out;
  }

  get state(): State | null {
    return (this.node.features[this.feature.name] ?? null) as State | null;
  }

  set state(state: State | null) {
    const { node, feature } = this;
    node.hooks.ownFeatures(node)[feature.name] = state;
    if (feature.configure !== undefined) node.config = node.hooks.configInForce(node);
  }

  /** Sends a message and returns its request number. */
  get send(): <K extends Kind>(kind: K, to: Peer, body: BodyFor<K>) => number {
    return (kind, to, body) => send(this, kind, to, body);
  }

  get reply(): <K extends Kind>(envelope: ReplyTarget, kind: K, body: BodyFor<K>) => void {
    return (envelope, kind, body) => reply(this, envelope, kind, body);
  }

  /** Returns up to `count` other live members of the cluster, chosen at random. */
  get drawMembers(): (count: number) => readonly Peer[] {
    return (count) => sampleMembers(this.node, count);
  }

  /** On a bridge, returns one random reachable bridge of each peered cluster. Elsewhere it returns none. */
  get drawPeeredBridges(): () => readonly Peer[] {
    return () => samplePeeredBridges(this.node, this.now);
  }

  /** Stores a record under one of the feature's keys; null deletes it. Returns the write id for `onKept`. */
  get keep(): (key: string, saved: unknown) => number {
    return (key, saved) => {
      const { node, feature } = this;
      const document = saved === null ? null : writeDocument(node.pure, feature.disk!, saved);
      return write(this, feature.name, `${feature.name}/${key}`, document);
    };
  }

  /** Sends a held answer. Returns false if the request has already failed, e.g. at its deadline. */
  get release(): (request: Pick<AnsweredRequest, 'origin' | 'originBoot' | 'n'>) => boolean {
    return (request) => releaseAnswer(this, request);
  }

  /** Relays an answer that a bridge holds, unless the request has already failed. */
  get releaseCrossing(): (request: Pick<AnsweredRequest, 'origin' | 'originBoot' | 'n'>) => void {
    return (request) => releaseCrossing(this, request);
  }

  /** Signs a hash with the node's key, using the KEYS device. Returns the id for `onSigned`. */
  get sign(): (hash: string) => number {
    return (hash) => {
      const { node, feature } = this;
      const n = sign(this, 'features', hash);
      (node.hooks.ownFeatures(node).asked ??= new Map()).set(n, feature.name);
      return n;
    };
  }
}
