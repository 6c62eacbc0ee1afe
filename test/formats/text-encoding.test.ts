import { expect } from 'chai';
import { decodeText } from '../../formats/text-encoding.ts';

const TEXT = 'about: Où ?\n# 日本, 🌍\n';

function utf16(text: string, isBig: boolean): Buffer {
  const bytes = Buffer.from(`\ufeff${text}`, 'utf16le');
  return isBig ? bytes.swap16() : bytes;
}

describe('decodeText', () => {
  it('reads UTF-8 with or without a byte-order mark, and UTF-16 with one', () => {
    for (const bytes of [
      Buffer.from(TEXT),
      Buffer.from(`\ufeff${TEXT}`),
      utf16(TEXT, false),
      utf16(TEXT, true),
    ])
      expect(decodeText(bytes)).to.deep.equal({ text: TEXT });
  });

  it('rejects other encodings, naming the invalid line if there is one', () => {
    const errorOf = (bytes: Buffer) => decodeText(bytes);
    expect(errorOf(Buffer.from('a: 1\r\nb: 2\rabout: O\xf9 ?', 'latin1'))).to.deep.equal({
      error: 'this is not UTF-8: see line 3',
      line: 3,
    });
    expect(errorOf(Buffer.from('\n\x80', 'latin1'))).to.deep.equal({
      error: 'this is not UTF-8: see line 2',
      line: 2,
    });
    for (const bytes of [
      utf16(TEXT, false).subarray(2),
      utf16(TEXT, true).subarray(2),
      utf16(TEXT, false).subarray(0, 9),
      Buffer.from([0xff, 0xfe, 0, 0, 0x61, 0, 0, 0]),
      Buffer.from([0x89, 0x50, 0x4e, 0x47, 0, 1, 2, 0xff]),
    ])
      expect(errorOf(bytes)).to.deep.equal({
        error: 'this is a binary file, or text in an unsupported encoding',
        line: 0,
      });
  });
});
