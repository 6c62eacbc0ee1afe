import { expect } from 'chai';
import { ephemeralIdentity } from '../../../live/base/identity.ts';
import { findTimeError, readAuthorization } from '../../../live/base/signed-request.ts';
import { AccountClient } from '../../../live/client/account-client.ts';
import { reply, ScriptedServer } from '../upstream/scripted-server.ts';
import { PROTOCOL } from '../../../core/node/version.ts';

describe('a client whose clock is wrong', () => {
  const { now } = Date;
  let gateway: ScriptedServer, client: AccountClient;
  const askWithError = (minutes: number): Promise<unknown> => {
    Date.now = () => now() + minutes * 60_000;
    return client.ask({ deadlineMs: 60_000 }, {}, () => undefined).finally(() => (Date.now = now));
  };
  before(async () => {
    gateway = await ScriptedServer.start(reply(200, '{"answer":{}}\n'));
    gateway.onProbe = (response) =>
      response.end(JSON.stringify({ manifest: {}, protocol: PROTOCOL, wallMs: now() }));
    client = new AccountClient(ephemeralIdentity(), [new URL(gateway.url).origin]);
  });
  after(() => gateway.stop());

  it("signs by the gateway's time, also after its own clock has been set", async () => {
    for (const minutes of [15, -15, 7, -2, 0]) {
      await askWithError(minutes);
      const { headers, body } = gateway.requests.pop()!;
      expect(findTimeError(readAuthorization(headers.authorization)!.untilMs, now())).to.equal(null);
      expect(body['untilMs']).to.be.closeTo(now() + 60_000, 30_000);
    }
  });

  it('states both times and signs nothing beyond 15 minutes', async () => {
    for (const minutes of [16, -16, 600_000])
      expect(await askWithError(minutes).catch(String)).to.match(
        /device's clock says \d.* service's says \d/,
      );
    expect(gateway.requests).to.deep.equal([]);
  });
});
