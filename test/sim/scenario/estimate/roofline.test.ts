import { expect } from 'chai';
import { simulateLatencyUs } from '../../../../sim/scenario/estimate/calibration.ts';
import type { Server } from '../../../../sim/scenario/estimate/memory.ts';
import { estimateTimings } from '../../../../sim/scenario/estimate/roofline.ts';
import { EXPERTS, serverOn } from './timed-servers.ts';

function firstTokenUs(server: Server, promptTokens: number): number {
  return simulateLatencyUs(estimateTimings(server), Infinity, {
    concurrency: 1,
    promptTokens,
    outputTokens: 1,
  });
}

describe('estimated times', () => {
  it('of a prompt are shorter in FP4 only on a GPU with FP4 arithmetic', () => {
    expect(firstTokenUs(serverOn('b200', 'fp4'), 4_000)).to.be.below(
      0.8 * firstTokenUs(serverOn('b200', 'fp8'), 4_000),
    );
    expect(firstTokenUs(serverOn('b200', 'int4'), 4_000)).to.equal(firstTokenUs(serverOn('b200'), 4_000));
    expect(firstTokenUs(serverOn('h100', 'fp4'), 4_000)).to.equal(firstTokenUs(serverOn('h100'), 4_000));
  });

  it("of a long prompt never exceed the GPU's rate", () => {
    const tokens = 120_000;
    const weightFlops = 2 * 6.98e9 * tokens;
    const attentionFlops = (32 * 32 * 4 * 128 * tokens ** 2) / 2;
    const leastUs = (weightFlops + attentionFlops) / 989e6;
    expect(firstTokenUs(serverOn('h100'), tokens)).to.be.within(leastUs, 2 * leastUs);
  });

  it('of a long prompt are shorter with sliding windows', () => {
    const layerTypes = Array.from({ length: 32 }, (_, i) =>
      i % 4 === 3 ? 'full_attention' : 'sliding_attention',
    );
    const windowed = serverOn('h100', 'bf16', { layer_types: layerTypes, sliding_window: 1_024 });
    expect(firstTokenUs(windowed, 120_000)).to.be.below(0.6 * firstTokenUs(serverOn('h100'), 120_000));
  });

  it('of a step include an overhead for each layer with experts', () => {
    const stepUs = (changes: object): number =>
      estimateTimings(serverOn('b200', 'fp8', changes)).decode[0][1];
    // One token reads as many weights in both models.
    const addedUs = stepUs(EXPERTS) - stepUs({ intermediate_size: 2 * 14_336 });
    expect(addedUs / 32).to.be.within(10, 40);
  });
});
