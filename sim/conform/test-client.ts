import type { Peer } from '../../core/kernel/peers.ts';
import { createEnvelope } from '../../core/kernel/envelope.ts';
import type { BodyFor, Kind } from '../../core/kernel/payload.ts';
import { REFUSED } from '../../core/schema/kinds.ts';
import { ERROR_CODES, NOT_READY } from '../../core/schema/outcomes.ts';
import type { ReceivedMessage, Endpoint, Wire } from './wire.ts';
import { explain } from '../../core/wording/reason.ts';

/** Maximum number of stored messages. The oldest are dropped first. */
const MAX_RECEIVED = 4_096;
const MAX_LATE_POLLS = 10;

export class TestClient {
  readonly received: ReceivedMessage[] = [];
  readonly mouth: Endpoint;
  private readonly wire: Wire;
  private nextN: number;

  constructor(wire: Wire, mouth: Endpoint) {
    this.wire = wire;
    this.mouth = mouth;
    // Number requests from the clock, so that a second test with the same key does not reuse request ids.
    this.nextN = Math.floor(wire.wallUs() / 1_000);
    mouth.onHear = (received) => this.hear(received);
  }

  get peer(): Peer {
    return this.mouth.peer;
  }

  /** Sends a message to the node under test, or to `to`, and returns its request number. */
  say<K extends Kind>(
    kind: K,
    body: BodyFor<K>,
    rest: Partial<Pick<ReceivedMessage, 'origin' | 'attempt'>> = {},
    to = this.wire.target,
  ): number {
    const n = this.nextN++;
    const id = { origin: this.peer, originBoot: 1, n, attempt: 0, ...rest };
    this.mouth.send(to, createEnvelope(id, kind, body));
    return n;
  }

  answer<K extends Kind>(
    { from, origin, originBoot, n, attempt }: ReceivedMessage,
    kind: K,
    body: BodyFor<K>,
  ): void {
    this.mouth.send(from, createEnvelope({ origin, originBoot, n, attempt }, kind, body));
  }

  /** Sends a request and waits for a reply of one of `kinds`, or a rejection. Returns null on timeout. */
  async ask<K extends Kind>(
    kind: K,
    body: BodyFor<K>,
    kinds: readonly number[],
    withinUs: number,
    rest: Partial<Pick<ReceivedMessage, 'origin' | 'attempt'>> = {},
  ): Promise<ReceivedMessage | null> {
    const n = this.say(kind, body, rest);
    return await this.listen(
      (one) => one.n === n && (one.kind === REFUSED || kinds.includes(one.kind)),
      withinUs,
    );
  }

  /** Like `ask`, but retries on `NOT_READY` until the timeout. */
  async askReady<K extends Kind>(
    kind: K,
    body: BodyFor<K>,
    kinds: readonly number[],
    withinUs: number,
  ): Promise<ReceivedMessage | null> {
    const untilUs = this.wire.wallUs() + withinUs;
    for (;;) {
      const received = await this.ask(kind, body, kinds, withinUs);
      if (codeOf(received) !== NOT_READY || this.wire.wallUs() >= untilUs) return received;
      await this.wire.pass(this.wire.receivedUs);
    }
  }

  /** Waits for a matching message, including one received before this call. Returns null on timeout. */
  async listen(
    isIt: (received: ReceivedMessage) => boolean,
    withinUs: number,
  ): Promise<ReceivedMessage | null> {
    await until(this.wire, () => this.received.some(isIt), withinUs);
    return this.received.find(isIt) ?? null;
  }

  protected hear(received: ReceivedMessage): void {
    this.received.push(received);
    if (this.received.length > MAX_RECEIVED) this.received.shift();
  }
}

/**
 * Polls until a condition holds. Returns false on timeout. A pause of the tester's own process counts only up to
 * `MAX_LATE_POLLS` intervals, because a reply that arrived in time may not have been read yet.
 */
export async function until(wire: Wire, isSo: () => boolean, withinUs: number): Promise<boolean> {
  for (let waitedUs = 0; !isSo();) {
    if (waitedUs >= withinUs) return false;
    const beganUs = wire.wallUs();
    await wire.pass(wire.lookUs);
    waitedUs += Math.min(wire.wallUs() - beganUs, MAX_LATE_POLLS * wire.lookUs);
  }
  return true;
}

export function describeAnswer(received: ReceivedMessage | null): string {
  if (received === null) return 'no answer';
  if (received.kind !== REFUSED) return 'accepted';
  const { code, detail } = received.body;
  return `refused with ${ERROR_CODES[code]}${detail === '' ? '' : `: ${explain(detail)}`}`;
}

/** Returns the error code of a rejection, or −1 for any other result. */
export function codeOf(received: ReceivedMessage | null): number {
  return received?.kind === REFUSED ? received.body.code : -1;
}
