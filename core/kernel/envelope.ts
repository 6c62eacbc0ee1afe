import { assert } from './assert.ts';
import { NOBODY, type Peer } from './peers.ts';

/**
 * A message between peers or devices. The protocol table defines the shape of `body` for each kind. Drivers reuse
 * envelope objects, so a step must not retain one. The body is immutable and may be retained and shared.
 */
export class Envelope {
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

export function copyEnvelope(from: Envelope, into: Envelope): Envelope {
  into.kind = from.kind;
  into.from = from.from;
  into.to = from.to;
  into.origin = from.origin;
  into.originBoot = from.originBoot;
  into.n = from.n;
  into.attempt = from.attempt;
  into.sizeBytes = from.sizeBytes;
  into.body = from.body;
  return into;
}

/** The maximum number of envelopes that one step may send. Only a bug can reach it. */
const MAX_OUTBOX = 4_096;

/** The envelopes that a step sends, in order. Each driver has one outbox, and clears it after every step. */
export class Outbox {
  private readonly envelopes: Envelope[] = [];
  count = 0;

  at(i: number): Envelope {
    return this.envelopes[i];
  }

  clear(): void {
    for (let i = 0; i < this.count; i++) this.envelopes[i].body = null;
    this.count = 0;
  }

  send(
    kind: number,
    from: Peer,
    to: Peer,
    origin: Peer,
    originBoot: number,
    n: number,
    attempt: number,
    body: unknown,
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
