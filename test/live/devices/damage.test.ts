import { randomBytes } from 'node:crypto';
import {
  cpSync,
  existsSync,
  mkdirSync,
  readdirSync,
  readFileSync,
  renameSync,
  rmSync,
  truncateSync,
  writeFileSync,
} from 'node:fs';
import { join } from 'node:path';
import { expect } from 'chai';
import { useShape } from '../../../core/economy/ledger/documents.ts';
import { END_US, keyRangeBetween, UsageTables } from '../../../core/economy/usage/tables.ts';
import { writeDocument } from '../../../core/kernel/document-codec.ts';
import { recordOf, type DiskWrite } from '../../../core/schema/disk-records.ts';
import { LOAD, VERIFY_RECORDS, type Loaded } from '../../../core/schema/kinds.ts';
import { hashBytes, openIdentity } from '../../../live/base/identity.ts';
import { recordBoot } from '../../../live/devices/disk.ts';
import { KeyFiles } from '../../../live/devices/key-files.ts';
import { findLosses } from '../../../live/devices/folder-inspection.ts';
import { listDamagedLogs, RecordLog } from '../../../live/devices/record-log.ts';
import { salvageFolder } from '../../../live/devices/salvage.ts';
import { repairFiles, updateSpares } from '../../../live/devices/spare-files.ts';
import { ANN, useOf } from '../../core/economy/fixtures.ts';
import { makeFolder, removeFolder } from '../support/pilot.ts';
import { POD_IDS, PodDisk, refOf, replicaOf } from '../support/pod-disk.ts';

function change(path: string, edit: (bytes: Buffer) => unknown): void {
  const bytes = readFileSync(path);
  edit(bytes);
  writeFileSync(path, bytes, { flag: 'r+' });
}

const flip = (path: string): void => change(path, (bytes) => (bytes[bytes.length >> 1]! ^= 1));
const DAMAGES: Record<string, (path: string) => void> = {
  'a flipped bit': flip,
  'a zeroed sector': (path) => change(path, (bytes) => bytes.subarray(0, 512).fill(0)),
  'a missing last line': (path) => truncateSync(path, readFileSync(path).lastIndexOf('\n', -2) + 1),
  'a deletion': (path) => rmSync(path),
};

describe("R6.1-12: damage in a node's folder", () => {
  let folder: string;
  let disk: PodDisk;
  const at = (name: string): string => join(folder, name);
  const readLog = (): RecordLog => new RecordLog(at('records.log'), POD_IDS);
  const readBack = async (pod = ''): Promise<boolean> =>
    (await disk.ask<{ isIntact: boolean }>(VERIFY_RECORDS, { pod })).isIntact;

  async function restart(): Promise<string[]> {
    await disk.disk.close();
    disk = new PodDisk(folder);
    return (await disk.ask<Loaded>(LOAD, { after: '' })).entries.map(({ key }) => key);
  }

  beforeEach(() => {
    folder = makeFolder();
    disk = new PodDisk(folder);
  });
  afterEach(async () => {
    await disk.disk.close();
    removeFolder(folder);
  });

  it('is not assumed in the lost+found of a mounted disk', async () => {
    for (const name of ['contents', 'keys']) mkdirSync(at(`${name}/lost+found`), { recursive: true });
    expect([await restart(), new KeyFiles(at('keys')).held.size]).to.deep.equal([[], 0]);
  });

  describe('the record log', () => {
    const node = { key: 'node', record: recordOf({ node: { epoch: 7, manifestVersion: 1 } }) };

    beforeEach(async () => {
      await disk.store([], node);
      for (let i = 0; i < 5; i++) {
        const bytes = Buffer.from(`photo ${i}`);
        await disk.store([bytes], replicaOf(hashBytes(`${i}`), [refOf(bytes)]));
      }
    });

    for (const [name, damage] of Object.entries(DAMAGES)) {
      it(`is repaired from memory after ${name}, even if a write follows`, async () => {
        damage(at('records.log'));
        await disk.store([], node);
        expect(await readBack()).to.equal(true);
        expect(await restart()).to.have.length(6);
        expect(findLosses(folder)).to.deep.equal([]);
      });

      it(`reports ${name} and keeps all chunks across restarts, until a salvage`, async () => {
        damage(at('records.log'));
        for (let boot = 0; boot < 2; boot++) {
          expect(findLosses(folder)[0]!.remedy).to.include('watershed node salvage');
          expect(await restart()).not.to.include('node');
          for (const path of listDamagedLogs(folder)) rmSync(path);
        }
        expect((await salvageFolder(folder)).pods.map(({ state }) => state)).to.include('no-replica');
        await restart();
        expect(findLosses(folder)).to.deep.equal([]);
        expect(readdirSync(at('contents'))).to.have.length(5);
      });
    }

    it('loses at most one line to a flipped bit, and always notices', () => {
      const intact = readFileSync(at('records.log'));
      for (let i = intact.indexOf('\n'); i < intact.length; i++) {
        if (i % 7 !== 0 && intact[i] !== 0x0a) continue;
        const bytes = Buffer.from(intact);
        bytes[i]! ^= 1;
        const { records, loss } = new RecordLog(at('records.log'), POD_IDS, { bytes });
        expect(records.size, `byte ${i}`).to.equal(intact[i] === 0x0a ? 6 : 5);
        expect(loss, `byte ${i}`).to.be.a('string');
      }
    });

    it('is read whole once for many pods if it is large, and its new lines each time', async () => {
      const record = recordOf({ feature: { feature: 'x', document: 'x'.repeat(60_000) } });
      await disk.store([], ...Array.from({ length: 16 }, (_, i) => ({ key: `x/${i}`, record })));
      const { now } = performance;
      performance.now = () => 1;
      try {
        await readBack('a');
        flip(at('records.log'));
        await readBack('b');
        expect(readLog().loss, 'the old lines are not read again').to.be.a('string');
        await disk.store([], node);
        change(at('records.log'), (bytes) => (bytes[bytes.length - 5]! ^= 1));
        await readBack('c');
        expect(readLog().loss).to.equal(null);
      } finally {
        performance.now = now;
      }
    });

    it('is not rewritten on a disk that replaced the folder of a running node', async () => {
      renameSync(folder, `${folder}.hidden`);
      cpSync(`${folder}.hidden`, folder, { recursive: true });
      removeFolder(`${folder}.hidden`);
      writeFileSync(at('records.log'), 'the real log');
      expect(await readBack()).to.equal(false);
      expect(readFileSync(at('records.log'), 'utf8')).to.equal('the real log');
    });
  });

  describe('the small files', () => {
    beforeEach(() => {
      openIdentity(folder);
      writeFileSync(at('node.yaml'), 'name: paris\n');
      updateSpares(folder, updateSpares(folder, []).unchecked);
      for (const wallUs of [1e9, 2e9]) recordBoot(folder, wallUs);
    });

    for (const [name, damage] of Object.entries(DAMAGES))
      it(`and their spares repair each other after ${name}`, async () => {
        for (const file of ['spare/key.pem', 'key.pem', 'boot-count.json']) {
          const intact = readFileSync(at(file));
          damage(at(file));
          expect(await readBack()).to.equal(true);
          expect(readFileSync(at(file)), file).to.deep.equal(intact);
        }
      });

    it("keep an operator's edit, and get it back after a zeroed sector", async () => {
      writeFileSync(at('node.yaml'), 'name: lyon\n');
      await readBack();
      DAMAGES['a zeroed sector']!(at('node.yaml'));
      expect(repairFiles(folder)).to.deep.equal(['node.yaml']);
      expect(readFileSync(at('node.yaml'), 'utf8')).to.equal('name: lyon\n');
    });

    it('are restored after a cut inside a line, but not after the removal of whole lines', async () => {
      writeFileSync(at('node.yaml'), 'name: lyon\nregion: eu/fr\nusers: {}\n');
      await readBack();
      const repairs = [0, 21, 25, 24].map((size) => {
        truncateSync(at('node.yaml'), size);
        return repairFiles(folder).length;
      });
      expect(repairs).to.deep.equal([1, 1, 0, 0]);
    });

    it('fail the read-back if both copies are gone', async () => {
      await readBack();
      for (const file of ['key.pem', 'spare/key.pem']) rmSync(at(file));
      expect(await readBack()).to.equal(false);
    });

    it('lose their spares once an earlier release has used the folder', () => {
      writeFileSync(at('boot-count.json'), '{"format":5,"boots":9}');
      expect([repairFiles(folder), existsSync(at('spare'))]).to.deep.equal([[], false]);
    });
  });

  describe('the usage database', () => {
    const COUNT = 300;
    const path = (): string => at('usage.mdb');
    const writeOf = (i: number): DiskWrite => {
      const use = { ...useOf(ANN, '2026-01-05', i), id: `use-${i}-`, subscriber: 0, gateway: 0 };
      const document = writeDocument(POD_IDS, useShape, use);
      return { key: `usage/${use.id}`, record: recordOf({ feature: { feature: 'usage', document } }) };
    };
    /** A split page keeps unused copies of the rows that it gave away, so this changes every copy. */
    const flipRecord = (bytes: Buffer): void => {
      const row = Buffer.from(writeOf(7).record!.feature!.document, 'latin1');
      while (bytes.includes(row)) bytes[bytes.indexOf(row) + 20]! ^= 1;
    };
    const countUses = (): number => {
      const tables = new UsageTables(disk.disk.usage, POD_IDS);
      return tables.list(tables.codeOf(0), keyRangeBetween(0, END_US)).length;
    };

    beforeEach(() => disk.store([], ...Array.from({ length: COUNT }, (_, i) => writeOf(i))));

    it('passes the scrub while records are written and deleted', async () => {
      for (let i = 0; i < 30; i++) {
        disk.disk.usage.cache('b', `${i}`, randomBytes(200 * i).toString('hex'));
        const scrubbed = disk.disk.scrub!.scrub();
        await disk.store(
          [],
          writeOf(COUNT + i),
          ...Array.from({ length: 9 }, (_, j) => ({ ...writeOf(9 * i + j), record: null })),
        );
        expect(await scrubbed).to.equal(true);
      }
    });

    for (const [name, least, damage] of [
      ['a flipped bit', COUNT - 1, () => change(path(), flipRecord)],
      ['a zeroed header', COUNT, () => change(path(), (bytes) => bytes.fill(0, 0, 8_192))],
      ['a truncation', COUNT / 4, () => truncateSync(path(), readFileSync(path()).length / 2)],
      ['a deletion', 0, () => rmSync(path())],
    ] as const)
      it(`keeps its intact records after ${name}, and reports the loss`, async () => {
        damage();
        expect(await readBack()).to.equal(false);
        await restart();
        expect(countUses()).to.be.within(least, COUNT);
        expect(findLosses(folder)[0]!.message).to.include('usage records');
        await disk.disk.close();
        await disk.store([], { key: 'a', record: null });
        expect((await salvageFolder(folder)).voidsAccess).to.equal(false);
        expect(findLosses(folder)).to.deep.equal([]);
      });
  });
});
