import { mkdirSync, readFileSync, statSync } from 'node:fs';
import { join } from 'node:path';
import { expect } from 'chai';
import { JOURNAL_FORMAT, type JournalHeader } from '../../../live/devices/journal.ts';
import {
  JournalRing,
  listJournals,
  type JournalLimits,
  type JournalRingOptions,
} from '../../../live/devices/journal-ring.ts';
import { diskThreadDone } from '../support/disk-thread.ts';
import { makeFolder, removeFolder } from '../support/pilot.ts';

const HEADER: JournalHeader = {
  format: JOURNAL_FORMAT,
  version: 'test',
  name: 'node',
  self: '',
  startedWallUs: 0,
  boot: { bootCount: 1, seedWords: [1, 2, 3, 4] },
  roster: [],
  node: null,
};
const ROOM: JournalLimits = { bytes: 400_000, parts: 4 };

describe('the journals of a live node', () => {
  const folder = makeFolder();
  const givenUp: string[] = [];
  after(() => removeFolder(folder));

  function open(
    name: string,
    boot: number,
    room = ROOM,
    more: Partial<JournalRingOptions> = {},
  ): JournalRing {
    return new JournalRing({
      folder: join(folder, name),
      boot,
      room,
      header: HEADER,
      saveState: () => ({ ids: ['somebody'], objects: [] }),
      sign: () => 'signed',
      onGivenUp: ({ message }) => givenUp.push(message),
      ...more,
    });
  }

  function write(ring: JournalRing, steps: number): void {
    const outputs = [new Uint8Array(3_000)];
    for (let i = 0; i < steps; i++)
      ring.append({ cause: 'wake', now: { monoUs: i, wallUs: i }, input: null, outputs, broken: null });
  }

  it('stay within their size limit across boots, by deleting the oldest part first', async () => {
    mkdirSync(join(folder, 'ring'));
    for (const boot of [1, 2, 3]) {
      const ring = open('ring', boot);
      write(ring, 60);
      await ring.close();
    }
    const names = listJournals(join(folder, 'ring'));
    expect(names).to.deep.equal([
      'journal-2.3.jsonl',
      'journal-3.jsonl',
      'journal-3.2.jsonl',
      'journal-3.3.jsonl',
    ]);
    const lines = names.map((name) =>
      readFileSync(join(folder, 'ring', name), 'utf8')
        .trimEnd()
        .split('\n'),
    );
    const bytes = names.reduce((sum, name) => sum + statSync(join(folder, 'ring', name)).size, 0);
    expect(bytes).to.be.at.most(ROOM.bytes);
    for (const [i, own] of lines.entries()) {
      const isBoot = names[i] === 'journal-3.jsonl';
      expect('state' in (JSON.parse(own[0]!) as object), names[i]).to.equal(!isBoot);
      expect(JSON.parse(own.at(-1)!)).to.include({ sealed: true, entries: own.length - 2 });
    }
  });

  it('take no snapshot of many pods, and end with a sealed file at the limit', async () => {
    mkdirSync(join(folder, 'pods'));
    const needed: number[] = [];
    const ring = open('pods', 1, ROOM, {
      podStateBytes: () => 60_000,
      saveState: () => expect.fail('the snapshot is too large'),
      onOutgrown: (bytes) => needed.push(bytes),
    });
    write(ring, 300);
    await diskThreadDone();
    expect([listJournals(join(folder, 'pods')), needed, givenUp]).to.deep.equal([
      ['journal-1.jsonl'],
      [480_000],
      [],
    ]);
    const text = readFileSync(join(folder, 'pods', 'journal-1.jsonl'), 'utf8');
    expect(text.length).to.be.within(ROOM.bytes / 2, ROOM.bytes);
    expect(JSON.parse(text.trimEnd().split('\n').at(-1)!)).to.include({ sealed: true });
  });

  it('are not written if the size limit is 0', async () => {
    mkdirSync(join(folder, 'none'));
    const ring = open('none', 1, { bytes: 0, parts: 8 });
    write(ring, 10);
    await ring.close();
    expect([listJournals(join(folder, 'none')), ring.entries]).to.deep.equal([[], 0]);
  });

  it('report a write failure once, without stopping the node', async () => {
    const ring = open('nowhere', 1);
    write(ring, 100);
    await ring.close();
    expect(givenUp).to.have.length(1);
    expect(givenUp[0]).to.include('ENOENT');
  });
});
