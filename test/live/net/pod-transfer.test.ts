import { once } from 'node:events';
import { writeFileSync } from 'node:fs';
import type { AddressInfo } from 'node:net';
import { join } from 'node:path';
import { expect } from 'chai';
import express from 'express';
import { Encoder } from '../../../core/node/codec.ts';
import { NO_ADDRESS } from '../../../core/schema/admission-documents.ts';
import { MANIFEST_WANTED, POD_CHUNK } from '../../../core/schema/kinds.ts';
import { ephemeralIdentity, hashBytes, LiveIds } from '../../../live/base/identity.ts';
import { chunkPathOf } from '../../../live/devices/chunk-files.ts';
import { routeContents } from '../../../live/http/models/contents-http.ts';
import { isStalled } from '../../../live/net/link.ts';
import { createPeerServer } from '../../../live/net/peer-tls.ts';
import { Transport } from '../../../live/net/transport.ts';
import type { LiveNode } from '../../../live/node/live-node.ts';
import { testEnvelope } from '../../support/test-envelope.ts';
import { makeFolder, removeFolder, until } from '../support/pilot.ts';
import { PodDisk, refOf, replicaOf } from '../support/pod-disk.ts';

const POD = hashBytes('a pod');
const MIB = 1024 * 1024;
const CHUNKS = Array.from({ length: 6 }, (_, i) => Buffer.alloc(4 * MIB, `chunk ${i}`));
const REFS = CHUNKS.map(refOf);
const ALL_BYTES = CHUNKS.length * 4 * MIB;

describe('pod chunks between nodes', function () {
  this.timeout(60_000);
  const addresses = new Map<string, string>();
  const closers: (() => unknown)[] = [];

  afterEach(async () => {
    for (const close of closers.splice(0)) await close();
    addresses.clear();
  });

  /** Starts a member with a transport and a disk. `arrivals` lists the hash of each chunk's bytes, or 'probe'. */
  async function startNode(isOutbound: boolean) {
    const folder = makeFolder();
    const identity = ephemeralIdentity();
    const ids = new LiveIds([]);
    const app = express();
    const disk = new PodDisk(folder);
    const { contents } = disk;
    const http = createPeerServer(identity).on('request', app);
    if (!isOutbound) await once(http.listen(0, '127.0.0.1'), 'listening');
    const address = isOutbound ? NO_ADDRESS : `https://127.0.0.1:${(http.address() as AddressInfo).port}`;
    const arrivals: string[] = [];
    const transport = new Transport({
      http,
      identity,
      ids,
      address,
      contents,
      tls: {
        standingOf: () => 'member',
        members: () => [...addresses.keys()].filter((id) => id !== identity.id),
      },
      addressOf: (id) => addresses.get(id) ?? '',
      deliver: ({ kind, body }) => {
        arrivals.push(kind === POD_CHUNK ? hashBytes(contents.get(body.chunk!)!) : 'probe');
        return null;
      },
    });
    routeContents(app, { contents, transport } as LiveNode);
    addresses.set(identity.id, address);
    closers.push(
      () => transport.close(),
      () => removeFolder(folder),
    );
    const send = (to: string, kind: number, body: unknown): void => {
      const from = ids.peerOf(identity.id);
      const envelope = testEnvelope({ kind, from, origin: from, to: ids.peerOf(to), body });
      transport.send(envelope, new Encoder(ids).envelope(envelope));
    };
    return { id: identity.id, folder, disk, transport, arrivals, send };
  }

  /** Connects a sender that has the chunks on its disk to a receiver. */
  async function connect(outbound: 'sender' | 'receiver' | null = null) {
    const sender = await startNode(outbound === 'sender');
    const receiver = await startNode(outbound === 'receiver');
    await sender.disk.store(CHUNKS, replicaOf(POD, REFS));
    const probe = (): void => sender.send(receiver.id, MANIFEST_WANTED, {});
    if (outbound === 'receiver')
      await until(() => sender.transport.tunnelTo(receiver.id)?.destroy() !== undefined, 20_000);
    probe();
    expect(await until(() => receiver.arrivals.pop() === 'probe', 20_000)).to.equal(true);
    const sendChunks = (refs = REFS): void =>
      refs.forEach((chunk) => sender.send(receiver.id, POD_CHUNK, { pod: POD, hash: chunk.hash, chunk }));
    return { sender, receiver, probe, sendChunks };
  }

  for (const outbound of [null, 'receiver', 'sender'] as const)
    it(`arrive after a later probe, and stay in no buffer${outbound === null ? '' : `, if the ${outbound} is outbound-only`}`, async () => {
      const { sender, receiver, probe, sendChunks } = await connect(outbound);
      sendChunks();
      probe();
      await until(() => receiver.arrivals.length > REFS.length, 30_000);
      expect(receiver.arrivals).to.have.members(['probe', ...REFS.map(({ hash }) => hash)]);
      expect([receiver.arrivals[0], receiver.transport.carrier.fetchedBytes]).to.deep.equal([
        'probe',
        ALL_BYTES,
      ]);
      await new Promise(setImmediate);
      for (const { contents } of [sender.disk, receiver.disk])
        expect([contents.totalBytes, contents.pods.usedBytes]).to.deep.equal([0, { relayed: 0, stored: 0 }]);
    });

  it('are received in small pieces, between which other work runs', async () => {
    const { sender, receiver, sendChunks } = await connect();
    // From memory, the sender fills the connection at once.
    sender.disk.contents.pods.hold([sender.disk.contents.putPod(CHUNKS[0])!]);
    sendChunks(REFS.slice(0, 1));
    while (sender.transport.carrier.servedBytes === 0) await new Promise(setImmediate);
    let turns = 0;
    for (; receiver.arrivals.length === 0; turns++) await new Promise(setImmediate);
    expect(turns).to.be.at.least(24);
  });

  it('are downloaded only once the receiver has room, and once each', async () => {
    const { receiver, probe, sendChunks } = await connect();
    const { pods } = receiver.disk.contents;
    const filler = Array.from({ length: 20 }, (_, i) => ({ hash: `${i}`, sizeBytes: 4 * MIB, keyId: 0 }));
    const release = pods.hold(filler.filter((ref) => pods.offer('stored', ref, CHUNKS[0]!)));
    sendChunks([REFS[0]!, REFS[0]!]);
    probe();
    await until(() => receiver.arrivals.length > 0, 20_000);
    expect([receiver.arrivals, receiver.transport.carrier.fetchedBytes]).to.deep.equal([['probe'], 0]);
    release();
    await until(() => receiver.arrivals.length > 1, 20_000);
    expect([receiver.arrivals[1], receiver.transport.carrier.fetchedBytes]).to.deep.equal([
      REFS[0]!.hash,
      4 * MIB,
    ]);
  });

  for (const outbound of [null, 'sender'] as const)
    it(`are not delivered if damaged, and the ${outbound === null ? '' : 'outbound-only '}sender reports it`, async () => {
      const { sender, receiver, sendChunks } = await connect(outbound);
      writeFileSync(join(sender.folder, chunkPathOf(POD, REFS[0]!.hash)), 'X', { flag: 'r+' });
      sendChunks([REFS[0]!]);
      const losses = (): string[] => [
        ...sender.transport.unsent.keys(),
        ...receiver.transport.refused.keys(),
      ];
      await until(() => losses().length > 0, 20_000);
      expect(losses()).to.deep.equal(['content did not come']);
      expect([receiver.arrivals, sender.disk.damage[0]]).to.deep.equal([[], [POD, REFS[0]!.hash]]);
    });

  it('stall a connection by their bytes, however few packets are queued', () => {
    const engineWith = (count: number) => ({
      writeBuffer: CHUNKS.slice(0, count).map((data) => ({ data })),
      transport: {},
    });
    expect([1, 5].map((count) => isStalled(engineWith(count)))).to.deep.equal([false, true]);
  });
});
