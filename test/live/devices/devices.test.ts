import { generateKeyPairSync } from 'node:crypto';
import {
  copyFileSync,
  existsSync,
  linkSync,
  mkdirSync,
  readFileSync,
  readdirSync,
  renameSync,
  rmSync,
  statSync,
  writeFileSync,
} from 'node:fs';
import type { AddressInfo } from 'node:net';
import { join } from 'node:path';
import { expect } from 'chai';
import { Encoder } from '../../../core/node/codec.ts';
import { DISK_FINE } from '../../../core/schema/disk-conditions.ts';
import { recordOf, type DiskWrite } from '../../../core/schema/disk-records.ts';
import { Envelope } from '../../../core/kernel/envelope.ts';
import {
  BEAT,
  INFER,
  INFERRED,
  LOAD,
  SIGN,
  STORE,
  STORED,
  type Inferred,
  type Loaded,
  type Signed,
} from '../../../core/schema/kinds.ts';
import { rankOfId } from '../../../core/kernel/peers.ts';
import { Accelerator } from '../../../live/devices/accelerator.ts';
import { AcceleratorDevice } from '../../../live/devices/accelerator-device.ts';
import { ContentFiles } from '../../../live/devices/content-files.ts';
import { Contents, isContentOf } from '../../../live/devices/contents.ts';
import type { Device } from '../../../live/devices/device.ts';
import { Disk, recordBoot } from '../../../live/devices/disk.ts';
import { writeEmbeddingModel } from '../../../live/devices/embedding-model.ts';
import {
  hashBytes,
  KeyError,
  LiveIds,
  MAX_PEERS,
  openIdentity,
  PeerTableFull,
  readIdentity,
  signHash,
} from '../../../live/base/identity.ts';
import { Keys } from '../../../live/devices/keys.ts';
import { decodeAnswer, encodeTask } from '../../../live/devices/payloads.ts';
import { RecordLog } from '../../../live/devices/record-log.ts';
import { Transport } from '../../../live/net/transport.ts';
import { testEnvelope } from '../../support/test-envelope.ts';
import { TINY_CHAT } from '../inference/tiny-models.ts';
import { makeFolder, removeFolder, sleep, until } from '../support/pilot.ts';
import { createPeerServer } from '../../../live/net/peer-tls.ts';
import { inEnglish } from '../../support/reasons.ts';

/** Sends a request to a device, and resolves to its reply. */
function askDevice(device: Device, kind: number, body: unknown): Promise<{ kind: number; body: unknown }> {
  const asked = testEnvelope();
  asked.kind = kind;
  asked.body = body;
  return new Promise((resolve) =>
    device.handle(asked, (answered, answer) => resolve({ kind: answered, body: answer })),
  );
}

describe('the devices of a live node', function () {
  let folder: string;

  beforeEach(() => {
    folder = makeFolder();
  });

  afterEach(() => removeFolder(folder));

  describe('DISK', () => {
    const ids = new LiveIds([]);
    const path = (): string => join(folder, 'records.log');
    let putBack: number;
    const open = (): Disk =>
      new Disk(folder, ids, new Contents(), (error) => expect.fail(error.message), {
        onPutBack: () => void putBack++,
      });

    beforeEach(() => {
      putBack = 0;
    });

    const write = (key: string, version: number | null): DiskWrite => ({
      key,
      record: version === null ? null : recordOf({ node: { epoch: 7, manifestVersion: version } }),
    });
    const store = async (disk: Disk, ...writes: DiskWrite[]): Promise<void> => {
      const stored = await askDevice(disk, STORE, { writes });
      expect(stored).to.deep.equal({ kind: STORED, body: { condition: DISK_FINE } });
    };
    const load = async (disk: Disk, after = ''): Promise<Loaded> =>
      (await askDevice(disk, LOAD, { after })).body as Loaded;
    const versions = ({ entries }: Loaded): unknown =>
      entries.map(({ key, record }) => `${key} ${record.node?.manifestVersion}`);

    it('starts empty without an error, and loads stored records after it is reopened', async () => {
      const disk = open();
      expect(await load(disk)).to.deep.equal({ entries: [], corrupt: [], next: '', condition: DISK_FINE });
      await store(disk, write('node', 1), write('b', 1));
      await store(disk, write('node', 2), write('a', 1), write('b', null));
      for (const again of [disk, open()])
        expect(versions(await load(again))).to.deep.equal(['a 1', 'node 2']);
    });

    it('returns records in pages, sorted by key', async () => {
      const disk = open();
      const keys = Array.from({ length: 100 }, (_, i) => `k${String(i).padStart(3, '0')}`);
      for (const key of keys.toReversed()) await store(disk, write(key, 1));
      const first = await load(disk);
      expect([first.entries.length, first.next]).to.deep.equal([64, 'k063']);
      const second = await load(disk, first.next);
      expect([second.entries.length, second.next]).to.deep.equal([36, '']);
      expect([...first.entries, ...second.entries].map(({ key }) => key)).to.deep.equal(keys);
    });

    it('ignores a last line truncated by a crash, and keeps the earlier records', async () => {
      await store(open(), write('node', 1));
      const whole = readFileSync(path(), 'latin1');
      const mark = readFileSync(join(folder, 'records.length'));
      await store(open(), write('node', 2), write('a', 2));
      const both = readFileSync(path(), 'latin1');
      for (let length = whole.length; length < both.length; length++) {
        writeFileSync(path(), both.slice(0, length));
        writeFileSync(join(folder, 'records.length'), mark);
        const disk = open();
        expect(await load(disk), `truncated to ${length} bytes`).to.deep.include({ corrupt: [] });
        expect(versions(await load(disk))).to.deep.equal(['node 1']);
      }
      const disk = open();
      await store(disk, write('a', 3));
      expect(versions(await load(open()))).to.deep.equal(['a 3', 'node 1']);
    });

    it('reports a file in an unknown format as a loss', async () => {
      for (const content of ['{"format":1}\n', 'null', '\0\0\0', '']) {
        writeFileSync(path(), content);
        expect(new RecordLog(path(), ids).loss).to.be.a('string');
        expect((await load(open())).entries.map(({ key }) => key)).to.deep.equal(['rollback/mark']);
      }
    });

    it('R4-3: detects a restored backup, and discards its stale node record and marks it', async () => {
      const membership = {
        key: 'membership',
        record: recordOf({ membership: { incarnation: 3, known: [] } }),
      };
      await store(open(), write('node', 7), membership);
      expect(putBack).to.equal(0);
      const backup = join(folder, 'records.backup');
      copyFileSync(path(), backup);
      await store(open(), write('node', 8));
      expect(versions(await load(open()))).to.include('node 8');
      expect(putBack).to.equal(0);
      renameSync(backup, path());
      const again = await load(open());
      expect([again.corrupt, again.entries.map(({ key }) => key)]).to.deep.equal([
        [],
        ['membership', 'rollback/mark'],
      ]);
      expect(putBack).to.equal(1);
      await store(open(), write('node', 1));
      expect(versions(await load(open()))).to.include('node 1');
      expect(putBack).to.equal(1);
    });

    it('compacts superseded records, so that the log stays bounded', async () => {
      const disk = open();
      const many = Array.from({ length: 16 }, (_, i) => write(`record-${i}-${'x'.repeat(100)}`, i));
      for (let i = 0; i < 200; i++) await store(disk, ...many);
      expect(statSync(path()).size).to.be.lessThan(200_000);
      expect((await load(open())).entries).to.have.length(16);
    });

    it('stores contents by hash, and deletes unreferenced ones', async () => {
      const contents = new Contents();
      const files = new ContentFiles(join(folder, 'contents'));
      contents.files = files;
      const content = contents.put(Buffer.from('what somebody asked'))!;
      await files.write(content, contents.get(content)!);
      const later = new Contents();
      later.files = new ContentFiles(join(folder, 'contents'));
      expect(Buffer.from(later.get(content)!).toString()).to.equal('what somebody asked');
      writeFileSync(join(folder, 'contents', content.hash), 'something else');
      expect(later.get(content), 'a file that does not match its hash is ignored').to.equal(undefined);
      await files.sweep();
      expect(readdirSync(join(folder, 'contents'))).to.deep.equal([]);
      expect(later.get({ ...content, hash: '../key.pem' })).to.equal(undefined);
    });

    it('does not mistake a crash during a log rewrite for a restored backup', async () => {
      await store(open(), write('node', 1));
      const before = join(folder, 'before');
      const mark = `${path()}.here`;
      linkSync(path(), before);
      const log = new RecordLog(path(), ids);
      await log.forgetStale();
      expect(readFileSync(mark, 'utf8').split('\n')).to.have.length(3);
      expect(new RecordLog(path(), ids).isPutBack, 'after a complete rewrite').to.equal(false);
      renameSync(before, path());
      expect(new RecordLog(path(), ids).isPutBack, 'with the old file still in place').to.equal(false);
      copyFileSync(path(), before);
      renameSync(before, path());
      const copy = new RecordLog(path(), ids);
      expect(copy.isPutBack).to.equal(true);
      await copy.forgetStale();
      expect(readFileSync(mark, 'utf8').split('\n'), 'the marker does not list the backup').to.have.length(2);
    });

    it('stops the node if the log cannot be read or written', async () => {
      const failed: string[] = [];
      const fail = (error: Error): void => void failed.push(error.message);
      const store = testEnvelope({ kind: STORE, body: { writes: [write('node', 1)] } });
      new Disk(join(folder, 'no', 'such'), ids, new Contents(), fail).handle(store, () =>
        expect.fail('the disk must not reply'),
      );
      mkdirSync(path());
      const load = testEnvelope({ kind: LOAD, body: { after: '' } });
      new Disk(folder, ids, new Contents(), fail).handle(load, () => expect.fail('the disk must not reply'));
      expect(await until(() => failed.length === 2, 10_000)).to.equal(true);
      expect(failed.join()).to.match(/ENOENT/);
    });
  });

  it('counts boots, durably', () => {
    const take = (): number => recordBoot(folder, 5_000_000).count;
    expect([1, 2, 3].map(take)).to.deep.equal([1, 2, 3]);
    // Simulate a restored boot count that is older than the journals.
    writeFileSync(join(folder, 'journal-7.jsonl'), '');
    expect(take()).to.equal(8);
    writeFileSync(join(folder, 'boot-count.json'), '{"bootCount":"9"}');
    expect(take).to.throw('a whole number is expected');
  });

  it('boot numbers are unique even if the disk was lost, restored or written by an older release', () => {
    const take = (wallMs: number): number => recordBoot(folder, wallMs * 1_000).number;
    const numbers = [take(9_000), take(9_500), take(9_500), take(8_000)];
    expect(numbers, 'with a clock that stops or goes back').to.deep.equal([9_000, 9_500, 9_501, 9_502]);
    const backup = readFileSync(join(folder, 'boot-count.json'));
    expect(take(20_000)).to.equal(20_000);
    writeFileSync(join(folder, 'boot-count.json'), backup);
    expect(take(30_000)).to.equal(30_000);
    rmSync(join(folder, 'boot-count.json'));
    expect(take(40_000)).to.equal(40_000);
    writeFileSync(join(folder, 'boot-count.json'), '{"format":1,"bootCount":7}');
    expect(recordBoot(folder, 50_000_000)).to.deep.equal({ count: 8, number: 50_000 });
  });

  it('readIdentity explains a missing or invalid key, and does not create one', () => {
    const nowhere = join(folder, 'nowhere');
    expect(() => readIdentity(nowhere)).to.throw(KeyError, `${nowhere}: there is no key.pem in this folder`);
    expect(existsSync(nowhere)).to.equal(false);
    const { id } = openIdentity(join(folder, 'mine'));
    expect(readIdentity(join(folder, 'mine')).id).to.equal(id);
    const path = join(folder, 'mine', 'key.pem');
    const curve = generateKeyPairSync('ec', { namedCurve: 'P-256' }).privateKey;
    for (const pem of ['garbage', curve.export({ type: 'pkcs8', format: 'pem' })]) {
      writeFileSync(path, pem);
      expect(() => readIdentity(join(folder, 'mine'))).to.throw(
        KeyError,
        `${path}: a private Ed25519 key is expected, as PEM, without a passphrase`,
      );
    }
  });

  it('R4-3: an id is the SHA-256 of the public key, and document signatures are not valid for frames', async () => {
    const identity = openIdentity(join(folder, 'node'));
    expect(openIdentity(join(folder, 'node')).id).to.equal(identity.id);
    expect(identity.id).to.equal(hashBytes(Buffer.from(identity.publicKey, 'base64url')));
    const entry = { id: identity.id, name: 'node', cluster: 'c', publicKey: identity.publicKey };
    const ids = new LiveIds([entry]);
    const self = ids.peerOf(identity.id);
    const document = hashBytes('a document');
    const keys = new Keys(folder, identity, new Contents(), (error) => expect.fail(error.message));
    const { body } = await askDevice(keys, SIGN, { hash: document });
    const { signature } = body as Signed;
    expect(ids.verify(self, document, signature)).to.equal(true);
    expect(ids.verify(self, hashBytes('another'), signature)).to.equal(false);
    expect(ids.verify(ids.peerOf(hashBytes('stranger')), document, signature)).to.equal(false);
    expect(ids.verify(-1, document, signature)).to.equal(false);
    expect(ids.verify(self, document, 'no signature')).to.equal(false);
    expect(new LiveIds([]).verify(0, document, signature), 'with an id that does not match the key').to.equal(
      false,
    );
    expect(signHash(identity, document)).to.equal(signature);
    expect(ids.rank(self)).to.equal(rankOfId(identity.id));
    const other = openIdentity(join(folder, 'other'));
    const strangers = new LiveIds([]);
    const stranger = strangers.peerOf(identity.id);
    expect(
      strangers.verify(stranger, document, signature),
      'using the public key embedded in the signature',
    ).to.equal(true);
    const asOther = signature.replace(identity.publicKey, other.publicKey);
    expect(strangers.verify(strangers.peerOf(other.id), document, asOther)).to.equal(false);
    expect(strangers.verify(strangers.peerOf(other.id), document, signature)).to.equal(false);
    expect(() => new LiveIds([{ ...entry, publicKey: other.publicKey }])).to.throw(
      'node: its id does not match',
    );
    expect(readFileSync(join(folder, 'node', 'key.pem'), 'utf8')).to.contain('PRIVATE KEY');
  });

  it('the peer table has a size limit', () => {
    const ids = new LiveIds([]);
    for (let i = 0; i < MAX_PEERS; i++) ids.peerOf(String(i));
    expect(() => ids.peerOf('one more')).to.throw(PeerTableFull);
    expect(ids.peerOf('5')).to.equal(5);
    expect(ids.idOf(5)).to.equal('5');
  });

  it('the content buffer is keyed by hash, and has a size limit', () => {
    const contents = new Contents(10);
    const six = contents.put(Buffer.from('sixsix'))!;
    expect(six).to.deep.equal({ hash: hashBytes('sixsix'), sizeBytes: 6, keyId: 0 });
    expect(contents.put(Buffer.from('sixsix')), 'a duplicate takes no space').to.deep.equal(six);
    expect(contents.put(Buffer.from('five5'))).to.equal(null);
    expect(contents.totalBytes).to.equal(6);
    expect(contents.get({ ...six, sizeBytes: 5 })).to.equal(undefined);
    expect(Buffer.from(contents.get(six)!).toString()).to.equal('sixsix');
    expect(isContentOf(six, Buffer.from('sixsix'))).to.equal(true);
    expect(isContentOf(six, Buffer.from('sixsiy'))).to.equal(false);
    expect(isContentOf({ ...six, sizeBytes: 7 }, Buffer.from('sixsix'))).to.equal(false);
  });

  it('ACCELERATOR neither fills nor reads the prompt cache for a job with pods', async () => {
    const accelerator = await Accelerator.create({
      provider: 'cpu',
      models: [{ name: 'chat', path: TINY_CHAT }],
    });
    const contents = new Contents();
    const device = new AcceleratorDevice({
      accelerator,
      contents,
      identity: openIdentity(folder),
      folder: join(folder, 'loaded'),
    });
    const prompt = contents.put(encodeTask({ kind: 'text', text: 'water', cachePartition: 'ann' }));
    const pod = contents.put(Buffer.from('water'));
    try {
      const hits = [];
      for (const contexts of [[pod], [], [pod], []]) {
        const { body } = await askDevice(device, INFER, {
          model: 'chat',
          version: '',
          prompt,
          contexts,
          maxTokens: 1,
        });
        hits.push('cachedTokens' in decodeAnswer(contents.get((body as Inferred).answer!)!).output);
      }
      expect(hits).to.deep.equal([false, false, false, true]);
    } finally {
      await accelerator.close();
    }
  });

  it('ACCELERATOR replies with an answer, or with an error if inference fails', async () => {
    const path = join(folder, 'model.onnx');
    await writeEmbeddingModel(path);
    const accelerator = await Accelerator.create({ provider: 'cpu', models: [{ name: 'near', path }] });
    const contents = new Contents();
    const device = new AcceleratorDevice({
      accelerator,
      contents,
      identity: openIdentity(folder),
      folder: join(folder, 'loaded'),
    });
    const prompt = contents.put(Buffer.from('water'))!;
    const infer = async (body: object): Promise<Inferred> => {
      const answer = await askDevice(device, INFER, {
        model: 'near',
        version: '',
        prompt,
        contexts: [],
        contextTokens: 5,
        maxTokens: 0,
        ...body,
      });
      expect(answer.kind).to.equal(INFERRED);
      return answer.body as Inferred;
    };
    try {
      const { answer, provider, error, computedUs } = await infer({});
      expect([provider, error]).to.deep.equal(['cpu', '']);
      expect(Number.isSafeInteger(computedUs)).to.equal(true);
      expect(decodeAnswer(contents.get(answer!)!).model).to.equal('near');
      const gone = await infer({ prompt: { ...prompt, hash: hashBytes('gone') } });
      expect(inEnglish([gone.answer, gone.error])).to.deep.equal([
        null,
        'the prompt or a pod is no longer in memory',
      ]);
      const unknown = await infer({ model: 'ünknown'.repeat(60) });
      expect(unknown.answer).to.equal(null);
      expect(Buffer.byteLength(`accelerator: ${inEnglish(unknown.error)}`)).to.be.at.most(256);
    } finally {
      await accelerator.close();
    }
    expect(inEnglish((await infer({})).error)).to.contain('closed');
  });
});

describe('the transport with an unreachable peer', function () {
  it('keeps the newest messages in a bounded queue, and counts the dropped ones', async () => {
    const folder = makeFolder();
    const [here, there] = ['here', 'there'].map((name) => openIdentity(join(folder, name)));
    const roster = [here!, there!].map(({ id, publicKey }) => ({ id, name: id, cluster: 'c', publicKey }));
    const ids = new LiveIds(roster);
    const received: number[] = [];
    const contents = new Contents();
    const deliver = ({ n }: Envelope): null => {
      received.push(n);
      return null;
    };
    const tls = { standingOf: () => 'member' as const, members: () => [] };
    const sender = new Transport({
      http: createPeerServer(here!),
      tls,
      identity: here!,
      ids,
      contents,
      address: '',
      addressOf: () => '',
      onFalse: () => undefined,
      deliver,
    });
    const http = createPeerServer(there!);
    const receiver = new Transport({
      http,
      tls,
      identity: there!,
      ids,
      contents,
      address: '',
      addressOf: () => '',
      onFalse: () => undefined,
      deliver,
    });
    // A port that is free now, and where the peer will listen later.
    await new Promise<void>((resolve) => http.listen(0, '127.0.0.1', resolve));
    const { port } = http.address() as AddressInfo;
    await new Promise((resolve) => http.close(resolve));
    sender.route(there!.id, `https://127.0.0.1:${port}`);
    const encoder = new Encoder(ids);
    const beat = (n: number): void => {
      const envelope = testEnvelope();
      const load = { running: 0, queued: 0, slots: 0, room: 0, serviceUs: 0, freeMemoryBytes: 0 };
      const models = { installedModels: [], loadedModels: [], draining: false };
      envelope.kind = BEAT;
      envelope.from = envelope.origin = ids.peerOf(here!.id);
      envelope.to = ids.peerOf(there!.id);
      envelope.n = n;
      envelope.body = { version: { epoch: 1, version: 1 }, load: { ...load, ...models } };
      sender.send(envelope, encoder.envelope(envelope));
    };
    try {
      for (let n = 1; n <= 300; n++) beat(n);
      await sleep(50);
      expect(sender.unsent.get('peer out of reach')).to.equal(44);
      expect(sender.sentTo.get(there!.id)).to.deep.equal({ sent: 300, dropped: 44 });
      await new Promise<void>((resolve) => http.listen(port, '127.0.0.1', resolve));
      expect(await until(() => received.length >= 256, 5_000)).to.equal(true);
      expect(received).to.deep.equal(Array.from({ length: 256 }, (_, i) => 45 + i));
    } finally {
      await Promise.all([sender.close(), receiver.close()]);
      removeFolder(folder);
    }
  });
});
