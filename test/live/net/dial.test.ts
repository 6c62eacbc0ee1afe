import { expect } from 'chai';
import { createServer, type Server } from 'node:http';
import type { AddressInfo, Socket } from 'node:net';
import { join } from 'node:path';
import { mock } from 'node:test';
import { Server as SocketServer, type Socket as ServerSocket } from 'socket.io';
import { io } from 'socket.io-client';
import { Encoder } from '../../../core/node/codec.ts';
import { MANIFEST_WANTED } from '../../../core/schema/kinds.ts';
import { Contents } from '../../../live/devices/contents.ts';
import { LiveIds, openIdentity, signHello, type Identity } from '../../../live/base/identity.ts';
import { OWN_GREETING } from '../../../live/net/greeting.ts';
import { dial, Link, LINK_NONCE } from '../../../live/net/link.ts';
import { Transport } from '../../../live/net/transport.ts';
import { testEnvelope } from '../../support/test-envelope.ts';
import { makeFolder, removeFolder, until } from '../support/pilot.ts';
import { createPeerServer, PeerAgent } from '../../../live/net/peer-tls.ts';

const tls = { standingOf: () => 'member' as const, members: () => [] };

async function listen(http: Server): Promise<string> {
  await new Promise<void>((resolve) => http.listen(0, '127.0.0.1', resolve));
  return `https://127.0.0.1:${(http.address() as AddressInfo).port}`;
}

describe('dialling', function () {
  const folder = makeFolder();
  const [here, there] = ['here', 'there'].map((name) => openIdentity(join(folder, name))) as [
    Identity,
    Identity,
  ];
  const ids = new LiveIds([]);
  const closed: (() => Promise<unknown>)[] = [];

  /** Starts a transport that advertises `address`, or its real address if that is empty. */
  async function station(identity: Identity, address = ''): Promise<string> {
    const http = createPeerServer(identity);
    const url = await listen(http);
    const contents = new Contents();
    const options = {
      http,
      tls,
      identity,
      ids,
      contents,
      deliver: () => null,
      address: address || url,
      addressOf: () => '',
      onFalse: () => undefined,
    };
    const transport = new Transport(options);
    closed.push(() => transport.close());
    return url;
  }

  /** Starts a fake node that replies to the handshake challenge with `answer`. */
  async function impostor(answer: (challenge: Uint8Array) => Promise<unknown[]>): Promise<string> {
    const http = createPeerServer(there);
    const url = await listen(http);
    const server = new SocketServer(http, { transports: ['websocket'] });
    server.on('connection', (socket) => {
      socket.on('hello', (challenge: Uint8Array, respond: (...words: unknown[]) => void) => {
        void answer(challenge).then((words) => respond(...words));
      });
    });
    closed.push(() => server.close());
    return url;
  }

  after(async () => {
    await Promise.all(closed.map((close) => close()));
    removeFolder(folder);
  });

  it('R5.1-2: verifies the node at an address, and returns its id and URL', async () => {
    const url = await station(there);
    expect(await dial(url, there.id, ids, here)).to.deep.include({ id: there.id, detail: '' });
    const { id, url: found } = await dial(url.replace('https://127.0.0.1', 'localhost'), null, ids, here);
    expect([id, found], 'a host name is resolved').to.deep.equal([
      there.id,
      `${url.replace('https', 'http')}/`,
    ]);
  });

  it('R5.1-2: rejects a different node, a relayed challenge and an invalid proof', async () => {
    const url = await station(there);
    const other = await dial(url, here.id, ids, here);
    expect(other).to.deep.include({ id: there.id, url: null });
    expect(other.detail).to.match(/another node/);

    const relay = await impostor(async (challenge) => {
      const socket = io(url, {
        transports: ['websocket'],
        forceNew: true,
        agent: new PeerAgent(here, null) as never,
        auth: { greeting: OWN_GREETING },
      });
      const words = await new Promise<unknown[]>((resolve) =>
        socket.emit('hello', challenge, (...proof: unknown[]) => resolve(proof)),
      );
      socket.disconnect();
      return words;
    });
    expect((await dial(relay, there.id, ids, here)).detail).to.match(/is not its address/);

    const adversaries: [string, (challenge: Uint8Array, own: string) => unknown[]][] = [
      ['with another key', (challenge, own) => [there.publicKey, own, signHello(here, challenge, own)]],
      ['for another challenge', (_, own) => [there.publicKey, own, signHello(there, Buffer.alloc(32), own)]],
      ['for another address', (challenge, own) => [there.publicKey, own, signHello(there, challenge, 'x')]],
      ['empty proof', () => []],
      ['wrong field types', () => [1, {}, 'text']],
    ];
    for (const [what, answer] of adversaries) {
      let own = '';
      own = await impostor((challenge) => Promise.resolve(answer(challenge, own)));
      const result = await dial(own, there.id, ids, here);
      expect(result.url, what).to.equal(null);
      expect(result.detail, what).to.match(/did not prove/);
    }
  });

  it('promptly explains a refused connection, an invalid address and a timeout', async () => {
    const http = createServer();
    const url = await listen(http);
    await new Promise((resolve) => http.close(resolve));
    expect((await dial(url, there.id, ids, here)).detail).to.match(/cannot connect/);
    expect((await dial('no such host.invalid:1', null, ids, here)).url).to.equal(null);
    expect((await dial('ftp://127.0.0.1:1', there.id, ids, here)).detail).to.match(/http or https/);
    const silent = await impostor(() => new Promise(() => undefined));
    const beganMs = performance.now();
    expect((await dial(silent, there.id, ids, here)).detail).to.match(/no response/);
    expect(performance.now() - beganMs).to.be.lessThan(5_000);
  });

  it('bounds the send buffer for a connected peer that stops reading', async () => {
    const http = createPeerServer(there);
    const own = createPeerServer(here);
    const url = await listen(http);
    const ownUrl = await listen(own);
    const connections: Socket[] = [];
    http.on('secureConnection', (socket: Socket) => connections.push(socket));
    const [hearing, speaking] = [
      { http, identity: there, address: url },
      { http: own, identity: here, address: ownUrl },
    ].map((end) => {
      const none = { ids, tls, contents: new Contents(), deliver: () => null, addressOf: () => '' };
      const transport = new Transport({ ...end, ...none });
      closed.push(() => transport.close());
      return transport;
    }) as [Transport, Transport];
    speaking.route(there.id, url);
    const from = ids.peerOf(here.id);
    const to = ids.peerOf(there.id);
    const envelope = testEnvelope({
      kind: MANIFEST_WANTED,
      from,
      to,
      origin: from,
      body: {},
    });
    speaking.send(envelope, new Encoder(ids).envelope(envelope));
    expect(await until(() => hearing.received === 1, 5_000)).to.equal(true);
    for (const socket of connections) socket.pause();
    for (let i = 0; i < 100 && speaking.unsent.size === 0; i++) {
      speaking.send(envelope, Buffer.alloc(1_000_000));
      await new Promise((resolve) => setImmediate(resolve));
    }
    expect([...speaking.unsent]).to.deep.equal([['peer too slow', 1]]);
    for (const socket of connections) socket.destroy();
  });

  it('reports a refused connection immediately on every send', async () => {
    const http = createPeerServer(here);
    const gone = createServer();
    const address = await listen(http);
    const nowhere = await listen(gone);
    await new Promise((resolve) => gone.close(resolve));
    const reported: string[] = [];
    const transport = new Transport({
      http,
      tls,
      identity: here,
      ids,
      contents: new Contents(),
      deliver: () => null,
      address,
      addressOf: () => '',
      onUnreached: (id) => reported.push(id),
    });
    closed.push(() => transport.close());
    transport.route(there.id, nowhere);
    const envelope = testEnvelope({
      kind: MANIFEST_WANTED,
      from: ids.peerOf(here.id),
      to: ids.peerOf(there.id),
      origin: ids.peerOf(here.id),
      body: {},
    });
    // The third send happens after automatic reconnection has backed off.
    for (const [i, pauseMs] of [0, 0, 1_000].entries()) {
      await new Promise((resolve) => setTimeout(resolve, pauseMs));
      const beganMs = performance.now();
      transport.send(envelope, new Encoder(ids).envelope(envelope));
      await until(() => reported.length > i, 2_000);
      expect(performance.now() - beganMs).to.be.lessThan(1_000);
    }
    expect(reported).to.deep.equal([there.id, there.id, there.id]);
  });

  it('keeps a connection to a peer that has proved its key, but is slow to greet', async () => {
    const http = createPeerServer(there);
    const url = await listen(http);
    const server = new SocketServer(http, { transports: ['websocket'] });
    closed.push(() => server.close());
    const ignore = () => false;
    const events = {
      onGreeted: () => true,
      onConflict: ignore,
      onFrame: ignore,
      onStream: ignore,
      onMet: ignore,
      onReceiving: ignore,
      onLost: ignore,
      onUnreached: ignore,
    };
    const { mock: timers } = mock.method(globalThis, 'setTimeout');
    const link = new Link(there.id, here, {} as never, () => [url], events);
    // Take over the dial timeout, to fire it between the TLS handshake and the greeting.
    const dialTimer = timers.calls.at(-1)!;
    timers.restore();
    clearTimeout(dialTimer.result);
    try {
      expect(dialTimer.arguments[1]).to.equal(3_000);
      const socket = await new Promise<ServerSocket>((resolve) => server.once('connection', resolve));
      dialTimer.arguments[0]!();
      socket.emit('nonce', LINK_NONCE, null, OWN_GREETING);
      await until(() => link.isSpeaking || socket.disconnected);
      expect(link.isSpeaking).to.equal(true);
    } finally {
      link.close();
    }
  });
});
