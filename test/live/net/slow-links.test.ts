import { once } from 'node:events';
import { connect, createServer, type AddressInfo, type Socket } from 'node:net';
import { PassThrough } from 'node:stream';
import { mock } from 'node:test';
import { setImmediate as nextTurn, setTimeout as sleep } from 'node:timers/promises';
import { expect } from 'chai';
import express from 'express';
import type { Envelope } from '../../../core/kernel/envelope.ts';
import { Encoder } from '../../../core/node/codec.ts';
import { NO_ADDRESS } from '../../../core/schema/admission-documents.ts';
import { CHUNK, LOAD, MANIFEST_WANTED } from '../../../core/schema/kinds.ts';
import { ephemeralIdentity, LiveIds } from '../../../live/base/identity.ts';
import { RATE_WINDOW_MS } from '../../../live/base/minimum-rate.ts';
import { routeContents } from '../../../live/http/models/contents-http.ts';
import { acknowledgeBytes, LinkWatch } from '../../../live/net/link-watch.ts';
import { createPeerServer } from '../../../live/net/peer-tls.ts';
import { SendWindow } from '../../../live/net/send-window.ts';
import { Transport } from '../../../live/net/transport.ts';
import { UploadPacer } from '../../../live/net/upload-pacer.ts';
import type { LiveNode } from '../../../live/node/live-node.ts';
import { testEnvelope } from '../../support/test-envelope.ts';
import { makeFolder, removeFolder, until } from '../support/pilot.ts';
import { PodDisk } from '../support/pod-disk.ts';

const BLOB = Buffer.alloc(1_000_000, 'weights');
/** Shorter than the 45 s after which socket.io gives up a connection by itself. */
const WAIT_MS = 30_000;

describe('nodes on slow or broken links', function () {
  this.timeout(90_000);
  const addresses = new Map<string, string>();
  const closers: (() => unknown)[] = [];

  afterEach(async () => {
    mock.restoreAll();
    for (const close of closers.splice(0)) await close();
    addresses.clear();
  });

  /** Forwards a port. After `forget`, the open connections stay open but carry nothing. */
  async function startRouter(port: number) {
    const sockets: Socket[] = [];
    const limits = { replyBytes: Infinity };
    const router = createServer((outer) => {
      const inner = connect(port, '127.0.0.1');
      sockets.push(...[outer, inner].map((one) => one.on('error', () => undefined)));
      outer.pipe(inner).pipe(outer);
      inner.on('data', () => inner.bytesRead > limits.replyBytes && inner.unpipe().destroy() && outer.end());
    });
    await once(router.listen(0, '127.0.0.1'), 'listening');
    closers.push(() => [router.close(), sockets.map((one) => one.destroy())]);
    const address = `https://127.0.0.1:${(router.address() as AddressInfo).port}`;
    return { address, limits, sockets, forget: () => sockets.forEach((one) => one.unpipe()) };
  }

  async function startNode(standing: 'member' | 'bridge', isOutbound: boolean) {
    const folder = makeFolder();
    const identity = ephemeralIdentity();
    const ids = new LiveIds([]);
    const app = express();
    const disk = new PodDisk(folder);
    const { contents } = disk;
    await disk.ask(LOAD, { after: '' });
    const http = createPeerServer(identity).on('request', app);
    await once(http.listen(0, '127.0.0.1'), 'listening');
    const router = await startRouter((http.address() as AddressInfo).port);
    const address = isOutbound ? NO_ADDRESS : router.address;
    const arrivals: Envelope[] = [];
    const reports: Envelope[] = [];
    const transport = new Transport({
      http,
      identity,
      ids,
      address,
      contents,
      tls: {
        standingOf: () => standing,
        members: () => [...addresses.keys()].filter((id) => id !== identity.id),
      },
      addressOf: (id) => addresses.get(id) ?? '',
      deliver: (envelope) => (arrivals.push(envelope), null),
      onTransferring: (report) => reports.push(report),
    });
    routeContents(app, { contents, transport } as LiveNode);
    if (standing === 'member') addresses.set(identity.id, address);
    closers.push(
      () => transport.close(),
      () => removeFolder(folder),
    );
    const send = (to: string, kind: number, body: unknown, n = 1): void => {
      const from = ids.peerOf(identity.id);
      const envelope = testEnvelope({ kind, from, origin: from, to: ids.peerOf(to), n, body });
      transport.send(envelope, new Encoder(ids).envelope(envelope));
    };
    return {
      id: identity.id,
      router,
      contents,
      transport,
      carrier: transport.carrier,
      arrivals,
      reports,
      send,
    };
  }

  async function connectPair(role: 'member' | 'outbound-only member' | 'bridge behind a firewall') {
    const standing = role.includes('member') ? 'member' : 'bridge';
    const sender = await startNode(standing, role === 'outbound-only member');
    const receiver = await startNode(standing, false);
    sender.transport.route(receiver.id, receiver.router.address);
    sender.send(receiver.id, MANIFEST_WANTED, {});
    await until(() => receiver.arrivals.length > 0, WAIT_MS);
    receiver.send(sender.id, MANIFEST_WANTED, {});
    await until(() => sender.arrivals.length > 0, WAIT_MS);
    for (const { arrivals } of [sender, receiver]) arrivals.length = 0;
    const chunk = sender.contents.put(BLOB)!;
    const sendBlob = (n: number): void =>
      sender.send(receiver.id, CHUNK, { id: 'm', page: 0, place: 0, chunk }, n);
    return { sender, receiver, chunk, sendBlob };
  }

  for (const role of ['member', 'outbound-only member', 'bridge behind a firewall'] as const)
    it(`R5.2-5: report a download at both ends, and a repeated message joins it (${role})`, async () => {
      const { sender, receiver, chunk, sendBlob } = await connectPair(role);
      sender.carrier.pacer.bytesPerSecond = 30_000;
      sendBlob(7);
      await until(() => sender.reports.length > 0, WAIT_MS);
      sendBlob(8);
      sender.send(receiver.id, MANIFEST_WANTED, {}, 9);
      await until(() => receiver.arrivals.length > 0, WAIT_MS);
      sender.carrier.pacer.bytesPerSecond = Infinity;
      await until(() => receiver.arrivals.length === 3, WAIT_MS);
      expect(receiver.arrivals.map(({ n }) => n)).to.deep.equal([9, 7, 8]);
      expect(sender.reports[0]).to.nested.include({ n: 7, 'body.isIncoming': false });
      expect(receiver.reports[0]).to.nested.include({ n: 7, 'body.isIncoming': true });
      expect(receiver.carrier.fetchedBytes).to.equal(BLOB.length);
      expect(BLOB.equals(receiver.contents.get(chunk)!)).to.equal(true);
    });

  it('R5.2-5: finish a download whose connection breaks after every 100 kB', async () => {
    const { sender, receiver, sendBlob } = await connectPair('member');
    sender.router.limits.replyBytes = 100_000;
    sender.carrier.pacer.bytesPerSecond = 2e6;
    sendBlob(1);
    await until(() => receiver.arrivals.length + receiver.transport.refused.size > 0, WAIT_MS);
    expect([receiver.arrivals.length, receiver.carrier.fetchedBytes]).to.deep.equal([1, BLOB.length]);
    expect(sender.router.sockets.length / 2).to.be.above(6);
  });

  it('R5.2-5: end a download below the minimum rate', async () => {
    const { sender, receiver, sendBlob } = await connectPair('member');
    sender.carrier.pacer.bytesPerSecond = 10_000;
    sendBlob(1);
    await until(() => receiver.carrier.fetchedBytes > 0, WAIT_MS);
    const now = performance.now.bind(performance);
    mock.method(performance, 'now', () => now() + RATE_WINDOW_MS);
    await until(() => receiver.transport.refused.size > 0, WAIT_MS);
    expect([...receiver.transport.refused.keys()]).to.deep.equal(['content did not come']);
  });

  it('replace a connection that a router has forgotten, although the outbound-only node has nothing to send', async () => {
    const { sender: home, receiver: server } = await connectPair('outbound-only member');
    server.router.forget();
    for (let i = 0; i < WAIT_MS / 100 && home.arrivals.length === 0; i++, await sleep(100))
      server.send(home.id, MANIFEST_WANTED, {});
    expect(home.arrivals).not.to.have.length(0);
  });

  it('keep a silent connection if its peer is unreachable, or wakes up to answer both it and the probe', async () => {
    const probes = { unreachable: 0, busy: 0, dropped: 0 };
    const ended: string[] = [];
    for (const peer of ['unreachable', 'busy', 'dropped'] as const) {
      const socket = new PassThrough();
      const probe = (): Promise<boolean> => {
        probes[peer]++;
        if (peer === 'busy') setImmediate(() => socket.write('heard'));
        return Promise.resolve(peer !== 'unreachable');
      };
      const watch = new LinkWatch(socket, probe, () => ended.push(peer));
      watch.noteSent();
      closers.push(() => watch.stopWaiting());
    }
    await until(() => probes.unreachable > 1 && ended.length > 0, WAIT_MS);
    expect([ended, probes.busy]).to.deep.equal([['dropped'], 1]);
  });

  it('acknowledge a burst of bytes once at its start and once afterwards', async () => {
    const socket = new PassThrough();
    let count = 0;
    acknowledgeBytes(socket, () => count++);
    await nextTurn();
    for (let i = 0; i < 5; i++) socket.emit('data', Buffer.of(i));
    expect(count).to.equal(1);
    expect(await until(() => count === 2, WAIT_MS)).to.equal(true);
  });

  it('share `uploadRate` between all connections', async () => {
    const pacer = Object.assign(new UploadPacer(), { bytesPerSecond: 10e6 });
    const startMs = performance.now();
    await Promise.all([1, 2, 3, 4].map(() => pacer.write(new PassThrough().resume(), BLOB)));
    expect(performance.now() - startMs).to.be.above(300);
  });

  for (const mbit of [1, 5, 100])
    it(`R5.2-5: fill a tunnel of ${mbit} Mbit/s and 100 ms, and delay other frames by less than 250 ms`, () => {
      const window = new SendWindow();
      const flying: { bytes: number; sentMs: number; dueMs: number }[] = [];
      let freeMs = 0;
      let delayMs = 0;
      let sentBytes = 0;
      for (let nowMs = 0; nowMs < 60_000;) {
        for (let bytes; (bytes = window.nextPieceBytes(nowMs)) > 0; sentBytes += bytes) {
          window.noteSent(bytes);
          delayMs = Math.max(delayMs, freeMs - nowMs);
          freeMs = Math.max(freeMs, nowMs) + bytes / (mbit * 125);
          flying.push({ bytes, sentMs: nowMs, dueMs: freeMs + 100 });
        }
        const { bytes, sentMs, dueMs } = flying.shift()!;
        window.noteAcknowledged(bytes, sentMs, (nowMs = dueMs));
      }
      expect(sentBytes / (60_000 * mbit * 125)).to.be.above(0.9);
      expect(delayMs).to.be.below(250);
    });
});
