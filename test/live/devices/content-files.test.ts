import { expect } from 'chai';
import type { Ref } from '../../../core/kernel/shape.ts';
import { hashBytes } from '../../../live/base/identity.ts';
import { ContentFiles } from '../../../live/devices/content-files.ts';
import { makeFolder, removeFolder } from '../support/pilot.ts';

describe('uploaded chunks that no record refers to yet', function () {
  this.timeout(60_000);
  const { now } = performance;
  let folder: string;
  let files: ContentFiles;
  beforeEach(() => {
    folder = makeFolder();
    files = new ContentFiles(folder);
  });
  afterEach(() => removeFolder(folder));

  const refOf = (text: string): Ref => ({ hash: hashBytes(text), sizeBytes: text.length, keyId: 0 });
  const stored = (...texts: string[]): string[] => texts.filter((text) => files.lies(refOf(text)));
  async function upload(minute: number, text: string, publisher?: string): Promise<boolean> {
    performance.now = () => minute * 60_000;
    try {
      return await files.adopt(refOf(text), Buffer.from(text), publisher);
    } finally {
      performance.now = now;
    }
  }

  it('stay while their publisher sends new or repeated chunks', async () => {
    for (const [i, text] of ['a', 'b', 'a', 'b', 'c'].entries()) await upload(9 * i, text, 'ann');
    expect(stored('a', 'b', 'c')).to.deep.equal(['a', 'b', 'c']);
  });

  it('expire when their upload stalls, although other transfers continue', async () => {
    await upload(0, 'stalled', 'ann');
    await upload(0, 'shared', 'bo');
    await upload(0, 'shared', 'ann');
    await upload(0, 'pulled');
    for (const minute of [6, 12])
      for (const sender of ['bo', undefined]) await upload(minute, `${minute}`, sender);
    expect(stored('stalled', 'shared', 'pulled')).to.deep.equal(['shared']);
  });

  it('make room for a publisher who keeps retrying after abandoned uploads', async () => {
    for (let i = 0; i < 511; i++) await upload(0, `abandoned ${i}`, 'ann');
    const attempt = async (minute: number): Promise<boolean> =>
      (await upload(minute, 'a', 'ann')) && (await upload(minute, 'b', 'ann'));
    expect([await attempt(0), await attempt(6), await attempt(12)]).to.deep.equal([false, false, true]);
  });
});
