import {
  appendFileSync,
  existsSync,
  mkdirSync,
  readdirSync,
  readFileSync,
  rmSync,
  statSync,
  writeFileSync,
} from 'node:fs';
import { join } from 'node:path';
import { expect } from 'chai';
import { readDocument } from '../../../core/kernel/document-codec.ts';
import type { Kind } from '../../../core/kernel/payload.ts';
import { FEATURES } from '../../../core/node/features.ts';
import { LOAD, STORE } from '../../../core/schema/kinds.ts';
import { VERSION } from '../../../core/node/version.ts';
import { recordOf, type DiskWrite } from '../../../core/schema/disk-records.ts';
import { EMPTY_CONSENT_LOG } from '../../../core/schema/consent-documents.ts';
import { EMPTY_COPY, metadataKey, podKey } from '../../../core/schema/pod-records.ts';
import { hashBytes, LiveIds, ephemeralIdentity } from '../../../live/base/identity.ts';
import { Contents } from '../../../live/devices/contents.ts';
import { Disk, recordBoot } from '../../../live/devices/disk.ts';
import { listDamagedLogs, RecordLog } from '../../../live/devices/record-log.ts';
import { UnknownFormat } from '../../../live/devices/stored-format.ts';
import { ClusterWatch } from '../../../live/pilot/cluster-watch.ts';
import { startFederation } from '../../../live/pilot/federation.ts';
import { testEnvelope } from '../../support/test-envelope.ts';
import { makeFolder, pilotNode, pilotOf, removeFolder } from '../support/pilot.ts';
import { salvageFolder } from '../../../live/devices/salvage.ts';

describe('the stored format of a live node', () => {
  const ids = new LiveIds([]);
  const pilot = pilotOf([pilotNode('france/gateway', 'eu/fr', ['gateway', 'index'])]);
  let folder: string;
  let path: string;

  beforeEach(() => {
    folder = makeFolder();
    path = join(folder, 'records.log');
  });
  afterEach(() => removeFolder(folder));

  const write = (key: string): DiskWrite[] => [
    { key, record: recordOf({ node: { epoch: 7, manifestVersion: 1 } }) },
  ];
  const read = (file = path) => readFileSync(file, 'latin1');
  const sample = (format: number) =>
    readFileSync(new URL(`stored-formats/records-${format}.txt`, import.meta.url), 'latin1');
  const snapshot = () =>
    readdirSync(folder, { recursive: true, encoding: 'utf8' })
      .sort()
      .map((name) => [name, statSync(join(folder, name)).isFile() ? read(join(folder, name)) : null]);
  const openDisk = (kind: Kind = LOAD, body: object = { after: '' }) =>
    new Promise((resolve) =>
      new Disk(folder, ids, new Contents(), (error) => expect.fail(error.message)).handle(
        testEnvelope({ kind, body }),
        resolve,
      ),
    );

  describe('of an earlier release', () => {
    for (const [format, count, documents] of [
      [1, 10, 0],
      [2, 44, 30],
    ] as const)
      it(`format ${format} is read completely, and upgraded without changing a record`, async () => {
        writeFileSync(path, sample(format));
        const usage = new Map<string, DiskWrite>();
        const log = new RecordLog(path, ids, { onUsage: (one) => usage.set(one.key, one) });
        const records = [...log.records.values(), ...usage.values()].flatMap(({ record }) => record ?? []);
        expect([records.length, log.loss]).to.deep.equal([count, null]);
        const hashes = records.flatMap(
          ({ pod }) => pod?.copy?.versions.map(({ content }) => content.hash) ?? [],
        );
        expect(hashes).to.include(hashBytes('And what I wrote later.\n'));
        const stored = records.flatMap(({ feature }) => feature ?? []);
        expect(stored).to.have.length(documents);
        for (const { feature, document } of stored) {
          const { disk } = FEATURES.find(({ name }) => name === feature)!;
          expect(readDocument(ids, disk!, document), `a document of ${feature}`).not.to.equal(null);
        }
        await log.append(write('new'));
        const upgraded = sample(format).replace('watershed records 1\n', 'watershed records 8\n');
        expect(read().slice(0, upgraded.length)).to.equal(upgraded);
        expect(new RecordLog(path, ids).records).to.deep.equal(log.records);
        expect(listDamagedLogs(folder)).to.deep.equal([]);
      });

    it('opens a log of format 6, and detects that it has lost an acknowledged line', async () => {
      const log = new RecordLog(path, ids);
      for (const key of ['a', 'b']) await log.append(write(key));
      const older = read().replace(/\d+/, '6');
      writeFileSync(path, older);
      const opened = new RecordLog(path, ids);
      expect([opened.loss, ...opened.records.keys()]).to.deep.equal([null, 'a', 'b']);
      writeFileSync(path, older.replace(/.*\n$/, ''));
      expect(new RecordLog(path, ids).loss).to.contain('has only');
    });

    it('keeps its boot count, in a file on which 0.1.0 stops', () => {
      const file = join(folder, 'boot-count.json');
      writeFileSync(file, '{"format":1,"bootCount":7,"bootNumber":9000}');
      expect(recordBoot(folder, 0)).to.deep.equal({ count: 8, number: 9_001 });
      const fields = JSON.parse(read(file));
      expect(fields).to.include({ format: 8, version: VERSION, boots: 8 });
      // 0.1.0 requires an integer here before it opens the log, and prints any other value.
      expect(fields.bootCount).to.be.a('string').that.includes('needs Watershed 0.2.0 or later');
      expect(recordBoot(folder, 0).count).to.equal(9);
    });
  });

  describe('of a later release', () => {
    for (const [name, text, advice] of [
      ['records.log', 'watershed records 9\nanything\n', 'the later release'],
      ['records.log', 'watershed records 12 compressed', 'the later release'],
      ['boot-count.json', '{"format":9,"version":"0.8.0","boots":1}', 'Watershed 0.8.0 or later'],
    ] as const)
      it(`is refused by node and launcher, and no file changes: ${JSON.stringify(text)}`, async () => {
        const own = join(folder, 'nodes', 'france.gateway');
        mkdirSync(own, { recursive: true });
        writeFileSync(join(own, name), text);
        writeFileSync(join(own, 'config.json'), 'written by the later release');
        const before = snapshot();
        expect(() => recordBoot(own, 0)).to.throw(UnknownFormat, advice);
        if (name === 'records.log') expect(() => new RecordLog(join(own, name), ids)).to.throw(UnknownFormat);
        const refusal = await startFederation(pilot, { folder }).then(
          (federation) => federation.stop(),
          (error) => error.message,
        );
        expect(refusal).to.include(join(own, name)).and.include('reads only formats 1 to 8');
        expect(snapshot()).to.deep.equal(before);
      });

    it('is recognised by an intact line that does not decode, which is not damage', async () => {
      await new RecordLog(path, ids).append(write('a'));
      const payload = Buffer.from([1, 1, 97, 9, 9, 9]).toString('base64');
      appendFileSync(path, `${hashBytes(payload).slice(0, 16)} ${payload}\n`);
      const before = snapshot();
      expect(() => new RecordLog(path, ids)).to.throw(UnknownFormat, 'line 3 is intact');
      expect(snapshot()).to.deep.equal(before);
    });
  });

  describe('with a damaged log', () => {
    const garble = (line: number) => (text: string) =>
      text
        .split('\n')
        .map((one, i) => (i === line ? `\xff${one.slice(1)}` : one))
        .join('\n');
    const damages = {
      'the header': garble(0),
      'a middle line': garble(2),
      'the last line': garble(3),
      'line ends converted to CRLF': (text: string) => text.replaceAll('\n', '\r\n'),
    };
    for (const [name, damage] of Object.entries(damages))
      it(`preserves the log byte for byte, and the contents that it may name: ${name}`, async () => {
        const log = new RecordLog(path, ids);
        for (const key of ['a', 'b', 'c']) await log.append(write(key));
        const damaged = damage(read());
        writeFileSync(path, damaged, 'latin1');
        const content = join(folder, 'contents', hashBytes('only copy'));
        mkdirSync(join(folder, 'contents'));
        writeFileSync(content, 'only copy');
        for (let boot = 0; boot < 3; boot++) {
          await openDisk();
          await new RecordLog(path, ids).append(write('d'));
        }
        expect(listDamagedLogs(folder).map((file) => read(file))).to.deep.equal([damaged]);
        expect(new RecordLog(path, ids).isDamaged).to.equal(false);
        expect(existsSync(content)).to.equal(true);
        rmSync(listDamagedLogs(folder)[0]!);
        await openDisk();
        expect(existsSync(content), 'while the loss is unaccounted for').to.equal(true);
        await salvageFolder(folder);
        await openDisk();
        expect(existsSync(content), 'after the operator has deleted the damaged log').to.equal(false);
      });

    for (const when of ['while it runs', 'before it starts'])
      it(`erases the kept contents of a pod that is deleted ${when}, and no others`, async () => {
        const owner = ids.peerOf(ephemeralIdentity().id);
        const deleted = hashBytes('deleted');
        const other = hashBytes('other');
        const log = new RecordLog(path, ids);
        mkdirSync(join(folder, 'contents'));
        for (const pod of [deleted, other]) {
          const content = { hash: hashBytes(pod), sizeBytes: pod.length, keyId: 0 };
          writeFileSync(join(folder, 'contents', content.hash), pod);
          const dot = { host: owner, epoch: 1, n: 1 };
          const versions = [{ content, dot, context: [], writer: owner, writerBoot: 1, n: 1, wallUs: 1 }];
          await log.append([
            { key: podKey(pod), record: recordOf({ pod: { pod, copy: { ...EMPTY_COPY, versions } } }) },
          ]);
        }
        await log.append(write('a'));
        await log.append(write('b'));
        writeFileSync(path, garble(2)(garble(1)(read())), 'latin1');
        const deletion = { owner, number: 1, signature: '' };
        const podMetadata = { pod: deleted, policy: null, deletion, consentLog: EMPTY_CONSENT_LOG };
        const writes = [{ key: metadataKey(deleted), record: recordOf({ podMetadata }) }];
        if (when === 'while it runs') await openDisk(STORE, { writes });
        else {
          await new RecordLog(path, ids).append(writes);
          await openDisk();
        }
        expect(readdirSync(join(folder, 'contents'))).to.deep.equal([hashBytes(other)]);
      });

    it('leaves the log alone if the copy cannot be written', async () => {
      writeFileSync(path, 'garbage\n');
      mkdirSync(`${path}.damaged-${hashBytes('garbage\n').slice(0, 8)}`);
      expect(await new RecordLog(path, ids).append(write('a')).catch(String)).to.match(/rename/);
      expect(read()).to.equal('garbage\n');
    });

    it('does not treat a last line truncated by a crash as damage', async () => {
      await new RecordLog(path, ids).append(write('a'));
      appendFileSync(path, '0123');
      await new RecordLog(path, ids).append(write('b'));
      expect(listDamagedLogs(folder)).to.deep.equal([]);
    });

    it('starts alone only after a salvage, and tells the operator once where the log is', async () => {
      const own = join(folder, 'nodes', 'france.gateway');
      mkdirSync(own, { recursive: true });
      writeFileSync(join(own, 'records.log'), 'garbage\n');
      const refusal = await startFederation(pilot, { folder }).then((started) => started.stop(), String);
      expect(refusal).to.include(`watershed node salvage ${own}`);
      await salvageFolder(own);
      const federation = await startFederation(pilot, { folder });
      await federation.stop();
      const watch = new ClusterWatch();
      const [preserved] = listDamagedLogs(own);
      expect(read(preserved)).to.equal('garbage\n');
      expect(watch.takeNews(federation.nodes)[0])
        .to.include('france/gateway was damaged')
        .and.include(preserved);
      expect(watch.takeNews(federation.nodes)).to.deep.equal([]);
    });
  });
});
