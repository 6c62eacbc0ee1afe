import { once } from 'node:events';
import type { ClientRequest, IncomingMessage, Server, ServerResponse } from 'node:http';
import { request } from 'node:https';
import { text } from 'node:stream/consumers';
import { mock } from 'node:test';
import { setImmediate as nextTurn } from 'node:timers/promises';
import { expect } from 'chai';
import pino from 'pino';
import { UserListener } from '../../../../live/http/access/user-listener.ts';
import { UploadPacer } from '../../../../live/net/upload-pacer.ts';
import type { LiveNode } from '../../../../live/node/live-node.ts';
import { makeFolder, removeFolder } from '../../support/pilot.ts';

describe('the user port with a slow client', () => {
  let folder: string;
  let listener: UserListener;
  let server: Server;
  let client: ClientRequest;
  let incoming: IncomingMessage;
  let outgoing: ServerResponse;

  beforeEach(async () => {
    folder = makeFolder();
    mock.timers.enable({ apis: ['setInterval'] });
    const live = { folder, handler: () => undefined, config: {} } as unknown as LiveNode;
    listener = await UserListener.open(live, { host: '127.0.0.1', port: 0 }, pino({ enabled: false }));
    server = listener['server'];
    client = request(listener.url, { method: 'POST', ca: listener.certificate!.pem.cert });
    client.on('error', () => undefined).flushHeaders();
    [incoming, outgoing] = await once(server, 'request');
  });
  afterEach(async () => {
    listener.close();
    incoming.destroy();
    while (!incoming.closed) await nextTurn();
    mock.timers.reset();
    removeFolder(folder);
  });

  /** Sends the given number of bytes in each minute of virtual time. */
  async function send(minutes: readonly number[]): Promise<void> {
    for (const bytes of minutes) {
      client.write(Buffer.alloc(bytes));
      for (let left = bytes; left > 0 && !incoming.destroyed; await nextTurn())
        left -= incoming.read()?.length ?? 0;
      mock.timers.tick(60_000);
    }
  }

  it('reads a body at 40 kbit/s for 20 minutes, and does not limit the time of the answer', async () => {
    await send(Array(20).fill(300_000));
    client.end();
    while (!incoming.complete && !incoming.destroyed) await nextTurn();
    mock.timers.tick(600_000);
    outgoing.end('done');
    expect(await text((await once(client, 'response'))[0])).to.equal('done');
    // Node's own limits do not follow virtual time. The largest body has 34 MiB.
    expect(server.requestTimeout).to.be.above((34 * 2 ** 20 * 8) / 32);
    expect(server.headersTimeout).to.equal(60_000);
  });

  it("ends a stalled body on an Anthropic route in that API's format", async () => {
    incoming.url = '/anthropic/v1/messages';
    await send([5_000_000, 0, 0, 0]);
    const [reply] = await once(client, 'response');
    expect(JSON.parse(await text(reply))).to.nested.include({
      type: 'error',
      'error.code': 'deadline_exceeded',
    });
  });

  for (const [verb, bytes] of Object.entries({ stalls: 0, trickles: 1_000 }))
    it(`ends a body that ${verb} after a fast start`, async () => {
      await send([5_000_000, bytes, bytes, bytes]);
      expect(incoming.socket.destroyed).to.equal(true);
      const [reply] = await once(client, 'response');
      expect(reply.statusCode).to.equal(408);
      expect(JSON.parse(await text(reply)).detail).to.contain('32 kbit/s');
    });

  for (const [verb, bytes] of Object.entries({ stalls: 0, trickles: 1_000, 'keeps reading': 6_000_000 }))
    it(`R5.2-5: ${bytes > 1_000 ? 'continues' : 'ends'} a download whose client ${verb}`, async () => {
      client.end();
      await text(incoming);
      const piece = Buffer.alloc(4_000_000);
      const sendForever = async (): Promise<void> => {
        for (const pacer = new UploadPacer(); ;) await pacer.write(outgoing, piece);
      };
      const released = sendForever().catch(() => undefined);
      const reply: IncomingMessage = (await once(client, 'response'))[0].on('error', () => undefined);
      for (let minute = 0; minute < 12 && !incoming.socket.destroyed; minute++) {
        for (let left = bytes; left > 0; await nextTurn())
          left -= reply.read(Math.min(bytes, 60_000))?.length ?? 0;
        // Let the sender fill the kernel's buffers.
        for (let turn = 0; turn < 100; turn++) await nextTurn();
        mock.timers.tick(60_000);
      }
      expect(incoming.socket.destroyed).to.equal(bytes <= 1_000);
      client.destroy();
      await released;
    }).timeout(60_000);

  it('keeps an idle connection for more than two minutes', async () => {
    client.end();
    await text(incoming);
    outgoing.end();
    const [reply] = await once(client, 'response');
    expect(reply.resume().headers['keep-alive']).to.equal('timeout=130');
  });
});
