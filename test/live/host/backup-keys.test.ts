import { appendFileSync, cpSync, existsSync, lstatSync, mkdirSync, readdirSync, readFileSync } from 'node:fs';
import fs, { renameSync, rmSync, statSync, symlinkSync, writeFileSync } from 'node:fs';
import { syncBuiltinESMExports } from 'node:module';
import { join } from 'node:path';
import { expect } from 'chai';
import { EMPTY_CONSENT_LOG } from '../../../core/schema/consent-documents.ts';
import { recordOf, type DiskRecord } from '../../../core/schema/disk-records.ts';
import { stagedKey } from '../../../core/schema/pod-chunks.ts';
import { EMPTY_COPY, KNOWN_HOSTS_KEY, metadataKey, podKey } from '../../../core/schema/pod-records.ts';
import { hashBytes, LiveIds, openIdentity, readIdentity } from '../../../live/base/identity.ts';
import { chunkPathOf } from '../../../live/devices/chunk-files.ts';
import { createKey } from '../../../live/devices/encryption.ts';
import { KeyFiles, readKeys } from '../../../live/devices/key-files.ts';
import { RecordLog } from '../../../live/devices/record-log.ts';
import { readKeyFile, updateKeyFile } from '../../../live/host/backup-keys.ts';
import { makeFolder, removeFolder } from '../support/pilot.ts';
import { runCommandLine } from '../support/terminal.ts';

const PASSPHRASE = 'a passphrase for the keys';
const KEYS = '--pod-keys ~/node.keys';
const DIARY = hashBytes('diary');
const PHOTO = hashBytes('photo');

describe("a node's key file", function () {
  this.timeout(300_000);
  const ids = new LiveIds([]);
  const self = ids.peerOf(hashBytes('self'));
  let folder: string;
  const at = (...names: string[]) => join(folder, ...names);
  const run = (line: string, secret = 'secret') =>
    runCommandLine(`node ${line} --passphrase-file ~/${secret}`, folder);
  const logOf = (node: string) => new RecordLog(at(node, 'records.log'), ids);
  const store = (key: string, record: Partial<DiskRecord> | null) =>
    logOf('node').append([{ key, record: record && recordOf(record) }]);
  const knowHosts = (...hosts: number[]) =>
    store(KNOWN_HOSTS_KEY, { knownHosts: { hosts, seenWallUs: 1, removals: null, majority: null } });
  const podsWithKeys = (node: string) => readKeys(at(node)).map(({ pod }) => pod);
  const savedPods = async () =>
    [...(await readKeyFile(at('node.keys'), PASSPHRASE)).keys.values()].map(({ pod }) => pod);
  const blobOf = (pod: string) => at('node', 'contents', hashBytes(`data of ${pod}`));

  async function must(line: string): Promise<string> {
    const { code, output } = await run(line);
    expect(code, output).to.equal(0);
    return output;
  }

  async function addPod(pod: string): Promise<void> {
    const keyId = await new KeyFiles(at('node', 'keys')).add(pod, createKey());
    const data = `data of ${pod}`;
    writeFileSync(blobOf(pod), data);
    const content = { hash: hashBytes(data), sizeBytes: data.length, keyId };
    const dot = { host: self, epoch: 1, n: 1 };
    const version = { content, dot, context: [], writer: self, writerBoot: 1, n: 1, wallUs: 1 };
    await store(podKey(pod), { pod: { pod, copy: { ...EMPTY_COPY, versions: [version] } } });
  }

  async function deletePod(pod: string): Promise<void> {
    const deletion = { owner: self, number: 1, signature: 'signed' };
    await store(metadataKey(pod), {
      podMetadata: { pod, policy: null, deletion, consentLog: EMPTY_CONSENT_LOG as never },
    });
    await new KeyFiles(at('node', 'keys')).destroy(pod);
    await store(podKey(pod), null);
  }

  beforeEach(async () => {
    folder = makeFolder();
    writeFileSync(at('secret'), `\ufeff${PASSPHRASE}\r\n`);
    openIdentity(at('node'));
    mkdirSync(at('node', 'contents'));
    await knowHosts(self);
    for (const pod of [DIARY, PHOTO]) await addPod(pod);
  });
  afterEach(() => removeFolder(folder));

  it('R6.1-10: opens an older archive, except for the pods that were deleted since', async () => {
    // A snapshot may end in a line that the node was still writing.
    appendFileSync(at('node', 'records.log'), '0123456789abcdef torn');
    expect(await must(`backup ~/node ~/monday ${KEYS}`)).to.contain('2 of 2 pods can be restored');
    expect(statSync(at('node.keys')).mode & 0o777).to.equal(0o600);
    for (const { key } of readKeys(at('node')))
      expect(readFileSync(at('node.keys')).includes(key)).to.equal(false);
    await deletePod(DIARY);
    await must(`backup ~/node ~/tuesday ${KEYS}`);
    expect(await savedPods()).to.deep.equal([PHOTO]);
    expect(await must(`restore ~/monday ~/restored ${KEYS}`)).to.match(
      /1 of 1 pod restored.*deleted them: 1 pod/,
    );
    expect(readKeys(at('restored'))).to.deep.equal(readKeys(at('node')));
    const log = logOf('restored');
    expect([log.isPutBack, log.loss]).to.deep.equal([true, null]);
    expect(log.records.get(metadataKey(DIARY))?.record.podMetadata?.deletion).to.include({
      owner: self,
      number: 1,
    });
  });

  it('keeps the keys that a node has lost, and never takes back a deleted key', async () => {
    cpSync(at('node'), at('stale'), { recursive: true });
    await deletePod(DIARY);
    await must(`backup ~/node ~/first ${KEYS}`);
    for (const name of ['keys', 'contents', 'records.log', 'records.log.here', 'records.length'])
      rmSync(at('node', name), { recursive: true });
    await must(`backup ~/node ~/wiped ${KEYS}`);
    expect(await savedPods()).to.deep.equal([PHOTO]);
    await must(`backup ~/stale ~/rolled-back ${KEYS}`);
    expect(await savedPods()).to.deep.equal([PHOTO]);
  });

  it('is not overwritten by a wrong passphrase, another node, an archive or a failed backup', async () => {
    await must(`backup ~/node ~/first ${KEYS}`);
    const before = readFileSync(at('node.keys'));
    openIdentity(at('other'));
    writeFileSync(at('wrong'), 'not the right passphrase');
    await deletePod(DIARY);
    cpSync(at('node'), at('broken'), { recursive: true });
    symlinkSync(at('nowhere'), at('broken', 'node.yaml'));
    const files = readdirSync(folder);
    for (const [line, expected, secret] of [
      [`backup ~/node ~/second ${KEYS}`, 'node.keys: the passphrase is wrong', 'wrong'],
      [`backup ~/other ~/second ${KEYS}`, 'each node needs its own'],
      [`backup ~/broken ~/second ${KEYS}`, 'node.yaml: no such file'],
      ['backup ~/node ~/node.keys --force', 'is a key file'],
      ['backup ~/node ~/second --pod-keys ~/first', 'this is a backup, not a key file'],
      ['backup ~/node ~/second --pod-keys ~/second', 'need different names'],
      ['backup ~/node ~/second --pod-keys ~/node/my.keys', "inside the node's folder"],
      ['backup ~/node ~/second --pod-keys -', 'needs a regular file'],
      ['restore ~/node.keys ~/restored', 'this is a key file, not a backup'],
    ]) {
      const { code, output } = await run(line, secret);
      expect(code, line).to.be.oneOf([1, 64]);
      expect(output).to.contain(expected);
    }
    expect([readFileSync(at('node.keys')), readdirSync(folder)]).to.deep.equal([before, files]);
  });

  it("refuses to restore with a damaged key file or another node's", async () => {
    await must(`backup ~/node ~/first ${KEYS}`);
    openIdentity(at('other'));
    await must('backup ~/other ~/second --pod-keys ~/other.keys');
    writeFileSync(at('cut.keys'), readFileSync(at('node.keys')).subarray(0, 300));
    for (const [name, expected] of [
      ['other', 'each node needs its own'],
      ['cut', 'the key file is incomplete'],
    ]) {
      const { code, output } = await run(`restore ~/first ~/restored --pod-keys ~/${name}.keys`);
      expect([code, existsSync(at('restored'))]).to.deep.equal([1, false]);
      expect(output).to.contain(expected);
    }
  });

  describe('without --pod-keys', () => {
    const nameFor = (node: string) => `node-${readIdentity(at(node)).id}.keys`;
    beforeEach(() => mkdirSync(at('backups')));

    it('R6.1-10: is one file per node beside the archives, where a restore finds it', async () => {
      openIdentity(at('other'));
      await must('backup ~/node ~/backups/monday');
      await must('backup ~/other ~/backups/other');
      await deletePod(DIARY);
      await must('backup ~/node ~/backups/tuesday');
      expect(statSync(at('backups', nameFor('node'))).mode & 0o777).to.equal(0o600);
      const names = ['monday', 'tuesday', 'other', nameFor('node'), nameFor('other')];
      expect(readdirSync(at('backups'))).to.have.members(names);
      symlinkSync(at('backups', 'tuesday'), at('latest'));
      expect(await must('verify-backup ~/latest')).to.contain('1 of 1 pod can be restored');
      expect(await must('restore ~/backups/monday ~/restored'))
        .to.contain(nameFor('node'))
        .and.contain('deleted them: 1 pod');
      expect(readKeys(at('restored'))).to.deep.equal(readKeys(at('node')));
    });

    it('R6.1-10: is needed for exit code 0, and a backup of the node that lacks the keys removes none', async () => {
      await must('backup ~/node ~/backups/monday');
      cpSync(at('backups', 'monday'), at('alone'));
      const refused = await run('restore ~/alone ~/keyless');
      expect([refused.code, existsSync(at('keyless'))]).to.deep.equal([1, false]);
      expect(refused.output).to.contain(nameFor('node')).and.contain('needed for 2 encrypted pods');
      for (const line of [
        'verify-backup ~/alone',
        'restore ~/alone ~/keyless --salvage',
        'backup ~/keyless ~/next',
      ]) {
        const { code, output } = await run(line);
        expect(code, line).to.equal(3);
        expect(output).to.contain('2 encrypted pods cannot be restored').and.contain(nameFor('node'));
      }
      await must('backup ~/keyless ~/backups/tuesday');
      await must('restore ~/backups/tuesday ~/restored');
      expect(podsWithKeys('restored')).to.have.members([DIARY, PHOTO]);
    });

    it('is neither replaced nor ignored if it cannot be read', async () => {
      const path = at('backups', nameFor('node'));
      writeFileSync(at('new'), 'the next passphrase');
      await must('backup ~/node ~/backups/monday');
      const before = readFileSync(path);
      const changed = await run('backup ~/node ~/backups/monday --force', 'new');
      expect([changed.code, readFileSync(path)]).to.deep.equal([1, before]);
      expect(changed.output).to.contain('passphrase is wrong').and.contain('a new folder');

      writeFileSync(path, before.subarray(0, 300));
      const cut = await run('restore ~/backups/monday ~/restored');
      expect([cut.code, existsSync(at('restored'))]).to.deep.equal([1, false]);
      expect(cut.output).to.contain('the key file is incomplete');

      rmSync(path);
      symlinkSync(at('unmounted', 'keys'), path);
      for (const line of ['backup ~/node ~/backups/tuesday', 'restore ~/backups/monday ~/restored'])
        expect(await run(line), line).to.include({ code: 1 });
      expect(lstatSync(path).isSymbolicLink()).to.equal(true);
    });

    it('has no place beside stdout or a device, so the backup is refused', async () => {
      for (const target of ['-', '/dev/null']) {
        const { code, output } = await run(`backup ~/node ${target}`);
        expect(code, target).to.equal(64);
        expect(output).to.contain('--pod-keys');
      }
    });
  });

  it('names a pod whose key is newer than the key file, and one whose data is damaged', async () => {
    await must(`backup ~/node ~/first ${KEYS}`);
    cpSync(at('node.keys'), at('old.keys'));
    const letter = hashBytes('letter');
    await addPod(letter);
    writeFileSync(blobOf(PHOTO), readFileSync(blobOf(PHOTO)).fill('x', 0, 1));
    const damaged = new RegExp(`missing or damaged.* pod ${PHOTO.slice(0, 12)}`);
    const backup = await run(`backup ~/node ~/second ${KEYS}`);
    expect(backup.code).to.equal(3);
    expect(backup.output).to.contain('2 of 3 pods').and.match(damaged);
    for (const line of ['verify-backup ~/second', 'restore ~/second ~/restored']) {
      const { code, output } = await run(`${line} --pod-keys ~/old.keys`);
      expect(code).to.equal(3);
      expect(output).to.contain('1 of 3 pods').and.match(damaged);
      expect(output).to.match(new RegExp(`lacks the key.* pod ${letter.slice(0, 12)}`));
    }
    expect(podsWithKeys('restored')).to.have.members([DIARY, PHOTO]);
  });

  describe('with a pod of several chunks and an unfinished upload', () => {
    const film = hashBytes('film');
    const pathOf = (node: string, text: string) => at(node, chunkPathOf(film, hashBytes(text)));
    const restoredChunks = () =>
      ['first', 'second', 'last', 'staged'].filter((text) => existsSync(pathOf('restored', text)));

    beforeEach(async () => {
      const [first, second, content, staged] = ['first', 'second', 'last', 'staged'].map((text) => {
        writeFileSync(pathOf('node', text), text);
        return { hash: hashBytes(text), sizeBytes: text.length, keyId: 0 };
      });
      const ids = { dot: { host: self, epoch: 1, n: 1 }, writer: self, writerBoot: 1, n: 1 };
      const version = { content, chunks: [first, second], context: [], wallUs: 1, ...ids };
      await store(podKey(film), { pod: { pod: film, copy: { ...EMPTY_COPY, versions: [version] } } });
      await store(stagedKey(film), { podStaged: { pod: film, chunks: [staged], damaged: [] } });
    });

    it('restores the chunks of the version only', async () => {
      await must(`backup ~/node ~/first ${KEYS}`);
      expect(await must(`restore ~/first ~/restored ${KEYS}`)).to.contain('3 of 3 pods');
      expect(restoredChunks()).to.deep.equal(['first', 'second', 'last']);
    });

    for (const damage of ['changed', 'unreadable'])
      it(`names the pod if a chunk is ${damage}, and restores it without that chunk`, async () => {
        const { readSync } = fs;
        const { ino } = statSync(pathOf('node', 'second'));
        if (damage === 'changed') writeFileSync(pathOf('node', 'second'), 'Second');
        else
          fs.readSync = ((...given: Parameters<typeof readSync>) => {
            if (fs.fstatSync(given[0]).ino === ino)
              throw Object.assign(new Error('i/o error'), { code: 'EIO' });
            return readSync(...given);
          }) as typeof readSync;
        syncBuiltinESMExports();
        const backup = await run(`backup ~/node ~/first ${KEYS}`).finally(() => {
          fs.readSync = readSync;
          syncBuiltinESMExports();
        });
        for (const { code, output } of [backup, await run(`restore ~/first ~/restored ${KEYS}`)]) {
          expect(code).to.equal(3);
          expect(output).to.match(new RegExp(`2 of 3 pods.*missing or damaged.* pod ${film.slice(0, 12)}`));
        }
        expect(restoredChunks()).to.deep.equal(['first', 'last']);
      });
  });

  it('is not written, nor is an archive, until a damaged record log has been salvaged', async () => {
    const path = at('node', 'records.log');
    writeFileSync(path, readFileSync(path).fill('!', 30, 31));
    const { code, output } = await run(`backup ~/node ~/first ${KEYS}`);
    expect([code, existsSync(at('first')), existsSync(at('node.keys'))]).to.deep.equal([1, false, false]);
    expect(output).to.contain('node restore').and.contain('node salvage');
    await runCommandLine('node salvage ~/node --yes', folder);
    await must(`backup ~/node ~/first ${KEYS}`);
  });

  it('does not vouch for the pods that a host stores without their keys, and takes a key once the host has it', async () => {
    await knowHosts(self, ids.peerOf(hashBytes('another host')));
    renameSync(at('node', 'keys'), at('withheld'));
    for (const line of ['backup ~/node ~/first', 'verify-backup ~/first']) {
      const { code, output } = await run(`${line} ${KEYS}`);
      expect(code, line).to.equal(4);
      expect(output).to.match(
        /0 of 2 pods.*2 encrypted pods cannot be restored: the node did not have the key/,
      );
    }
    renameSync(at('withheld'), at('node', 'keys'));
    await must(`backup ~/node ~/second ${KEYS}`);
    expect(await must(`verify-backup ~/first ${KEYS}`)).to.contain('2 of 2 pods');
  });

  it('loses no key to concurrent backups, and leaves no older version behind a link or in a draft', async () => {
    const summary = { id: hashBytes('self'), release: '', createdMs: 0 };
    const update = (keys: ReturnType<typeof readKeys>) =>
      updateKeyFile(at('node.keys'), PASSPHRASE, {
        summary,
        keys: new Map(keys.map((one) => [one.keyId, one])),
        tombstones: new Map(),
      });
    await update([]);
    renameSync(at('node.keys'), at('real.keys'));
    symlinkSync(at('real.keys'), at('node.keys'));
    writeFileSync(at('real.keys.77-0.new'), 'left by a killed backup');
    await Promise.all(readKeys(at('node')).map((one) => update([one])));
    expect(await savedPods()).to.have.members([DIARY, PHOTO]);
    expect(lstatSync(at('node.keys')).isSymbolicLink()).to.equal(true);
    expect(readdirSync(folder)).to.have.members(['node', 'node.keys', 'real.keys', 'secret']);
  });

  it('follows links to files, and exits with 3 if it skips a linked folder', async () => {
    renameSync(at('node', 'key.pem'), at('key.pem'));
    for (const name of ['key.pem', 'users-key.pem']) symlinkSync(at('key.pem'), at('node', name));
    await must(`backup ~/node ~/first ${KEYS}`);
    await must(`restore ~/first ~/restored ${KEYS}`);
    for (const name of ['key.pem', 'users-key.pem'])
      expect(readFileSync(at('restored', name))).to.deep.equal(readFileSync(at('key.pem')));
    symlinkSync(folder, at('node', 'parent'));
    const { code, output } = await run(`backup ~/node ~/second ${KEYS}`);
    expect(code).to.equal(3);
    expect(output).to.contain('not backed up: parent');
  });

  it('does not freeze a linked certificate, which another program renews', async () => {
    mkdirSync(at('certbot'));
    for (const name of ['chain.pem', 'private.pem']) writeFileSync(at('certbot', name), name);
    symlinkSync(at('certbot', 'chain.pem'), at('node', 'chain.pem'));
    symlinkSync(at('certbot'), at('node', 'tls'));
    const users = '{ host: 127.0.0.1, port: 7443, certificateFile: chain.pem, keyFile: tls/private.pem }';
    const settings = `name: a\nregion: eu/fr\nroles: [gateway]\naddress: 127.0.0.1:7400\nusers: ${users}\n`;
    writeFileSync(at('node', 'node.yaml'), settings);
    expect(await must('backup ~/node ~/first')).to.contain('certificate again: chain.pem, tls');
    await must('restore ~/first ~/restored');
    expect(readdirSync(at('restored'))).not.to.include('chain.pem');
  });
});
