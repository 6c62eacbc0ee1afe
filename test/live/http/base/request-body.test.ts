import { once } from 'node:events';
import { Agent, request, type ClientRequest, type Server } from 'node:http';
import { connect, type AddressInfo } from 'node:net';
import { text } from 'node:stream/consumers';
import { mock } from 'node:test';
import { brotliCompressSync, gzipSync } from 'node:zlib';
import { expect } from 'chai';
import express, { type ErrorRequestHandler, type Response } from 'express';
import { jsonReader } from '../../../../live/http/base/json-body.ts';
import { MemoryShares, reservedBytesOf } from '../../../../live/http/base/memory-shares.ts';
import { until } from '../../support/pilot.ts';

const LIMIT = 16 << 20;
const textOf = (bytes: number): Buffer => Buffer.from(JSON.stringify(['a'.repeat(bytes)]));
/** Larger than a share. */
const LARGE = textOf(13 << 20);
const MEDIUM = textOf(1 << 20);

describe('request bodies', () => {
  let server: Server;
  let agent: Agent;
  let arrived: number;
  /** The responses to the bodies that have been parsed. */
  let parsed: Response[];
  let isHolding: boolean;

  beforeEach(async () => {
    arrived = 0;
    parsed = [];
    isHolding = true;
    agent = new Agent({ keepAlive: true });
    const refuse: ErrorRequestHandler = (error, _request, response, _next) =>
      void response.status(error.status ?? 429).end(error.message);
    server = express()
      .use(new MemoryShares().track(({ path }) => path))
      .use((_request, _response, next) => next(void arrived++))
      .use(
        jsonReader(LIMIT),
        (_request, response) => void (isHolding ? parsed.push(response) : response.end()),
      )
      .use(refuse)
      .listen(0, '127.0.0.1');
    await once(server, 'listening');
  });
  afterEach(() => {
    mock.reset();
    agent.destroy();
    server.close().closeAllConnections();
  });

  function open(caller: string, more: Record<string, string | number> = {}): ClientRequest {
    const { port } = server.address() as AddressInfo;
    const headers = { 'content-type': 'application/json', ...more };
    const options = { host: '127.0.0.1', port, path: `/${caller}`, method: 'POST', headers, agent };
    return request(options).on('error', () => undefined);
  }

  async function replyTo(sent: ClientRequest): Promise<string> {
    const [response] = await once(sent, 'response');
    return `${response.statusCode} ${await text(response)}`.trim();
  }

  const reach = async (test: () => boolean): Promise<void> =>
    void expect(await until(test, 30_000)).to.equal(true);
  const callers = (): string[] => parsed.map(({ req }) => req.path.slice(1));

  const forms: Record<string, () => ClientRequest> = {
    'with a length': () => open('ann').end(MEDIUM),
    chunked: () => open('ann', { 'transfer-encoding': 'chunked' }).end(MEDIUM),
    compressed: () => open('ann', { 'content-encoding': 'gzip' }).end(gzipSync(MEDIUM)),
    'of many small values': () => open('ann').end(JSON.stringify(Array(10_000).fill({}))),
  };
  for (const [form, send] of Object.entries(forms))
    it(`R2-13: a body ${form} waits while its caller's share is used, and no other caller waits`, async () => {
      open('ann').end(LARGE);
      await reach(() => parsed.length === 1);
      send();
      await reach(() => arrived === 2);
      open('ben').end(LARGE);
      await reach(() => parsed.length === 2);
      open('ann').end('{}');
      await reach(() => parsed.length === 3);
      expect(callers()).to.deep.equal(['ann', 'ben', 'ann']);
      parsed[0]!.end();
      await reach(() => parsed.length === 4);
      expect(reservedBytesOf(parsed[3]!.req)).to.be.within(1 << 20, 2 << 20);
    });

  it('a share is free again after a disconnect in mid-body, or behind another request on the connection', async () => {
    const stalled = open('ann', { 'content-length': LIMIT });
    stalled.write('[');
    await reach(() => arrived === 1);
    stalled.destroy();
    const socket = connect((server.address() as AddressInfo).port, '127.0.0.1');
    for (const body of [Buffer.from('{}'), LARGE]) {
      const fields = `Host: a\r\nContent-Type: application/json\r\nContent-Length: ${body.length}`;
      socket.write(Buffer.concat([Buffer.from(`POST /ann HTTP/1.1\r\n${fields}\r\n\r\n`), body]));
    }
    await reach(() => parsed.length === 2);
    socket.destroy();
    open('ann').end(MEDIUM);
    await reach(() => parsed.length === 3);
  });

  it('a caller with too many waiting requests is refused at once, and the others after 30 s', async () => {
    open('ann').end(LARGE);
    await reach(() => parsed.length === 1);
    mock.timers.enable({ apis: ['setTimeout'] });
    const replies = Array.from({ length: 129 }, () => replyTo(open('ann').end(textOf(100_000))));
    expect(await Promise.race(replies)).to.match(/^429 .*retry/);
    mock.timers.tick(30_000);
    for (const reply of await Promise.all(replies)) expect(reply).to.match(/^429/);
  });

  it('bodies that fill a share and then need more do not wait for each other forever', async () => {
    isHolding = false;
    const body = JSON.stringify(Array(100_000).fill('a'.repeat(30)));
    const replies = Array.from({ length: 8 }, () => replyTo(open('ann').end(body)));
    expect(await Promise.all(replies)).to.deep.equal(Array(8).fill('200'));
  });

  it('are refused if they are too large, too deep or damaged, in any encoding', async () => {
    isHolding = false;
    const huge = Buffer.alloc(LIMIT + 1, ' ');
    const nested = (depth: number): string => '['.repeat(depth) + ']'.repeat(depth);
    const cases: [Record<string, string>, string | Buffer, RegExp][] = [
      [{}, huge, /^413/],
      [{ connection: 'close' }, huge, /^413/],
      [{ 'transfer-encoding': 'chunked' }, huge, /^413/],
      [{ 'content-encoding': 'gzip' }, gzipSync(huge), /^413/],
      [{ 'content-encoding': 'gzip' }, '{}', /^400 .*Content-Encoding/],
      [{ 'content-encoding': 'rot13' }, '{}', /^415/],
      [{ 'content-encoding': 'br' }, brotliCompressSync(nested(129)), /^400 .*nested more than 128/],
      [{ 'content-type': 'application/json; charset=utf-16le' }, Buffer.from('{}', 'utf16le'), /^415/],
      [{}, `["\\\\",${nested(128)}]`, /^400 .*nested/],
      [{}, JSON.stringify(Array(500_001).fill(0)), /^400 .*more than 500000 values/],
      [{}, nested(128), /^200/],
      [{}, JSON.stringify([`"${nested(200)}`]), /^200/],
      [{}, '\ufeff{}', /^200/],
    ];
    for (const [headers, body, expected] of cases)
      expect(await replyTo(open('ann', headers).end(body)), JSON.stringify(headers)).to.match(expected);
  });
});
