/** A client, such as an operator's console or a publisher, that sends signed envelopes to one node. */
import { decodeEnvelope, Encoder } from '../../core/node/codec.ts';
import { expectBody, type BodyFor, type Kind, type BodyOf } from '../../core/kernel/payload.ts';
import { Envelope, createEnvelope } from '../../core/kernel/envelope.ts';
import { REFUSED } from '../../core/schema/kinds.ts';
import { ERROR_CODES, isDefinite, isRetryable } from '../../core/schema/outcomes.ts';
import { type ClientRequest, exchange, ExchangeError } from '../base/http-client.ts';
import { joinContents, toBase64, type FrameContent, type OutgoingFrame } from '../base/frames.ts';
import { LiveIds, type Identity } from '../base/identity.ts';
import { fieldsOf } from '../base/json-shape.ts';
import { memberIdIn } from '../base/relay-path.ts';
import { authorizeAt } from '../base/signed-request.ts';
import { urlOf } from '../net/link.ts';
import { explain, reasonField, type Reason, type CodedReason } from '../../core/wording/reason.ts';
import { adoptTime, gatewayNowMs } from './gateway-clock.ts';
import {
  CallError,
  FINAL_REFUSAL,
  noteAccepted,
  unanswered,
  type CallOutcome,
} from '../base/call-outcome.ts';
import { GatewayRefused } from './gateway-calls.ts';
import { findNodeMismatch, UPGRADE_REQUIRED } from '../base/protocol.ts';

const CONNECT_MS = 5_000;
/** The longest time for which a node holds an HTTP request open. */
const MAX_WAIT_MS = 60_000;
const ANSWER_MS = 10_000;

/** The node refused, or did not answer. */
export class CallFailed extends CallError {
  override readonly name = 'CallFailed';
  /** The error code of a refusal, e.g. `NOT_ADMITTED`, or null. */
  code: string | null = null;
  /** The reason code and its arguments, or null if the node gave none. */
  reason: CodedReason | null = null;
}

/** Returns the error for a reason that a node gave. Its message starts with `context`. */
export function rejection(context: string, reason: Reason, code: string | null = null): CallFailed {
  return Object.assign(
    new CallFailed(`${context}: ${explain(reason)}`, outcomeOf(code, 'POST')),
    { code },
    reasonField(reason),
  );
}

/** Returns the outcome of a request that a node answered with this error code. */
export function outcomeOf(code: unknown, method: string): CallOutcome {
  const number = ERROR_CODES.findIndex((name) => name === code);
  // A gateway may lose its connection to a member after it has relayed the request.
  if (code === 'UNREACHABLE' || !isDefinite(number)) return unanswered(method);
  return { retryable: isRetryable(number), definite: true };
}

/** For `catch`: rethrows a GatewayRefused as a CallFailed. */
export function rethrowAsCallFailed(error: unknown): never {
  if (!(error instanceof GatewayRefused)) throw error;
  const retryable = error.retryable || error.code === 'UNREACHABLE';
  throw new CallFailed(error.message, { retryable, definite: error.definite });
}

function notANode(address: string): CallFailed {
  return Object.assign(new CallFailed(`${address}: this server is not a Watershed node`), {
    code: 'NOT_A_NODE',
  });
}

/** The description of a node that `/v1/node` returns. */
export interface NodeCard {
  readonly name: string;
  readonly id: string;
  readonly cluster: string;
  readonly region: string;
  readonly types: readonly string[];
  readonly bootNumber: number;
  /** Names of the installed models. */
  readonly models: readonly string[];
  /** True if the node requires signed requests at this address. */
  readonly isGuarded: boolean;
  /** The hash of the cluster's genesis record. */
  readonly genesis: string;
}

export class Caller {
  readonly identity: Identity;
  /** This client's table of peer numbers. */
  readonly ids: LiveIds;
  readonly url: string;
  readonly card: NodeCard;
  /** The queue of HTTP requests made by `say`. It rejects once any request has failed. */
  private sending: Promise<unknown> = Promise.resolve();
  private readonly closed = new AbortController();

  /** Rejects if no node responds at the address. */
  static async open(address: string, identity: Identity, ids = new LiveIds([])): Promise<Caller> {
    const card = await readCard(address, identity);
    return new Caller(urlOf(address).href, card, identity, ids);
  }

  private constructor(url: string, card: NodeCard, identity: Identity, ids: LiveIds) {
    this.url = url;
    this.card = card;
    this.identity = identity;
    this.ids = ids;
  }

  /** Sends a message without waiting for a reply. If the node refuses the request, the next `ask` or `read` rejects. */
  say<K extends Kind>(kind: K, body: BodyFor<K>, contents: FrameContent[] = []): void {
    const frame = this.frameOf(kind, body, contents);
    this.sending = this.sending
      .then(() => this.post(frame, null, ANSWER_MS))
      .then(() => noteAccepted('POST'));
    this.sending.catch(() => undefined);
  }

  /**
   * Sends a request and resolves to the reply's body. Rejects on refusal or timeout. If `withinMs` exceeds a minute, the
   * request must be idempotent, because it is repeated each time that an HTTP request times out.
   */
  ask<K extends Kind, Reply extends Kind>(
    kind: K,
    body: BodyFor<K>,
    wanted: Reply,
    contents: FrameContent[] = [],
    withinMs = ANSWER_MS,
  ): Promise<BodyOf<Reply>> {
    const frame = this.frameOf(kind, body, contents);
    const { signal } = this.closed;
    return new Promise((resolve, reject) => {
      this.sending
        .then(() => this.post(frame, wanted, withinMs))
        .then(({ reply }) => signal.aborted || resolve(this.bodyOf(reply, wanted)))
        .catch((error: Error) => signal.aborted || reject(error));
    });
  }

  /** Fetches JSON from the node with this caller's key, after all messages have been sent. */
  async read(path: string): Promise<Record<string, unknown>> {
    await this.sending;
    return readFrom(this.url, path, this.card.isGuarded ? this.identity : null, this.card.id);
  }

  /** Like `ask`, for an order that only the node's owner or admins may give. */
  async order<K extends Kind, Reply extends Kind>(
    kind: K,
    body: BodyFor<K>,
    wanted: Reply,
    withinMs = ANSWER_MS,
  ): Promise<BodyOf<Reply>> {
    try {
      return await this.ask(kind, body, wanted, [], withinMs);
    } catch (error) {
      if (!this.card.isGuarded || (error as CallFailed).code !== 'NOT_ADMITTED') throw error;
      throw new CallFailed(
        `this key may not manage ${this.card.name}; its owner can list the key under \`admins\` in node.yaml, or run this command with the node's folder`,
      );
    }
  }

  /** Disconnects. Pending requests never settle. */
  close(): void {
    this.closed.abort();
  }

  private frameOf<K extends Kind>(kind: K, body: BodyFor<K>, contents: FrameContent[]): OutgoingFrame {
    const from = this.ids.peerOf(this.identity.id);
    const place = { from, origin: from, to: this.ids.peerOf(this.card.id) };
    const envelope = createEnvelope(place, kind, body);
    return { bytes: new Encoder(this.ids).envelope(envelope), contents };
  }

  private async post(
    { bytes, contents }: OutgoingFrame,
    wanted: number | null,
    withinMs: number,
  ): Promise<Record<string, unknown>> {
    const [marks, run] = joinContents(contents);
    const body = JSON.stringify({ frame: [toBase64(bytes), marks, toBase64(run)], wanted });
    const waitMs = Math.min(withinMs, MAX_WAIT_MS);
    const path = `/v1/envelopes?waitMs=${waitMs}`;
    const signal = wanted === null ? undefined : this.closed.signal;
    const headers = { authorization: authorizeAt(this.identity, this.card.id, 'POST', path, body) };
    const response = await fetchFrom(
      this.url,
      path,
      { method: 'POST', headers, body },
      waitMs + CONNECT_MS,
      signal,
    );
    const answer = await jsonIn(response, this.url, 'POST');
    if (answer['code'] === 'UNKNOWN_OUTCOME' && withinMs > waitMs)
      return this.post({ bytes, contents }, wanted, withinMs - waitMs);
    if (!response.ok)
      throw new CallFailed(
        `${this.card.name}: ${String(answer['detail'])}`,
        outcomeOf(answer['code'], 'POST'),
      );
    return answer;
  }

  /** Throws CallFailed unless the reply has the wanted kind. */
  private bodyOf<Reply extends Kind>(reply: unknown, wanted: Reply): BodyOf<Reply> {
    const envelope = new Envelope();
    const isValid = decodeEnvelope(Buffer.from(String(reply), 'base64'), this.ids, envelope) === null;
    if (isValid && envelope.kind === wanted) {
      noteAccepted('POST');
      return expectBody(envelope, wanted);
    }
    if (!isValid || envelope.kind !== REFUSED)
      throw new CallFailed(`${this.card.name} sent an invalid reply`, unanswered('POST'));
    const { code, detail } = envelope.body;
    throw rejection(ERROR_CODES[code], detail, ERROR_CODES[code]);
  }
}

/** Fetches a node's description. Rejects if no node responds. A guarded node lists its models only to a known `reader`. */
export async function readCard(address: string, reader: Identity | null = null): Promise<NodeCard> {
  const path = '/v1/node';
  const sentMs = performance.now();
  let answer = await readFrom(address, path, memberIdIn(address) === null ? null : reader);
  adoptTime(address, answer['wallMs'], sentMs);
  const {
    manifest,
    bootNumber,
    isGuarded = false,
  } = answer as unknown as Pick<NodeCard, 'bootNumber'> & { isGuarded?: boolean; manifest?: NodeCard };
  const { name } = answer;
  if (typeof name !== 'string' || typeof manifest?.id !== 'string') throw notANode(address);
  const mismatch = findNodeMismatch(answer['protocol']);
  if (mismatch !== null)
    throw Object.assign(new CallFailed(`${address}: ${mismatch}`), { code: 'UPGRADE_REQUIRED' });
  const { id, cluster, region, types } = manifest;
  if (isGuarded && reader !== null && !('load' in answer)) answer = await readFrom(address, path, reader, id);
  const { load } = answer as { load?: { installedModels?: string[] } };
  const models = load?.installedModels ?? [];
  return {
    name,
    id,
    cluster,
    region,
    types,
    bootNumber,
    models,
    isGuarded,
    genesis: String(answer['genesis']),
  };
}

/** Fetches JSON from a node, or rejects. `reader` signs the request, and `id` is the node's id, if known. */
export async function readFrom(
  address: string,
  path: string,
  reader: Identity | null = null,
  id = memberIdIn(address),
): Promise<Record<string, unknown>> {
  const headers =
    reader === null
      ? {}
      : {
          authorization: authorizeAt(
            reader,
            id ?? (await readCard(address)).id,
            'GET',
            path,
            '',
            gatewayNowMs(address),
          ),
        };
  const response = await fetchFrom(address, path, { headers }, CONNECT_MS);
  const answer = await jsonIn(response, address, 'GET');
  const { code, detail } = answer;
  if (code === 'NOT_SIGNED' && reader === null)
    throw new CallFailed(`${address} answers only signed requests; name the folder of your key with --key`);
  const isDenied =
    [401, 403, UPGRADE_REQUIRED, 502, 503].includes(response.status) ||
    (!response.ok && memberIdIn(address) !== null);
  if (isDenied && typeof detail === 'string')
    throw Object.assign(new CallFailed(detail, outcomeOf(code, 'GET')), {
      code: typeof code === 'string' ? code : null,
    });
  return answer;
}

/** Sends a signed request to a node: a POST of `body` as JSON, or a GET if there is no body. */
export async function callSigned(
  address: string,
  key: Identity,
  path: string,
  body: object | undefined,
  withinMs: number,
): Promise<Response> {
  const id = memberIdIn(address) ?? (await readCard(address)).id;
  const text = body === undefined ? '' : JSON.stringify(body);
  const method = body === undefined ? 'GET' : 'POST';
  const headers = {
    authorization: authorizeAt(key, id, method, path, text),
    'content-type': 'application/json',
  };
  const request = { method, headers, ...(body !== undefined && { body: text }) };
  const response = await fetchFrom(address, path, request, withinMs);
  if (response.ok) noteAccepted(method);
  return response;
}

async function jsonIn(response: Response, address: string, method: string): Promise<Record<string, unknown>> {
  try {
    return fieldsOf(await response.json(), 'answer');
  } catch {
    throw method === 'GET'
      ? notANode(address)
      : new CallFailed(`${address} sent an invalid reply`, unanswered(method));
  }
}

/**
 * Like `fetch`, but reads the whole response, and rejects with a readable CallFailed after `silentMs` without data.
 * `AbortSignal.timeout` cannot replace that limit: its timer lets the process exit while a `fetch` is stuck.
 */
export async function fetchFrom(
  address: string,
  path: string,
  request: Omit<ClientRequest, 'signal'>,
  silentMs: number,
  signal?: AbortSignal,
): Promise<Response> {
  try {
    const url = urlOf(address).href.replace(/\/+$/, '') + path;
    const { bytes, status } = await exchange(url, request, { silentMs, signal });
    return new Response(bytes.length === 0 ? null : new Uint8Array(bytes), { status });
  } catch (error) {
    const outcome = error instanceof ExchangeError ? error.outcomeOf(request.method) : FINAL_REFUSAL;
    const isUntrusted = error instanceof ExchangeError && error.fault === 'untrusted';
    const failure = isUntrusted ? 'cannot trust the server' : 'no node answers';
    throw new CallFailed(`${failure} at ${address}: ${(error as Error).message}`, outcome);
  }
}
