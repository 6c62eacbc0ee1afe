/** The guards of the anonymous listener of `watershed live`. */
import { request } from 'node:http';
import { expect } from 'chai';
import { startFederation, type Federation } from '../../../../live/pilot/federation.ts';
import { makeFolder, pilotNode, pilotOf, removeFolder } from '../../support/pilot.ts';

const SOCKET = '/socket.io/?EIO=4&transport=websocket';
const UPGRADE = {
  connection: 'Upgrade',
  upgrade: 'websocket',
  'sec-websocket-version': '13',
  'sec-websocket-key': Buffer.alloc(16).toString('base64'),
};

describe('the loopback listener', function () {
  this.timeout(60_000);
  const folder = makeFolder();
  let federation: Federation;
  before(async () => {
    federation = await startFederation(pilotOf([pilotNode('france/one', 'eu/fr', ['gateway', 'index'])]), {
      folder,
    });
  });
  after(async () => {
    await federation?.stop();
    removeFolder(folder);
  });

  function statusOf(
    path: string,
    headers: Record<string, string>,
    method = 'GET',
  ): Promise<number | undefined> {
    return new Promise((resolve, reject) => {
      request(federation.gatewayUrls[0] + path, { method, headers, agent: false })
        .on('response', (reply) => resolve(reply.resume().statusCode))
        .on('upgrade', (reply, socket) => resolve(socket.destroy() && reply.statusCode))
        .on('error', reject)
        .end();
    });
  }

  it('has no WebSocket', async () => {
    expect(await statusOf(SOCKET, UPGRADE)).to.equal(404);
  });

  it("needs a key for the board, for vouches and for the members' reports", async () => {
    for (const path of ['/v1/cluster/invitations', '/V1/Cluster/invitations/', '/v1/vouches'])
      expect(await statusOf(path, {}, 'POST'), path).to.equal(401);
    expect(await statusOf('/v1/cluster', {})).to.equal(401);
    expect(await statusOf('/v1/reports/money', {})).to.equal(403);
  });

  it("does not let a forwarded request control the gateway's agents", async () => {
    expect(await statusOf('/v1/agents', {})).to.equal(200);
    expect(await statusOf('/v1/agents', { forwarded: 'for=192.0.2.7' })).to.equal(401);
    expect(await statusOf('/v1/agents/1-1', { 'x-forwarded-for': '192.0.2.7' }, 'DELETE')).to.equal(401);
  });
});
