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
  function upload(minute: number, text: string, publisher?: string): boolean {
    performance.now = () => minute * 60_000;
    try {
      return files.adopt(refOf(text), Buffer.from(text), publisher);
    } finally {
      performance.now = now;
    }
  }

  it('stay while their publisher sends new or repeated chunks', () => {
    for (const [i, text] of ['a', 'b', 'a', 'b', 'c'].entries()) upload(9 * i, text, 'ann');
    expect(stored('a', 'b', 'c')).to.deep.equal(['a', 'b', 'c']);
  });

  it('expire when their upload stalls, although other transfers continue', () => {
    upload(0, 'stalled', 'ann');
    upload(0, 'shared', 'bo');
    upload(0, 'shared', 'ann');
    upload(0, 'pulled');
    for (const minute of [6, 12]) for (const sender of ['bo', undefined]) upload(minute, `${minute}`, sender);
    expect(stored('stalled', 'shared', 'pulled')).to.deep.equal(['shared']);
  });

  it('make room for a publisher who keeps retrying after abandoned uploads', () => {
    for (let i = 0; i < 511; i++) upload(0, `abandoned ${i}`, 'ann');
    const attempt = (minute: number): boolean => upload(minute, 'a', 'ann') && upload(minute, 'b', 'ann');
    expect([0, 6, 12].map(attempt)).to.deep.equal([false, false, true]);
  });
});
