import { once } from 'node:events';
import { createServer, request } from 'node:http';
import { join } from 'node:path';
import { expect } from 'chai';
import express from 'express';
import { routeAgents } from '../../../../live/http/agents/agents-http.ts';
import { isLoopback } from '../../../../formats/host-check.ts';
import { makeFolder, removeFolder } from '../../support/pilot.ts';

describe("agents of a gateway's local user", () => {
  it('treat only loopback addresses as local', () => {
    for (const own of ['127.0.0.1', '127.8.0.1', '::1', '::ffff:127.0.0.1'])
      expect(isLoopback(own), own).to.equal(true);
    for (const other of ['10.0.0.7', '::ffff:10.0.0.7', 'fe80::1', '::12', undefined])
      expect(isLoopback(other), other).to.equal(false);
  });

  it('cannot be started, listed, read or stopped by an unsigned non-local request', async () => {
    const folder = makeFolder();
    const app = express();
    // The requests are rejected before they reach the node, so the test needs none.
    routeAgents(app, undefined!, { readBody: express.json() } as never);
    const server = createServer(app).listen(join(folder, 'door'));
    await once(server, 'listening');
    try {
      for (const [method, path] of [
        ['POST', '/v1/agents'],
        ['GET', '/v1/agents'],
        ['GET', '/v1/agents/1-3'],
        ['DELETE', '/v1/agents/1-3'],
      ]) {
        const sent = request({ socketPath: join(folder, 'door'), method, path }).end();
        const [response] = await once(sent, 'response');
        expect([method, path, response.statusCode]).to.deep.equal([method, path, 401]);
        response.resume();
      }
    } finally {
      server.close();
      removeFolder(folder);
    }
  });
});
