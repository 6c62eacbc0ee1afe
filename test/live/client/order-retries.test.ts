/** A node holds an HTTP request for at most a minute, but a model download can take longer. */
import { once } from 'node:events';
import { createServer } from 'node:http';
import type { AddressInfo } from 'node:net';
import { expect } from 'chai';
import { MODEL, MODEL_STATE } from '../../../core/schema/kinds.ts';
import { ephemeralIdentity } from '../../../live/base/identity.ts';
import { Caller } from '../../../live/client/caller.ts';
import { PROTOCOL } from '../../../core/node/version.ts';

describe('an order over HTTP', () => {
  it('is repeated after each timeout at the node, until its own time limit', async () => {
    const waits: string[] = [];
    const card = {
      name: 'gpu',
      isGuarded: true,
      load: {},
      protocol: PROTOCOL,
      manifest: { id: ephemeralIdentity().id },
    };
    const server = createServer(({ method, url }, response) => {
      if (method === 'GET') return void response.end(JSON.stringify(card));
      waits.push(url!.split('waitMs=')[1]!);
      response.writeHead(504).end(JSON.stringify({ code: 'UNKNOWN_OUTCOME', detail: 'no reply in time' }));
    }).listen(0, '127.0.0.1');
    await once(server, 'listening');
    try {
      const { port } = server.address() as AddressInfo;
      const caller = await Caller.open(`http://127.0.0.1:${port}`, ephemeralIdentity());
      const order = caller.order(MODEL, { order: 0, model: 'acme/chat' }, MODEL_STATE, 150_000);
      expect(await order.catch(String)).to.include('no reply in time');
      expect(waits).to.deep.equal(['60000', '60000', '30000']);
    } finally {
      server.close();
      server.closeAllConnections();
    }
  });
});
