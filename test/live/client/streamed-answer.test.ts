import { expect } from 'chai';
import { ephemeralIdentity } from '../../../live/base/identity.ts';
import { AccountClient } from '../../../live/client/account-client.ts';
import { reply, ScriptedServer, type Script } from '../upstream/scripted-server.ts';
import { PROTOCOL } from '../../../core/node/version.ts';

const REFUSAL = '{"code":"OVERLOADED","definite":true,"detail":""}\n';

/** Asks two gateways, of which the second would answer. Returns that answer or the error's code. */
async function askAfter(first: Script): Promise<unknown> {
  const scripts = [first, reply(200, ' {"answer":"second"}\n')];
  const gateways = await Promise.all(scripts.map((script) => ScriptedServer.start(script)));
  for (const gateway of gateways)
    gateway.onProbe = (response) => response.end(JSON.stringify({ manifest: {}, protocol: PROTOCOL }));
  return new AccountClient(
    ephemeralIdentity(),
    gateways.map(({ url }) => new URL(url).origin),
  )
    .ask({ deadlineMs: 10_000 }, {}, () => undefined)
    .then(
      ({ answer }) => answer,
      ({ code }) => code,
    )
    .finally(() => Promise.all(gateways.map((gateway) => gateway.stop())));
}

describe('a client that has received keep-alives', () => {
  it('tries the next gateway after a refusal or a broken connection', async () => {
    expect(await askAfter(reply(200, `  ${REFUSAL}`))).to.equal('second');
    expect(await askAfter((response) => response.write(' ', () => response.destroy()))).to.equal('second');
  });

  it('does not retry after a piece', async () => {
    expect(await askAfter(reply(200, ` {"piece":""}\n${REFUSAL}`))).to.equal('OVERLOADED');
  });
});
