import { expect } from 'chai';
import '../../../live/base/no-telemetry.ts';
import { checkPlacement, PROFILE_NAMES } from '../../../live/inference/session.ts';

describe('the advice for a graph whose main work a GPU leaves to the CPU', () => {
  const onCpu = (type: string) => [{ type, provider: PROFILE_NAMES.cpu, isHalf: false }];

  it('names fp16 exports, and no unquantised one, for float32 attention on CUDA', () => {
    expect(() => checkPlacement(onCpu('GroupQueryAttention'), 'cuda')).to.throw(
      /; use an fp16 or q4f16 .*-e cuda/,
    );
  });

  it('names an unquantised export only for quantised operators', () => {
    expect(() => checkPlacement(onCpu('MatMulInteger'), 'webgpu')).to.throw('use an unquantised export');
    expect(() => checkPlacement(onCpu('LSTM'), 'webgpu')).to.throw(
      'use another export of the model, or the cpu',
    );
  });
});
