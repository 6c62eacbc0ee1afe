import { expect } from 'chai';
import { readFileSync } from 'node:fs';

const css = readFileSync(new URL('../../../viz/page/colours.css', import.meta.url), 'utf8');
const [light, dark] = css.split('@media (prefers-color-scheme: dark)').map(coloursIn);

function coloursIn(text: string): Map<string, string> {
  return new Map([...text.matchAll(/--([\w-]+): #([\da-f]{6});/g)].map(([, name, hex]) => [name, hex]));
}

/** Relative luminance as WCAG 2 defines it. */
function luminanceOf(hex: string): number {
  const [red, green, blue] = [0, 2, 4].map((at) => {
    const part = parseInt(hex.slice(at, at + 2), 16) / 255;
    return part <= 0.04045 ? part / 12.92 : ((part + 0.055) / 1.055) ** 2.4;
  });
  return 0.2126 * red + 0.7152 * green + 0.0722 * blue;
}

function contrastOf(one: string, other: string): number {
  const [more, less] = [luminanceOf(one), luminanceOf(other)].sort((left, right) => right - left);
  return (more + 0.05) / (less + 0.05);
}

describe('dashboard colours', () => {
  for (const [scheme, colours] of [
    ['light', light],
    ['dark', dark],
  ] as const) {
    it(`${scheme}: text has a contrast of at least 4.5:1 on every background`, () => {
      for (const text of ['ink', 'muted', 'faint', 'accent', 'harm', 'caution'])
        for (const ground of ['surface', 'raised', 'sea'])
          expect(
            contrastOf(colours.get(text)!, colours.get(ground)!),
            `--${text} on --${ground}`,
          ).to.be.at.least(4.5);
    });

    it(`${scheme}: chart series and node outlines have a contrast of at least 3:1`, () => {
      const shapes = [...colours.keys()].filter((name) => name.startsWith('series-'));
      expect(shapes).to.have.length.above(10);
      for (const shape of [...shapes, 'trust-3', 'trust-4', 'link'])
        expect(contrastOf(colours.get(shape)!, colours.get('surface')!), `--${shape}`).to.be.at.least(3);
    });
  }
});
