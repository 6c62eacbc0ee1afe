/** API keys at a gateway whose data is less than a second old. The node runs in this process, so the test times its boot. */
import { rmSync } from 'node:fs';
import { join } from 'node:path';
import { setTimeout as sleep } from 'node:timers/promises';
import { expect } from 'chai';
import { signedKeyShape } from '../../../../core/economy/api-keys/documents.ts';
import { readIdentity } from '../../../../live/base/identity.ts';
import { toJson } from '../../../../live/base/json-shape.ts';
import { ApiKeyClient } from '../../../../live/client/api-keys.ts';
import { GatewayCalls } from '../../../../live/client/gateway-calls.ts';
import { LENGTH_FILE, RECORDS_FILE } from '../../../../live/devices/stored-format.ts';
import { layOut } from '../../../../live/pilot/layout.ts';
import { makeFolder, pilotNode, pilotOf, removeFolder } from '../../support/pilot.ts';
import type { NodeHost } from '../../../../live/host/node-host.ts';
import { startInProcess } from '../../support/local-nodes.ts';

const LIMITS = { minTrust: 1, regions: null, lifetimeUs: 3_600e6, quotaTokens: null, requestsPerMinute: 60 };

describe('the first second of a gateway with new data', function () {
  this.timeout(30_000);
  const folder = makeFolder();
  const scenario = pilotOf([pilotNode('france/one', 'eu/fr', ['gateway', 'index'])]);
  const failed: Error[] = [];
  let host: NodeHost;
  const url = () => host.runtime!.users!.url;
  const operator = () => readIdentity(join(folder, 'operators', 'france', '1'));

  async function bootEmpty() {
    const [node] = await layOut(scenario, { folder });
    for (const name of [RECORDS_FILE, `${RECORDS_FILE}.here`, LENGTH_FILE])
      rmSync(join(node.folder, name), { force: true });
    host = await startInProcess(node, failed, { onListening: () => sleep(1_010 - (Date.now() % 1_000)) });
  }

  async function create(label: string) {
    const client = new ApiKeyClient(operator(), [url()]);
    const key = await client.create({ ...LIMITS, label });
    const headers = { authorization: `Bearer ${key.token}` };
    expect((await fetch(`${url()}/openai/v1/models`, { headers })).status).to.equal(200);
    return { client, grant: key.grant };
  }

  after(async () => {
    await host?.stop();
    removeFolder(folder);
    expect(failed).to.deep.equal([]);
  });

  it('accepts a new key, and refuses a key whose revocation was lost with the old data', async () => {
    await bootEmpty();
    const { client, grant } = await create('first');
    await client.revoke(grant);
    await host.stop();

    await bootEmpty();
    await create('second');
    const json = toJson(signedKeyShape, { grant, revocation: null }, () => operator().id);
    const refusal = await new GatewayCalls(operator(), [url()])
      .ask({ method: 'POST', path: '/v1/keys', body: Buffer.from(JSON.stringify(json)), patienceMs: 5_000 })
      .then(() => 'accepted', String);
    expect(refusal).to.include("older than the gateway's data");
  });
});
