import { readdirSync, readFileSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { expect } from 'chai';
import { hashBytes, LiveIds, openIdentity } from '../../../live/base/identity.ts';
import { PodOwner } from '../../../live/client/pod-owner.ts';
import { refsOf } from '../../../live/devices/content-files.ts';
import { RecordLog } from '../../../live/devices/record-log.ts';
import { startFederation, type Federation } from '../../../live/pilot/federation.ts';
import { AT_HOME } from '../../support/pods.ts';
import { makeFolder, pilotNode, pilotOf, refusalOf, removeFolder, until } from '../support/pilot.ts';
import { runCommandLine } from '../support/terminal.ts';
import { describeLong } from '../../support/long.ts';

const HOSTS = ['france/paris', 'france/lyon', 'france/nantes'];
const ENCRYPTED = { ...AT_HOME, encryptionRequired: true };

describeLong('a pod host that is restored from its backup', function () {
  this.timeout(240_000);
  const folder = makeFolder();
  let federation: Federation;

  before(async () => {
    const nodes = HOSTS.map((name) => pilotNode(name, 'eu/fr', ['gateway', 'pod-host', 'index']));
    federation = await startFederation(pilotOf(nodes), { folder });
  });
  after(async () => {
    await federation?.stop();
    removeFolder(folder);
  });

  it('has consistent data, erases the pods deleted since, and recovers the keys of the others', async () => {
    const [paris, lyon] = federation.nodes;
    const key = openIdentity(join(folder, 'ann'));
    const ann = new PodOwner(key, [lyon!.url]);
    const list = (name: string) => readdirSync(join(paris!.folder, name)).sort();
    const policies = [AT_HOME, ENCRYPTED, ENCRYPTED, AT_HOME].map((terms, i) =>
      ann.signPolicy(i + 1, 1, 'eu/fr', terms),
    );
    for (const [i, policy] of policies.entries()) {
      await ann.setPolicy(policy);
      await ann.write(policy, Buffer.from(`pod ${i + 1}`));
    }
    expect(await until(() => list('contents').length === 4 && list('keys').length === 2, 30_000)).to.equal(
      true,
    );

    let isWriting = true;
    const writing = (async () => {
      for (let i = 0; isWriting; i++)
        await ann.write(policies[3]!, Buffer.from(`busy ${i}`), (await ann.look(4)).vector);
    })();
    writeFileSync(join(folder, 'secret'), 'a passphrase for this test');
    const flags = '--passphrase-file ~/secret';
    // The key file is not at hand for the restore, so the node must get the keys from the other hosts.
    const backup = await runCommandLine(
      `node backup ${paris!.folder} ~/paris.backup --pod-keys ~/lost.keys ${flags}`,
      folder,
    );
    isWriting = false;
    await writing;
    expect(backup.code, backup.output).to.equal(0);
    expect(backup.output).not.to.contain('warning');

    for (const number of [1, 2]) await ann.remove(number, 20_000);
    await federation.kill(paris!.name);
    removeFolder(paris!.folder);
    const restore = await runCommandLine(`node restore ~/paris.backup ${paris!.folder} ${flags}`, folder);
    expect(restore.code, restore.output).to.equal(3);
    expect(restore.output).to.match(
      /2 encrypted pods cannot be restored: no key file.*only from another host/,
    );
    const { records } = new RecordLog(join(paris!.folder, 'records.log'), new LiveIds([]));
    const named = [...records.values()].flatMap(({ record }) => refsOf(record)).map(({ hash }) => hash);
    const listHashes = () => list('contents').map((name) => name.split('-')[1]);
    expect(listHashes()).to.include.members([...named, hashBytes('pod 1')]);
    expect(list('.')).not.to.include('keys');

    await federation.restart(paris!.name);
    const atParis = new PodOwner(key, [paris!.url]);
    for (const number of [1, 2]) expect((await refusalOf(atParis.read(number))).message).to.match(/delet/i);
    expect(readFileSync(join(paris!.folder, 'node.log'), 'utf8')).to.contain('restored backup');
    await until(() => list('contents').length === 2 && list('keys').length === 1, 90_000);
    expect(listHashes()).to.have.length(2).and.not.include(hashBytes('pod 1'));
    expect(list('keys'), 'the key of the remaining encrypted pod').to.have.length(1);
    expect(Buffer.from((await atParis.read(3)).versions[0]!.bytes).toString()).to.equal('pod 3');
  });
});
