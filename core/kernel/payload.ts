/** Ties each message kind to the type of its body. A kind is an ordinary number, whose exact value the compiler knows. */
import { assert } from './assert.ts';

/**
 * The body of each kind. The file that defines a kind adds it here with `declare module`, as `core/settings/` does.
 * @public
 */
// oxlint-disable-next-line typescript/no-empty-object-type
export interface Bodies {}

export type Kind = keyof Bodies;

/** The body of a message without fields. Unlike `{}`, this type rejects other messages' bodies. */
export interface EmptyBody {
  readonly noFields?: never;
}

/** The body that a receiver gets. */
export type BodyOf<K extends Kind> = Bodies[K];

/** The body that a sender supplies. Nobody modifies a body, so it may share read-only lists with the sender's state. */
export type BodyFor<K extends Kind> = SentBodies[K];

type SentBodies = { [K in Kind]: Immutable<Bodies[K]> };
type Immutable<T> = { readonly [Field in keyof T]: Immutable<T[Field]> };

/** One of the kinds K with its body. Comparing `kind` narrows `body`, also in a `switch` and after destructuring. */
export type Payload<K extends Kind = Kind> = Payloads[K];

type Payloads = { [K in Kind]: { readonly kind: K; readonly body: Bodies[K] } };

export function payloadOf<K extends Kind>(kind: K, body: BodyFor<K>): Payload<K> {
  return { kind, body } as Payload<K>;
}

/** Returns true if a message has one of these kinds, and narrows its type. */
export function hasKind<M extends { readonly kind: Kind }, K extends Kind>(
  message: M,
  kinds: readonly K[],
): message is Extract<M, { readonly kind: K }> {
  return kinds.includes(message.kind as K);
}

/** Returns the body of a stored message whose kind follows from the caller's state. Throws if it has another kind. */
export function expectBody<K extends Kind>(
  message: { readonly kind: number; readonly body: unknown },
  kind: K,
): BodyOf<K> {
  assert(message.kind === kind, 'a stored message has an unexpected kind');
  return message.body as BodyOf<K>;
}
