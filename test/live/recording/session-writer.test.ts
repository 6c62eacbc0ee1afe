import { mkdirSync, readdirSync, readFileSync, renameSync, rmdirSync, statSync } from 'node:fs';
import { join } from 'node:path';
import { expect } from 'chai';
import { SessionWriter } from '../../../live/recording/session-writer.ts';
import type { Frame, RequestTrace } from '../../../sim/record/frame.ts';
import { headerOf } from '../../../sim/record/recorder.ts';
import { MemoryFrameSource } from '../../../viz/data/frame-source.ts';
import { listSessions } from '../../../viz/data/recording.ts';
import { openRun } from '../../../viz/data/run-folder.ts';
import { podScenario } from '../../sim/support/pod-scenario.ts';
import { makeFolder, removeFolder } from '../support/pilot.ts';

const HEADER = { ...headerOf(podScenario()), source: 'live' as const };
const NODE = HEADER.nodes[0]!.name;
const LIMITS = { fileBytes: 20_000, earlierBytes: 60_000, minFreeBytes: 0 };
const SECRET = 'c0ffee12'.repeat(8);

const frameAt = (second: number): Frame => ({
  timeUs: second * 1e6,
  states: HEADER.nodes.map(() => 'up'),
  loads: HEADER.nodes.map(() => 0),
  cuts: [],
  traffic: [],
  open: 0,
  outcomes: { OK: 1 },
  servedBy: { local: 1, cluster: 0, federation: 0 },
});

/** Has an identifier in every field that could carry one. Every other request ends before its predecessor. */
const traceAt = (second: number): RequestTrace => ({
  id: SECRET,
  model: SECRET,
  server: SECRET,
  detail: SECRET,
  cluster: 'france',
  gateway: NODE,
  askedUs: 0,
  endedUs: (second + 2 * (second % 2)) * 1e6,
  outcome: 'UNKNOWN_MODEL',
  servedBy: null,
  steps: [
    {
      timeUs: 0,
      node: NODE,
      what: 'asked',
      stage: 'local',
      about: SECRET,
      refusal: null,
      struck: [{ node: SECRET, cluster: 'france', reason: 'busy' }],
    },
  ],
});

describe('the recording of a live dashboard', () => {
  let folder: string;
  let errors: unknown[];
  beforeEach(() => {
    folder = makeFolder();
    errors = [];
  });
  afterEach(() => removeFolder(folder));

  function start(startedWallMs: number, limits = LIMITS) {
    const source = new MemoryFrameSource({ ...HEADER, startedWallMs });
    const writer = new SessionWriter(source, folder, (error) => errors.push(error), limits);
    const run = async (seconds: number): Promise<void> => {
      for (let i = 0; i < seconds; i++) {
        const second = source.frames.length + 1;
        source.pushFrame(frameAt(second));
        source.pushTrace(traceAt(second));
        if (second % 10 === 0) await writer.flush();
      }
    };
    return { source, writer, run };
  }

  const files = (): string[] =>
    listSessions(folder).flatMap((session) => readdirSync(session).map((name) => join(session, name)));

  it('stays within its limit, and keeps all totals and the newest requests', async () => {
    const { writer, run } = start(0);
    for (let i = 0; i < 100; i++) {
      await run(10);
      for (const path of files()) expect(statSync(path).size, path).to.be.at.most(LIMITS.fileBytes);
    }
    await writer.close();
    const view = await openRun(folder);
    expect(view.frameCount).to.be.within(10, 200);
    for await (const all of view.frames({ fromUs: 0, untilUs: Infinity, every: Infinity }))
      expect([all.timeUs, all.outcomes]).to.deep.equal([1_000e6, { OK: 1_000 }]);
    expect(view.heads.map(({ id }) => id))
      .to.include('r1000')
      .and.not.to.include('r1');
    expect(errors).to.deep.equal([]);
  });

  it('deletes the oldest sessions, opens the newest, and opens an earlier one by name', async () => {
    for (let day = 0; day < 8; day++) {
      const { writer, run } = start(day * 86_400_000);
      await run(50);
      await writer.close();
    }
    const sessions = listSessions(folder);
    expect(sessions.length).to.be.within(2, 4);
    expect((await openRun(folder)).header.startedWallMs).to.equal(7 * 86_400_000);
    expect((await openRun(sessions.at(-2)!)).header.startedWallMs).to.equal(6 * 86_400_000);
  });

  it('stores no identifier of a user or a pod', async () => {
    const { source, writer, run } = start(0);
    const comments = [{ atUs: 0, operator: 'operator 1', text: `about ${SECRET.slice(0, 8)}` }];
    source.decisions = { rules: [], proposals: [{ title: `Refund ${SECRET}`, comments } as never] };
    await run(3);
    await writer.close();
    const stored = files()
      .map((path) => readFileSync(path, 'utf8'))
      .join();
    expect(stored).to.include('Refund [id]').and.to.include('UNKNOWN_MODEL');
    expect(stored).not.to.include(SECRET.slice(0, 8)).and.not.to.include(HEADER.pods![0]!.name);
  });

  it('writes nothing to a nearly full disk, and reports that once', async () => {
    const { writer, run } = start(0, { ...LIMITS, minFreeBytes: Infinity });
    await run(30);
    await writer.close();
    expect(readdirSync(folder)).to.deep.equal([]);
    expect(errors).to.have.length(1);
  });

  it('continues after a failed write', async () => {
    const { writer, run } = start(0);
    await run(10);
    const path = join(listSessions(folder)[0]!, 'frames.jsonl');
    renameSync(path, `${path}.aside`);
    mkdirSync(path);
    await run(10);
    rmdirSync(path);
    renameSync(`${path}.aside`, path);
    await run(10);
    await writer.close();
    expect(errors).to.have.length(1);
    expect((await openRun(folder)).frameCount).to.equal(20);
  });
});
