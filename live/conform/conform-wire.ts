/** Connects the conformance tester to a live node, using its own keys and only the node's public interfaces. */
import { mkdtempSync, rmSync } from 'node:fs';
import { createServer, type Server } from 'node:http';
import { isIPv6, type AddressInfo } from 'node:net';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { connect as connectTls } from 'node:tls';
import { Encoder } from '../../core/node/codec.ts';
import { Envelope } from '../../core/kernel/envelope.ts';
import type { Ref } from '../../core/kernel/shape.ts';
import type { ReceivedMessage, Endpoint, Operator, Wire } from '../../sim/conform/wire.ts';
import { Contents } from '../devices/contents.ts';
import { FEATURE_COUNT, INPUT_NAME } from '../devices/embedding-model.ts';
import { LiveIds, openIdentity, readIdentity, signHash, type Identity } from '../base/identity.ts';
import { dial, hrefOf } from '../net/link.ts';
import { encodeModel } from '../devices/onnx-writer.ts';
import { Transport } from '../net/transport.ts';
import { exchange, ExchangeError } from '../base/http-client.ts';
import { JsonError } from '../base/json-shape.ts';
import { CallFailed, readFrom } from '../client/caller.ts';
import { DecisionLog } from '../client/decision-log.ts';

export interface ConformTarget {
  /** Address of the node under test: `host:port` or a URL. */
  readonly address: string;
  /** The name or address at which the node can reach this machine. */
  readonly host: string;
  /** Key folders of participating operators, and of a publisher that the node trusts. */
  readonly operators: readonly string[];
  readonly publisher: string | null;
}

/** Polling interval. It is short because replies can be immediate. */
const LOOK_US = 10_000;
/** Time allowed for delivery. It can be short because a connection delivers messages in order. */
const HEARD_US = 100_000;
const SILENT_MS = 30_000;
const HANDSHAKE_MS = 3_000;

/** The tester cannot communicate with the node. */
export class ConformError extends Error {
  override readonly name = 'ConformError';
}

export interface LiveWire extends Wire {
  /** Key folders that the test skips because the node does not list their keys as operators. */
  readonly strangers: readonly string[];
  close(): Promise<void>;
}

/** @throws ConformError if no node authenticates at the address, or the tester cannot open a port */
export async function openLiveWire(target: ConformTarget): Promise<LiveWire> {
  const { address, host } = target;
  // Read the keys first, so that a missing key is reported before any network access.
  const operatorKeys = target.operators.map(readIdentity);
  const publisher = target.publisher === null ? null : readIdentity(target.publisher);
  const ids = new LiveIds([]);
  const found = await dial(address, null, ids);
  if (found.url === null)
    throw new ConformError(
      (await speaksTls(address))
        ? `${address} uses TLS. The test joins the cluster as a node without TLS, so it cannot test a node made by \`node init\`; test the same release under \`watershed live\``
        : found.detail,
    );
  const { id, url } = found;
  const known = await readOperators(url);
  const isOperator = (key: Identity): boolean => known?.includes(key.id) ?? true;
  // A key that is listed twice signs once.
  const hands = new Map(operatorKeys.filter(isOperator).map((key) => [key.id, key]));
  const folder = mkdtempSync(join(tmpdir(), 'watershed-tester-'));
  const contents = new Contents();
  const open = async (identity: Identity, listensAt: string | null): Promise<LiveEndpoint> => {
    const mouth = await LiveEndpoint.open(identity, ids, contents, listensAt);
    mouth.transport.route(id, url);
    return mouth;
  };
  const mouths = {
    node: await open(openIdentity(join(folder, 'node')), host),
    person: await open(openIdentity(join(folder, 'person')), null),
    operators: await Promise.all([...hands.values()].map((key) => open(key, null))),
  };
  const peer = ids.peerOf(id);
  return {
    strangers: target.operators.filter((_, i) => !isOperator(operatorKeys[i]!)),
    driver: 'live',
    pure: ids,
    target: peer,
    name: url,
    node: mouths.node,
    person: mouths.person,
    operators: mouths.operators.map((mouth): Operator => operatorOver(mouth, peer)),
    publisher:
      publisher === null
        ? null
        : { peer: ids.peerOf(publisher.id), sign: (hash) => signHash(publisher, hash) },
    wallUs: () => Date.now() * 1_000,
    lookUs: LOOK_US,
    heardUs: HEARD_US,
    pass: (us) => new Promise((resolve) => setTimeout(resolve, us / 1_000)),
    makeContent: (sizeBytes, seed) => put(contents, makeText(sizeBytes, seed)),
    makeModel: (version, sizeBytes, chunkBytes) => {
      const model = makeModel(version, sizeBytes);
      return Array.from({ length: Math.ceil(sizeBytes / chunkBytes) }, (_, i) =>
        put(contents, model.subarray(i * chunkBytes, (i + 1) * chunkBytes)),
      );
    },
    metrics: () => readMetrics(url),
    close: async () => {
      await Promise.all([mouths.node, mouths.person, ...mouths.operators].map((mouth) => mouth.close()));
      rmSync(folder, { recursive: true });
    },
  };
}

/** Returns true if a TLS handshake with the address succeeds. No data is sent, so the certificate is not checked. */
function speaksTls(address: string): Promise<boolean> {
  const href = hrefOf(address);
  if (href === null) return Promise.resolve(false);
  const { hostname, port, protocol } = new URL(href);
  const socket = connectTls({
    host: hostname.replace(/^\[|\]$/g, ''),
    port: Number(port || (protocol === 'https:' ? 443 : 80)),
    rejectUnauthorized: false,
    timeout: HANDSHAKE_MS,
  });
  return new Promise<boolean>((resolve) => {
    socket.once('secureConnect', () => resolve(true));
    for (const event of ['error', 'timeout', 'close']) socket.on(event, () => resolve(false));
  }).finally(() => socket.destroy());
}

/** Returns the metrics, or the error text on failure, so that the test continues and can remove its test node. */
async function readMetrics(url: string): Promise<string> {
  try {
    const { bytes } = await exchange(new URL('/metrics', url).href, {}, { silentMs: SILENT_MS });
    return new TextDecoder().decode(bytes);
  } catch (error) {
    if (!(error instanceof ExchangeError)) throw error;
    return `(${error.message})`;
  }
}

/** Returns the ids of the cluster's operators, or null if the node does not list them, which is optional. */
async function readOperators(url: string): Promise<string[] | null> {
  try {
    const { authority, ids } = new DecisionLog(await readFrom(url, '/v1/decisions'), new LiveIds([]), url);
    return authority.operators.map((peer) => ids.idOf(peer));
  } catch (error) {
    if (error instanceof CallFailed || error instanceof JsonError) return null;
    throw error;
  }
}

/** Returns readable text that differs for each seed. */
function makeText(sizeBytes: number, seed: number): Buffer {
  return Buffer.from(`conformance ${seed} `.padEnd(sizeBytes, 'water ').slice(0, sizeBytes));
}

/** Returns the smallest graph that an accelerator loads, padded to size through its description. */
function makeModel(version: number, sizeBytes: number): Uint8Array {
  const shape = ['batch', FEATURE_COUNT];
  const encode = (description: string): Uint8Array =>
    encodeModel({
      name: 'conformance',
      description,
      inputs: [{ name: INPUT_NAME, shape }],
      outputs: [{ name: 'output', shape }],
      initializers: [],
      nodes: [{ name: 'squash', operator: 'Tanh', inputs: [INPUT_NAME], outputs: ['output'] }],
    });
  const text = makeText(sizeBytes, version).toString();
  // The overhead is constant, apart from the encoded length of the text.
  const rest = encode(text).length - sizeBytes;
  return encode(text.slice(0, sizeBytes - rest));
}

function put(contents: Contents, bytes: Uint8Array): Ref {
  const content = contents.put(bytes);
  if (content === null) throw new ConformError('the content buffer of the tester is full');
  return content;
}

function operatorOver(mouth: LiveEndpoint, target: number): Operator {
  const hears = new Map<number, (kind: number, body: unknown) => void>();
  let nextN = Date.now();
  mouth.onHear = ({ n, kind, body }) => hears.get(n)?.(kind, body);
  return {
    peer: mouth.peer,
    sign: (hash) => mouth.sign(hash),
    order: (kind, body, hear) => {
      const n = nextN++;
      hears.set(n, hear);
      mouth.send(target, { kind, origin: mouth.peer, originBoot: 1, n, attempt: 0, body });
    },
  };
}

/** An endpoint that signs messages with one identity. Given a `host`, it also accepts connections. */
class LiveEndpoint implements Endpoint {
  readonly peer: number;
  readonly address: string;
  readonly transport: Transport;
  onHear: ((heard: ReceivedMessage) => void) | null = null;
  private readonly identity: Identity;
  private readonly ids: LiveIds;
  private readonly http: Server;

  static async open(
    identity: Identity,
    ids: LiveIds,
    contents: Contents,
    host: string | null,
  ): Promise<LiveEndpoint> {
    const http = createServer((_request, response) => response.writeHead(404).end());
    if (host === null) return new LiveEndpoint(identity, ids, contents, http, '');
    await new Promise<void>((resolve, reject) => {
      http.once('error', (error) => reject(new ConformError(`${host}: ${error.message}`)));
      http.listen(0, host, resolve);
    });
    const { port } = http.address() as AddressInfo;
    return new LiveEndpoint(
      identity,
      ids,
      contents,
      http,
      `http://${isIPv6(host) ? `[${host}]` : host}:${port}`,
    );
  }

  private constructor(identity: Identity, ids: LiveIds, contents: Contents, http: Server, address: string) {
    this.identity = identity;
    this.ids = ids;
    this.http = http;
    this.address = address;
    this.peer = ids.peerOf(identity.id);
    this.transport = new Transport({
      ...{ http, identity, ids, contents, address },
      addressOf: () => '',
      deliver: ({ kind, from, origin, originBoot, n, attempt, body }) => {
        this.onHear?.({ kind, from, origin, originBoot, n, attempt, body });
        return null;
      },
    });
  }

  sign(hash: string): string {
    return signHash(this.identity, hash);
  }

  send(to: number, said: Omit<ReceivedMessage, 'from'>): void {
    const envelope = Object.assign(new Envelope(), said);
    envelope.from = this.peer;
    envelope.to = to;
    this.transport.send(envelope, new Encoder(this.ids).envelope(envelope));
  }

  async close(): Promise<void> {
    this.http.closeAllConnections();
    await this.transport.close();
  }
}
