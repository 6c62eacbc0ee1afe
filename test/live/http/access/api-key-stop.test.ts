/** A gateway stores an API key's token counts only every few seconds, so a clean stop must store the rest. */
import { join } from 'node:path';
import { expect } from 'chai';
import { readIdentity } from '../../../../live/base/identity.ts';
import { ApiKeyClient } from '../../../../live/client/api-keys.ts';
import type { NodeHost } from '../../../../live/host/node-host.ts';
import { layOut } from '../../../../live/pilot/layout.ts';
import { CHAT, MODEL_FILES } from '../../support/chat-pilot.ts';
import { startInProcess } from '../../support/local-nodes.ts';
import { ask, makeFolder, pilotNode, pilotOf, removeFolder, until } from '../../support/pilot.ts';

const LIMITS = { minTrust: 1, regions: null, lifetimeUs: 3_600e6, quotaTokens: 1, requestsPerMinute: 6_000 };

describe('a clean stop of a gateway', function () {
  this.timeout(60_000);
  const folder = makeFolder();
  const scenario = pilotOf([pilotNode('france/one', 'eu/fr', ['gateway', 'index', 'compute'], [CHAT])]);
  const failed: Error[] = [];
  let host: NodeHost;
  const url = () => host.runtime!.users!.url;
  const client = () => new ApiKeyClient(readIdentity(join(folder, 'operators', 'france', '1')), [url()]);

  after(async () => {
    await host?.stop();
    removeFolder(folder);
    expect(failed).to.deep.equal([]);
  });

  it("keeps an API key's latest token count, so its quota stays used up", async () => {
    const [node] = await layOut(scenario, { folder, modelFiles: { [CHAT]: MODEL_FILES[CHAT] } });
    host = await startInProcess(node, failed);
    const question = { model: CHAT, text: 'Where does the water go?', maxTokens: 4 };
    expect(await until(async () => (await ask(url(), question)).status === 200)).to.equal(true);
    const { token } = await client().create({ ...LIMITS, label: 'brief' });
    const { body } = await ask(url(), question, { authorization: `Bearer ${token}` });
    await host.stop();

    host = await startInProcess(node, failed);
    const spentTokens = body['tokens'].context + body['tokens'].generated;
    expect((await client().list())[0]).to.include({ status: 'used-up', spentTokens });
  });
});
