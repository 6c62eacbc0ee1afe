import { expect } from 'chai';
import { spawn, type ChildProcess } from 'node:child_process';
import { once } from 'node:events';
import { mkdirSync, mkdtempSync, rmSync, utimesSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { fileURLToPath } from 'node:url';
import { tinyScenario } from '../../sim/support/tiny-scenario.ts';
import { recordRun } from '../../viz/support/recorded-run.ts';

const MAIN = fileURLToPath(new URL('../../../cli/watershed.js', import.meta.url));
const SECOND_US = 1_000_000;

describe('watershed view', function () {
  this.timeout(40_000);
  const folder = mkdtempSync(join(tmpdir(), 'watershed-command-'));
  let running: ChildProcess | null = null;

  afterEach(() => running?.kill('SIGKILL'));
  after(() => rmSync(folder, { recursive: true }));

  function view(...args: string[]): { child: ChildProcess; output: () => string; errors: () => string } {
    const child = spawn(process.execPath, [MAIN, 'view', ...args], { cwd: folder });
    running = child;
    const texts = { out: '', err: '' };
    child.stdout.on('data', (chunk: Buffer) => (texts.out += chunk.toString()));
    child.stderr.on('data', (chunk: Buffer) => (texts.err += chunk.toString()));
    return { child, output: () => texts.out, errors: () => texts.err };
  }

  async function exitCode(child: ChildProcess): Promise<number | null> {
    if (child.exitCode === null) await once(child, 'close');
    return child.exitCode;
  }

  it('exits with 64 if there is no run, and explains how to create one', async () => {
    const { child, errors } = view();
    expect(await exitCode(child)).to.equal(64);
    expect(errors()).to.equal('there is no run in runs/; create one with watershed run <file>\n');
  });

  it('exits with 64 if the folder does not exist', async () => {
    const { child, errors } = view('nowhere');
    expect(await exitCode(child)).to.equal(64);
    expect(errors()).to.equal('nowhere: no such folder\n');
  });

  it('exits with 64 if the run to export is a file instead of a folder', async () => {
    const { child, errors } = view(MAIN, '--export', 'run.html');
    expect(await exitCode(child)).to.equal(64);
    expect(errors().replace(/\s+/g, ' ')).to.include('this is a file; name the folder that watershed run');
  });

  it('serves the newest run until interrupted, and suggests --port 0 if the port is in use', async () => {
    const scenario = tinyScenario({ durationUs: 10 * SECOND_US });
    mkdirSync(join(folder, 'runs'));
    for (const name of ['older', 'newer', 'oldest'])
      recordRun(join(folder, 'runs', name), { ...scenario, name });
    const now = Date.now() / 1_000;
    utimesSync(join(folder, 'runs', 'older', 'frames.jsonl'), now - 60, now - 60);
    utimesSync(join(folder, 'runs', 'oldest', 'frames.jsonl'), now - 90, now - 90);
    const { child, output, errors } = view('--port', '0');
    while (!output().includes('\n')) {
      await once(child.stdout!, 'data');
    }
    const url = /http:\S+/.exec(output())![0];
    const header = (await (await fetch(`${url}api/header`)).json()) as { name: string };
    expect(header.name).to.equal('newer');
    expect(await (await fetch(url)).text()).to.contain('<title>Watershed</title>');
    const { port } = new URL(url);
    const second = view('--port', port);
    running = child;
    expect(await exitCode(second.child)).to.equal(64);
    expect(second.errors()).to.equal(
      `127.0.0.1:${port}: the port is already in use; use --port 0 to pick a free port\n`,
    );
    child.kill('SIGINT');
    expect(await exitCode(child), errors()).to.equal(0);
  });
});
