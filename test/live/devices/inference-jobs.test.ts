import { mock } from 'node:test';
import { expect } from 'chai';
import { TRIAL_PROMPT } from '../../../core/schema/device-bodies.ts';
import { PIECE } from '../../../core/schema/kinds.ts';
import { Contents } from '../../../live/devices/contents.ts';
import { InferenceJobs } from '../../../live/devices/inference-jobs.ts';
import type { Backend } from '../../../live/inference/task.ts';

describe('a streamed job on a live accelerator', () => {
  for (const [pieceUs, expectedMs] of [
    [100_000, [0, 100, 200, 300, 400, 500]],
    [250_000, [0, 250, 500]],
  ] as const)
    it(`sends its first piece at once, and then one every ${pieceUs / 1_000} ms`, async () => {
      let nowMs = 0;
      const sentMs: number[] = [];
      const run: Backend['run'] = ({ onText }) => {
        while (nowMs < 550) {
          onText!('word ');
          nowMs += 10;
          mock.timers.tick(10);
        }
        return Promise.reject(new Error('no more words'));
      };
      const infer = {
        model: 'm',
        version: '',
        prompt: TRIAL_PROMPT,
        contexts: [],
        contextTokens: 4,
        maxTokens: 0,
      };
      const route = { backend: { run } as Backend, model: 'm', provider: 'cpu' };
      mock.timers.enable({ apis: ['setTimeout'] });
      await new InferenceJobs(new Contents(), null!)
        .run(
          1,
          { ...infer, isStreamed: true, pieceUs },
          route,
          (kind) => void (kind === PIECE && sentMs.push(nowMs)),
        )
        .finally(() => mock.timers.reset());
      expect(sentMs).to.deep.equal(expectedMs);
    });
});
