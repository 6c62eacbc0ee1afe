import { sign } from '../base/device-calls.ts';
import type { Envelope, Outbox } from '../kernel/envelope.ts';
import type { Peer } from '../kernel/peers.ts';
import { writeDocument } from '../kernel/document-codec.ts';
import type { Shape } from '../kernel/shape.ts';
import type { Now } from '../kernel/time.ts';
import { drawMembers } from '../membership/members.ts';
import { drawPeeredBridges } from '../peering/sessions.ts';
import type { StepDone } from '../agents/node.ts';
import type { Answer } from '../schema/request-bodies.ts';
import { releaseAnswer } from '../requests/gateway.ts';
import type { AnsweredRequest, Crossed, Ranking } from '../requests/node.ts';
import type { NodeConfig } from '../schema/config.ts';
import type { Priority } from '../schema/priority.ts';
import { write } from './feature-writes.ts';
import type { MessageClass } from '../schema/message-classes.ts';
import { forgetNextWake, type Node } from './node.ts';
import { reply, send, type Asked } from '../base/send.ts';

/** A message of a feature. */
export interface FeatureMessage<State, Body> {
  /** From `kindOf`, for good. `npm run kinds` lists the numbers that are free. */
  readonly kind: number;
  /** In lower case, with hyphens; no other message of its type has it. */
  readonly operation: string;
  /** As `node → index`. */
  readonly direction: string;
  /** A record. Its limits are checked where its bytes are read: what is beyond them does not reach the node. */
  readonly body: Shape<Body>;
  readonly class: MessageClass;
  /** What a step of this kind costs a node of speed 1. */
  readonly costUs: number;
  /** The rule that asks for it, if there is one. */
  readonly section?: string;
  /**
   * Whose word counts; others are refused. `members` of the cluster; `bridges`: members, and to a bridge those of peered clusters; `users`,
   * each for itself and at a gateway, and members; `operators`: whoever runs the node; `anybody`, and the feature looks who it is. What tells
   * people something has neither this nor `on`: no node takes it.
   */
  readonly saidBy?: 'members' | 'bridges' | 'users' | 'operators' | 'anybody';
  on?(step: Step<State>, body: Body, envelope: Envelope): void;
}

/**
 * A part of what nodes do, in a folder of its own, and with a line in `features.ts`. Nothing else in the core names it: it joins in where
 * this interface says so.
 */
export interface Feature<State = unknown, Saved = unknown> {
  /** It stands in digests and on disks, so it is never changed, and never given to another. */
  readonly name: string;
  /** What it holds in memory: null, which costs nothing, until it sets it. */
  readonly state: Shape<State>;
  /** What it keeps on the disk, under keys of its own. */
  readonly disk?: Shape<Saved>;
  readonly messages?: readonly FeatureMessage<State, unknown>[];
  /** While the node starts, once for each record that the disk still has. */
  onRestored?(step: Step<State>, key: string, saved: Saved): void;
  /** The node has started. */
  onReady?(step: Step<State>): void;
  /** When it next has something to do, by `now.monoUs`, which begins anew with each boot. */
  nextWakeUs?(state: State): number;
  /** That time has come. */
  onWake?(step: Step<State>): void;
  /** A member lets the node in, or is one itself, by the word of operators that the node does not know. */
  onUnknownOperators?(step: Step<State>, sponsor: Peer): void;
  /** The disk has answered `keep`. What it has refused it is asked again by itself, until it is there or something newer is to be. */
  onKept?(step: Step<State>, n: number, isKept: boolean): void;
  /** KEYS has answered `sign`. */
  onSigned?(step: Step<State>, n: number, signature: string): void;
  /** What the node goes by while the feature holds this: all that is to differ from `config`. */
  configure?(state: State, config: NodeConfig): Partial<NodeConfig>;
  /** A user asks a gateway: how well the request is protected from others, or why it is refused. Null: the feature does not say. */
  rank?(step: Step<State>, request: AnsweredRequest): Ranking | null;
  /**
   * A gateway has the answer to a request. True: it stays there until the feature calls `step.release`, or until its deadline. Whoever asks
   * again meanwhile hears that the request is held.
   */
  holdsAnswer?(step: Step<State>, request: AnsweredRequest, answer: Answer): boolean;
  /** A gateway tells whoever asked for it the answer to a request. */
  onAnswer?(step: Step<State>, request: AnsweredRequest, answer: Answer): void;
  /** A compute node has the result of a step of an agent on its disk. It says so again after each start. */
  onStepDone?(step: Step<State>, done: StepDone): void;
  /** A bridge has an answer of another cluster for its own, or has had one computed for another. */
  onCrossed?(step: Step<State>, request: AnsweredRequest, answer: Answer, crossed: Crossed): void;
  /** Another cluster, by the hash of its genesis record, asks a bridge for something that is exported to it: why it is not served now, or null. */
  findExportFault?(step: Step<State>, cluster: string, priority: Priority | null): string | null;
}

/** One step of one feature: what it may read, and what it can do. */
export class Step<State> {
  readonly node: Node;
  /** `wallUs` dates what outlasts a boot; `monoUs` never leaps, and begins anew with each boot. */
  readonly now: Now;
  readonly out: Outbox;
  private readonly feature: Feature<State>;

  constructor(feature: Feature<State>, node: Node, now: Now, out: Outbox) {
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

  // Functions, not methods: they may be taken out of the step. Made when asked for, since most steps use few of them.

  /** Says something of its own accord. Returns the number under which it does. */
  get send(): (kind: number, to: Peer, body: unknown) => number {
    return (kind, to, body) => send(this.node, this.out, kind, to, body);
  }

  /** Answers whoever sent `envelope`, under the number of its request. */
  get reply(): (envelope: Asked, kind: number, body: unknown) => void {
    return (envelope, kind, body) => reply(this.node, this.out, envelope, kind, body);
  }

  /** So many live members of the cluster, drawn by chance, to be told something; all others, where there are no more. */
  get drawMembers(): (count: number) => readonly Peer[] {
    return (count) => drawMembers(this.node, count);
  }

  /** Of a bridge: one of each peered cluster that it hears, drawn by chance, to be told what is for all. Others have nobody to tell. */
  get drawPeeredBridges(): () => readonly Peer[] {
    return () => drawPeeredBridges(this.node, this.now);
  }

  /** Has the disk keep something under a key of the feature in the place of what is there, or null: nothing. Returns the number for `onKept`. */
  get keep(): (key: string, saved: unknown) => number {
    return (key, saved) => {
      const { node, out, feature } = this;
      const document = saved === null ? null : writeDocument(node.pure, feature.disk!, saved);
      return write(node, out, feature.name, `${feature.name}/${key}`, document);
    };
  }

  /** Lets an answer leave that the feature has held back. False: it was too late, and the request has been refused. */
  get release(): (request: Pick<AnsweredRequest, 'origin' | 'originBoot' | 'n'>) => boolean {
    return (request) => releaseAnswer(this.node, this.now, this.out, request);
  }

  /** Has KEYS sign the hash of a document with the key of the node. Returns the number for `onSigned`. */
  get sign(): (hash: string) => number {
    return (hash) => {
      const { node, feature } = this;
      const n = sign(node, this.out, 'features', hash);
      (node.hooks.ownFeatures(node).asked ??= new Map()).set(n, feature.name);
      return n;
    };
  }
}
