/** Compares the closed forms with a model whose layers store and drop tokens one by one. */
import { expect } from 'chai';
import fc from 'fast-check';
import {
  cacheTokensOf,
  countCacheReads,
  countPairs,
  longestContextOf,
} from '../../../sim/devices/cache-rule.ts';
import type { CacheLayers } from '../../../sim/scenario/base/profile-schema.ts';
import { testSeed } from '../../support/seeds.ts';

const upTo = (max: number, min = 0) => fc.integer({ min, max });

/** A power of two, so that shares add up exactly. */
const ATTENTION_LAYERS = 8;

/** Each attention layer has a window or none. The linear layers' state has a size in the same cells. */
const models = fc.record({
  windows: fc.array(fc.option(upTo(30, 2), { nil: undefined }), {
    minLength: ATTENTION_LAYERS,
    maxLength: ATTENTION_LAYERS,
  }),
  stateCells: upTo(40),
});
type Model = { windows: (number | undefined)[]; stateCells: number };

function describeLayers({ windows, stateCells }: Model): CacheLayers[] {
  const attention = windows.map((window) => ({ share: 1 / ATTENTION_LAYERS, window }));
  return [...attention, { share: stateCells / ATTENTION_LAYERS, window: 1 }];
}

/** Feeds a request `length` tokens. Returns the cells in its attention layers after 0, 1, 2… of them. */
function feed({ windows }: Model, length: number): number[] {
  const layers = windows.map((window) => ({ window, stored: [] as number[] }));
  const cells = [0];
  for (let token = 0; token < length; token++) {
    for (const { window, stored } of layers) {
      if (stored.length === window) stored.shift();
      stored.push(token);
    }
    cells.push(layers.flatMap(({ stored }) => stored).length);
  }
  return cells;
}

const total = (values: number[]): number => values.reduce((sum, value) => sum + value, 0);

describe('the cache rule', () => {
  it('gives the cells that a request stores, reads while decoding, and attends to in a prompt', () => {
    const property = fc.property(
      models,
      upTo(40, 1),
      upTo(40),
      upTo(4, 1),
      (model, start, steps, requests) => {
        const layers = describeLayers(model);
        const attended = feed(model, start + steps);
        const held = attended.map((cells) => cells + model.stateCells);
        expect(cacheTokensOf(layers, start) * ATTENTION_LAYERS).to.equal(held[start]);
        expect(countCacheReads(layers, requests, requests * start, steps) * ATTENTION_LAYERS).to.equal(
          requests * total(held.slice(start, start + steps)),
        );
        expect(countPairs(layers, start, steps) * ATTENTION_LAYERS).to.equal(
          total(attended.slice(start + 1)),
        );
      },
    );
    fc.assert(property, { seed: testSeed(1), numRuns: 300 });
  });

  it('gives the longest context that fits', () => {
    const property = fc.property(models, upTo(20), (model, capacity) => {
      const room = capacity * ATTENTION_LAYERS;
      // A cache that still grows gains at least a cell per token, so it overflows within this length.
      const overflow = feed(model, room + 1).findIndex(
        (cells, tokens) => tokens > 0 && cells + model.stateCells > room,
      );
      expect(longestContextOf(describeLayers(model), capacity)).to.equal(
        overflow === -1 ? Infinity : overflow - 1,
      );
    });
    fc.assert(property, { seed: testSeed(1), numRuns: 300 });
  });
});
