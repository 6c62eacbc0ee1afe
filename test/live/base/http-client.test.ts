import { expect } from 'chai';
import { once } from 'node:events';
import { mkdtempSync, rmSync } from 'node:fs';
import { createServer, type RequestListener, type Server } from 'node:http';
import https from 'node:https';
import type { AddressInfo } from 'node:net';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { pino } from 'pino';
import { exchange, ExchangeError, trustCertificates } from '../../../live/base/http-client.ts';
import { loadCertificate } from '../../../live/http/access/user-certificate.ts';
import { usersSchema } from '../../../live/node/users-config.ts';

describe('a request over a slow connection', () => {
  let server: Server;
  let url: string;
  before(async () => {
    server = createServer((request, response) => {
      const [, piecesMs, pieces] = request.url!.split('/').map(Number);
      request.resume().on('end', () => {
        let left = pieces!;
        const more = setInterval(() => {
          response.write('x');
          if (--left > 0) return;
          clearInterval(more);
          response.end();
        }, piecesMs);
      });
    });
    await new Promise<void>((resolve) => server.listen(0, '127.0.0.1', resolve));
    url = `http://127.0.0.1:${(server.address() as AddressInfo).port}`;
    // Warm up the HTTP client, so that its load time does not count towards the timeout.
    await (await fetch(`${url}/1/1`)).text();
  });
  after(() => {
    server.close();
    server.closeAllConnections();
  });

  const ask = (path: string, body?: Uint8Array) =>
    exchange(url + path, { method: 'POST', ...(body === undefined ? {} : { body }) }, { silentMs: 300 });

  it('may outlast the idle timeout if data keeps arriving or the upload is large', async () => {
    expect((await ask('/50/12')).bytes).to.have.length(12);
    expect((await ask('/500/1', new Uint8Array(16_000))).bytes).to.have.length(1);
  });

  it('times out if no data arrives, before or during the response', async () => {
    for (const path of ['/700/1', '/700/2']) {
      const body = path === '/700/2' ? new Uint8Array(16_000) : new Uint8Array(8);
      const thrown = await ask(path, body).then(
        () => null,
        (error: unknown) => error,
      );
      expect(thrown, path).to.be.instanceOf(ExchangeError);
      expect((thrown as Error).message).to.match(/^timed out after 1 s without data$/);
    }
  });
});

describe('a request to a server with a private certificate', () => {
  const servers: Server[] = [];
  after(() => {
    for (const server of servers) server.close().closeAllConnections();
  });

  async function listen(server: Server, port = 0) {
    servers.push(server);
    await once(server.listen(port, '127.0.0.1'), 'listening');
    return `127.0.0.1:${(server.address() as AddressInfo).port}`;
  }

  async function serveTrusted(respond: RequestListener, port = 0) {
    const folder = mkdtempSync(join(tmpdir(), 'watershed-certificate-'));
    const { pem } = loadCertificate(folder, usersSchema.parse({}), pino({ enabled: false }));
    rmSync(folder, { recursive: true });
    const url = `https://${await listen(https.createServer(pem, respond), port)}`;
    trustCertificates(pem.cert, url);
    return url;
  }

  it('is not redirected to a server without that certificate', async () => {
    let leaks = 0;
    const other = await listen(createServer((_, response) => response.end(String(++leaks))));
    const url = await serveTrusted((_, response) =>
      response.writeHead(307, { location: `http://${other}` }).end(),
    );
    const { status } = await exchange(url, { method: 'POST', body: 'private' }, { silentMs: 5_000 });
    expect({ status, leaks }).to.deep.equal({ status: 307, leaks: 0 });
  });

  it('reaches a port that browsers block', async () => {
    const url = await serveTrusted((_, response) => response.end(), 10_080);
    expect((await exchange(url, {}, { silentMs: 5_000 })).status).to.equal(200);
  });
});
