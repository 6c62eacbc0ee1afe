import { spawn, spawnSync, type ChildProcess } from 'node:child_process';
import { once } from 'node:events';
import { mkdtempSync, readFileSync, rmSync, writeFileSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { createInterface } from 'node:readline';
import { setTimeout as sleep } from 'node:timers/promises';
import { fileURLToPath } from 'node:url';
import { expect } from 'chai';
import { describeLong } from '../../../support/long.ts';

const ROOT = fileURLToPath(new URL('../../../..', import.meta.url));
const CLI = join(ROOT, 'cli', 'watershed.js');
const DAY_MS = 86_400_000;

/** Returns the arguments of the `pod` command in a section of the guide. */
function commandIn(title: string): string {
  const sections = readFileSync(join(ROOT, 'docs/guides/pods.md'), 'utf8').split(/^##+ /m);
  const commands = sections
    .find((one) => one.startsWith(`${title}\n`))
    ?.match(/(?<=^npx watershed pod ).*/gm);
  expect(commands ?? [], `commands under "${title}"`).to.have.length(1);
  return commands![0];
}

describeLong('a live federation that was switched off for 45 days', function () {
  this.timeout(300_000);
  let folder = '';
  let live: ChildProcess | null = null;
  let env = process.env;

  before(() => (folder = mkdtempSync(join(tmpdir(), 'watershed-quarantine-'))));

  after(async () => {
    await stop();
    rmSync(folder, { recursive: true, force: true });
  });

  async function stop(): Promise<void> {
    if (live === null || live.exitCode !== null) return;
    live.kill('SIGINT');
    await once(live, 'exit');
  }

  /** Starts the federation. Every process adds the number in the file `shift` to its clock. */
  async function start(): Promise<void> {
    const clock = join(folder, 'clock.cjs');
    const shift = `Number(require('node:fs').readFileSync(${JSON.stringify(join(folder, 'shift'))}, 'utf8'))`;
    writeFileSync(
      clock,
      `const now = Date.now; let shift = ${shift};
       setInterval(() => (shift = ${shift} || shift), 200).unref();
       Date.now = () => now() + shift;`,
    );
    env = {
      ...process.env,
      NODE_OPTIONS: `--require ${clock}`,
      WATERSHED_OWNER: 'owner',
      WATERSHED_AT: 'live',
    };
    const words = ['live', join(ROOT, 'scenarios/pods-at-home.yaml'), '--federation', 'live', '--port', '0'];
    live = spawn(process.execPath, [CLI, ...words], {
      cwd: folder,
      env,
      stdio: ['ignore', 'pipe', 'ignore'],
    });
    for await (const line of createInterface(live.stdout!)) if (line.includes('Ctrl-C')) break;
    live.stdout!.resume();
  }

  const setClock = (days: number): void => writeFileSync(join(folder, 'shift'), String(days * DAY_MS));
  const nodeFile = (host: string, file: string): string =>
    readFileSync(join(folder, 'live/nodes', `europe.${host}`, file), 'utf8');

  function pod(words: string, input = ''): string {
    const options = { cwd: folder, env, input, encoding: 'utf8' } as const;
    const { stdout, stderr } = spawnSync(process.execPath, [CLI, 'pod', ...words.split(' ')], options);
    return stdout + stderr;
  }

  async function until(words: string, wanted: RegExp): Promise<string> {
    let output = pod(words);
    for (const endMs = Date.now() + 40_000; !wanted.test(output) && Date.now() < endMs; output = pod(words))
      await sleep(500);
    expect(output).to.match(wanted);
    return output;
  }

  it('R6.2-2: keeps its pods, shows what it waits for, and obeys the commands in the guide', async () => {
    setClock(0);
    await start();
    for (const [name, terms] of [
      ['diary', ''],
      ['brief', ' --days 10'],
    ]) {
      await until(`create ${name} --home eu/fr${terms}`, /created, stored/);
      expect(pod(`write ${name}`, name)).to.match(/written/);
    }
    await stop();

    setClock(45);
    await start();
    await until('read diary', /^diary$/);
    // The hosts share one clock, so they cannot confirm it for each other.
    await until('hosts', /lyon-1 +serving\n +clock unconfirmed.* 45 days[^]*pod confirm-clock europe/);
    await sleep(6_000);
    expect(pod('where brief')).to.match(/lyon-1 .* 1 version/);
    expect(pod(commandIn('Retention after a clock jump'))).to.contain('add --yes');
    expect(pod('hosts')).to.contain('clock unconfirmed');
    expect(pod(`${commandIn('Retention after a clock jump')} --yes`)).to.match(/clock confirmed/);
    for (const host of ['berlin-1', 'lyon-1', 'paris-1'])
      await until('where brief', new RegExp(`${host} .* nothing`));
    expect(pod('hosts')).not.to.contain('unconfirmed');

    process.kill(Number(nodeFile('berlin-1', 'pid')), 'SIGKILL');
    setClock(90);
    const status = await until('hosts', /paris-1 +in quarantine\n +waiting for europe\/berlin-1\n/);
    for (const line of status.split('\n')) expect(line.length, line).to.be.at.most(80);
    expect(pod('where diary')).to.match(/paris-1 .* 1 version.* in quarantine/);
    expect(pod('release europe/paris-1 --key owner --yes')).to.match(/NOT_ADMITTED/);
    expect(pod('release paris')).to.match(/paris is not a pod host/);
    expect(pod(commandIn('Quarantine'))).to.contain('add --yes');
    expect(pod(`${commandIn('Quarantine')} --yes`)).to.match(
      /quarantine released\n[^]*Warning: .* may reappear/,
    );
    expect(pod('hosts')).not.to.contain('in quarantine');
    await until('read diary', /^diary$/);
    expect(nodeFile('paris-1', 'node.log')).to.match(/"operator":"[0-9a-f]{64}".*released the quarantine/);
  });
});
