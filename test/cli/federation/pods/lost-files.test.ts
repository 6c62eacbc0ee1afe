import { readFileSync } from 'node:fs';
import { join } from 'node:path';
import { expect } from 'chai';
import { policyOf } from '../../../../cli/federation/pods/policy-options.ts';
import { PodRecords } from '../../../../live/client/pod-records.ts';
import { cli, eventually, must } from '../../../live/hosts.ts';
import { FileCluster } from './support/file-cluster.ts';

const POLICY = policyOf('eu/fr', { encrypt: true });

describe('files that are lost or at risk', function () {
  this.timeout(180_000);
  let cluster: FileCluster;
  before(() => (cluster = new FileCluster()).form());
  after(() => cluster.hosts.close());

  it('an upload skips the partial file of a killed download', async () => {
    const { laptop } = await cluster.addMember();
    const partial = 'old/watershed-3b241101-e2bb-4255-8caf-4136c566a962.partial';
    for (const path of [partial, 'watershed-map.partial']) laptop.edit(path, 'half');
    const { output } = await laptop.upload();
    expect(output).to.include(`skipped: Docs/${partial}`).and.include('1 uploaded');
  });

  it('a takeout names the empty pods whose contents this device has seen, and no others', async () => {
    const { owner, laptop } = await cluster.addMember();
    laptop.edit('kept', 'kept');
    await laptop.upload();
    for (const name of ['deed', 'diary', 'unfinished', 'unwritten'])
      await must('pod', 'create', name, '--home', 'eu/fr', ...laptop.options);
    // After a loss, the hosts list only a policy, while the device still has a path or a version.
    const records = new PodRecords(laptop.key, owner);
    records.update(records.find('deed').number, { name: 'Docs/deed' });
    records.update(records.find('diary').number, { vector: records.find('Docs/kept').vector });
    records.forget(records.find('unfinished').number);
    expect((await laptop.download()).output).to.include('Docs/deed: no host has its contents');

    const folder = `${laptop.folder}-takeout`;
    const { code, out } = await cli('takeout', folder, '--json', ...laptop.options);
    const report = JSON.parse(out);
    expect(report).to.include({ isComplete: false, files: 1, emptyPods: 4 });
    expect(report.missing.map(({ part }: { part: string }) => part)).to.have.members(['Docs/deed', 'diary']);
    expect(readFileSync(join(folder, 'README.txt'), 'utf8')).to.include('Docs/deed: no host has');
    expect(code).to.equal(1);
    expect((await laptop.pod('delete-folder', 'Docs', '--yes')).code).to.equal(0);
  });

  it('a file that no answering host lists may be on a silent host', async () => {
    const { owner, laptop } = await cluster.addMember();
    new PodRecords(laptop.key, owner).add('Docs/will', owner.signPolicy(1, 1, 'eu/fr', POLICY));
    expect((await laptop.download()).output).to.include('another cluster');
    await cluster.podHosts[0]!.stop();
    const { code, output } = await laptop.download();
    await cluster.startAll();
    expect(output).to.include('it may be on town/paris').and.not.include('another cluster');
    expect(code).to.equal(75);
  });

  it('an upload warns of an identical file that only one host has', async () => {
    const { laptop } = await cluster.addMember();
    laptop.edit('deed', 'the deed');
    await laptop.upload();
    expect((await laptop.upload()).output).not.to.include('only one replica');
    const lyon = cluster.podHosts[1]!;
    await must('node', 'leave', lyon.folder);
    await lyon.stop();
    await eventually('a whole listing', () => must('pod', 'list', ...laptop.options));
    const { code, output } = await laptop.upload();
    expect(output).to.include('1 identical').and.include('1 file has only one replica');
    expect(code).to.equal(0);
  });
});
