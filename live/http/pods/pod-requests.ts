/** Submits signed pod requests to the core on behalf of their signers, and waits for the replies. */
import type { Peer } from '../../../core/kernel/peers.ts';
import { payloadOf, type Kind, type BodyFor, type Payload } from '../../../core/kernel/payload.ts';
import { Envelope, createEnvelope } from '../../../core/kernel/envelope.ts';
import { REFUSED, type Refused } from '../../../core/schema/kinds.ts';
import { ERROR_CODES, OK, OVERLOADED } from '../../../core/schema/outcomes.ts';
import type { LiveNode, SignedClients } from '../../node/live-node.ts';

/** A pod request. `person`, `boot` and `n` identify it, and stay the same across retries. */
export interface PodRequest<K extends Kind> {
  readonly person: Peer;
  readonly boot: number;
  readonly n: number;
  readonly kind: K;
  readonly body: BodyFor<K>;
  readonly waitMs: number;
}

/** The outcome, or null on timeout. */
export type PodOutcome = Payload | { readonly refused: Refused } | null;

/** Extra time for the core to report what it knows after the request's own timeout. */
const PATIENCE_MS = 3_000;
const MAX_WAITING = 1_024;

interface Waiting {
  readonly waiters: ((outcome: PodOutcome) => void)[];
  readonly timer: NodeJS.Timeout;
}

export class PodRequests implements SignedClients {
  /** Counts of finished requests, by OK or error code. */
  readonly outcomes = new Map<string, number>();
  private readonly live: LiveNode;
  private readonly waiting = new Map<string, Waiting>();

  constructor(live: LiveNode) {
    this.live = live;
  }

  get openCount(): number {
    return this.waiting.size;
  }

  /** Resolves on a reply or a timeout. Duplicates of an open request share its outcome. */
  ask<K extends Kind>(request: PodRequest<K>): Promise<PodOutcome> {
    const key = keyOf(request.person, request.boot, request.n);
    const already = this.waiting.get(key);
    if (already !== undefined) return new Promise((resolve) => already.waiters.push(resolve));
    if (this.waiting.size >= MAX_WAITING)
      return Promise.resolve({
        refused: overloaded('this gateway has too many pending requests; retry later'),
      });
    return new Promise((resolve) => {
      const timer = setTimeout(() => this.end(key, null), request.waitMs + PATIENCE_MS);
      this.waiting.set(key, { waiters: [resolve], timer });
      const reason = this.live.driver.deliverOwn(this.envelopeOf(request));
      if (reason !== null)
        this.end(key, { refused: overloaded(`the gateway cannot take the request: ${reason}`) });
    });
  }

  receive({ kind, to, origin, originBoot, n, body }: Envelope): boolean {
    const key = keyOf(origin, originBoot, n);
    if (to !== origin || !this.waiting.has(key)) return false;
    this.end(key, kind === REFUSED ? { refused: body } : payloadOf(kind, body));
    return true;
  }

  close(): void {
    for (const key of [...this.waiting.keys()]) this.end(key, null);
  }

  private envelopeOf<K extends Kind>({ person, boot, n, kind, body }: PodRequest<K>): Envelope {
    const header = { from: person, origin: person, to: this.live.driver.node.self, originBoot: boot, n };
    return createEnvelope(header, kind, body);
  }

  private end(key: string, outcome: PodOutcome): void {
    const ended = this.waiting.get(key);
    if (ended === undefined) return;
    this.waiting.delete(key);
    clearTimeout(ended.timer);
    const code =
      outcome === null ? 'UNKNOWN_OUTCOME' : ERROR_CODES['refused' in outcome ? outcome.refused.code : OK]!;
    this.outcomes.set(code, (this.outcomes.get(code) ?? 0) + 1);
    for (const resolve of ended.waiters) resolve(outcome);
  }
}

function keyOf(person: Peer, boot: number, n: number): string {
  return `${person}/${boot}/${n}`;
}

function overloaded(detail: string): Refused {
  return { code: OVERLOADED, retryAfterUs: 1_000_000, detail, rejected: [] };
}
