import { assert } from './assert.ts';
import type { BodyFor, BodyOf, Kind } from './payload.ts';
import { NOBODY, type Peer } from './peers.ts';

/** The fields of an envelope. Code that handles any message can fill them in through this type. */
export class AnyEnvelope {
  /** The number of the message's type and operation; see `kindOf`. */
  kind = 0;
  from: Peer = NOBODY;
  to: Peer = NOBODY;
  /** The request id is (origin, originBoot, n). It is never reused. */
  origin: Peer = NOBODY;
  originBoot = 0;
  n = 0;
  /** The attempt number within the request, from 0. */
  attempt = 0;
  /** The size on the wire, excluding referenced content. */
  sizeBytes = 0;
  body: unknown = null;
}

interface TypedEnvelope<K extends number, Body> extends AnyEnvelope {
  readonly kind: K;
  body: Body;
}

type Envelopes = { [K in Kind]: TypedEnvelope<K, BodyOf<K>> };

/**
 * A message between peers or devices, of one of the kinds K. Comparing `kind` narrows `body`. Drivers reuse envelope
 * objects, so a step must not retain one. The body is immutable and may be retained and shared.
 */
export type Envelope<K extends Kind = Kind> = Envelopes[K];
export const Envelope = AnyEnvelope as new () => Envelope;

/** An envelope's addresses, request id and size. */
export type Header = Omit<AnyEnvelope, 'kind' | 'body'>;

export function setPayload<K extends Kind>(envelope: AnyEnvelope, kind: K, body: BodyFor<K>): Envelope<K> {
  envelope.kind = kind;
  envelope.body = body;
  return envelope as Envelope<K>;
}

/** Creates an envelope. `header` may be another envelope. */
export function createEnvelope<K extends Kind>(
  header: Partial<Header>,
  kind: K,
  body: BodyFor<K>,
): Envelope<K> {
  return setPayload(Object.assign(new AnyEnvelope(), header), kind, body);
}

export function copyEnvelope<E extends AnyEnvelope>(from: E, into: AnyEnvelope): E {
  into.kind = from.kind;
  into.from = from.from;
  into.to = from.to;
  into.origin = from.origin;
  into.originBoot = from.originBoot;
  into.n = from.n;
  into.attempt = from.attempt;
  into.sizeBytes = from.sizeBytes;
  into.body = from.body;
  return into as E;
}

/** The maximum number of envelopes that one step may send. Only a bug can reach it. */
const MAX_OUTBOX = 4_096;

/** The envelopes that a step sends, in order. Each driver has one outbox, and clears it after every step. */
export class Outbox {
  private readonly envelopes: AnyEnvelope[] = [];
  count = 0;

  at(i: number): Envelope {
    return this.envelopes[i] as Envelope;
  }

  clear(): void {
    for (let i = 0; i < this.count; i++) this.envelopes[i].body = null;
    this.count = 0;
  }

  send<K extends Kind>(
    kind: K,
    from: Peer,
    to: Peer,
    origin: Peer,
    originBoot: number,
    n: number,
    attempt: number,
    body: BodyFor<K>,
  ): void {
    assert(this.count < MAX_OUTBOX, 'one step sent more than MAX_OUTBOX envelopes');
    if (this.count === this.envelopes.length) this.envelopes.push(new Envelope());
    const envelope = this.envelopes[this.count++];
    envelope.kind = kind;
    envelope.from = from;
    envelope.to = to;
    envelope.origin = origin;
    envelope.originBoot = originBoot;
    envelope.n = n;
    envelope.attempt = attempt;
    envelope.sizeBytes = 0;
    envelope.body = body;
  }
}
