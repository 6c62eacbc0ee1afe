import { expect } from 'chai';
import { describeChoice } from '../../../live/inference/logprobs.ts';
import { Sampler, resolveSampling } from '../../../live/inference/sampler.ts';

describe('sampler', () => {
  const probabilities = [0.0005, 0.3, 0.0095, 0.5, 0.04, 0.15];
  const logits = () => Float32Array.from(probabilities, Math.log);

  for (const [title, sampling, defaults, weights] of [
    ['the softmax', { temperature: 1 }, {}, probabilities],
    ['a temperature', { temperature: 2 }, {}, probabilities.map(Math.sqrt)],
    ['top-p', { temperature: 1, topP: 0.9 }, {}, [0, 0.3, 0, 0.5, 0, 0.15]],
    ['a top-p that reaches rare tokens', { topP: 0.999 }, {}, [0, ...probabilities.slice(1)]],
    ['top-k, then top-p', {}, { do_sample: true, top_k: 3, top_p: 0.82 }, [0, 0.3, 0, 0.5, 0, 0]],
    ['greedy decoding by default', {}, { temperature: 0.7 }, [0, 0, 0, 1, 0, 0]],
  ] as const) {
    it(`follows ${title}`, () => {
      const sampler = new Sampler(resolveSampling({ ...sampling, seed: 1 }, defaults), []);
      const counts = probabilities.map(() => 0);
      for (let i = 0; i < 20_000; i++) counts[sampler.next(logits())]++;
      const total = weights.reduce((a: number, b) => a + b, 0);
      weights.forEach((weight, id) => {
        const expected = (20_000 * weight) / total;
        expect(counts[id], `token ${id}`).to.be.closeTo(expected, 4 * Math.sqrt(expected));
      });
    });
  }

  it('penalises the tokens of the prompt and of the output', () => {
    const sampler = new Sampler(resolveSampling({}, { repetition_penalty: 4 }), [3]);
    expect([sampler.next(logits()), sampler.next(logits())]).to.deep.equal([1, 5]);
  });

  it('fails on logits that are not numbers', () => {
    const sampler = new Sampler(resolveSampling({}, {}), []);
    expect(() => sampler.next(Float32Array.of(1, NaN, 2))).to.throw('not finite');
  });
});

describe('log probabilities', () => {
  it('equal the log-softmax, and stay finite for masked tokens beyond the vocabulary', () => {
    const logits = Float32Array.from([0.2, 0.5, 0.3, 0], (share) => Math.log(share) + 800);
    const vocabulary = {
      bytes: Buffer.from('abc'),
      offsets: Uint32Array.of(0, 1, 2, 3),
      stripsLeadingSpace: false,
    };
    const choice = describeChoice(logits, 2, 4, vocabulary);
    const shares = [choice, ...choice.top_logprobs].map(
      ({ token, logprob }) => token + Math.exp(logprob).toFixed(3),
    );
    expect(shares).to.deep.equal(['c0.300', 'b0.500', 'c0.300', 'a0.200', '0.000']);
    expect(choice.top_logprobs[3]).to.deep.equal({ token: '', logprob: -9_999, bytes: null });
  });
});
