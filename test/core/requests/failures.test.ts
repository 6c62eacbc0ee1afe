import { expect } from 'chai';
import { INFERRED, type Refused } from '../../../core/schema/kinds.ts';
import { ERROR_CODES } from '../../../core/schema/outcomes.ts';
import { because, explain, type Reason } from '../../../core/wording/reason.ts';
import { envelopeOf, Rig } from '../../support/rig.ts';

/** Asks a French gateway for a model, fails every job with `error`, and returns the refusal. */
function refusalAfter(model: string, error: Reason): string {
  const rig = new Rig().start();
  rig.isInferring = false;
  rig.ask('ann', 'front', 1, { model, allowedRegions: model === 'a' ? ['eu'] : ['eu', 'americas'] });
  const failed = { answer: null, generatedTokens: 0, provider: 'rig', computedUs: 0, error };
  rig.pump();
  while (rig.outcomes('ann', 1).length === 0) {
    const job = [...rig.stations.values()].flatMap(({ inferring }) => inferring.splice(0))[0]!;
    const { origin, originBoot, n, attempt } = job;
    rig.deliver(envelopeOf(INFERRED, job.to, job.from, failed, { origin, originBoot, n, attempt }));
    rig.pump();
  }
  const { code, detail } = rig.outcomes('ann', 1)[0].body as Refused;
  return `${ERROR_CODES[code]}: ${explain(detail)}`;
}

describe('the refusal of a request whose model has failed', () => {
  it("gives a device's error within the cluster, although a bridge was asked last", () => {
    expect(refusalAfter('a', 'cannot read /srv/a.onnx')).to.equal(
      'NO_CAPABLE_NODE: accelerator: cannot read /srv/a.onnx',
    );
  });

  it("gives another cluster a coded cause, but not a device's own text", () => {
    expect(refusalAfter('b', because('upstream-failed', 'the upstream server returned HTTP 500'))).to.equal(
      'NO_CAPABLE_NODE: accelerator: the upstream server returned HTTP 500',
    );
    expect(refusalAfter('b', 'cannot read /srv/b.onnx')).to.equal(
      'NO_CAPABLE_NODE: accelerator: the model failed',
    );
  });
});
