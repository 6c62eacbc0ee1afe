import { expect } from 'chai';
import { refusalOf } from '../../../live/client/gateway-calls.ts';

describe("a gateway's refusal", () => {
  const messageOf = (detail: string): string =>
    refusalOf({ name: 'nice' }, Buffer.from(JSON.stringify({ code: 'CLUSTER_UNREACHABLE', detail }))).message;

  it('explains CLUSTER_UNREACHABLE if the gateway gives no reason', () => {
    expect(messageOf('')).to.match(/^nice cannot reach the cluster that offers the model.*node status/);
  });

  it('keeps the reason that the gateway gives', () => {
    expect(messageOf('the link is down')).to.equal('the link is down');
  });
});
