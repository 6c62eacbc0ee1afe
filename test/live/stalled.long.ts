import { once } from 'node:events';
import { connect, type Socket } from 'node:net';
import { expect } from 'chai';
import { startFederation, type Federation } from '../../live/pilot/federation.ts';
import { makeFolder, pilotNode, pilotOf, removeFolder, sleep } from './pilot.ts';

/** Longer than Node's server keeps a connection that is idle. */
const STALL_MS = 7_000;

/** The first line of the answer, or how the connection ended without one. */
function askOn(socket: Socket): Promise<string> {
  socket.write('GET /v1/node HTTP/1.1\r\nHost: 127.0.0.1\r\n\r\n');
  return new Promise((resolve) => {
    socket.once('data', (bytes) => resolve(String(bytes).split('\r\n')[0]!));
    socket.once('error', (error) => resolve(error.message));
    socket.once('close', () => resolve('closed'));
  });
}

describe('a live node that stands still, as on a machine with too much to do', function () {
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

  it('answers what came meanwhile on a connection that was kept, and closes those that stayed idle', async () => {
    const { pid, url } = federation.nodes[0]!;
    const open = (): Socket => connect(Number(new URL(url).port), '127.0.0.1');
    const [used, idle] = [open(), open()];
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
