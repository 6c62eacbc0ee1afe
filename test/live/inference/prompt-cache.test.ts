import { mock } from 'node:test';
import { expect } from 'chai';
import { PromptCache } from '../../../live/inference/prompt-cache.ts';

describe('prompt cache', () => {
  const cache = new PromptCache<string>(100);
  /** The last id is the answer. */
  const add = (partition: string, ids: number[], bytes = 40) =>
    cache.add({ partition, ids, promptTokens: ids.length - 1, cache: ids.join(''), bytes });
  afterEach(() => cache.clear());

  it('R6.1-7: finds the longest prefix within a partition', () => {
    add('a', [1, 2, 7, 7], 1);
    add('a', [1, 8, 8], 1);
    add('b', [1, 2, 3, 4], 1);
    expect(cache.find('a', [1, 2, 3, 4])).to.include({ length: 2, cache: '1277' });
    expect(cache.find('c', [1, 2, 3, 4])).to.equal(null);
  });

  it("replaces a conversation's earlier turn, and evicts the oldest entry only when it is full", () => {
    add('b', [1, 2, 3]);
    add('a', [1, 2, 3]);
    add('a', [1, 2, 4, 5]);
    add('a', [9, 9], 101);
    expect(['a', 'b'].map((name) => cache.find(name, [1, 2, 3])?.cache)).to.deep.equal(['1245', '123']);
    add('c', [1, 2]);
    expect(['a', 'b', 'c'].map((name) => cache.find(name, [1])?.cache)).to.deep.equal([
      '1245',
      undefined,
      '12',
    ]);
  });

  it('R6.1-7: drops an entry after five minutes', () => {
    mock.timers.enable({ apis: ['setTimeout'] });
    try {
      add('a', [1, 2]);
      mock.timers.tick(299_999);
      expect(cache.find('a', [1])).not.to.equal(null);
      mock.timers.tick(1);
      expect(cache.find('a', [1])).to.equal(null);
    } finally {
      mock.timers.reset();
    }
  });
});
