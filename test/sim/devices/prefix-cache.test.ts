import { expect } from 'chai';
import fc from 'fast-check';
import { PromptCache } from '../../../live/inference/prompt-cache.ts';
import { PrefixCache, type CacheablePrompt } from '../../../sim/devices/prefix-cache.ts';
import { testSeed } from '../../support/seeds.ts';

const upTo = (max: number, min = 0) => fc.integer({ min, max });
const turnOf = (partition: string, tokens: number): CacheablePrompt => ({
  partition,
  tokens,
  blocks: null,
  blockTokens: 0,
});

/** Sends the same jobs through both caches, with one byte per token. Returns the number of hits. */
function compareCaches(
  capacity: number,
  jobs: { prompt: CacheablePrompt; ids: number[]; answer: number[] }[],
): number {
  const simulated = new PrefixCache(capacity);
  const live = new PromptCache<null>(capacity);
  let hits = 0;
  for (const { prompt, ids, answer } of jobs) {
    const { partition } = prompt;
    const expected = live.find(partition, ids.slice(0, -1))?.length ?? 0;
    expect(simulated.find(prompt, 0)).to.equal(expected);
    if (expected > 0) hits++;
    const read = [...ids, ...answer.slice(0, -1)];
    live.add({ partition, ids: read, promptTokens: ids.length, cache: null, bytes: read.length });
    simulated.add(prompt, answer.length, 0);
  }
  live.clear();
  return hits;
}

describe('the simulated prefix cache', () => {
  it('finds the same prefixes as the live cache for hashed prompts', () => {
    const job = fc.tuple(
      fc.constantFrom('a', 'b'),
      fc.array(upTo(1), { minLength: 1, maxLength: 5 }),
      upTo(6, 1),
    );
    let hits = 0;
    const property = fc.property(
      upTo(80),
      fc.array(job, { minLength: 20, maxLength: 40 }),
      (capacity, all) => {
        const jobs = all.map(([partition, blocks, output]) => ({
          prompt: { partition, tokens: 3 * blocks.length, blocks, blockTokens: 3 },
          ids: blocks.flatMap((id) => [id, id, id]),
          answer: Array<number>(output).fill(-1),
        }));
        hits += compareCaches(capacity, jobs);
      },
    );
    fc.assert(property, { seed: testSeed(1), numRuns: 200 });
    expect(hits).to.be.above(100);
  });

  it('finds the same prefixes as the live cache for growing conversations', () => {
    const turn = fc.tuple(upTo(3), upTo(9, 1), upTo(9, 1));
    let hits = 0;
    const property = fc.property(
      upTo(200),
      fc.array(turn, { minLength: 20, maxLength: 40 }),
      (capacity, all) => {
        const lengths = [0, 0, 0, 0];
        const jobs = all.map(([user, added, output]) => {
          const tokens = lengths[user] + added;
          lengths[user] = tokens + output;
          const text = [...Array(lengths[user]).keys()];
          return {
            prompt: turnOf(`${user}`, tokens),
            ids: text.slice(0, tokens),
            answer: text.slice(tokens),
          };
        });
        hits += compareCaches(capacity, jobs);
      },
    );
    fc.assert(property, { seed: testSeed(2), numRuns: 200 });
    expect(hits).to.be.above(100);
  });

  it('keeps 1,024 entries, like the live cache', () => {
    const jobOf = (user: number) => ({ prompt: turnOf(`${user}`, 2), ids: [1, 2], answer: [3] });
    expect(compareCaches(1e6, [...Array(1_025).keys(), 1, 0].map(jobOf))).to.equal(1);
  });

  it('charges an entry only for the tokens that its layers hold', () => {
    const cache = new PrefixCache(1_000, [{ share: 0.25 }, { share: 0.75, window: 200 }]);
    // Each entry takes 350 + 150 tokens.
    for (const user of 'abc') cache.add(turnOf(user, 1_400), 1, 0);
    expect(['a', 'b', 'c'].map((user) => cache.find(turnOf(user, 2_000), 0))).to.deep.equal([
      0, 1_400, 1_400,
    ]);
  });

  it('misses after five minutes, and if the prompt has shrunk', () => {
    const cache = new PrefixCache(1_000);
    cache.add(turnOf('a', 100), 11, 0);
    expect(cache.find(turnOf('a', 200), 299_999_999)).to.equal(110);
    expect(cache.find(turnOf('a', 200), 300_000_000)).to.equal(0);
    expect(cache.find(turnOf('a', 99), 0)).to.equal(0);
  });
});
