import { spawnSync } from 'node:child_process';
import { closeSync, existsSync, mkdirSync, openSync, readdirSync, rmSync, writeSync } from 'node:fs';
import { join } from 'node:path';
import { expect } from 'chai';
import { startFederation, type Federation } from '../../../live/pilot/federation.ts';
import { openIdentity } from '../../../live/base/identity.ts';
import { openLog } from '../../../live/base/log.ts';
import { PodOwner, GatewayRefused } from '../../../live/client/pod-owner.ts';
import { makeFolder, pilotNode, pilotOf, readMetric, removeFolder, sleep, until } from '../support/pilot.ts';
import { AT_HOME } from '../../support/pods.ts';
import { describeLong } from '../../support/long.ts';

describeLong('live nodes on a full disk', function () {
  this.timeout(60_000);
  const folder = makeFolder();
  let federation: Federation | null = null;

  after(async () => {
    await federation?.stop();
    removeFolder(folder);
  });

  it('the launcher keeps running if it cannot write its log', async function () {
    if (!existsSync('/dev/full')) this.skip();
    const log = openLog('/dev/full');
    log.info('nobody will read this');
    await sleep(20);
    log.info('nor this');
  });

  it('a federation that cannot start reports the full disk, and leaves no partial files', async function () {
    const limit = (bytes: string): number | null =>
      spawnSync('prlimit', ['--pid', String(process.pid), `--fsize=${bytes}:`]).status;
    if (limit('unlimited') !== 0) this.skip();
    const full = join(folder, 'full');
    const pilot = pilotOf([pilotNode('home/box', 'eu/fr', ['gateway', 'pod-host', 'index'])]);
    expect(limit('0')).to.equal(0);
    // The lock is written before the first await, so the limit can be lifted at once for the rest of this
    // process.
    const started = startFederation(pilot, { folder: full }).then(
      async (unexpected) => await unexpected.stop(),
      (error: Error) => error.message,
    );
    expect(limit('unlimited')).to.equal(0);
    expect(await started).to.match(/full: the disk is full; free some space so that the nodes can start/);
    expect(readdirSync(full)).to.deep.equal([]);
  });

  it('R6.1-6: a pod host serves reads, refuses writes, and recovers when space is freed', async function () {
    // A file size limit makes the process's writes fail, as on a full disk.
    const limit = (pid: number, bytes: string): number | null =>
      spawnSync('prlimit', ['--pid', String(pid), `--fsize=${bytes}:`]).status;
    if (limit(process.pid, 'unlimited') !== 0) this.skip();
    const pilot = pilotOf([pilotNode('home/box', 'eu/fr', ['gateway', 'pod-host', 'index'])]);
    const lost: string[] = [];
    federation = await startFederation(pilot, { folder, onLost: (_, reason) => void lost.push(reason) });
    const [{ pid, url }] = federation.nodes as [Federation['nodes'][0]];
    const identity = openIdentity(join(folder, 'ann'));
    const ann = new PodOwner(identity, [url]);
    const policy = ann.signPolicy(1, 1, 'eu/fr', AT_HOME);
    await ann.write(policy, Buffer.from('what I wrote'));
    const read = async (): Promise<string[]> =>
      (await ann.read(1)).versions.map(({ bytes }) => Buffer.from(bytes).toString());
    expect(limit(pid, '1000')).to.equal(0);
    // Give the journal time to reach the limit too.
    await sleep(500);
    const { vector } = await ann.look(1);
    const askedMs = performance.now();
    const refused = await ann.write(policy, Buffer.from('and more'), vector).then(
      () => null,
      (error: unknown) => error,
    );
    // The refusal must come well before the client's 20 s timeout, because waiting frees no space.
    expect(performance.now() - askedMs).to.be.below(5_000);
    expect(refused).to.be.instanceOf(GatewayRefused).and.to.have.property('code', 'OVERLOADED');
    expect((refused as GatewayRefused).message).to.match(/disk is full, so it allows only reads/);
    expect(await read()).to.deep.equal(['what I wrote']);
    expect(limit(pid, 'unlimited')).to.equal(0);
    await ann.write(policy, Buffer.from('and more'), (await ann.look(1)).vector);
    expect(await read()).to.deep.equal(['and more']);
    expect([federation.nodes[0]!.pid, lost]).to.deep.equal([pid, []]);
    expect(await readMetric(url, 'phase')).to.deep.equal({ '': 4 });
  });

  it('R6.1-6: a federation restarts read-only on a full disk, and accepts writes when space is freed', async function () {
    const disk = join(folder, 'small');
    mkdirSync(disk);
    if (spawnSync('mount', ['-t', 'tmpfs', '-o', 'size=3m', 'tmpfs', disk]).status !== 0) this.skip();
    const fill = (): void => {
      const file = openSync(join(disk, 'others'), 'a');
      const fails = (): unknown => {
        try {
          for (;;) writeSync(file, Buffer.alloc(4_096, 1));
        } catch (error) {
          return (error as NodeJS.ErrnoException).code;
        }
      };
      expect(fails()).to.equal('ENOSPC');
      closeSync(file);
    };
    const pilot = pilotOf([pilotNode('home/box', 'eu/fr', ['gateway', 'pod-host', 'index'])]);
    const start = (): Promise<Federation> => startFederation(pilot, { folder: join(disk, 'home') });
    let small = await start();
    try {
      const ann = new PodOwner(openIdentity(join(folder, 'ann')), small.gatewayUrls);
      const policy = ann.signPolicy(1, 1, 'eu/fr', AT_HOME);
      const { vector } = await ann.write(policy, Buffer.from('what I wrote'));
      fill();
      await small.stop();
      // Also fill the space that the nodes released at shutdown.
      fill();
      small = await start();
      const [{ url }] = small.nodes as [Federation['nodes'][0]];
      expect(Buffer.from((await ann.read(1)).versions[0]!.bytes).toString()).to.equal('what I wrote');
      expect(await until(async () => (await readMetric(url, 'disk_full'))[''] === 1, 3_000)).to.equal(true);
      const health = await fetch(`${url}/v1/health`);
      expect([health.status, await health.json()]).to.deep.equal([
        200,
        { name: 'home/box', phase: 'ready', disk: 'full' },
      ]);
      expect(await until(() => small.nodes.every(({ isDiskFull }) => isDiskFull), 3_000)).to.equal(true);
      const large = Buffer.alloc(100_000, 'x');
      const refusal = await ann.write(policy, large, vector).catch((error: unknown) => error);
      expect(refusal).to.be.instanceOf(GatewayRefused).and.to.have.property('code', 'OVERLOADED');
      rmSync(join(disk, 'others'));
      await ann.write(policy, large, vector);
      expect(await until(() => !small.nodes.some(({ isDiskFull }) => isDiskFull), 3_000)).to.equal(true);
    } finally {
      await small.stop();
      // Unmount lazily, because the federation's log stays open until this process exits.
      spawnSync('umount', ['-l', disk]);
    }
  });
});
