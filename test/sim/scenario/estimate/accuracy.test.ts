import { expect } from 'chai';
import { describeAccuracy, HELD_OUT_ERRORS } from '../../../../sim/scenario/estimate/accuracy.ts';
import { EXPERTS, serverOn } from './timed-servers.ts';

const FACTORS = { base: 1, load: 1 };

function stated(errors: readonly number[] | undefined): string {
  return `median error of ${errors![0]}%, and ${errors![1]}% at`;
}

describe("an estimate's stated accuracy", () => {
  it('is that of its class', () => {
    const { dense, fp4, experts, consumer } = HELD_OUT_ERRORS;
    expect(describeAccuracy(serverOn('h100')))
      .to.include(stated(dense.alone))
      .and.not.include('untested');
    expect(describeAccuracy(serverOn('b200', 'fp4'))).to.include(stated(fp4.alone));
    expect(describeAccuracy(serverOn('h200', 'fp8', EXPERTS))).to.include(stated(experts.alone));
    expect(describeAccuracy(serverOn('rtx5090'))).to.include(stated(consumer.alone));
  });

  it('counts two similar measurements as one', () => {
    const { one, two } = HELD_OUT_ERRORS.dense;
    expect(describeAccuracy(serverOn('h100'), { ...FACTORS, basis: 'two' })).to.include(stated(two));
    expect(describeAccuracy(serverOn('h100'), { ...FACTORS, basis: 'alike' })).to.include(stated(one));
  });

  it('claims no gain from a calibration where none was measured', () => {
    expect(describeAccuracy(serverOn('rtx5090'), { ...FACTORS, basis: 'two' }))
      .to.include('uncalibrated estimates')
      .and.include(stated(HELD_OUT_ERRORS.consumer.alone));
  });

  it('names what the benchmarks of its class do not include', () => {
    expect(describeAccuracy({ ...serverOn('l4', 'int4'), gpus: 2 })).to.match(
      /may be worse.*GPU l4.*PCIe.*int4/,
    );
    expect(describeAccuracy(serverOn('h200', 'fp8', EXPERTS))).to.match(
      /untested for the mixtral architecture, models below/,
    );
  });
});
