/** The declaration of a message. Dispatch, sender checks, the codec and the reference page are derived from it. */
import type { AnyEnvelope, Envelope } from '../kernel/envelope.ts';
import type { Kind } from '../kernel/payload.ts';
import type { Peer } from '../kernel/peers.ts';
import type { Shape } from '../kernel/shape.ts';
import type { StepContext } from '../kernel/step.ts';
import type { MessageClass } from '../schema/message-classes.ts';
import type { Reason } from '../wording/reason.ts';

/** The cost of verifying an Ed25519 signature: 71 µs as measured by `bench steps`, rounded up. */
export const CHECK_US = 75;

/**
 * The permitted senders of a message (R5.1-2).
 * - `members`: members of the cluster.
 * - `indexes`: the cluster's index nodes.
 * - `bridges`: members, and bridges of peered clusters if the receiver is a bridge.
 * - `users`: members, and users that contact a gateway on their own behalf.
 * - `operators`: this node's operators.
 * - `anybody`: no check. The handler must verify a signature, or match the message to a session or a pending request.
 * - A device's name: that device of this node.
 */
export type Senders = 'members' | 'indexes' | 'bridges' | 'users' | 'operators' | 'anybody' | Device;
type Device = 'DISK' | 'ACCELERATOR' | 'KEYS' | 'NETWORK';

/** The declaration of any one kind. Its `kind` determines the types of its shape and its handlers. */
export type Message<Step> = { [K in Kind]: Declaration<Step, Envelope<K>> }[Kind];

export interface Declaration<Step, E extends AnyEnvelope = Envelope> {
  /** The permanent number from `kindOf`, which includes the type. `npm run kinds` gives the next free one. */
  readonly kind: E['kind'];
  /** A lower-case, hyphenated name, unique within the message type. */
  readonly operation: string;
  /** For documentation, e.g. `node → index`. */
  readonly direction: string;
  /** The id of the rule that requires the message, if any. */
  readonly section?: string;
  /** A record shape. Its limits are enforced during decoding, so the handler never sees an oversized body. */
  readonly body: Shape<E['body']>;
  readonly class: MessageClass;
  /** CPU time to handle the message on a node of speed 1; see `bench steps`. */
  readonly costUs: number;
  /** Omit this and `on` for messages that only clients or devices receive. */
  readonly sentBy?: Senders;
  /** For an operator's command: the reason with which other senders are refused. Without it, they get no reply. */
  readonly denial?: Reason;
  /** True if a live node's peer port accepts the message from an unknown key, e.g. an applicant's. */
  readonly allowsStrangers?: boolean;
  /** True if the message reads or changes personal data. A demoted member may not send it (R8.1-5). */
  readonly isPersonal?: boolean;
  /** True if a non-member gets a refusal rather than no reply. The default is true for the REQUEST type. */
  readonly expectsReply?: boolean;
  /** Without this rule, a conformance tester may not send the message (R9-2). */
  readonly tester?: TesterRule<Step, E>;
  /** Handles the message. Returns false if it does not apply to this node, which counts it as misplaced. */
  readonly on?: Handler<Step, E>;
}

/** The treatment of a conformance tester's message. Set one of the three members. */
export interface TesterRule<Step, E extends AnyEnvelope = Envelope> {
  /** Returns true to allow a request. Its origin must also be the tester or `user`, the tester's own user. */
  readonly allowsRequest?: (body: E['body'], user: Peer) => boolean;
  /** Returns true to allow a reply to one of this node's requests. */
  readonly allowsReply?: (body: E['body']) => boolean;
  /** Replaces a handler that would change the member table or the directory. Returns false to refuse the message. */
  readonly on?: Handler<Step, E>;
}

/** For requests whose handlers check the sender or the signatures, or reply with data that is not about users. */
export const ANY_REQUEST = { allowsRequest: (): boolean => true };

export type Handler<Step, E extends AnyEnvelope = Envelope> = (
  step: Step,
  body: E['body'],
  envelope: E,
) => unknown;
export type RoleHandler<Step, State, E = Envelope> = (
  step: Step,
  state: State,
  envelope: E,
) => boolean | void;

/** Returns an adapter for the handlers of one role. It passes them the role's state, and skips nodes without the role. */
export function atRole<Node, State>(
  stateOf: (node: Node) => State | null,
): <E extends Envelope>(handle: RoleHandler<StepContext<Node>, State, E>) => Handler<StepContext<Node>, E> {
  return (handle) => (step, _, envelope) => {
    const state = stateOf(step.node);
    return state !== null && handle(step, state, envelope);
  };
}
