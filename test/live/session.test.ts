import { once } from 'node:events';
import { createServer, type Server } from 'node:http';
import type { AddressInfo } from 'node:net';
import { expect } from 'chai';
import { Server as SocketServer } from 'socket.io';
import { io, type Socket } from 'socket.io-client';
import { Envelope } from '../../core/kernel/envelope.ts';
import { Encoder } from '../../core/node/codec.ts';
import { MANIFEST_WANTED } from '../../core/schema/kinds.ts';
import { FrameReceiver } from '../../live/base/frames.ts';
import { LiveIds, ephemeralIdentity, signFrame, signHello, type Identity } from '../../live/base/identity.ts';
import { Contents } from '../../live/devices/contents.ts';
import { createExchange, Session } from '../../live/net/session.ts';
import { Transport } from '../../live/net/transport.ts';
import { until } from './pilot.ts';

describe('session frames', () => {
  const [receiver, sender, other] = [ephemeralIdentity(), ephemeralIdentity(), ephemeralIdentity()];
  const ids = new LiveIds([]);
  const cleanUps: (() => unknown)[] = [];
  let transport: Transport;
  let url: string;

  async function listen(): Promise<[Server, string]> {
    const http = createServer().listen(0, '127.0.0.1');
    await once(http, 'listening');
    return [http, `http://127.0.0.1:${(http.address() as AddressInfo).port}`];
  }

  async function startTransport(identity: Identity): Promise<[Transport, string]> {
    const [http, address] = await listen();
    const started = new Transport({
      http,
      identity,
      ids,
      address,
      contents: new Contents(),
      deliver: () => null,
      addressOf: () => '',
    });
    cleanUps.push(() => started.close());
    return [started, address];
  }

  function envelopeFrom({ id }: Identity): [Envelope, Uint8Array] {
    const from = ids.peerOf(id);
    const fields = { kind: MANIFEST_WANTED, from, origin: from, to: ids.peerOf(receiver.id), body: {} };
    const envelope = Object.assign(new Envelope(), fields);
    return [envelope, new Encoder(ids).envelope(envelope)];
  }

  const frameOf = (session: Session, n: number, from = sender) =>
    session.seal({ bytes: envelopeFrom(from)[1], contents: [] }, n)!;

  async function connect() {
    const socket = io(url, { transports: ['websocket'], forceNew: true });
    cleanUps.unshift(() => socket.disconnect());
    const [nonce, offered] = await new Promise<Uint8Array[]>((resolve) =>
      socket.once('nonce', (...sent) => resolve(sent)),
    );
    return { socket, nonce, offered, ...Session.open(sender, nonce, offered)! };
  }

  /** Sends a frame, and returns `delivered` or the reason for its refusal. */
  async function verdictOf(socket: Socket, frame: unknown[], event = 'frame'): Promise<string> {
    transport.received = 0;
    transport.refused.clear();
    socket.emit(event, ...frame);
    await until(() => transport.received + transport.refused.size > 0, 5_000);
    return transport.received > 0 ? 'delivered' : [...transport.refused.keys()].join();
  }

  beforeEach(async () => {
    [transport, url] = await startTransport(receiver);
  });

  afterEach(async () => {
    for (const cleanUp of cleanUps.splice(0)) await cleanUp();
  });

  it('are delivered once, and share their sequence numbers with signed frames', async () => {
    const { socket, nonce, session, opening } = await connect();
    socket.emit('session', ...opening);
    expect(await verdictOf(socket, frameOf(session, 1))).to.equal('delivered');
    expect(await verdictOf(socket, frameOf(session, 1))).to.equal('said before');
    const [, bytes] = envelopeFrom(sender);
    const signed = (n: number) => [
      sender.publicKey,
      n,
      bytes,
      signFrame(sender, { nonce, n }, bytes),
      [],
      Buffer.of(),
    ];
    expect(await verdictOf(socket, signed(1), 'envelope')).to.equal('said before');
    expect(await verdictOf(socket, signed(2), 'envelope')).to.equal('delivered');
  });

  it('are refused if they were changed, are malformed or name another sender', async () => {
    const { socket, session, opening } = await connect();
    socket.emit('session', ...opening);
    const frame: unknown[] = frameOf(session, 1);
    const forged = frameOf(session, 1, other);
    for (const changed of [frame.with(0, 2), frame.with(1, forged[1]), frame.with(2, '')])
      expect(await verdictOf(socket, changed)).to.equal('bad signature');
    for (const malformed of [[], frame.with(0, 0), frame.with(1, 5), frame.with(3, [9]), frame.with(4, null)])
      expect(await verdictOf(socket, malformed)).to.equal('malformed frame');
    expect(await verdictOf(socket, forged)).to.equal('wrong sender');
  });

  it('are refused unless the sender signed both keys for this connection', async () => {
    const earlier = await connect();
    type Connection = typeof earlier;
    const openings: Record<string, (connection: Connection) => { session: Session; opening: unknown[] }> = {
      'no opening': ({ session }) => ({ session, opening: [] }),
      'the opening of another connection': () => earlier,
      'a replaced key of the receiver': ({ nonce }) =>
        Session.open(sender, nonce, createExchange().getPublicKey())!,
      "another node's signature": ({ nonce, offered }) =>
        Session.open({ ...sender, privateKey: other.privateKey }, nonce, offered)!,
      'a key that is not on the curve': ({ nonce, offered, session }) => {
        const key = Buffer.alloc(65, 4);
        return {
          session,
          opening: [sender.publicKey, key, signFrame(sender, { nonce, n: 0 }, Buffer.concat([offered, key]))],
        };
      },
    };
    for (const [title, open] of Object.entries(openings)) {
      const connection = await connect();
      const { session, opening } = open(connection);
      connection.socket.emit('session', ...opening);
      expect(await verdictOf(connection.socket, frameOf(session, 1)), title).to.equal('bad signature');
    }
  });

  for (const [title, offered, expected] of [
    [
      'carry small envelopes to a peer that offers a key',
      [createExchange().getPublicKey()],
      ['session', 'frame', 'envelope'],
    ],
    ['are not sent to a peer of an earlier release', [], ['envelope', 'envelope']],
  ] as const)
    it(title, async () => {
      const [http, address] = await listen();
      const server = new SocketServer(http, { transports: ['websocket'] });
      const [sending] = await startTransport(sender);
      cleanUps.push(() => server.close());
      const seen: string[] = [];
      server.on('connection', (socket) => {
        socket.emit('nonce', new FrameReceiver().nonce, ...offered);
        socket.on('hello', (challenge, respond) =>
          respond(receiver.publicKey, address, signHello(receiver, challenge, address)),
        );
        socket.onAny((event) => seen.push(event));
      });
      sending.route(receiver.id, address);
      const [envelope, bytes] = envelopeFrom(sender);
      sending.send(envelope, bytes);
      sending.send(envelope, Buffer.alloc(100_000));
      await until(() => seen.length > expected.length, 5_000);
      expect(seen).to.deep.equal(['hello', ...expected]);
    });
});
