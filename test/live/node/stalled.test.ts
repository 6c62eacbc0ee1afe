import { once } from 'node:events';
import { connect, type Socket } from 'node:net';
import { expect } from 'chai';
import { startFederation, type Federation } from '../../../live/pilot/federation.ts';
import { makeFolder, pilotNode, pilotOf, removeFolder, sleep } from '../support/pilot.ts';
import { describeLong } from '../../support/long.ts';

/** Longer than the keep-alive timeout of Node's HTTP server. */
const STALL_MS = 7_000;

/** Returns the first line of the response, or how the connection ended without one. */
function askOn(socket: Socket): Promise<string> {
  socket.write('GET /v1/node HTTP/1.1\r\nHost: 127.0.0.1\r\n\r\n');
  return new Promise((resolve) => {
    socket.once('data', (bytes) => resolve(String(bytes).split('\r\n')[0]!));
    socket.once('error', (error) => resolve(error.message));
    socket.once('close', () => resolve('closed'));
  });
}

describeLong('a live node that stalls, as on an overloaded machine', function () {
  this.timeout(60_000);
  const folder = makeFolder();
  let federation: Federation;

  before(async () => {
    federation = await startFederation(pilotOf([pilotNode('france/gateway', 'eu/fr', ['gateway'])]), {
      folder,
    });
  });

  after(async () => {
    await federation?.stop();
    removeFolder(folder);
  });

  it('serves requests that arrived on keep-alive connections during the stall, and closes idle ones', async () => {
    const { pid, url } = federation.nodes[0]!;
    const open = (): Socket => connect(Number(new URL(url).port), '127.0.0.1');
    const used = open();
    const idle = open();
    const closed = Promise.all([once(used, 'close'), once(idle, 'close')]);
    for (const socket of [used, idle]) expect(await askOn(socket)).to.equal('HTTP/1.1 200 OK');
    await sleep(500);
    process.kill(pid, 'SIGSTOP');
    await sleep(500);
    const answer = askOn(used);
    await sleep(STALL_MS);
    process.kill(pid, 'SIGCONT');
    expect(await answer).to.equal('HTTP/1.1 200 OK');
    await closed;
  });
});
