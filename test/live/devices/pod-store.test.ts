import { existsSync, mkdirSync, readdirSync, readFileSync, rmSync, statSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { expect } from 'chai';
import type { Ref } from '../../../core/kernel/shape.ts';
import { Encoder, MAX_ENVELOPE_BYTES } from '../../../core/node/codec.ts';
import { EMPTY_CONSENT_LOG } from '../../../core/schema/consent-documents.ts';
import { DISK_FAILED, DISK_FINE } from '../../../core/schema/disk-conditions.ts';
import { recordOf, type DiskWrite } from '../../../core/schema/disk-records.ts';
import { LOAD, loadedBody, VERIFY, type Loaded } from '../../../core/schema/kinds.ts';
import { stagedKey, type Verified } from '../../../core/schema/pod-chunks.ts';
import { metadataKey, podKey } from '../../../core/schema/pod-records.ts';
import { hashBytes } from '../../../live/base/identity.ts';
import { chunkPathOf } from '../../../live/devices/chunk-files.ts';
import { RecordLog } from '../../../live/devices/record-log.ts';
import { makeFolder, removeFolder, until } from '../support/pilot.ts';
import { POD_IDS, PodDisk, refOf, replicaOf } from '../support/pod-disk.ts';

const [POD, OTHER, THIRD] = ['a pod', 'another', 'a third'].map((name) => hashBytes(name)) as [
  string,
  string,
  string,
];
const DIARY = Buffer.alloc(700_000, 'Dear diary. ');
const LETTER = Buffer.from('Dear Ben');
const diary = refOf(DIARY);
const letter = refOf(LETTER);

function stagedOf(chunks: Ref[], damaged: string[] = []): DiskWrite {
  return { key: stagedKey(POD), record: recordOf({ podStaged: { pod: POD, chunks, damaged } }) };
}

describe("pods on a live node's disk", () => {
  let folder: string;
  let disk: PodDisk;

  beforeEach(() => {
    folder = makeFolder();
    disk = new PodDisk(folder);
  });

  afterEach(() => removeFolder(folder));

  const pathOf = (pod: string, { hash }: Ref): string => join(folder, chunkPathOf(pod, hash));
  const listFiles = (): string[] =>
    readdirSync(join(folder, 'contents')).map((name) => join(folder, 'contents', name));
  const damage = (pod: string, chunk: Ref): void => writeFileSync(pathOf(pod, chunk), 'X', { flag: 'r+' });
  const isIntact = async (pod: string, chunk: Ref): Promise<boolean> =>
    (await disk.ask<Verified>(VERIFY, { pod, chunk })).isIntact;
  const restart = (): Promise<Loaded> => (disk = new PodDisk(folder)).ask(LOAD, { after: '' });

  it('R6.1-9: verifies the file although the bytes are in memory, and keeps a damaged file', async () => {
    await disk.store([DIARY], replicaOf(POD, [diary]));
    expect(await isIntact(POD, diary)).to.equal(true);
    damage(POD, diary);
    disk.contents.pods.hold([disk.contents.putPod(DIARY)!]);
    expect(await isIntact(POD, diary)).to.equal(false);
    expect(statSync(pathOf(POD, diary)).size).to.equal(DIARY.length);
  });

  it("R6.1-9: verifies a model's chunk, which belongs to no pod", async () => {
    await restart();
    await disk.contents.files!.adopt(diary, DIARY);
    expect(await isIntact('', diary)).to.equal(true);
    writeFileSync(join(folder, 'contents', diary.hash), 'X', { flag: 'r+' });
    expect(await isIntact('', diary)).to.equal(false);
  });

  it('gives equal pods their own files, so that damage or deletion affects only one', async () => {
    for (const pod of [POD, OTHER, THIRD]) await disk.store([DIARY], replicaOf(pod, [diary]));
    damage(POD, diary);
    await disk.store([], { key: podKey(THIRD), record: null });
    expect([await isIntact(POD, diary), await isIntact(OTHER, diary)]).to.deep.equal([false, true]);
    expect(listFiles()).to.have.members([pathOf(POD, diary), pathOf(OTHER, diary)]);
    expect(await disk.store([], replicaOf(THIRD, [diary])), "another pod's file is not used").to.equal(
      DISK_FAILED,
    );
  });

  it('reports a read error as damage, and never passes on all of a damaged chunk', async () => {
    await disk.store([DIARY, LETTER], replicaOf(POD, [diary, letter]));
    damage(POD, diary);
    rmSync(pathOf(POD, letter));
    mkdirSync(pathOf(POD, letter));
    let readBytes = 0;
    for (const chunk of [diary, letter])
      expect(
        await disk.contents.podStore!.read(POD, chunk, ({ length }) => void (readBytes += length)),
      ).to.equal(false);
    expect(readBytes).to.be.lessThan(DIARY.length);
    expect(disk.damage).to.deep.equal([diary, letter].map(({ hash }) => [POD, hash]));
  });

  it('stores records that name a damaged chunk, and overwrites the chunk in a repair', async () => {
    await disk.store([DIARY], replicaOf(POD, [diary]));
    damage(POD, diary);
    expect(await disk.store([], replicaOf(POD, [diary]), stagedOf([], [diary.hash]))).to.equal(DISK_FINE);
    expect(await disk.store([], stagedOf([diary], [diary.hash])), 'no bytes, no repair').to.equal(
      DISK_FAILED,
    );
    expect(await disk.store([DIARY], stagedOf([diary], [diary.hash]))).to.equal(DISK_FINE);
    await disk.store([], { key: stagedKey(POD), record: null });
    expect(await isIntact(POD, diary)).to.equal(true);
  });

  it('replaces unnoticed damage when the owner writes the same bytes again', async () => {
    await disk.store([DIARY], replicaOf(POD, [diary]));
    damage(POD, diary);
    await disk.store([Buffer.from(DIARY)], replicaOf(POD, [diary], 2));
    expect(await isIntact(POD, diary)).to.equal(true);
  });

  it('R6.2-2: keeps a chunk exactly as long as a record names it, also across a crash', async () => {
    await disk.store([DIARY, LETTER], stagedOf([diary, letter]));
    await disk.store([], { key: stagedKey(POD), record: null }, replicaOf(POD, [diary]));
    expect([listFiles(), disk.contents.pods.size]).to.deep.equal([[pathOf(POD, diary)], 0]);
    for (const path of [pathOf(OTHER, letter), `${pathOf(POD, diary)}.1-1.new`]) writeFileSync(path, LETTER);
    await restart();
    expect(listFiles()).to.deep.equal([pathOf(POD, diary)]);
  });

  it('loads a pod with a damaged or missing chunk, and then reports the missing one', async () => {
    await disk.store([DIARY, LETTER], replicaOf(POD, [diary, letter]));
    damage(POD, diary);
    rmSync(pathOf(POD, letter));
    const { entries, corrupt } = await restart();
    expect([entries.map(({ key }) => key), corrupt]).to.deep.equal([[podKey(POD)], []]);
    disk.disk.checkChunks();
    await until(() => disk.damage.length > 0, 10_000);
    expect(disk.damage).to.deep.equal([[POD, letter.hash]]);
  });

  it('loads pods with many chunks in pages that fit in an envelope', async () => {
    const chunks = Array.from({ length: 257 }, (_, i) => refOf(Buffer.from(`${i}`)));
    const pods = Array.from({ length: 8 }, (_, i) => hashBytes(`${i}`));
    await new RecordLog(join(folder, 'records.log'), POD_IDS).append(
      pods.map((pod) => replicaOf(pod, chunks, 15)),
    );
    const keys: string[] = [];
    for (let page = await restart(); ; page = await disk.ask<Loaded>(LOAD, { after: page.next })) {
      expect(new Encoder(POD_IDS).document(loadedBody, page).length).to.be.lessThan(
        MAX_ENVELOPE_BYTES - 1_024,
      );
      keys.push(...page.entries.map(({ key }) => key));
      if (page.next === '') break;
    }
    expect(keys).to.deep.equal(pods.map(podKey).sort());
  });

  it('commits the records of many pods in few lines, and loads them all', async () => {
    const pods = Array.from({ length: 40 }, (_, i) => hashBytes(`${i}`));
    await Promise.all(pods.map((pod) => disk.store([], replicaOf(pod, [letter], 0))));
    expect(readFileSync(join(folder, 'records.log'), 'latin1').trimEnd().split('\n')).to.have.length(2);
    expect((await restart()).entries).to.have.length(pods.length);
  });

  for (const isInterrupted of [false, true])
    it(`gives the pods of format 4 their own files${isInterrupted ? ', after an interrupted start' : ''}`, async () => {
      const path = join(folder, 'records.log');
      const writes = [replicaOf(POD, [diary]), replicaOf(OTHER, [diary]), replicaOf(THIRD, [letter])];
      await new RecordLog(path, POD_IDS).append(writes);
      writeFileSync(path, 'watershed records 4', { flag: 'r+' });
      mkdirSync(join(folder, 'contents'));
      for (const bytes of [DIARY, LETTER]) writeFileSync(join(folder, 'contents', hashBytes(bytes)), bytes);
      if (isInterrupted) {
        writeFileSync(pathOf(POD, diary), DIARY);
        writeFileSync(`${pathOf(OTHER, diary)}.1-1.new`, 'Dear d');
      }
      expect((await restart()).entries).to.have.length(3);
      expect(listFiles()).to.have.members([pathOf(POD, diary), pathOf(OTHER, diary), pathOf(THIRD, letter)]);
      damage(POD, diary);
      expect([await isIntact(OTHER, diary), await isIntact(THIRD, letter)]).to.deep.equal([true, true]);
    });

  it("R6.2-2: erases a deleted pod's files that were kept for a damaged log", async () => {
    for (const pod of [POD, OTHER]) await disk.store([DIARY], replicaOf(pod, [diary]));
    writeFileSync(join(folder, 'records.log'), 'garbage\n');
    await restart();
    const deletion = {
      owner: replicaOf(POD, [diary]).record!.pod!.copy.versions[0]!.writer,
      number: 1,
      signature: '',
    };
    const podMetadata = { pod: POD, policy: null, deletion, consentLog: EMPTY_CONSENT_LOG };
    await disk.store([], { key: metadataKey(POD), record: recordOf({ podMetadata }) });
    expect([POD, OTHER].map((pod) => existsSync(pathOf(pod, diary)))).to.deep.equal([false, true]);
  });
});
