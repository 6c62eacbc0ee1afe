import { X509Certificate, createPublicKey, randomBytes } from 'node:crypto';
import { once } from 'node:events';
import { request } from 'node:https';
import {
  connect as connectTcp,
  createServer as createTcpServer,
  type AddressInfo,
  type Socket,
} from 'node:net';
import { connect, createServer as createTlsServer, type ConnectionOptions } from 'node:tls';
import { expect } from 'chai';
import { io } from 'socket.io-client';
import { GOVERNANCE_PAGE, GOVERNANCE_QUERY } from '../../../core/governance/catch-up.ts';
import { Envelope } from '../../../core/kernel/envelope.ts';
import type { Kind } from '../../../core/kernel/payload.ts';
import { Encoder } from '../../../core/node/codec.ts';
import { VERSION, PROTOCOL } from '../../../core/node/version.ts';
import { NO_ADDRESS } from '../../../core/schema/admission-documents.ts';
import { AGENTS, FIND_OFFERS, REFUSED } from '../../../core/schema/kinds.ts';
import { ephemeralIdentity, LiveIds, type Identity } from '../../../live/base/identity.ts';
import { Contents } from '../../../live/devices/contents.ts';
import { readGreeting, OWN_GREETING } from '../../../live/net/greeting.ts';
import { dial } from '../../../live/net/link.ts';
import { MAX_STRANGER_CONNECTIONS } from '../../../live/net/peer-guard.ts';
import {
  certificateOf,
  createPeerServer,
  isRelayed,
  PeerAgent,
  peerIdOf,
  peerRequest,
  WrongPeer,
} from '../../../live/net/peer-tls.ts';
import type { PeerClass } from '../../../live/net/standing.ts';
import { Transport } from '../../../live/net/transport.ts';
import { testEnvelope } from '../../support/test-envelope.ts';
import { until } from '../support/pilot.ts';

const refusal = (detail: string) => ({ code: 1, retryAfterUs: 0, detail, rejected: [] });
const credentialsOf = (identity: Identity) => ({
  key: identity.privateKey.export({ type: 'pkcs8', format: 'pem' }),
  cert: certificateOf(identity),
});

describe('mutual TLS between nodes', function () {
  this.timeout(20_000);
  const standings = new Map<string, PeerClass>();
  const addresses = new Map<string, string>();
  let closers: (() => unknown)[] = [];

  afterEach(async () => {
    await Promise.all(closers.map((close) => close()));
    closers = [];
    standings.clear();
    addresses.clear();
  });

  async function startNode(standing: PeerClass = 'member', isOutbound = false) {
    const identity = ephemeralIdentity();
    const ids = new LiveIds([]);
    const http = createPeerServer(identity).on('request', ({ socket }, response) =>
      response.end(JSON.stringify([peerIdOf(socket), isRelayed(socket)])),
    );
    if (!isOutbound) await once(http.listen(0, '127.0.0.1'), 'listening');
    const port = (http.address() as AddressInfo | null)?.port ?? 0;
    const address = isOutbound ? NO_ADDRESS : `https://127.0.0.1:${port}`;
    const received: Envelope[] = [];
    const transport = new Transport({
      http,
      identity,
      ids,
      address,
      contents: new Contents(),
      tls: {
        standingOf: (id) => standings.get(id) ?? 'stranger',
        members: () => [...standings.keys()].filter((id) => id !== identity.id),
      },
      addressOf: (id) => addresses.get(id) ?? '',
      deliver: (envelope) => (received.push(envelope), null),
    });
    standings.set(identity.id, standing);
    addresses.set(identity.id, address);
    closers.push(() => transport.close());
    const send = (to: { id: string }, kind: Kind = FIND_OFFERS, body: unknown = {}, from = identity.id) => {
      const place = { from: ids.peerOf(from), origin: ids.peerOf(from), to: ids.peerOf(to.id) };
      const envelope = testEnvelope({ kind, body, n: 1, ...place });
      transport.send(envelope, new Encoder(ids).envelope(envelope));
    };
    return { id: identity.id, identity, ids, port, address, transport, received, send };
  }

  function openTls(port: number, options: ConnectionOptions) {
    const socket = connect({ host: '127.0.0.1', port, rejectUnauthorized: false, ...options });
    closers.push(() => socket.destroy());
    return socket.on('error', () => undefined).resume();
  }

  function openSocket(address: string, identity: Identity, greeting: unknown = OWN_GREETING) {
    const agent = new PeerAgent(identity, null) as never;
    const options = { transports: ['websocket'], reconnection: false, forceNew: true };
    const socket = io(address, { ...options, agent, auth: { greeting } });
    closers.push(() => socket.disconnect());
    return socket;
  }

  async function expectRefusal({ transport }: { transport: Transport }, reason: string) {
    await until(() => transport.refused.has(reason), 5_000);
    expect([...transport.refused.keys()]).to.include(reason);
  }

  async function expectReceived({ received }: { received: Envelope[] }, count: number) {
    await until(() => received.length >= count, 8_000);
    expect(received).to.have.length(count);
  }

  it('makes a certificate that OpenSSL parses and verifies', () => {
    const identity = ephemeralIdentity();
    const certificate = new X509Certificate(certificateOf(identity));
    expect(certificate.subject).to.equal(`CN=${identity.id}`);
    expect(certificate.checkPrivateKey(identity.privateKey)).to.equal(true);
    expect(certificate.verify(createPublicKey(identity.privateKey))).to.equal(true);
  });

  it('encrypts envelopes, even if the announced address says http', async () => {
    const a = await startNode();
    const b = await startNode();
    const captured: Buffer[] = [];
    const tap = createTcpServer((client) => {
      const server = connectTcp(b.port, '127.0.0.1').on('error', () => undefined);
      client.on('error', () => undefined).on('data', (data: Buffer) => captured.push(data));
      client.pipe(server).pipe(client);
    });
    await once(tap.listen(0, '127.0.0.1'), 'listening');
    closers.push(() => tap.close());
    addresses.set(b.id, `http://127.0.0.1:${(tap.address() as AddressInfo).port}`);
    a.send(b, REFUSED, refusal('a secret'));
    await expectReceived(b, 1);
    expect(b.received[0]!.body).to.deep.equal(refusal('a secret'));
    expect(captured[0]![0], 'a TLS handshake record').to.equal(22);
    expect(Buffer.concat(captured).includes('socket.io')).to.equal(false);
  });

  it('sends no byte to a server that has another key', async () => {
    const a = await startNode();
    const expected = ephemeralIdentity();
    const other = ephemeralIdentity();
    let connections = 0;
    let bytes = 0;
    const server = createTlsServer({ ...credentialsOf(other), ALPNProtocols: ['http/1.1'] }, (socket) =>
      socket.on('error', () => undefined).on('data', ({ length }) => (bytes += length)),
    ).on('connection', () => connections++);
    await once(server.listen(0, '127.0.0.1'), 'listening');
    closers.push(() => server.close());
    const address = `https://127.0.0.1:${(server.address() as AddressInfo).port}`;
    const error = await peerRequest(a.identity, expected.id, new URL(address), {}).catch((e: unknown) => e);
    expect(error).to.be.instanceOf(WrongPeer);
    expect(await dial(address, expected.id, a.ids, a.identity)).to.include({ id: other.id, url: null });
    addresses.set(expected.id, address);
    a.send(expected);
    expect(await until(() => connections >= 4, 5_000)).to.equal(true);
    expect(bytes).to.equal(0);
  });

  it('identifies a node by dialling, and refuses plain HTTP', async () => {
    const a = await startNode();
    const b = await startNode();
    expect(await dial(b.address, b.id, a.ids, a.identity)).to.include({ id: b.id, detail: '' });
    expect(await dial(b.address, null, a.ids, a.identity)).to.include({ id: b.id, detail: '' });
    expect(await fetch(`http://127.0.0.1:${b.port}`).catch(String)).to.contain('fetch failed');
  });

  it('refuses a client without a key, with a borrowed certificate, or with TLS 1.2', async () => {
    const a = await startNode();
    const b = await startNode();
    openTls(b.port, {});
    await expectRefusal(b, 'no node key');
    const borrowed = { ...credentialsOf(ephemeralIdentity()), cert: certificateOf(a.identity) };
    expect(() => openTls(b.port, borrowed)).to.throw(/mismatch/);
    const [error] = await once(
      openTls(b.port, { ...credentialsOf(a.identity), maxVersion: 'TLSv1.2' }),
      'error',
    );
    expect(error.code).to.match(/PROTOCOL_VERSION/);
  });

  it("refuses an envelope whose sender is not the connection's key", async () => {
    const a = await startNode();
    const b = await startNode();
    const c = await startNode();
    a.send(b, FIND_OFFERS, {}, c.id);
    await expectRefusal(b, 'wrong sender');
    expect(b.received).to.deep.equal([]);
  });

  it("takes no user's request from a stranger, a peered bridge or a removed member", async () => {
    const gateway = await startNode();
    for (const standing of ['stranger', 'bridge'] as const) {
      const other = await startNode(standing);
      other.send(gateway, AGENTS);
      other.send(gateway, REFUSED, refusal(standing));
    }
    const member = await startNode();
    member.send(gateway, AGENTS);
    await expectReceived(gateway, 3);
    standings.delete(member.id);
    member.send(gateway, AGENTS);
    await until(() => gateway.transport.refused.get('not a member') === 3, 5_000);
    expect(gateway.transport.refused.get('not a member')).to.equal(3);
    expect(gateway.received.map(({ kind }) => kind)).to.have.members([REFUSED, REFUSED, AGENTS]);
  });

  it('lets a stranger read the decision log only once it has been offered the log', async () => {
    const member = await startNode();
    const readmitted = await startNode('stranger');
    const query = { from: 1, chain: null };
    member.send(readmitted, GOVERNANCE_PAGE, { documents: [], next: null });
    await expectReceived(readmitted, 1);
    readmitted.send(member, GOVERNANCE_QUERY, query);
    await expectRefusal(member, 'not a member');
    member.send(readmitted, GOVERNANCE_PAGE, { documents: [], next: 3 });
    await expectReceived(readmitted, 2);
    readmitted.send(member, GOVERNANCE_QUERY, query);
    await expectReceived(member, 1);
  });

  it("limits strangers' messages and bytes, but not a member's", async () => {
    const node = await startNode();
    const member = await startNode();
    const stranger = await startNode('stranger');
    for (const sender of [member, stranger]) sender.send(node, REFUSED, refusal('first'));
    await expectReceived(node, 2);
    for (let i = 0; i < 600; i++)
      for (const sender of [member, stranger]) sender.send(node, REFUSED, refusal(''));
    const countOf = (id: string) => node.received.filter(({ from }) => node.ids.idOf(from) === id).length;
    const dropped = () => node.transport.refused.get('stranger too fast') ?? 0;
    await until(() => node.received.length + dropped() === 1_202, 5_000);
    expect(countOf(member.id)).to.equal(601);
    expect(countOf(stranger.id)).to.be.within(200, 500);
    const socket = openSocket(node.address, ephemeralIdentity());
    await once(socket as never, 'connect');
    socket.emit('bare', randomBytes(8 << 20), [], '');
    await once(socket as never, 'disconnect');
  });

  it('keeps serving members while strangers fill their pool and leave handshakes open', async () => {
    const node = await startNode();
    const early = await startNode();
    const late = await startNode();
    early.send(node);
    await expectReceived(node, 1);
    const strangers: Socket[] = [];
    for (let i = 0; i < MAX_STRANGER_CONNECTIONS + 8; i++) {
      strangers.push(openTls(node.port, credentialsOf(ephemeralIdentity())));
      await once(strangers.at(-1)!, 'secureConnect');
    }
    const countOpen = () => strangers.filter(({ destroyed }) => !destroyed).length;
    await until(() => countOpen() === MAX_STRANGER_CONNECTIONS, 5_000);
    expect(countOpen()).to.equal(MAX_STRANGER_CONNECTIONS);
    for (let i = 0; i < 300; i++) {
      const idle = connectTcp(node.port, '127.0.0.1').on('error', () => undefined);
      closers.push(() => idle.destroy());
    }
    await expectRefusal(node, 'too many handshakes');
    early.send(node);
    late.send(node);
    await expectReceived(node, 3);
  });

  it('limits the rate of handshakes from an address that has no member', async () => {
    const node = await startNode();
    for (let i = 0; i < 200; i++)
      await once(connectTcp(node.port, '127.0.0.1').resume().end(), 'close').catch(() => null);
    await expectRefusal(node, 'too many handshakes');
  });

  it("gives a relayed request none of the gateway's identity, and lets only members relay", async () => {
    const node = await startNode();
    const gateway = await startNode();
    const askAs = async (identity: Identity, isRelay: boolean) => {
      const agent = new PeerAgent(identity, node.id, isRelay);
      closers.push(() => agent.destroy());
      const [response] = await once(request(node.address, { agent }).end(), 'response');
      return JSON.parse(String(await once(response, 'data')));
    };
    expect(await askAs(gateway.identity, false)).to.deep.equal([gateway.id, false]);
    expect(await askAs(gateway.identity, true)).to.deep.equal([null, true]);
    expect(await askAs(ephemeralIdentity(), true).catch(() => 'closed')).to.equal('closed');
    const agent = new PeerAgent(gateway.identity, node.id, true) as never;
    const socket = io(node.address, {
      transports: ['websocket'],
      reconnection: false,
      forceNew: true,
      agent,
    });
    closers.push(() => socket.disconnect());
    await once(socket as never, 'connect_error');
  });

  it('reaches an outbound-only member over the connection that it keeps open', async () => {
    const node = await startNode();
    const outbound = await startNode('member', true);
    expect(await until(() => outbound.transport.greetings.has(node.id), 5_000)).to.equal(true);
    node.send(outbound);
    await expectReceived(outbound, 1);
  });

  it('R5.2-6: exchanges releases, and explains why it refuses another protocol number', async () => {
    const a = await startNode();
    const b = await startNode();
    a.send(b);
    await expectReceived(b, 1);
    const own = { release: VERSION, fault: null };
    expect([a.transport.greetings.get(b.id), b.transport.greetings.get(a.id)]).to.deep.equal([own, own]);
    const future = openSocket(b.address, a.identity, { release: '9.0.0', protocol: PROTOCOL + 1 });
    const [{ message }] = await once(future as never, 'connect_error');
    expect(message).to.equal(
      "its release, 9.0.0, is refused, because its protocol is newer than this node's",
    );
    expect(b.transport.greetings.get(a.id)).to.include({ release: '9.0.0', fault: message });
    await once(
      openSocket(b.address, a.identity, { release: '9.0.0', protocol: PROTOCOL }) as never,
      'connect',
    );
  });

  it('refuses a missing or malformed greeting', () => {
    for (const sent of [undefined, 7, 'x', {}, { wire: [1, 1] }, { release: '\u001b[2J', protocol: [] }])
      expect(readGreeting(sent)).to.deep.equal({
        release: null,
        fault: "its release is refused, because its protocol is older than this node's",
      });
  });
});
