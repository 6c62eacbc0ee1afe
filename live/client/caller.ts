/** A client, such as an operator's console or a publisher, that sends signed envelopes to one node. */
import { io, type Socket } from 'socket.io-client';
import { decodeEnvelope, Encoder } from '../../core/node/codec.ts';
import { Envelope } from '../../core/kernel/envelope.ts';
import { REFUSED, type Refused } from '../../core/schema/kinds.ts';
import { ERROR_CODES } from '../../core/schema/outcomes.ts';
import { clientFetch, type ClientRequest } from '../base/client-fetch.ts';
import type { FrameContent } from '../base/frames.ts';
import { FrameReceiver, joinContents, readNonce, FrameSender } from '../base/frames.ts';
import { LiveIds, signFrame, type Identity } from '../base/identity.ts';
import { fieldsOf } from '../base/json-shape.ts';
import { urlOf } from '../net/link.ts';

const CONNECT_MS = 5_000;
const ANSWER_MS = 10_000;

/** The node refused, or did not answer. */
export class CallFailed extends Error {
  override readonly name = 'CallFailed';
}

/** The description of a node that `/v1/node` returns. */
export interface NodeCard {
  readonly name: string;
  readonly id: string;
  readonly cluster: string;
  readonly region: string;
  readonly types: readonly string[];
  /** 0 if the node runs an earlier release that does not report it. */
  readonly bootNumber: number;
  /** Names of the installed models. */
  readonly models: readonly string[];
}

export class Caller {
  readonly identity: Identity;
  /** This client's table of peer numbers. */
  readonly ids: LiveIds;
  readonly url: string;
  readonly card: NodeCard;
  private readonly socket: Socket;
  private readonly hearer: FrameReceiver;
  private readonly speaker: FrameSender;
  private readonly waiting = new Map<number, (kind: number, body: unknown) => void>();
  private readonly timers = new Set<NodeJS.Timeout>();
  private nextN = 1;

  /** Rejects if no node responds at the address. */
  static async open(address: string, identity: Identity, ids = new LiveIds([])): Promise<Caller> {
    const card = await readCard(address);
    const url = urlOf(address).href;
    const hearer = new FrameReceiver();
    const auth = { nonce: Buffer.from(hearer.nonce).toString('hex') };
    const socket = io(url, { transports: ['websocket'], forceNew: true, reconnection: false, auth });
    const nonce = await new Promise<Uint8Array>((resolve, reject) => {
      const fail = (): void =>
        reject(new CallFailed(`cannot connect to ${address}; check that the node is running`));
      const timer = setTimeout(fail, CONNECT_MS);
      socket.once('connect_error', fail);
      socket.once('nonce', (sent: unknown) => {
        clearTimeout(timer);
        const read = readNonce(sent);
        if (read === null) fail();
        else resolve(read);
      });
    }).catch((error: unknown) => {
      socket.disconnect();
      throw error;
    });
    return new Caller(url, card, identity, ids, socket, hearer, new FrameSender(nonce));
  }

  private constructor(
    url: string,
    card: NodeCard,
    identity: Identity,
    ids: LiveIds,
    socket: Socket,
    hearer: FrameReceiver,
    speaker: FrameSender,
  ) {
    this.url = url;
    this.card = card;
    this.identity = identity;
    this.ids = ids;
    this.socket = socket;
    this.hearer = hearer;
    this.speaker = speaker;
    socket.on('envelope', (...frame: unknown[]) => this.receive(frame));
  }

  /** Sends a message without waiting for a reply. */
  say(kind: number, body: unknown, contents: FrameContent[] = []): number {
    const envelope = new Envelope();
    const n = this.nextN++;
    envelope.kind = kind;
    envelope.from = envelope.origin = this.ids.peerOf(this.identity.id);
    envelope.to = this.ids.peerOf(this.card.id);
    envelope.n = n;
    envelope.body = body;
    const bytes = new Encoder(this.ids).envelope(envelope);
    const place = this.speaker.nextPlace();
    const { publicKey } = this.identity;
    const signature = signFrame(this.identity, place, bytes);
    this.socket.emit('envelope', publicKey, place.n, bytes, signature, ...joinContents(contents));
    return n;
  }

  /** Sends a request and resolves to the reply's body. Rejects on refusal or timeout. */
  ask<T>(
    kind: number,
    body: unknown,
    wanted: number,
    contents: FrameContent[] = [],
    withinMs = ANSWER_MS,
  ): Promise<T> {
    return new Promise((resolve, reject) => {
      const n = this.say(kind, body, contents);
      const end = (settle: () => void): void => {
        clearTimeout(timer);
        this.timers.delete(timer);
        this.waiting.delete(n);
        settle();
      };
      const fail = (reason: string): void => end(() => reject(new CallFailed(reason)));
      const timer = setTimeout(() => fail(`${this.card.name} does not answer`), withinMs);
      this.timers.add(timer);
      this.waiting.set(n, (said, answer) => {
        if (said === wanted) return end(() => resolve(answer as T));
        if (said !== REFUSED) return;
        const { code, detail } = answer as Refused;
        fail(`${ERROR_CODES[code]}: ${detail}`);
      });
    });
  }

  /** Disconnects. Pending requests never settle. */
  close(): void {
    for (const timer of this.timers) clearTimeout(timer);
    this.socket.disconnect();
  }

  private receive(frame: unknown[]): void {
    const [publicKey, n, bytes, signature] = frame;
    if (typeof publicKey !== 'string' || typeof n !== 'number') return;
    if (!(bytes instanceof Uint8Array) || !(signature instanceof Uint8Array)) return;
    if (!this.ids.verifyFrame(publicKey, this.hearer.placeOf(n), bytes, signature) || !this.hearer.admits(n))
      return;
    const envelope = new Envelope();
    if (decodeEnvelope(bytes, this.ids, envelope) !== null) return;
    this.waiting.get(envelope.n)?.(envelope.kind, envelope.body);
  }
}

/** Fetches a node's description. Rejects if no node responds. */
export async function readCard(address: string): Promise<NodeCard> {
  const answer = await readFrom(address, '/v1/node');
  const { manifest, bootNumber = 0 } = answer as { manifest?: NodeCard; bootNumber?: number };
  if (typeof answer['name'] !== 'string' || typeof manifest?.id !== 'string')
    throw new CallFailed(`${address}: this server is not a Watershed node`);
  const { id, cluster, region, types } = manifest;
  const { load } = answer as { load?: { installedModels?: string[] } };
  return {
    name: answer['name'],
    id,
    cluster,
    region,
    types,
    bootNumber,
    models: load?.installedModels ?? [],
  };
}

/** Fetches JSON from a node. Rejects if the node is unreachable or the response is not JSON. */
export async function readFrom(address: string, path: string): Promise<Record<string, unknown>> {
  const answer = await fetchFrom(address, path, { signal: AbortSignal.timeout(CONNECT_MS) });
  try {
    return fieldsOf(await answer.json(), 'answer');
  } catch {
    throw new CallFailed(`${address}: this server is not a Watershed node`);
  }
}

/** Like `fetch`, but rejects with a readable CallFailed. */
export async function fetchFrom(address: string, path: string, init: ClientRequest): Promise<Response> {
  try {
    return await clientFetch(urlOf(address).href.replace(/\/+$/, '') + path, init);
  } catch (error) {
    const { message, cause } = error as Error;
    throw new CallFailed(
      `no node answers at ${address}: ${cause instanceof Error ? cause.message : message}`,
    );
  }
}
