/** Connects the conformance tester to a live node's peer port, over mutual TLS. */
import type { Server } from 'node:https';
import { isIPv6, type AddressInfo } from 'node:net';
import { Encoder } from '../../core/node/codec.ts';
import { Envelope, copyEnvelope } from '../../core/kernel/envelope.ts';
import type { Ref } from '../../core/kernel/shape.ts';
import { NO_ADDRESS } from '../../core/schema/admission-documents.ts';
import { genesisHash } from '../../core/trust/genesis.ts';
import type { ReceivedMessage, Endpoint, Wire } from '../../sim/conform/wire.ts';
import { Contents } from '../devices/contents.ts';
import { FEATURE_COUNT, INPUT_NAME } from '../devices/embedding-model.ts';
import { ephemeralIdentity, LiveIds, readIdentity, signHash, type Identity } from '../base/identity.ts';
import { hrefOf } from '../net/link.ts';
import { encodeModel } from '../models/onnx-writer.ts';
import { createPeerServer } from '../net/peer-tls.ts';
import { Transport } from '../net/transport.ts';
import { fetchFrom } from '../client/caller.ts';
import {
  callAs,
  certificateIn,
  ConformError,
  findPeerPort,
  inviteTester,
  operatorAt,
  readAuthority,
  type FoundNode,
  type TesterInvitation,
} from './conform-access.ts';

export interface ConformTarget {
  /** Address of the node under test: `host:port` or a URL. */
  readonly address: string;
  /** Without an invitation, the first operator's key signs one. */
  readonly invitation?: TesterInvitation | undefined;
  /** The name or address at which the node can reach this machine. Without it, the tester opens no port. */
  readonly host?: string | undefined;
  /** Key folders of participating operators, and of a publisher that the node trusts. */
  readonly operators: readonly string[];
  readonly publisher: string | null;
}

/** Polling interval. It is short because replies can be immediate. */
const LOOK_US = 10_000;
/** Time allowed for delivery. It can be short because a connection delivers messages in order. */
const RECEIVE_US = 100_000;
const SILENT_MS = 30_000;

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
  const found = await findPeerPort(address, target.invitation?.node.id ?? null);
  const authorities = await Promise.all(operatorKeys.map((key) => readAuthority(key, found, ids)));
  const operators = operatorKeys.filter((_, i) => authorities[i] !== null);
  const authority = authorities.find((one) => one !== null);
  const invitation =
    target.invitation ?? (authority && inviteTester(found, genesisHash(ids, authority), operators[0]!));
  const contents = new Contents();
  const node = await LiveEndpoint.open(invitation?.key ?? ephemeralIdentity(), ids, contents, host ?? null);
  const person = await LiveEndpoint.open(ephemeralIdentity(), ids, contents, null);
  for (const endpoint of [node, person]) endpoint.route(found.id, found.address);
  const closed = new AbortController();
  return {
    strangers: target.operators.filter((_, i) => authorities[i] === null),
    driver: 'live',
    pure: ids,
    target: ids.peerOf(found.id),
    name: found.userUrl ?? found.address,
    node,
    person,
    invitation: invitation === undefined ? null : certificateIn(invitation, ids),
    route: (peer, at) => node.route(ids.idOf(peer), at),
    operators: operators.map((key) => operatorAt(key, found, ids, closed.signal)),
    publisher:
      publisher === null
        ? null
        : { peer: ids.peerOf(publisher.id), sign: (hash) => signHash(publisher, hash) },
    wallUs: () => Date.now() * 1_000,
    lookUs: LOOK_US,
    receivedUs: RECEIVE_US,
    pass: (us) => new Promise((resolve) => setTimeout(resolve, us / 1_000)),
    makeContent: (sizeBytes, seed) => put(contents, makeText(sizeBytes, seed)),
    makeModel: (version, sizeBytes, chunkBytes) => {
      const model = makeModel(version, sizeBytes);
      return Array.from({ length: Math.ceil(sizeBytes / chunkBytes) }, (_, i) =>
        put(contents, model.subarray(i * chunkBytes, (i + 1) * chunkBytes)),
      );
    },
    metrics:
      operators.length === 0 && found.userUrl === undefined ? null : () => readMetrics(found, operators[0]),
    close: async () => {
      closed.abort();
      await Promise.all([node.close(), person.close()]);
    },
  };
}

/** Returns the metrics, or the error text on failure, so that the test continues and can clean up. */
async function readMetrics(node: FoundNode, operator: Identity | undefined): Promise<string> {
  const signal = AbortSignal.timeout(SILENT_MS);
  try {
    if (operator !== undefined)
      return (await callAs(operator, node, '/metrics', '', signal)).bytes.toString();
    return await (await fetchFrom(node.userUrl!, '/metrics', {}, SILENT_MS, signal)).text();
  } catch (error) {
    return `(${(error as Error).message})`;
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

/** An endpoint with one key. Given a `host`, it also accepts connections. */
class LiveEndpoint implements Endpoint {
  readonly peer: number;
  readonly address: string;
  onHear: ((received: ReceivedMessage) => void) | null = null;
  private readonly identity: Identity;
  private readonly ids: LiveIds;
  private readonly http: Server;
  private readonly transport: Transport;
  /** The ids of the nodes that this endpoint contacts. */
  private readonly known = new Set<string>();

  static async open(
    identity: Identity,
    ids: LiveIds,
    contents: Contents,
    host: string | null,
  ): Promise<LiveEndpoint> {
    const http = createPeerServer(identity).on('request', (_request, response) =>
      response.writeHead(404).end(),
    );
    if (host === null) return new LiveEndpoint(identity, ids, contents, http, NO_ADDRESS);
    await new Promise<void>((resolve, reject) => {
      http.once('error', (error) =>
        reject(new ConformError(`cannot listen at --host ${host}: ${error.message}`)),
      );
      http.listen(0, host, resolve);
    });
    const { port } = http.address() as AddressInfo;
    return new LiveEndpoint(
      identity,
      ids,
      contents,
      http,
      `https://${isIPv6(host) ? `[${host}]` : host}:${port}`,
    );
  }

  private constructor(identity: Identity, ids: LiveIds, contents: Contents, http: Server, address: string) {
    this.identity = identity;
    this.ids = ids;
    this.http = http;
    this.address = address;
    this.peer = ids.peerOf(identity.id);
    this.transport = new Transport({
      http,
      identity,
      ids,
      contents,
      address,
      tls: { standingOf: (id) => (this.known.has(id) ? 'member' : 'stranger'), members: () => [] },
      addressOf: () => '',
      deliver: (envelope) => {
        this.onHear?.(copyEnvelope(envelope, new Envelope()));
        return null;
      },
    });
  }

  route(id: string, address: string): void {
    this.known.add(id);
    if (hrefOf(address) !== null) this.transport.route(id, address);
  }

  sign(hash: string): string {
    return signHash(this.identity, hash);
  }

  send(to: number, envelope: Envelope): void {
    envelope.from = this.peer;
    envelope.to = to;
    this.transport.send(envelope, new Encoder(this.ids).envelope(envelope));
  }

  async close(): Promise<void> {
    this.http.closeAllConnections();
    await this.transport.close();
  }
}
