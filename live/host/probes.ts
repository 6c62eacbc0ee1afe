/** The measurements behind `node status`: connections to other nodes, their clocks, and free ports. */
import type { IncomingMessage } from 'node:http';
import { createServer } from 'node:net';
import type { Identity } from '../base/identity.ts';
import { peerRequest, WrongPeer } from '../net/peer-tls.ts';
import type { Endpoint } from '../folder/settings-schema.ts';
import { callPeer, KeyRefused } from '../cluster/peer-calls.ts';

const PROBE_MS = 4_000;

export type Probe =
  | {
      readonly failure: null;
      /** How far the other clock is ahead, to within about a second. Null if the reply had no date. */
      readonly clockOffsetMs: number | null;
    }
  | { readonly failure: 'refused' | 'timeout' | 'dns' | 'wrong-key' | 'other'; readonly detail: string };

/** Requests a node's health page. The node must prove that it has the id. Never rejects. */
export async function probeNode(identity: Identity, id: string, address: string): Promise<Probe> {
  const signal = AbortSignal.timeout(PROBE_MS);
  const sentMs = Date.now();
  try {
    const url = new URL('/v1/health', address);
    const response = await new Promise<IncomingMessage>((resolve, reject) => {
      signal.addEventListener('abort', () => reject(new Error('timed out')));
      peerRequest(identity, id, url, { signal }).then(resolve, reject);
    });
    response.destroy();
    // The date is rounded down to a second, and was taken at some time during the request.
    const dateMs = Date.parse(response.headers.date ?? '');
    const offsetMs = Math.max(0, dateMs - Date.now()) + Math.min(0, dateMs + 1_000 - sentMs);
    return { failure: null, clockOffsetMs: Number.isNaN(offsetMs) ? null : offsetMs };
  } catch (error) {
    const { code = '', message } = error as NodeJS.ErrnoException;
    const detail = code || message;
    if (error instanceof WrongPeer) return { failure: 'wrong-key', detail };
    if (code === 'ECONNREFUSED') return { failure: 'refused', detail };
    if (code === 'ENOTFOUND' || code === 'EAI_AGAIN') return { failure: 'dns', detail };
    return { failure: signal.aborted || /TIMEDOUT|UNREACH/.test(code) ? 'timeout' : 'other', detail };
  }
}

/** Returns true if the node answers, but does not accept this identity as a member. Never rejects. */
export function probeRefusal(identity: Identity, id: string, address: string): Promise<boolean> {
  return callPeer(identity, { id, address }, 'sync', { digest: '' }).then(
    () => false,
    (error: unknown) => error instanceof KeyRefused,
  );
}

/** Returns null if this process can listen at the endpoint, or else the error code. */
export function probePort({ host, port }: Endpoint): Promise<string | null> {
  return new Promise((resolve) => {
    const server = createServer().once('error', ({ code, message }: NodeJS.ErrnoException) =>
      resolve(code ?? message),
    );
    server.listen(port, host, () => server.close(() => resolve(null)));
  });
}
