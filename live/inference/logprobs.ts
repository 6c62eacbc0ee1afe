/** Reports the model's own token probabilities, before the repetition penalty, temperature, top-k and top-p. */
import type { TokenLogprob } from './task.ts';
import type { TokenBytes } from './token-bytes.ts';

/** OpenAI's value for an impossible token. JSON has no infinity. */
const LOWEST_LOGPROB = -9_999;

/** Describes the `chosen` token and the `topCount` most likely ones. */
export function describeChoice(
  logits: Float32Array,
  chosen: number,
  topCount: number,
  { bytes, offsets }: TokenBytes,
): TokenLogprob {
  const top = [0];
  for (let id = 1; id < logits.length; id++) {
    let rank = top.length;
    while (rank > 0 && logits[id] > logits[top[rank - 1]]) rank--;
    if (rank > topCount) continue;
    top.splice(rank, 0, id);
    top.splice(topCount + 1);
  }
  const highest = logits[top[0]];
  const logTotal = Math.log(logits.reduce((sum, logit) => sum + Math.exp(logit - highest), 0));
  const describe = (id: number): Omit<TokenLogprob, 'top_logprobs'> => {
    const utf8 = Buffer.from(id + 1 < offsets.length ? bytes.subarray(offsets[id], offsets[id + 1]) : []);
    const logprob = Math.max(logits[id] - highest - logTotal, LOWEST_LOGPROB);
    return { token: utf8.toString(), logprob, bytes: utf8.length > 0 ? [...utf8] : null };
  };
  return { ...describe(chosen), top_logprobs: top.slice(0, topCount).map(describe) };
}
