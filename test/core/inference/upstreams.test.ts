import { expect } from 'chai';
import { findPlanUpstreamError, findUpstreamError } from '../../../core/inference/upstreams.ts';
import * as kinds from '../../../core/schema/kinds.ts';
import type { Upstream } from '../../../core/schema/config.ts';
import { planOf } from '../../support/agent-plans.ts';
import { envelopeOf, FEDERATION, Rig, type NodeSpec } from '../../support/rig.ts';
import { Call, inferRequestsOf } from '../../support/streaming-rig.ts';
import { inEnglish } from '../../support/reasons.ts';

const ABROAD: Upstream = { model: 'a', region: 'americas/us', mayReceivePods: true };

/** France, with this many compute nodes that forward model `a` to an upstream server, and perhaps one that runs it itself. */
function start(count: number, upstream: Upstream, hasLocal = false): Rig {
  const forwarding = Array.from({ length: count }, (_, i): NodeSpec => ({
    ...FEDERATION[1],
    name: `proxy-${i}`,
    upstreams: [upstream],
  }));
  return new Rig([FEDERATION[0], ...forwarding, ...(hasLocal ? [FEDERATION[1]] : [])]).start();
}

describe('a model on an upstream server', () => {
  it('R5.3-4: runs only if both regions are allowed, and the answer names the region of the server', () => {
    const rig = start(1, ABROAD);
    expect(new Call(rig, { allowedRegions: ['eu'] }, 1).outcomes).to.deep.equal(['NO_ELIGIBLE_NODE']);
    expect(new Call(rig, { allowedRegions: ['americas'] }, 2).outcomes).to.deep.equal(['NO_ELIGIBLE_NODE']);
    expect(inferRequestsOf(rig)).to.deep.equal([]);
    const call = new Call(rig, {}, 3);
    call.emit();
    call.finish();
    expect([call.pieces[0].source!.region, call.answer.region]).to.deep.equal(['americas/us', 'americas/us']);
  });

  it('does not use up the retries that an eligible node needs', () => {
    const rig = start(8, ABROAD, true);
    for (let n = 1; n <= 10; n++) {
      const call = new Call(rig, { allowedRegions: ['eu'] }, n);
      call.finish();
      expect([call.outcomes, call.server]).to.deep.equal([['OK'], 'compute-1']);
    }
    expect(rig.sent.filter(({ kind }) => kind === kinds.RUN).length).to.be.above(30);
  });

  it('gets pod data only with permission, and only in the region of its node', () => {
    const errorOf = (upstream: Upstream) =>
      findUpstreamError(start(1, upstream).node('proxy-0').config, 'a', ['eu', 'americas'], true);
    expect(errorOf({ ...ABROAD, region: 'eu/fr' })).to.equal(null);
    expect(inEnglish(errorOf(ABROAD))).to.equal('the upstream server may not receive pod data');
    expect(errorOf({ model: 'a', region: 'eu/fr', mayReceivePods: false })).to.deep.equal(errorOf(ABROAD));
  });

  it('gets no step of an agent whose input derives from a pod', () => {
    const rig = start(1, { model: 'a', region: 'eu/fr', mayReceivePods: false });
    const { plan } = planOf(rig, 'ann');
    const [given, derived] = plan.steps;
    const reading = { ...given, model: 'b', pods: [{ owner: rig.peer('ann'), number: 1 }] };
    const errorOf = (...steps: typeof plan.steps) =>
      findPlanUpstreamError(rig.node('proxy-0').config, { ...plan, steps });
    expect(inEnglish(errorOf(reading, { ...derived, model: 'b' }, derived))).to.equal(
      'the upstream server may not receive pod data',
    );
    expect(errorOf(reading, given, derived)).to.equal(null);
  });

  it('makes a host decline an agent that may not use the server, which another host then takes on', () => {
    const rig = start(8, ABROAD, true);
    rig.wire.push(envelopeOf(kinds.AGENT, rig.peer('ann'), rig.peer('front'), planOf(rig, 'ann')));
    rig.pump();
    expect(rig.sent.some(({ kind }) => kind === kinds.REFUSED)).to.equal(true);
    expect(inferRequestsOf(rig).map(({ from }) => rig.cast.nameOf(from))).to.deep.equal(
      Array(3).fill('compute-1'),
    );
  });
});
