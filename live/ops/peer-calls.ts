/** HTTP requests to other nodes, for monitoring. They are pinned to the other node's key. */
import type { ZodType } from 'zod';
import { NO_ADDRESS } from '../../core/schema/admission-documents.ts';
import { hrefOf } from '../net/link.ts';
import { readReply, sendRequest } from '../base/http-client.ts';
import { PeerAgent, withHttps, type Contact } from '../net/peer-tls.ts';
import type { LiveNode } from '../node/live-node.ts';
import { median } from '../../core/kernel/quantile.ts';
import { OWN_PROTOCOL_HEADER, PROTOCOL_HEADER, findNodeMismatch } from '../base/protocol.ts';

const TIMEOUT_MS = 5_000;
const MAX_BYTES = 8 << 20;

export interface PeerReply {
  readonly status: number;
  /** The other node's clock, rounded down to a second. NaN if it sent none. */
  readonly dateMs: number;
  readonly text: string;
}

/** One kept-alive connection to a node. */
export class PeerCalls {
  private readonly agent: PeerAgent;
  private readonly address: string;
  private readonly timeoutMs: number;

  /** With `mayTunnel`, an outbound-only node is reached through its own connection to this node. */
  constructor(live: LiveNode, { id, address }: Contact, { timeoutMs = TIMEOUT_MS, mayTunnel = false } = {}) {
    const openStream = mayTunnel && address === NO_ADDRESS ? () => live.transport.tunnelTo(id) : undefined;
    this.address = openStream === undefined ? address : 'https://outbound.invalid';
    this.timeoutMs = timeoutMs;
    this.agent = Object.assign(new PeerAgent(live.identity, id, false, openStream), { keepAlive: true });
  }

  /** Resolves to null if the node has no address or another protocol, does not respond in time, or sends too much. */
  async get(path: string, headers: Readonly<Record<string, string>> = {}): Promise<PeerReply | null> {
    const base = this.address === NO_ADDRESS ? null : hrefOf(this.address);
    if (base === null) return null;
    const url = new URL(path, withHttps(new URL(base)));
    const options = {
      agent: this.agent,
      headers: { ...headers, ...OWN_PROTOCOL_HEADER },
      signal: AbortSignal.timeout(this.timeoutMs),
    };
    try {
      const response = await sendRequest(url, options);
      const text = (await readReply(response, MAX_BYTES)).toString('utf8');
      if (findNodeMismatch(response.headers[PROTOCOL_HEADER]) !== null) return null;
      return { status: response.statusCode!, dateMs: Date.parse(response.headers.date ?? ''), text };
    } catch {
      return null;
    }
  }

  close(): void {
    this.agent.destroy();
  }
}

/** Returns null unless the reply is a success whose body matches the schema. A member may be faulty or malicious. */
export function parseReply<T>(reply: PeerReply | null, schema: ZodType<T>): T | null {
  try {
    return reply?.status === 200 ? schema.parse(JSON.parse(reply.text)) : null;
  } catch {
    return null;
  }
}

export interface Probe {
  readonly roundTripUs: number;
  /** How far this node's clock is ahead of the other's, within about half a second. */
  readonly offsetMs: number;
}

/** Times `count` health checks on an open connection, and returns the medians. Null if the node does not respond. */
export async function probe(live: LiveNode, target: Contact, count: number): Promise<Probe | null> {
  const calls = new PeerCalls(live, target);
  const probes: Probe[] = [];
  try {
    // The first request also opens the connection, so it is not counted.
    for (let i = 0; i <= count; i++) {
      const startMs = performance.now();
      const reply = await calls.get('/v1/health');
      if (reply === null || Number.isNaN(reply.dateMs)) return null;
      const tookMs = performance.now() - startMs;
      const offsetMs = Date.now() - tookMs / 2 - (reply.dateMs + 500);
      if (i > 0) probes.push({ roundTripUs: tookMs * 1_000, offsetMs });
    }
  } finally {
    calls.close();
  }
  return {
    roundTripUs: median(probes.map(({ roundTripUs }) => roundTripUs)),
    offsetMs: median(probes.map(({ offsetMs }) => offsetMs)),
  };
}
