import { expect } from 'chai';
import { createServer, type Server } from 'node:http';
import type { AddressInfo } from 'node:net';
import { exchange, ExchangeError } from '../../../live/base/http-client.ts';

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
