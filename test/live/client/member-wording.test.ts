import { expect } from 'chai';
import { GatewayRefused } from '../../../live/client/gateway-calls.ts';
import { describeError } from '../../../live/member/wording.ts';

describe('a refusal on the member page', () => {
  const describeRefusal = (code: string, reason: string): string => {
    const error = new GatewayRefused({
      code,
      definite: true,
      retryable: false,
      retryAfterMs: 0,
      detail: 'original',
    });
    return describeError(Object.assign(error, { reason: { code: reason, args: [] } }));
  };

  it('is worded by its reason, then by its error code, then by the gateway', () => {
    expect(describeRefusal('NO_ELIGIBLE_NODE', 'pod-deleted')).to.equal('This file has been deleted.');
    expect(describeRefusal('NO_ELIGIBLE_NODE', 'no-node-in-regions')).to.contain('in your region');
    expect(describeRefusal('UNKNOWN_MODEL', 'other')).to.contain('Choose another model');
    expect(describeRefusal('NO_ELIGIBLE_NODE', 'other')).to.contain('original');
  });
});
