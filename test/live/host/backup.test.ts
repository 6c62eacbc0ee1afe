import { randomBytes } from 'node:crypto';
import { existsSync, mkdirSync, readdirSync, readFileSync, statSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { Readable } from 'node:stream';
import { buffer } from 'node:stream/consumers';
import { expect } from 'chai';
import { hashBytes, LiveIds, openIdentity } from '../../../live/base/identity.ts';
import { recordOf } from '../../../core/schema/disk-records.ts';
import { RecordLog } from '../../../live/devices/record-log.ts';
import { encrypt } from '../../../live/host/backup-format.ts';
import { samplePath, VERSIONS } from '../../compat/samples.ts';
import { diskThreadDone } from '../support/disk-thread.ts';
import { makeFolder, removeFolder } from '../support/pilot.ts';
import { runCommandLine } from '../support/terminal.ts';
import { ReplayGuard } from '../../../live/http/access/replay-guard.ts';

const PASSPHRASE = 'crème brûlée by the river';

describe('node backup and node restore', function () {
  this.timeout(300_000);
  const folder = makeFolder();
  const at = (...names: string[]) => join(folder, ...names);
  const large = randomBytes(2_500_000);
  const restore = (file: string, secret = 'secret') =>
    runCommandLine(`node restore ~/${file} ~/restored --passphrase-file ~/${secret}`, folder);
  let backup: Buffer;

  before(async () => {
    openIdentity(at('node'));
    for (const name of ['contents', 'keys']) mkdirSync(at('node', name));
    writeFileSync(at('node', 'contents', hashBytes(large)), large);
    for (const name of ['keys/data-key', 'journal-1.jsonl', 'lock']) writeFileSync(at('node', name), 'x');
    writeFileSync(at('node', 'cluster.json'), '');
    const record = recordOf({ affiliation: { certificate: null, hasLeft: true } });
    await new RecordLog(at('node', 'records.log'), new LiveIds([])).append([{ key: 'affiliation', record }]);
    writeFileSync(at('secret'), `${PASSPHRASE}\n`);
    const { code, output } = await runCommandLine(
      'node backup ~/node ~/backup --passphrase-file ~/secret',
      folder,
    );
    expect(code, output).to.equal(0);
    backup = readFileSync(at('backup'));
  });
  afterEach(() => removeFolder(at('restored')));
  after(() => removeFolder(folder));

  it('restores everything but data keys and run-time files, marked as a backup', async () => {
    for (const plain of ['PRIVATE KEY', 'key.pem', large.subarray(0, 32)])
      expect(backup.includes(plain)).to.equal(false);
    writeFileSync(at('windows'), Buffer.from(`\ufeff${PASSPHRASE.normalize('NFD')}\r\n`, 'utf16le'));
    expect((await restore('backup', 'windows')).code).to.equal(0);
    expect(readdirSync(at('restored'))).to.have.members([
      'key.pem',
      'contents',
      'cluster.json',
      'records.log',
      'restores.txt',
    ]);
    expect(readFileSync(at('restored', 'contents', hashBytes(large))).equals(large)).to.equal(true);
    expect(statSync(at('restored', 'key.pem')).mode & 0o777).to.equal(0o600);
    const log = new RecordLog(at('restored', 'records.log'), new LiveIds([]));
    expect([log.isPutBack, [...log.records.keys()]]).to.deep.equal([true, ['affiliation']]);
  });

  it('is small for an empty node, and still protects against replayed requests', async () => {
    openIdentity(at('empty'));
    const take = (name: string) =>
      new ReplayGuard(at(name)).take(hashBytes('request'), Date.now() + 600_000, Date.now());
    expect(take('empty')).to.equal('new');
    await diskThreadDone();
    await runCommandLine('node backup ~/empty ~/small --passphrase-file ~/secret', folder);
    expect(statSync(at('small')).size).to.be.below(10_000);
    expect((await restore('small')).code).to.equal(0);
    expect([take('restored'), take('restored')]).to.deep.equal(['heard', 'heard']);
    await diskThreadDone();
  });

  for (const commit of ['aedcc328', 'b23ea472'] as const)
    it(`opens the backup of release ${VERSIONS[commit]}, and exits with 3 for its encrypted pod`, async () => {
      const [file, secret] = ['lyon.backup', 'passphrase.txt'].map((name) =>
        samplePath(commit, `kept/${name}`),
      );
      for (const line of [`verify-backup "${file}"`, `restore "${file}" ~/restored`]) {
        const { code, output } = await runCommandLine(`node ${line} --passphrase-file "${secret}"`, folder);
        expect(code).to.equal(3);
        expect(output).to.contain('2 of 3 pods').and.contain('warning: 1 encrypted pod cannot be restored');
      }
    });

  const zeroed = () => Buffer.from(backup).fill(0, 2e6, 2e6 + 20_000);
  const escaping = () => {
    const messages = Readable.from([Buffer.from('\x02../outside'), Buffer.from('\x03x')]);
    return buffer(Readable.from(encrypt(messages, PASSPHRASE)));
  };
  for (const [what, make, expected] of [
    ['a file that lacks its last block of data', () => backup.subarray(0, -6 * 1_024), 'incomplete'],
    ['more damage than parity repairs', zeroed, 'the backup is damaged'],
    ['another kind of file', () => Buffer.from('PK'), 'not a file that'],
    ['a later format', () => Buffer.from('watershed backup 3\n'), 'later release'],
    ['a name outside the folder', escaping, 'contents are invalid'],
  ] as const)
    it(`refuses ${what} and leaves nothing behind`, async () => {
      writeFileSync(at('bad'), await make());
      const { code, output } = await restore('bad');
      expect([code, existsSync(at('restored'))]).to.deep.equal([1, false]);
      expect(output).to.contain(expected);
    });

  it('refuses a wrong or short passphrase, and overwrites nothing', async () => {
    writeFileSync(at('short'), 'short');
    expect((await restore('backup', 'short')).output).to.contain('the passphrase is wrong');
    for (const [line, expected] of [
      ['backup ~/node ~/other --passphrase-file ~/short', 'at least 12 characters'],
      ['backup ~/node ~/backup --passphrase-file ~/secret', 'already exists'],
      ['backup ~/node ~/node/backup --passphrase-file ~/secret', "inside the node's folder"],
      ['restore ~/backup ~/node --passphrase-file ~/secret', 'is not empty'],
    ]) {
      const { code, output } = await runCommandLine(`node ${line.replaceAll('~', folder)}`, folder);
      expect(code).not.to.equal(0);
      expect(output).to.contain(expected);
    }
  });
});
