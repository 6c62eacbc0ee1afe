import { randomBytes } from 'node:crypto';
import { cpSync, existsSync, readFileSync, writeFileSync } from 'node:fs';
import { open, type FileHandle } from 'node:fs/promises';
import { join } from 'node:path';
import { Readable } from 'node:stream';
import { buffer } from 'node:stream/consumers';
import { expect } from 'chai';
import { decrypt, DATA, NAME, PIECE_BYTES, messageOf } from '../../../live/host/backup-format.ts';
import { ByteReader } from '../../../live/host/backup-input.ts';
import { readKeyFile } from '../../../live/host/backup-keys.ts';
import { frameOf, MessageReader } from '../../../live/host/backup-messages.ts';
import { addParity, hasParity, removeParity } from '../../../live/host/backup-parity.ts';
import { Unpacker } from '../../../live/host/backup-unpacker.ts';
import { samplePath } from '../../compat/samples.ts';
import { damage, SECTOR_BYTES } from '../damage/faults.ts';
import { makeFolder, removeFolder } from '../support/pilot.ts';
import { runCommandLine } from '../support/terminal.ts';

const readerOf = (bytes: Buffer) => new ByteReader(Readable.from([bytes]));

describe("a backup's parity", () => {
  async function* streamOf(bytes: Buffer): AsyncGenerator<Buffer> {
    yield bytes;
  }
  async function repair(stored: Buffer, original: Buffer) {
    const reader = readerOf(stored);
    let isReported = false;
    expect(await hasParity(reader)).to.equal(true);
    const read = await buffer(removeParity(reader, () => (isReported = true)));
    return { isWhole: read.subarray(0, original.length).equals(original), isReported };
  }

  // A group holds 163,200 bytes.
  for (const size of [1, 5_000, 161_000, 163_200, 163_201])
    it(`repairs any 4 KiB of a stream of ${size} bytes, and reports lost parity`, async () => {
      const original = Buffer.concat([Buffer.of(1), randomBytes(size - 1)]);
      const stored = await buffer(addParity(streamOf(original)));
      const repaired = { isWhole: true, isReported: true };
      expect(await repair(stored, original)).to.deep.equal({ isWhole: true, isReported: false });
      for (let at = 0; at < stored.length; at += 1_536) {
        const damaged = Buffer.from(stored);
        damaged.subarray(at, at + SECTOR_BYTES).fill(at % 5);
        expect(await repair(damaged, original), `at ${at}`).to.deep.equal(repaired);
      }
      for (const end of [-1, -SECTOR_BYTES])
        expect(await repair(stored.subarray(0, end), original)).to.deep.equal(repaired);
    });
});

describe("a backup's messages after damage that parity cannot repair", () => {
  const key = Buffer.alloc(32, 7);
  const nameOf = (name: string) => messageOf(NAME, Buffer.from(name));
  const pieceOf = (fill: string, size = PIECE_BYTES) => messageOf(DATA, Buffer.alloc(size, fill));

  /** Zeroes a sector's worth of bytes around the start of a message. */
  async function salvage(messages: Buffer[], hit: number): Promise<Unpacker> {
    const frames = messages.map((message, i) => frameOf(key, i, message));
    const at = Buffer.concat(frames.slice(0, hit)).length - SECTOR_BYTES / 2;
    const reader = new MessageReader(readerOf(Buffer.concat(frames).fill(0, at, at + SECTOR_BYTES)), key);
    const unpacker = new Unpacker(null, () => undefined);
    for (let message; (message = await reader.read()) !== 'incomplete';)
      await (message === 'damaged' ? unpacker.onGap(await reader.skipDamage()) : unpacker.onMessage(message));
    await unpacker.endFile();
    return unpacker;
  }

  it('keep the rest of a record log of several pieces', async () => {
    const { log } = await salvage([nameOf('records.log'), pieceOf('a'), pieceOf('a'), pieceOf('a', 9)], 2);
    expect(log).to.have.length(2 * PIECE_BYTES + 9);
    expect(log!.toString('latin1').replace(/a+/g, '').length).to.be.below(SECTOR_BYTES);
  });

  it('never join the record log to a file whose name is lost', async () => {
    const chunk = [nameOf('contents/x'), pieceOf('forged'), pieceOf('forged')];
    const messages = [nameOf('records.log'), pieceOf('a'), ...chunk, nameOf('key.pem'), pieceOf('k', 9)];
    const { log, whole } = await salvage(messages, 2);
    expect([log!.includes('forged'), [...whole]]).to.deep.equal([false, ['key.pem']]);
  });
});

describe('a damaged backup', function () {
  this.timeout(300_000);
  const folder = makeFolder();
  const at = (...names: string[]) => join(folder, ...names);
  const released = (name: string) => samplePath('a8d93e5a', `kept/${name}`);
  const passphrase = readFileSync(released('passphrase.txt'), 'utf8').trim();
  const run = (line: string) =>
    runCommandLine(`node ${line} --passphrase-file "${released('passphrase.txt')}"`, folder);
  const restore = (flags = '') => run(`restore ~/backup ~/restored --pod-keys ~/keys ${flags}`);
  const countLost = (output: string) => output.match(/pod \d+ of the owner/g)?.length ?? 0;

  function use(pathOf: (name: string) => string): void {
    removeFolder(at('restored'));
    for (const name of ['backup', 'keys']) writeFileSync(at(name), readFileSync(pathOf(`porto.${name}`)));
  }

  async function salvage(): Promise<string> {
    const { code, output } = await restore('--salvage');
    expect(code, output).to.equal(3);
    expect(output).to.contain('Salvaged parts').and.contain('grants and API keys are void');
    return output;
  }

  async function expectRefusal(cause: string): Promise<void> {
    const { code, output } = await restore();
    expect([code, existsSync(at('restored'))]).to.deep.equal([1, false]);
    expect(output).to.contain(cause).and.contain('--salvage');
  }

  after(() => removeFolder(folder));

  it('converts the key file of 0.4.0', async () => {
    use(released);
    expect((await restore()).code).to.equal(0);
    const backUp = async (): Promise<string> =>
      (await run('backup ~/restored ~/converted --force --pod-keys ~/keys')).output.replace(/\s+/g, ' ');
    expect(await backUp()).to.contain('Updated');
    const { code, output } = await run('verify-backup ~/converted --pod-keys ~/keys');
    expect(code, output).to.equal(0);
  });

  describe('of this release', () => {
    before(async () => {
      use(released);
      expect((await restore()).code).to.equal(0);
      cpSync(at('keys'), at('porto.keys'));
      const { code, output } = await run('backup ~/restored ~/porto.backup --pod-keys ~/porto.keys');
      expect(code, output).to.equal(0);
    });
    beforeEach(() => use(at));

    it('loses nothing to a zeroed first sector in both files, and the next backup rewrites the key file', async () => {
      for (const name of ['backup', 'keys']) damage(at(name), 'zeroed sector', 0);
      const { code, output } = await restore();
      expect(code, output).to.equal(0);
      expect(output).to.match(/key file is damaged, but nothing.*backup is damaged, but nothing/);
      expect(output).to.match(/later files are lost.*voids earlier grants and API keys/);
      expect((await run('backup ~/restored ~/keys --force')).output).to.contain('is a key file');
      expect((await run('backup ~/restored ~/next --pod-keys ~/keys')).code).to.equal(0);
      expect((await readKeyFile(at('keys'), passphrase)).condition).to.equal('intact');
    });

    it('loses nothing to a sector that the disk cannot read', async () => {
      const handle = await open(at('keys'));
      const prototype = Object.getPrototypeOf(handle);
      const { read } = prototype;
      await handle.close();
      prototype.read = function (this: FileHandle, ...given: [Buffer, number, number, number]) {
        if (given[3] < SECTOR_BYTES)
          return Promise.reject(Object.assign(new Error('i/o error'), { code: 'EIO' }));
        return read.apply(this, given);
      };
      const saved = await readKeyFile(at('keys'), passphrase).finally(() => (prototype.read = read));
      expect(saved).to.deep.equal({ ...(await readKeyFile(at('keys'), passphrase)), condition: 'repaired' });
    });

    it('uses the second copies of the summary and the small files if many sectors are lost', async () => {
      writeFileSync(at('backup'), readFileSync(at('backup')).fill(0, 100, 12_000));
      await expectRefusal('the backup is damaged');
      expect(await salvage())
        .to.match(/of the node \w+ .* (\d+) of \1 pods restored/)
        .and.not.contain('is lost');
    });

    it('keeps its records and the node key if it is truncated, and lists the lost pods', async () => {
      damage(at('backup'), 'truncation');
      const output = await salvage();
      expect(countLost(output), output).to.be.above(0);
      expect(output).not.to.match(/records\.log is|key\.pem/);
    });
  });

  describe('of release 0.4.0', () => {
    /** The offset of each file's first piece. */
    const offsets = new Map<string, number>();
    before(async () => {
      let offset = 'watershed backup 1\n'.length + 16;
      const onMessage = (message: Buffer): void => {
        offset += message.length + 20;
        if (message[0] === NAME) offsets.set(message.toString('utf8', 1), offset);
      };
      const input = Readable.from([readFileSync(released('porto.backup'))]);
      await decrypt({ input, passphrase, kind: 'backup' }, { onMessage }, {});
    });
    beforeEach(() => use(released));

    it('loses only the pod and the file that are hit', async () => {
      const { tombstones } = await readKeyFile(at('keys'), passphrase);
      const chunk = [...offsets.keys()].find(
        (name) => /^contents\/\w+-/.test(name) && !tombstones.has(name.split(/\W/)[1]),
      )!;
      for (const offset of [0, offsets.get(chunk)!, offsets.get('node.yaml')! + 9])
        damage(at('backup'), 'flipped bit', offset);
      const output = await salvage();
      expect([countLost(output), output.match(/\S+ is lost/g)], output).to.deep.equal([
        1,
        ['node.yaml is lost'],
      ]);
    });

    it('keeps the intact lines of its record log', async () => {
      damage(at('backup'), 'flipped bit', offsets.get('records.log')! + 60);
      expect(await salvage()).to.match(/records\.log is partly lost.* (\d+) of \1 pods restored/);
    });

    it('lists the pods whose records are lost', async () => {
      damage(at('backup'), 'flipped bit', offsets.get('records.log')! - 1);
      expect(await salvage()).to.match(/records\.log is lost.* 2 pods cannot be restored: no record lists/);
    });

    it('loses only the key that is hit', async () => {
      damage(at('keys'), 'flipped bit', 240);
      await expectRefusal('the key file is damaged');
      expect(countLost(await salvage())).to.equal(1);
    });
  });
});
