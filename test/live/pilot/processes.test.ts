import { spawn, type ChildProcess } from 'node:child_process';
import { once } from 'node:events';
import { existsSync, readdirSync, readFileSync, writeFileSync } from 'node:fs';
import { createServer } from 'node:net';
import { join } from 'node:path';
import { createInterface } from 'node:readline';
import { fileURLToPath } from 'node:url';
import { expect } from 'chai';
import { runLive } from '../../../cli/federation/live.ts';
import { replayJournal } from '../../../live/node/replay.ts';
import { isAlive, journalsOf, makeFolder, removeFolder, sleep, until } from '../support/pilot.ts';
import { itLong } from '../../support/long.ts';

const ROOT = fileURLToPath(new URL('../../..', import.meta.url));

describe('the processes of a live federation', function () {
  this.timeout(60_000);
  let folder: string;
  let started: ChildProcess | null = null;

  beforeEach(() => {
    folder = makeFolder();
  });

  afterEach(() => {
    started?.kill('SIGKILL');
    started = null;
    removeFolder(folder);
  });

  function start(...words: string[]): ChildProcess {
    started = spawn(process.execPath, words, {
      cwd: ROOT,
      stdio: ['ignore', 'pipe', 'inherit'],
    });
    return started;
  }

  itLong('all exit when their launcher is killed', async () => {
    const supervisor = start('--import', 'tsx/esm', 'test/live/pilot/supervisor.ts', folder);
    const [line] = (await once(createInterface(supervisor.stdout!), 'line')) as [string];
    const { pids } = JSON.parse(line) as { pids: number[] };
    expect(pids.filter(isAlive)).to.have.length(9);
    supervisor.kill('SIGKILL');
    expect(await until(() => !pids.some(isAlive), 5_000), 'all processes exit within 5 s').to.equal(true);
    for (const name of readdirSync(join(folder, 'nodes'))) {
      const [journal] = journalsOf({ folder: join(folder, 'nodes', name) });
      const { verdict, isSealed } = replayJournal(journal!);
      expect([verdict, isSealed], name).to.deep.equal(['equal', true]);
    }
  });

  itLong('`watershed live` prints a gateway URL, and Ctrl-C stops all nodes within 5 s', async () => {
    const scenario = 'scenarios/pilot-three-clusters.yaml';
    const command = start('cli/watershed.js', 'live', scenario, '--port', '0', '--federation', folder);
    const reported: string[] = [];
    for await (const line of createInterface(command.stdout!)) {
      reported.push(line);
      if (line.includes('Ctrl-C')) break;
    }
    const text = reported.join('\n');
    const [, url] = /curl -s (http:\/\/127\.0\.0\.1:\d+)\/v1\/ask/.exec(text)!;
    expect((await fetch(`${url}/v1/health`)).status).to.equal(200);
    const pids = readdirSync(join(folder, 'nodes')).map((name) => readPid(join(folder, 'nodes', name)));
    expect(pids.filter(isAlive)).to.have.length(9);
    // Closing the terminal sends SIGHUP to every process. They must keep running.
    for (const pid of [command.pid!, ...pids]) process.kill(pid, 'SIGHUP');
    await sleep(200);
    expect((await fetch(`${url}/v1/health`)).status).to.equal(200);
    expect(pids.filter(isAlive)).to.have.length(9);
    const startMs = performance.now();
    command.kill('SIGINT');
    const [code] = (await once(command, 'exit')) as [number];
    expect(code).to.equal(0);
    expect(performance.now() - startMs).to.be.lessThan(5_000);
    expect(pids.filter(isAlive)).to.deep.equal([]);
  });

  itLong('`watershed live` serves the dashboard even if the default port is in use', async () => {
    const holder = createServer().listen(4173, '127.0.0.1');
    // If this fails the port is taken already, which is all that the test needs.
    await once(holder, 'listening').catch(() => undefined);
    try {
      const command = start(
        'cli/watershed.js',
        'live',
        'scenarios/pilot-three-clusters.yaml',
        '--federation',
        folder,
      );
      let url: string | undefined;
      for await (const line of createInterface(command.stdout!)) {
        url ??= /^ {2}Page +(\S+)/.exec(line)?.[1];
        if (line.includes('Ctrl-C')) break;
      }
      const header = url === undefined ? null : await (await fetch(`${url}api/header`)).json();
      command.kill('SIGINT');
      await once(command, 'exit');
      expect(header).to.include({ source: 'live' });
    } finally {
      holder.close();
    }
  });

  it('`watershed live` rejects an invalid model file before it starts any node', async () => {
    const bad = join(folder, 'bad.onnx');
    writeFileSync(bad, '# No model\n');
    const reported: string[] = [];
    const { error } = console;
    console.error = (line: string) => void reported.push(line.trim());
    try {
      const model = [`watershed/hashed-ngrams-v1=${bad}`];
      const code = await runLive('scenarios/pilot-three-clusters.yaml', {
        model,
        federation: join(folder, 'none'),
      });
      expect(code).to.equal(64);
    } finally {
      console.error = error;
    }
    expect(reported.join(' ')).to.match(
      /--model watershed\/hashed-ngrams-v1: bad\.onnx is not an ONNX model/,
    );
    expect(existsSync(join(folder, 'none'))).to.equal(false);
  });

  itLong('all exit after Ctrl-C during startup', async () => {
    const command = start(
      'cli/watershed.js',
      'live',
      'scenarios/pilot-three-clusters.yaml',
      '--port',
      '0',
      '--federation',
      folder,
    );
    await once(createInterface(command.stdout!), 'line');
    const pidsOf = (): number[] => {
      const path = join(folder, 'federation.log');
      const lines = existsSync(path) ? readFileSync(path, 'utf8').split('\n').filter(Boolean) : [];
      return lines.flatMap((line) => (JSON.parse(line) as { process?: number }).process ?? []);
    };
    expect(await until(() => pidsOf().length === 9, 5_000)).to.equal(true);
    const pids = pidsOf();
    command.kill('SIGINT');
    const [code] = (await once(command, 'exit')) as [number];
    expect(code).to.equal(0);
    expect(await until(() => !pids.some(isAlive), 2_000)).to.equal(true);
  });
});

/** The process that wrote the node's log. */
function readPid(folder: string): number {
  const [line] = readFileSync(join(folder, 'node.log'), 'utf8').split('\n');
  return (JSON.parse(line!) as { pid: number }).pid;
}
