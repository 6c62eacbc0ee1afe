/** A deletion beats every write to its pod, so it must not hide on hosts that are off while an upload succeeds. */
import { join } from 'node:path';
import { expect } from 'chai';
import { policyOf } from '../../../../cli/federation/pods/policy-options.ts';
import { formatGrant } from '../../../../live/client/pod-grants.ts';
import { cli, eventually, must } from '../../../live/hosts.ts';
import { FileCluster, numbersOf, readStored, type Member } from './support/file-cluster.ts';

/** Returns a member whose devices both have a draft, once every host has it. */
async function addAuthor(cluster: FileCluster): Promise<Member> {
  const member = await cluster.addMember();
  member.laptop.edit('thesis', 'draft');
  await eventually('the upload', async () => (await member.laptop.upload()).code === 0);
  const [number] = await numbersOf(member.owner, 'thesis');
  await eventually('all replicas', async () =>
    (await member.owner.where(number)).every(({ sizes }) => sizes.length > 0),
  );
  expect((await member.desktop.download()).code).to.equal(0);
  return member;
}

describe('one of two pod hosts', function () {
  this.timeout(180_000);
  let cluster: FileCluster;
  let member: Member;
  before(async () => {
    await (cluster = new FileCluster()).form();
    member = await addAuthor(cluster);
    await cluster.runOnly(member.owner, cluster.podHosts[0]);
  });
  after(() => cluster.hosts.close());

  it('lets an operator block only a pod that it knows, or that a sharing code names', async () => {
    const { owner } = member;
    const [number] = await numbersOf(owner, 'thesis');
    const operator = [...cluster.gateway.gateway, '--key', cluster.operator];
    const block = (...words: string[]) => cli('ledger', 'block', ...words, '--reason', 'order', ...operator);
    const mistyped = await block(owner.id, String(number + 1));
    expect([mistyped.code, mistyped.output.includes('nothing was blocked')]).to.deep.equal([75, true]);
    expect((await must('ledger', 'reverse', ...operator)).output).not.to.include(String(number + 1));
    expect((await block(owner.id, String(number))).output).to.include('Not confirmed by');
    const unlisted = owner.signPolicy(7, 1, 'eu/fr', policyOf('eu/fr', {}));
    const consent = owner.consentTo(7, owner.id, 'to read', Date.now() * 1_000 + 60e6);
    await block(formatGrant(owner, unlisted, consent));
    const { output } = await must('ledger', 'reverse', ...operator);
    expect(output)
      .to.include(String(number))
      .and.match(/pod\s7\b/i);
  });

  it('R6.1-13: accepts uploads but no deletion, so an edit survives a swap of the hosts', async () => {
    const { owner, laptop, desktop } = member;
    const deletions = [
      ['delete-folder', 'Docs', '--yes'],
      ['delete-all', '--yes'],
      ['delete', 'Docs/thesis'],
    ];
    for (const words of deletions) expect((await laptop.pod(...words)).code, words[0]).to.equal(75);
    await cluster.runOnly(owner, cluster.podHosts[1]);
    desktop.edit('thesis', 'a week of work');
    await eventually('the upload', async () => (await desktop.upload('--replace')).code === 0);
    await cluster.startAll();
    await eventually('the download', async () => (await laptop.download('--replace')).code === 0);
    expect(laptop.files()).to.deep.equal({ thesis: 'a week of work' });
  });
});

describe('one of three pod hosts', function () {
  this.timeout(180_000);
  let cluster: FileCluster;
  before(() => (cluster = new FileCluster()).form(undefined, ['paris', 'lyon', 'metz']));
  after(() => cluster.hosts.close());

  it('R6.1-13: confirms no write, because the other two may have deleted the file', async () => {
    const { owner, laptop, desktop } = await addAuthor(cluster);
    const [paris, lyon, metz] = cluster.podHosts;
    await cluster.runOnly(owner, paris, lyon);
    expect((await laptop.pod('delete-folder', 'Docs', '--yes')).out).to.include('1 file deleted');
    await cluster.runOnly(owner, metz);
    desktop.edit('thesis', 'a week of work');
    await eventually('the write', async () => {
      const { code } = await desktop.upload('--replace');
      expect(code).to.equal(75);
      return (await readStored(owner, 'thesis')).includes('a week of work');
    });
    const written = await desktop.pod('write', 'Docs/thesis', join(desktop.folder, 'thesis'));
    expect([written.code, written.output.includes('not confirmed')]).to.deep.equal([75, true]);
    await cluster.startAll();
    await eventually('the repeated upload', async () => (await desktop.upload('--replace')).code === 0);
    expect(await readStored(owner, 'thesis')).to.deep.equal(['a week of work']);
  });
});
