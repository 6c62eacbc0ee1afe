/** A node under load, all of whose file changes and syncs hang, including those of LMDB's native code. */
import { execFileSync, spawnSync } from 'node:child_process';
import { rmSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { fileURLToPath } from 'node:url';
import { expect } from 'chai';
import { PodWriter } from '../../../bench/crashes/pod-writer.ts';
import { MODEL, Subscriber } from '../../../bench/crashes/subscriber.ts';
import { readIdentity } from '../../../live/base/identity.ts';
import { cli, eventually, Hosts, must, type Host } from '../hosts.ts';

describe('a node whose disk stalls', function () {
  this.timeout(180_000);
  const hosts = new Hosts();
  const stall = join(hosts.root, 'stall');
  let node: Host;
  let subscriber: Subscriber;
  let writer: PodWriter;

  const read = async (path: string): Promise<string> => {
    const url = `http://127.0.0.1:${node.ports.metrics}${path}`;
    return (await fetch(url, { signal: AbortSignal.timeout(20_000) })).text();
  };

  before(async function () {
    if (process.platform !== 'linux' || spawnSync('cc', ['--version']).status !== 0) this.skip();
    const library = join(hosts.root, 'stalled-disk.so');
    const source = fileURLToPath(new URL('stalled-disk.c', import.meta.url));
    execFileSync('cc', ['-shared', '-fPIC', '-o', library, source]);
    node = await hosts.init('a', 'gateway,index,pod-host,compute', '--model', `${MODEL}=built-in`);
    node.launcher = ['env', `LD_PRELOAD=${library}`, `STALL=${stall}`];
    const { keys } = await hosts.form('town', [node]);
    node.trust();
    const user = readIdentity(hosts.key('user'));
    const operator = [...node.gateway, '--key', keys[0]!];
    await must('ledger', 'tariff', '--fixed', '1EUR', '--lifeline', '20', '--block', '0.01EUR', ...operator);
    await must('ledger', 'subscribe', user.id, ...operator);
    subscriber = new Subscriber(user, [node.url], () => 0);
    writer = new PodWriter(user, [node.url], 1, true);
    await eventually('a pod', () => writer.create());
    await eventually('an answer', () => subscriber.ask());
  });
  after(() => hosts.close());

  it('answers health checks, names the disk, acknowledges nothing, and then continues', async () => {
    writeFileSync(stall, '');
    let isInvited = false;
    const invited = must('cluster', 'invite', node.folder).then(() => (isInvited = true));
    const [isAnswered] = await Promise.all([subscriber.ask(), writer.write()]);
    await eventually('the metric', async () => /^watershed_disk_stalled 1$/m.test(await read('/metrics')));
    expect([isAnswered, writer.acknowledged, isInvited]).to.deep.equal([false, [], false]);
    expect(await read('/healthz')).to.equal('ok\n');
    await eventually('unreadiness', async () => (await read('/readyz')).includes('refuses requests'));
    const status = spawnSync(process.execPath, [node.program, 'node', 'status', node.folder]);
    expect(String(status.stdout)).to.include('The disk is stalled');

    rmSync(stall);
    await invited;
    await eventually('an answer', () => subscriber.ask());
    await eventually('a write', () => writer.write().then(() => writer.acknowledged.length > 0));
    expect((await cli('node', 'status', node.folder)).output).not.to.include('stalled');
    const [audit] = await subscriber.audit();
    expect(audit).to.include({ lostUsageRecords: 0 });
    expect(node.log).to.include('the disk is stalled');
  });
});
