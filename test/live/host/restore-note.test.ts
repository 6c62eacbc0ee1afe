import { rmSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { expect } from 'chai';
import { statusOf } from '../../../live/host/status.ts';
import { cli, eventually, Hosts, must, type Host } from '../hosts.ts';
import { resubmitAt } from '../support/reopen.ts';

describe('the note about a restore', () => {
  const hosts = new Hosts();
  after(() => hosts.close());

  /** Returns the archive's date. */
  async function backUpAndRestore(host: Host): Promise<string> {
    const archive = join(hosts.root, 'night.backup');
    const secret = join(hosts.root, 'passphrase.txt');
    writeFileSync(secret, 'a passphrase for the town');
    await must('node', 'backup', host.folder, archive, '--passphrase-file', secret, '--force');
    await host.stop('SIGKILL');
    rmSync(host.folder, { recursive: true });
    const { output } = await must('node', 'restore', archive, host.folder, '--passphrase-file', secret);
    const date = /as it was at (\S+)\./.exec(output)![1];
    expect(output).to.include(`the backup is from ${date}`).and.include('later files are lost');
    return date;
  }

  it('names each date until it is acknowledged, and leaves the exit code alone', async () => {
    const host = await hosts.init('paris', 'gateway,index');
    const { keys } = await hosts.form('town', [host]);
    const first = await backUpAndRestore(host);
    const second = await backUpAndRestore(host);
    await resubmitAt(host.start(), keys);
    const { output } = await eventually('exit code 0', () => must('node', 'status', host.folder));
    expect(output).to.include('later files are missing').and.include(first).and.include(second);
    await must('node', 'acknowledge-restore', host.folder);
    expect((await statusOf(host.folder)).notes).to.deep.equal([]);
    expect((await must('node', 'acknowledge-restore', host.folder)).output).to.include('Nothing changed');
  });

  it('survives damage to its file', async () => {
    const { folder } = await hosts.init('lyon', 'index');
    writeFileSync(join(folder, 'restores.txt'), Buffer.alloc(25));
    expect((await cli('node', 'status', folder)).output).to.include('an unknown date');
  });

  it('is not acknowledged in a folder without a node', async () => {
    expect((await cli('node', 'acknowledge-restore', hosts.root)).code).to.equal(64);
  });
});
