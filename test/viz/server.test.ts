import { expect } from 'chai';
import { once } from 'node:events';
import { appendFileSync, cpSync, mkdirSync, mkdtempSync, readFileSync, rmSync, writeFileSync } from 'node:fs';
import { request, type IncomingMessage } from 'node:http';
import { hostname, tmpdir } from 'node:os';
import { join } from 'node:path';
import { io } from 'socket.io-client';
import type { Frame, RequestTrace } from '../../sim/record/frame.ts';
import { headerOf } from '../../sim/record/recorder.ts';
import type { Summary } from '../../sim/record/summary.ts';
import { mergeFrames } from '../../viz/data/frame-merge.ts';
import { MemoryFrameSource } from '../../viz/data/frame-source.ts';
import type { LatencyBucket } from '../../viz/data/latencies.ts';
import { serveView, type ServedView } from '../../viz/server.ts';
import { ViewError, type RequestRow } from '../../viz/data/view.ts';
import { tinyScenario } from '../sim/support/tiny-scenario.ts';
import { recordRun } from './support/recorded-run.ts';

const SECOND_US = 1_000_000;

describe('the dashboard server', () => {
  const folder = mkdtempSync(join(tmpdir(), 'watershed-view-'));
  const pageFolder = join(folder, 'page');
  const run = join(folder, 'run');
  let summary: Summary;
  let served: ServedView;
  let traces: RequestTrace[];

  before(async () => {
    mkdirSync(pageFolder);
    writeFileSync(join(pageFolder, 'main.js'), '');
    writeFileSync(join(pageFolder, 'index.html'), '<title>page</title>');
    summary = recordRun(run, tinyScenario());
    traces = linesOf<RequestTrace>(join(run, 'requests.jsonl'));
    served = await serveView({ source: run, port: 0, pageFolder });
  });

  after(async () => {
    await served.close();
    rmSync(folder, { recursive: true });
  });

  async function get<T>(path: string, view = served): Promise<{ status: number; body: T }> {
    const response = await fetch(view.url + path);
    return { status: response.status, body: (await response.json()) as T };
  }

  async function rejection(source: string): Promise<string> {
    try {
      await (await serveView({ source, port: 0, pageFolder })).close();
    } catch (error) {
      expect(error).to.be.instanceOf(ViewError);
      return (error as Error).message;
    }
    throw new Error(`${source} was served`);
  }

  function copyOf(name: string): string {
    const path = join(folder, name);
    cpSync(run, path, { recursive: true });
    return path;
  }

  it('returns the header, frames and summary as stored in the run folder', async () => {
    const [header, ...frames] = linesOf<object>(join(run, 'frames.jsonl'));
    expect((await get('api/header')).body).to.deep.equal({ ...header, frameCount: frames.length });
    expect((await get('api/frames')).body).to.deep.equal(frames);
    expect((await get('api/summary')).body).to.deep.equal(JSON.parse(JSON.stringify(summary)));
  });

  it('returns the frames of a time range, and preserves counts when merging them', async () => {
    const span = (await get<Frame[]>(`api/frames?from=${10 * SECOND_US}&until=${12 * SECOND_US}`)).body;
    expect(span.map(({ timeUs }) => timeUs / SECOND_US)).to.deep.equal([10, 11, 12]);
    const all = (await get<Frame[]>('api/frames')).body;
    const merged = (await get<Frame[]>('api/frames?every=7')).body;
    expect(merged.length).to.equal(Math.ceil(all.length / 7));
    expect(mergeFrames(merged)).to.deep.equal(mergeFrames(all));
  });

  it('compresses frames for clients that accept gzip', async () => {
    const sizeOf = async (encoding: string): Promise<number> => {
      const path = `${served.url}api/frames`;
      const response = await new Promise<IncomingMessage>((resolve) =>
        request(path, { headers: { 'Accept-Encoding': encoding } }, resolve).end(),
      );
      let size = 0;
      for await (const chunk of response) size += (chunk as Buffer).length;
      return size;
    };
    expect(await sizeOf('gzip')).to.be.below((await sizeOf('identity')) / 5);
  });

  it('returns latency percentiles up to a given time, matching the summary for the whole run', async () => {
    const { p50Us, p95Us } = (await get<Record<string, number>>('api/latencies')).body;
    const { p50, p95 } = summary.latencyMs;
    expect([p50Us, p95Us].map((us) => Math.round(us / 100) / 10)).to.deep.equal([p50, p95]);
    const first = traces.find(({ outcome }) => outcome === 'OK')!;
    const spanUs = first.endedUs - first.askedUs;
    expect((await get(`api/latencies?until=${first.endedUs}`)).body).to.deep.equal({
      p50Us: spanUs,
      p95Us: spanUs,
    });
  });

  it('filters requests by time range, outcome, cluster and limit, newest first', async () => {
    const newestFirst = [...traces].reverse();
    const rows = async (query: string): Promise<string[]> =>
      (await get<RequestRow[]>(`api/requests?${query}`)).body.map(({ id }) => id);
    const idsWhere = (test: (trace: RequestTrace) => boolean): string[] =>
      newestFirst.filter(test).map(({ id }) => id);
    expect(await rows('limit=1000')).to.deep.equal(idsWhere(() => true));
    const from = 20 * SECOND_US;
    const until = 26 * SECOND_US;
    const within = idsWhere(({ endedUs }) => endedUs >= from && endedUs <= until);
    expect(within.length).to.be.within(2, traces.length - 1);
    expect(await rows(`from=${from}&until=${until}`)).to.deep.equal(within);
    const unreachable = idsWhere(({ outcome }) => outcome === 'CLUSTER_UNREACHABLE');
    expect(unreachable).not.to.be.empty;
    expect(await rows('outcome=CLUSTER_UNREACHABLE')).to.deep.equal(unreachable);
    expect(await rows('outcome=CLUSTER_UNREACHABLE&limit=1')).to.deep.equal(unreachable.slice(0, 1));
    expect(await rows('cluster=us-east')).to.be.empty;
    const open = idsWhere(({ askedUs, endedUs }) => askedUs <= until && endedUs > until);
    expect(open).not.to.be.empty;
    expect(await rows(`open=true&until=${until}`)).to.deep.equal(open);
  });

  it('sorts requests by latency and filters them by model', async () => {
    const spanOf = ({ askedUs, endedUs }: Pick<RequestTrace, 'askedUs' | 'endedUs'>): number =>
      endedUs - askedUs;
    const slowest = (await get<RequestRow[]>('api/requests?order=slowest&limit=5')).body;
    const spans = traces.map(spanOf).sort((left, right) => right - left);
    expect(slowest.map(spanOf)).to.deep.equal(spans.slice(0, 5));
    const { model } = traces[0];
    const ofModel = (await get<RequestRow[]>(`api/requests?model=${model}&limit=1000`)).body;
    expect(ofModel).to.have.length(traces.filter((trace) => trace.model === model).length);
    expect((await get('api/requests?model=none')).body).to.deep.equal([]);
  });

  it('returns the median latency and the slowest request of each time bucket', async () => {
    const from = 10 * SECOND_US;
    const until = 30 * SECOND_US;
    const parts = 4;
    const reported = (
      await get<LatencyBucket[]>(`api/latencies/parts?from=${from}&until=${until}&parts=${parts}`)
    ).body;
    const answered = traces.filter(({ outcome }) => outcome === 'OK');
    reported.forEach(({ count, p50Us, slowest }, i) => {
      const [fromUs, untilUs] = [i, i + 1].map((part) => from + (part * (until - from)) / parts);
      const those = answered.filter(
        ({ endedUs }) => endedUs >= fromUs && (endedUs < untilUs || endedUs === until),
      );
      const spans = those.map(({ askedUs, endedUs }) => endedUs - askedUs).sort((a, b) => a - b);
      expect([count, p50Us, slowest?.spanUs]).to.deep.equal([
        spans.length,
        spans[Math.ceil(spans.length / 2) - 1] ?? null,
        spans.at(-1),
      ]);
      if (slowest !== null) expect(those.map(({ id }) => id)).to.include(slowest.id);
    });
    expect(reported.map(({ count }) => count).reduce((sum, count) => sum + count, 0)).to.be.above(0);
    expect((await get('api/latencies/parts?cluster=us-east&parts=1')).body).to.deep.equal([
      { count: 0, p50Us: null, p95Us: null, slowest: null },
    ]);
  });

  it('omits steps from request lists and includes them for a single request', async () => {
    const { body } = await get<object[]>('api/requests?limit=1');
    expect(body[0]).not.to.have.property('steps');
    const trace = traces[3];
    expect((await get(`api/requests/${trace.id}`)).body).to.deep.equal(trace);
  });

  it('rejects an invalid query with an explanation', async () => {
    expect(await get('api/requests/r0x')).to.deep.equal({
      status: 404,
      body: { error: 'there is no request r0x' },
    });
    const { status, body } = await get<{ error: string }>('api/requests?limit=0');
    expect([status, body.error]).to.deep.equal([400, 'limit=0: expected an integer from 1 to 1000']);
    expect((await get('api/frames?from=soon')).status).to.equal(400);
    expect((await get('api/nothing')).status).to.equal(404);
  });

  it('rejects foreign Host headers, to prevent DNS rebinding', async () => {
    const { port } = new URL(served.url);
    const statusFor = async (host: string): Promise<number | undefined> => {
      const asked = request({ port, path: '/api/header', headers: { host } }).end();
      const [response] = (await once(asked, 'response')) as [IncomingMessage];
      response.resume();
      return response.statusCode;
    };
    for (const host of [`127.0.0.1:${port}`, `localhost:${port}`, `[::1]:${port}`, hostname()])
      expect(await statusFor(host), host).to.equal(200);
    for (const host of [`example.org:${port}`, 'localhost.example.org', '127.0.0.1.example.org'])
      expect(await statusFor(host), host).to.equal(403);
  });

  it('refuses a folder that is missing or contains no run', async () => {
    expect(await rejection(join(folder, 'gone'))).to.match(/gone: no such folder/);
    expect(await rejection(pageFolder)).to.match(/not a run folder: frames.jsonl is missing/);
  });

  it('reports the number of a corrupt line that is not the last', async () => {
    const path = copyOf('broken');
    const lines = readFileSync(join(path, 'frames.jsonl'), 'utf8').split('\n');
    lines[4] = lines[4].slice(0, 20);
    writeFileSync(join(path, 'frames.jsonl'), lines.join('\n'));
    expect(await rejection(path)).to.match(/frames\.jsonl, line 5: /);
    writeFileSync(join(path, 'frames.jsonl'), '{"format":9}\n');
    expect(await rejection(path)).to.match(/line 1: expected a run header in format 1/);
  });

  it('serves an interrupted run with truncated last lines and no summary', async () => {
    const path = copyOf('torn');
    rmSync(join(path, 'summary.json'));
    for (const name of ['frames.jsonl', 'requests.jsonl']) appendFileSync(join(path, name), '{"timeUs":6');
    const torn = await serveView({ source: path, port: 0, pageFolder });
    try {
      expect((await get('api/summary', torn)).status).to.equal(404);
      expect((await get('api/frames', torn)).body).to.deep.equal((await get('api/frames')).body);
      const ids = (await get<RequestRow[]>('api/requests?limit=1000', torn)).body;
      expect(ids.length).to.equal(traces.length);
    } finally {
      await torn.close();
    }
  });

  it('keeps serving the original run until its folder has another complete one', async () => {
    const source = copyOf('replaced');
    const view = await serveView({ source, port: 0, pageFolder });
    try {
      rmSync(source, { recursive: true });
      const node = headerOf(tinyScenario()).nodes[0].name;
      for (const path of ['summary', 'frames', 'requests', `why?subject=node&name=${node}`])
        expect(await get(`api/${path}`, view), path).to.deep.equal(await get(`api/${path}`));
      const { digest } = recordRun(source, tinyScenario(), 1);
      expect(await (await fetch(`${view.url}api/summary`)).json()).to.include({ digest });
    } finally {
      await view.close();
    }
  });

  it('names the port if it is already in use', async () => {
    const port = Number(new URL(served.url).port);
    let message = '';
    await serveView({ source: run, port, pageFolder }).catch((error: Error) => (message = error.message));
    expect(message).to.equal(`127.0.0.1:${port}: the port is already in use`);
  });

  it('rejects a cross-origin WebSocket', async () => {
    const connect = (origin: string): Promise<boolean> =>
      new Promise((resolve) => {
        const socket = io(served.url, {
          transports: ['websocket'],
          extraHeaders: { origin },
          reconnection: false,
        });
        socket.on('connect', () => resolve(socket.close() !== undefined));
        socket.on('connect_error', () => resolve(false));
      });
    expect(await connect('http://elsewhere.example')).to.equal(false);
    expect(await connect(served.url.slice(0, -1))).to.equal(true);
  });

  it('pushes new frames and requests of a live source, and serves the earlier ones', async () => {
    const source = new MemoryFrameSource({ ...headerOf(tinyScenario()), source: 'live' });
    const [, ...frames] = linesOf<Frame>(join(run, 'frames.jsonl'));
    source.pushFrame(frames[0]);
    const live = await serveView({ source, port: 0, pageFolder });
    const socket = io(live.url, { transports: ['websocket'] });
    try {
      await new Promise<void>((resolve) => socket.on('connect', () => resolve()));
      const pushed = new Promise((resolve) => socket.on('frame', resolve));
      const ended = new Promise<RequestRow[]>((resolve) => socket.on('requests', resolve));
      source.pushFrame(frames[1]);
      source.pushTrace(traces[0]);
      expect(await pushed).to.deep.equal(frames[1]);
      expect((await ended).map(({ id }) => id)).to.deep.equal([traces[0].id]);
      expect((await get('api/frames', live)).body).to.deep.equal(frames.slice(0, 2));
      expect((await get(`api/requests/${traces[0].id}`, live)).body).to.deep.equal(traces[0]);
      expect((await get('api/summary', live)).status).to.equal(404);
    } finally {
      socket.close();
      await live.close();
    }
  });
});

describe('a live source in memory', () => {
  const header = headerOf(tinyScenario());
  const frameAt = (timeUs: number): Frame => ({
    timeUs,
    states: header.nodes.map(() => 'up' as const),
    loads: header.nodes.map(() => 0),
    cuts: [],
    traffic: [[0, 1, 2, 1]],
    outcomes: { OK: 2, OVERLOADED: 1 },
    podsEnded: { written: 1, read: 2 },
    servedBy: { local: 1, cluster: 1, federation: 0 },
    open: 0,
  });

  it('stays within its frame limit by merging old frames, and preserves all counts', () => {
    const source = new MemoryFrameSource(header, { maxFrames: 16, maxTraces: 32 });
    for (let i = 1; i <= 500; i++) source.pushFrame(frameAt(i));
    expect(source.frames.length).to.be.at.most(16);
    const { outcomes, podsEnded, servedBy, traffic } = mergeFrames(source.frames);
    expect(outcomes).to.deep.equal({ OK: 1_000, OVERLOADED: 500 });
    expect(podsEnded).to.deep.equal({ written: 500, read: 1_000 });
    expect(servedBy).to.deep.equal({ local: 500, cluster: 500, federation: 0 });
    expect(traffic).to.deep.equal([[0, 1, 1_000, 500]]);
    expect(source.frames.slice(-4).map(({ timeUs }) => timeUs)).to.deep.equal([497, 498, 499, 500]);
  });

  it('rejects a frame that is out of order or has the wrong number of nodes', () => {
    const source = new MemoryFrameSource(header);
    source.pushFrame(frameAt(5));
    expect(() => source.pushFrame(frameAt(5))).to.throw(RangeError);
    expect(() => source.pushFrame({ ...frameAt(6), states: [] })).to.throw(RangeError);
  });

  it('notifies a subscriber until it unsubscribes', () => {
    const source = new MemoryFrameSource(header);
    const seen: number[] = [];
    const leave = source.subscribe(
      ({ timeUs }) => seen.push(timeUs),
      () => undefined,
    );
    source.pushFrame(frameAt(1));
    leave();
    source.pushFrame(frameAt(2));
    expect(seen).to.deep.equal([1]);
  });
});

function linesOf<T>(path: string): T[] {
  return readFileSync(path, 'utf8')
    .trimEnd()
    .split('\n')
    .map((line) => JSON.parse(line) as T);
}
