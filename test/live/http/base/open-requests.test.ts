import { expect } from 'chai';
import express, { type Request, type Response } from 'express';
import { EventEmitter, once } from 'node:events';
import type { Server } from 'node:http';
import type { AddressInfo } from 'node:net';
import { mock } from 'node:test';
import { arrivalMsOf, OpenRequests } from '../../../../live/http/base/open-requests.ts';
import { until } from '../../support/pilot.ts';

/** Blocks the event loop. */
function block(ms: number): void {
  Atomics.wait(new Int32Array(new SharedArrayBuffer(4)), 0, 0, ms);
}

describe('open requests', () => {
  const held: Response[] = [];
  let open: OpenRequests;
  let server: Server;
  let url: string;

  // The lag is measured from construction, and must not include other tests, some of which replace the clock.
  beforeEach(async () => {
    open = new OpenRequests();
    const app = express();
    app.use(open.guard((response) => response.status(503).end()));
    app.use((_request, response) => void held.push(response));
    server = app.listen(0, '127.0.0.1');
    await once(server, 'listening');
    url = `http://127.0.0.1:${(server.address() as AddressInfo).port}`;
  });

  afterEach(() => {
    open.close();
    server.close();
    server.closeAllConnections();
  });

  const release = (): void => held.splice(0).forEach((response) => response.end());

  it('cause new requests to be refused while many are pending and the node is slow, until they finish', async () => {
    const many = Array.from({ length: 32 }, () => fetch(url));
    expect(await until(() => held.length === 32, 5_000)).to.equal(true);
    block(700);
    expect((await fetch(url)).status).to.equal(503);
    expect(open.refused).to.equal(1);
    release();
    for (const { status } of await Promise.all(many)) expect(status).to.equal(200);
    const next = fetch(url);
    expect(await until(() => held.length === 1, 5_000)).to.equal(true);
    release();
    expect((await next).status).to.equal(200);
  });

  it('count time during which the event loop was blocked as waiting time', async () => {
    const asked = fetch(url);
    await new Promise((resolve) => setImmediate(resolve));
    block(400);
    expect(await until(() => held.length === 1, 5_000)).to.equal(true);
    expect(performance.now() - arrivalMsOf(held[0]!)).to.be.within(300, 3_000);
    release();
    await asked;
  });
});

describe("one caller's flood of open requests", () => {
  afterEach(() => mock.reset());

  for (const [lagMs, admitted] of [
    [0, 820],
    [2_000, 32],
  ])
    it(`leaves room for another caller at a lag of ${lagMs} ms`, () => {
      let nowMs = 0;
      let caller = 1;
      mock.method(performance, 'now', () => nowMs);
      const open = new OpenRequests(() => caller);
      open.close();
      nowMs = lagMs;
      const guard = open.guard(() => {});
      const send = (count: number): number => {
        const before = open.refused;
        for (let i = 0; i < count; i++)
          void guard({} as Request, Object.assign(new EventEmitter(), { locals: {} }) as Response, () => {});
        return count - (open.refused - before);
      };
      expect(send(1_100)).to.equal(admitted);
      caller = 2;
      expect(send(3)).to.equal(3);
    });
});

describe('the estimated wait after a pause of 1.5 s', () => {
  afterEach(() => mock.reset());

  for (const turnMs of [50, 500])
    it(`lasts until the backlog can have cleared, if the timer then fires every ${turnMs} ms`, () => {
      let nowMs = 0;
      mock.method(performance, 'now', () => nowMs);
      mock.timers.enable({ apis: ['setInterval'] });
      const open = new OpenRequests();
      const waits = [1_550, ...Array(30).fill(turnMs)].map((ms) => {
        nowMs += ms;
        mock.timers.tick(50);
        return open.waitedMs;
      });
      open.close();
      expect(waits).to.deep.equal([...Array(30).fill(1_500), turnMs - 50]);
    });
});

describe('the estimated wait after a pause of an hour', () => {
  afterEach(() => mock.reset());

  it('ends after five seconds, so that new requests do not miss their deadlines for another hour', () => {
    let nowMs = 0;
    mock.method(performance, 'now', () => nowMs);
    mock.timers.enable({ apis: ['setInterval'] });
    const open = new OpenRequests();
    const waits = [3_600_050, ...Array(100).fill(50)].map((ms) => {
      nowMs += ms;
      mock.timers.tick(50);
      return open.waitedMs;
    });
    open.close();
    expect(waits.slice(-2)).to.deep.equal([3_600_000, 0]);
  });
});
