import { spawn, spawnSync } from 'node:child_process';
import { once } from 'node:events';
import {
  cpSync,
  existsSync,
  mkdirSync,
  readdirSync,
  readFileSync,
  statSync,
  symlinkSync,
  utimesSync,
  writeFileSync,
} from 'node:fs';
import { join } from 'node:path';
import { fileURLToPath } from 'node:url';
import { expect } from 'chai';
import { hashBytes } from '../../../../live/base/identity.ts';
import { startFederation, type Federation } from '../../../../live/pilot/federation.ts';
import {
  makeFolder,
  metricsWhen,
  pilotNode,
  pilotOf,
  removeFolder,
  until,
} from '../../../live/support/pilot.ts';
import { withStalledDownloads } from './support/stalled-downloads.ts';

const CLI = fileURLToPath(new URL('../../../../cli/watershed.js', import.meta.url));
const PARIS = 'france/paris';
const LYON = 'france/lyon';
const DATE = new Date('2024-05-06T07:08:09Z');
/** Larger than an archive's in-memory limit for one resource. */
const VIDEO = Buffer.alloc(17_000_000, 'by the river.');

describe('watershed pod with ordinary files', function () {
  this.timeout(180_000);
  const folder = makeFolder();
  const pathOf = (...names: string[]): string => join(folder, ...names);
  let federation: Federation;

  before(async () => {
    const podStorage = { availableBytes: 1e9, maxPodBytes: 2e7, encryption: true };
    const nodes = [PARIS, LYON].map((name) => ({
      ...pilotNode(name, 'eu/fr', ['gateway', 'pod-host', 'index']),
      podStorage,
    }));
    federation = await startFederation(pilotOf(nodes), { folder: pathOf('federation') });
    await metricsWhen(federation.nodes, 'members', ({ alive }) => alive === 2);
    writeFileSync(pathOf('river.mp4'), VIDEO);
    utimesSync(pathOf('river.mp4'), DATE, DATE);
    for (const name of ['saved', 'cut', 'laptop']) mkdirSync(pathOf(name));
  });

  after(async () => {
    await federation?.stop();
    removeFolder(folder);
  });

  const parisUrl = () => federation.nodes.find(({ name }) => name === PARIS)!.url;

  function argsOf(words: readonly string[], owner = 'owner', url = parisUrl()): string[] {
    const at = words[0] === 'show' ? [] : ['--federation', url];
    return [CLI, 'pod', ...words, '--owner', owner, ...at];
  }

  function run(words: readonly string[], input: Uint8Array | string = '', owner?: string) {
    const options = { cwd: folder, encoding: 'utf8', input, maxBuffer: 2e7 } as const;
    const { status, stdout, stderr } = spawnSync(process.execPath, argsOf(words, owner), options);
    return { status, out: stdout, err: stderr };
  }

  it('another device lists a large file by its name, and saves it with its date', () => {
    run(['create', 'video', '--home', 'eu/fr', '--encrypt']);
    expect(run(['write', 'video', 'river.mp4']).out).to.match(/^video: 17,000,000 bytes written/);
    cpSync(pathOf('owner', 'key.pem'), pathOf('laptop', 'key.pem'));
    const { out } = run(['list'], '', 'laptop');
    expect(out).to.include('\n  river.mp4  video/mp4  2024-05-06');
    expect(run(['read', out.split(' ')[0]!, '--out-dir', 'saved'], '', 'laptop')).to.include({
      status: 0,
      err: '',
    });
    expect(hashBytes(readFileSync(pathOf('saved', 'river.mp4')))).to.equal(hashBytes(VIDEO));
    expect(statSync(pathOf('saved', 'river.mp4')).mtime).to.deep.equal(DATE);
  });

  it('an interrupted download leaves no file', async () => {
    await withStalledDownloads(parisUrl(), async (url) => {
      const args = argsOf(['read', 'video', '--out', 'cut/river.mp4'], 'owner', url);
      const child = spawn(process.execPath, args, { cwd: folder });
      const exit = once(child, 'exit');
      await until(() => readdirSync(pathOf('cut')).length > 0);
      const during = readdirSync(pathOf('cut'));
      child.kill('SIGINT');
      expect(during.join()).to.match(/^watershed-[\w-]+\.partial$/);
      expect([await exit, readdirSync(pathOf('cut'))]).to.deep.equal([[null, 'SIGINT'], []]);
    });
  });

  it('R6.2-3: the archive of a large file keeps its name, and matches the pod', () => {
    expect(run(['export', 'video'])).to.include({ status: 0, err: '' });
    expect(run(['show', 'video.pod.zip']).out).to.match(
      /17,000,000 bytes of raw data\n.*\n.*\n {2}river\.mp4 /,
    );
    expect(run(['import', 'video', 'video.pod.zip']).out).to.include('already present');
  });

  it('a large file passes through pipes, and its name cannot leave the folder', () => {
    const bytes = VIDEO.subarray(0, 5e6);
    run(['create', 'piped', '--home', 'eu/fr']);
    expect(run(['write', 'piped', '--name', '../up\u001b.txt'], bytes).status).to.equal(0);
    expect(hashBytes(run(['read', 'piped']).out)).to.equal(hashBytes(bytes));
    expect(run(['read', 'piped', '--out-dir', 'saved']).out).to.equal('saved/.._up_.txt: 5,000,000 bytes\n');
    symlinkSync(pathOf('river.mp4'), pathOf('cut', '.._up_.txt'));
    expect(run(['read', 'piped', '--out-dir', 'cut', '--force']).err).to.include('is a link');
  });

  it('R6.1-8: while a host is down, read warns, and export needs --allow-stale', async () => {
    await federation.kill(LYON);
    const read = run(['read', 'piped']);
    expect([read.status, read.out.length]).to.deep.equal([0, 5e6]);
    expect(read.err).to.match(/^Warning: this read may lack the latest write/);
    const refused = run(['export', 'piped']);
    expect([refused.status, existsSync(pathOf('piped.pod.zip'))]).to.deep.equal([75, false]);
    expect(refused.err).to.include('--allow-stale');
    expect(run(['export', 'piped', '--allow-stale'])).to.include({ status: 0, err: read.err });
  });
});
