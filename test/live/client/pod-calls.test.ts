import { expect } from 'chai';
import { ephemeralIdentity } from '../../../live/base/identity.ts';
import { GatewayCalls, GatewayRefused } from '../../../live/client/gateway-calls.ts';
import { PodCalls } from '../../../live/client/pod-calls.ts';
import { POD_IDS } from '../support/pod-disk.ts';

describe('the last call of an upload', () => {
  /** Fails three times with an unknown outcome, which outlasts the caller's patience, and then succeeds. */
  function persist(code: string, extraMs: number): Promise<string> {
    const identity = ephemeralIdentity();
    const patienceMs = 200;
    const gateways = new GatewayCalls(identity, []);
    const refusal = new GatewayRefused({
      code,
      definite: false,
      retryable: true,
      retryAfterMs: 0,
      detail: code,
    });
    let failures = 0;
    gateways.askAny = () =>
      failures++ < 3 ? Promise.reject(refusal) : Promise.resolve({ answer: Buffer.from('written'), url: '' });
    return new PodCalls(identity, POD_IDS, gateways, patienceMs)
      .persist({ method: 'PUT', path: '/', patienceMs }, extraMs)
      .then(String, ({ message }: Error) => message);
  }

  it('waits for the second replica although the last gateway had no time left', async () => {
    expect(await persist('DEADLINE_EXCEEDED', 60_000)).to.equal('written');
  });

  it('fails if the copy takes too long, or if no gateway is reachable', async () => {
    expect(await persist('UNKNOWN_OUTCOME', 100)).to.equal('UNKNOWN_OUTCOME');
    expect(await persist('UNREACHABLE', 60_000)).to.equal('UNREACHABLE');
  });
});
