/** Tests of R6.1-13 . */
import { rmSync } from 'node:fs';
import { join } from 'node:path';
import { expect } from 'chai';
import { KEYS_FOLDER } from '../../../../../live/devices/key-files.ts';
import { filesBelow, numbersOf, readStored, type FileCluster } from './file-cluster.ts';

export async function checkRepairOfDamage(cluster: FileCluster): Promise<void> {
  const { owner, laptop, desktop } = await cluster.addMember();
  const deed = 'd'.repeat(777);
  laptop.edit('deed', deed);
  laptop.edit('note', 'intact');
  await laptop.upload();
  await cluster.damage(owner, (await numbersOf(owner, 'deed'))[0]!, deed);
  const download = await laptop.download();
  expect(download.output).to.include('replica is damaged').and.include('1 identical, 1 failed');
  desktop.edit('deed', 'another deed');
  expect((await desktop.upload('--replace')).out).to.include('1 different');
  expect(await laptop.upload()).to.include({ code: 0, out: 'Docs: 0 uploaded, 1 repaired, 1 identical\n' });
  expect(await readStored(owner, 'deed')).to.deep.equal([deed]);
}

export async function checkRepairOfLostKey(cluster: FileCluster): Promise<void> {
  const { owner, laptop } = await cluster.addMember();
  const listKeys = (): string[] =>
    cluster.podHosts.flatMap(({ folder }) => filesBelow(join(folder, KEYS_FOLDER)));
  const others = new Set(listKeys());
  laptop.edit('deed', 'the deed');
  await laptop.upload();
  await Promise.all(cluster.podHosts.map((host) => host.stop()));
  for (const path of listKeys()) if (!others.has(path)) rmSync(path);
  await cluster.startAll();
  await cluster.untilAnswering(owner);
  expect(await laptop.upload()).to.include({ code: 0, out: 'Docs: 0 uploaded, 1 repaired\n' });
  expect(await readStored(owner, 'deed')).to.deep.equal(['the deed']);
}

export async function checkSilentHost(cluster: FileCluster): Promise<void> {
  const { owner, laptop } = await cluster.addMember();
  laptop.edit('will', 'the will');
  await laptop.upload();
  await cluster.podHosts[0]!.stop();
  for (const { code, out } of [await laptop.upload(), await laptop.download()])
    expect([code, out.includes('1 unconfirmed')], out).to.deep.equal([75, true]);
  expect(JSON.parse((await laptop.pod('list', '--json')).out)).to.include({ isComplete: false });
  expect((await laptop.pod('delete-folder', 'Other', '--yes')).code).to.equal(75);
  await cluster.startAll();
  await cluster.untilAnswering(owner);
}
