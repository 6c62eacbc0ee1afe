import { expect } from 'chai';
import {
  ImageText,
  parseWithImages,
  stringifyBetween,
  stringifyInParts,
} from '../../../live/inference/image-json.ts';

const IMAGE = `data:image/png;base64,${'A/b+'.repeat(20_000)}`;
const parse = (json: string) => parseWithImages(Buffer.from(json)) as Record<string, unknown>;

describe('JSON with large images', () => {
  const documents: [name: string, json: string, images: number][] = [
    ['an image in each kind of field', `{"é":"ü", "url" : "${IMAGE}","in":[{"image_url":"${IMAGE}B"}]}`, 2],
    ['an image in a text', JSON.stringify({ text: IMAGE, [IMAGE]: [IMAGE] }), 0],
    ['JSON inside a string', JSON.stringify({ text: JSON.stringify({ url: IMAGE }) }), 0],
    ['escaped slashes', `{"url":"${IMAGE.replaceAll('/b', '\\/b')}"}`, 0],
    ['an escaped quote', `{"url":"${IMAGE}\\",\\"url\\":\\""}`, 0],
    ['text that is not ASCII', `{"url":"${IMAGE}é"}`, 0],
    ['a repeated field', `{"url":"${IMAGE}","url":"${IMAGE}B"}`, 1],
    ['a small image', '{"url":"data:image/png;base64,AAAA"}', 0],
  ];
  for (const [name, json, images] of documents)
    it(`is read and written as by JSON.parse and JSON.stringify: ${name}`, () => {
      const expected = JSON.stringify(JSON.parse(json));
      const value = parse(json);
      const parts = stringifyInParts(value);
      expect(parts).to.have.length(2 * images + 1);
      expect(Buffer.concat(parts).toString()).to.equal(expected);
      expect(stringifyBetween(1, value, 2).toString()).to.equal(`\0${expected}\0\0`);
      expect(JSON.stringify(value)).to.equal(expected);
    });

  it('is rejected if JSON.parse rejects it', () => {
    for (const json of [
      `{"url":"${IMAGE}\n"}`,
      `{"url":"${IMAGE}`,
      `{"a\\"url":"${IMAGE}"`,
      `["url":"${IMAGE}"]`,
    ])
      expect(() => parse(json)).to.throw(SyntaxError);
  });

  it('refers only to the new buffer after it has been copied', () => {
    const value = parse(`{"url":"${IMAGE}"}`);
    const { buffer } = stringifyBetween(0, value, 0);
    expect((value['url'] as ImageText).bytes.buffer === buffer).to.equal(true);
  });
});
