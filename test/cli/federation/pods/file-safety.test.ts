import { cpSync, renameSync } from 'node:fs';
import { join } from 'node:path';
import { expect } from 'chai';
import { scanFolder } from '../../../../cli/federation/pods/local-folders.ts';
import { policyOf } from '../../../../cli/federation/pods/policy-options.ts';
import { transferFiles } from '../../../../live/client/file-batch.ts';
import { FolderUpload } from '../../../../live/client/folder-upload.ts';
import { deleteLibrary, listLibrary, selectFrom } from '../../../../live/client/pod-library.ts';
import { PodRecords } from '../../../../live/client/pod-records.ts';
import { CURRENT } from '../../../compat/release.ts';
import { cli, eventually, must } from '../../../live/hosts.ts';
import { itLong } from '../../../support/long.ts';
import { runOnTerminal } from '../../../support/terminal.ts';
import { Device, FileCluster, readStored, type Member } from './support/file-cluster.ts';
import { checkRepairOfDamage, checkRepairOfLostKey, checkSilentHost } from './support/file-states.ts';

const PLAN = {
  cluster: 'town',
  home: 'eu/fr',
  policy: policyOf('eu/fr', { encrypt: true }),
  shouldReplace: true,
};
const QUIET = { onProgress: (): void => undefined };

describe("a member's files on two devices", function () {
  this.timeout(180_000);
  let cluster: FileCluster;
  before(() => (cluster = new FileCluster()).form());
  after(() => cluster.hosts.close());

  const list = ({ owner, laptop }: Member) => listLibrary(owner, new PodRecords(laptop.key, owner));

  /** Returns a member whose devices both have the first draft of a thesis. */
  async function withDraft(): Promise<Member> {
    const member = await cluster.addMember();
    member.laptop.edit('thesis', 'draft', 10);
    expect((await member.laptop.upload()).code).to.equal(0);
    expect((await member.desktop.download()).code).to.equal(0);
    return member;
  }

  it('R6.1-13: an upload repairs a damaged file, but only with the same contents', () =>
    checkRepairOfDamage(cluster));

  itLong('R6.1-13: an upload repairs a file whose key is lost', () => checkRepairOfLostKey(cluster));

  it('--replace replaces seen contents whatever their date, and unseen ones only with --force', async () => {
    const { owner, laptop, desktop } = await withDraft();
    desktop.edit('thesis', 'a week of work', 5);
    expect((await desktop.upload()).code).to.equal(1);
    expect((await desktop.upload('--replace')).code).to.equal(0);
    laptop.edit('thesis', 'typo', 20);
    const { code, output } = await laptop.upload('--replace');
    expect(code).to.equal(1);
    expect(output).to.match(/local +2024-01-20 .* 4 bytes stored +2024-01-05 .* 14 bytes/);
    expect((await laptop.upload('--force')).code).to.equal(64);
    expect(await readStored(owner, 'thesis')).to.deep.equal(['a week of work']);
    expect((await laptop.upload('--replace', '--force')).code).to.equal(0);
    expect(await readStored(owner, 'thesis')).to.deep.equal(['typo']);
  });

  it('contents count as seen only at the local path that had them', async () => {
    const { laptop, desktop } = await withDraft();
    desktop.edit('thesis', 'a week of work', 17);
    await desktop.upload('--replace');
    await laptop.pod('download-folder', 'Docs', `${laptop.folder}-2`);
    expect((await laptop.upload('--replace')).code).to.equal(1);
    await laptop.pod('read', 'Docs/thesis', '--out', join(laptop.folder, 'thesis'), '--force');
    laptop.edit('thesis', 'merged');
    expect((await laptop.upload('--replace')).out).to.include('1 replaced');
  });

  it('a moved folder replaces older contents only if this device has had them', async () => {
    const { owner, laptop, desktop } = await withDraft();
    const moveTo = (from: Device, suffix: string): Device => {
      renameSync(from.folder, from.folder + suffix);
      return new Device(cluster.gateway, from.key, from.folder + suffix);
    };
    const moved = moveTo(desktop, '-moved');
    moved.edit('thesis', 'a week of work', 17);
    expect((await moved.upload('--replace')).code).to.equal(0);
    const outdated = moveTo(laptop, '-moved');
    outdated.edit('thesis', 'typo', 20);
    expect((await outdated.upload('--replace')).output).to.include('changed elsewhere');
    await outdated.pod('download-folder', 'Docs', `${outdated.folder}-compared`);
    expect((await outdated.upload('--replace')).output).to.include('changed elsewhere');
    expect(await readStored(owner, 'thesis')).to.deep.equal(['a week of work']);
  });

  it('a takeout counts as a download', async () => {
    const { owner, laptop, desktop } = await cluster.addMember();
    laptop.edit('thesis', 'draft', 10);
    await laptop.upload();
    await must('takeout', `${desktop.folder}-takeout`, ...desktop.options);
    laptop.edit('thesis', 'a week of work', 17);
    await laptop.upload('--replace');
    const restored = new Device(cluster.gateway, desktop.key, `${desktop.folder}-takeout/files/Docs`);
    restored.edit('thesis', 'typo', 20);
    expect((await restored.upload('--replace')).output).to.include('changed elsewhere');
    expect(await readStored(owner, 'thesis')).to.deep.equal(['a week of work']);
  });

  it('a refused file spares the pod in which another device is storing the same path', async () => {
    const member = await cluster.addMember();
    const { owner, laptop, desktop } = member;
    const other = new FolderUpload(owner, await list(member), PLAN);
    laptop.edit('video', 'v'.repeat(600_000));
    const { code, output } = await laptop.upload();
    expect(output).to.include('500000 bytes');
    expect(code).to.equal(1);
    desktop.edit('video', 'trailer');
    const [file] = scanFolder(desktop.folder, 'Docs', desktop.key).files;
    expect(await other.store(file, {})).to.equal('copied');
    expect(await readStored(owner, 'video')).to.deep.equal(['trailer']);
    expect(await owner.pods()).to.have.length(1);
  });

  it('a copy of a key folder has seen nothing, so it replaces only older files', async () => {
    const { laptop } = await withDraft();
    cpSync(laptop.key, `${laptop.key}-new`, { recursive: true });
    const device = new Device(cluster.gateway, `${laptop.key}-new`, laptop.folder);
    const codes = [];
    for (const day of [9, 10, 11]) {
      device.edit('thesis', 'other', day);
      codes.push((await device.upload('--replace')).code);
    }
    expect(codes).to.deep.equal([1, 1, 0]);
  });

  it('a replacement that goes by date alone is announced, and reported with both dates', async () => {
    const { laptop, desktop } = await cluster.addMember();
    laptop.edit('thesis', 'a week of work', 10);
    await laptop.upload();
    desktop.edit('thesis', 'typo', 11);
    expect((await desktop.upload()).output)
      .to.include('thesis (no record')
      .and.include('even if');
    expect((await desktop.upload('--replace')).output).to.match(
      /replaced by date: Docs\/thesis local +2024-01-11 .* stored +2024-01-10/,
    );
    desktop.edit('thesis', 'more', 12);
    expect((await desktop.upload()).output).not.to.include('no record');
    expect((await desktop.upload('--replace')).output).not.to.include('by date');
  });

  it('a name that needs no change wins over one that would be changed to it', async () => {
    const { laptop, desktop } = await cluster.addMember();
    for (const path of ['b\\s', 'b_s', 'c\\d/e', 'c_d/e']) laptop.edit(path, path);
    const { output } = await laptop.upload();
    await desktop.download();
    expect(desktop.files()).to.deep.equal({ b_s: 'b_s', 'c_d/e': 'c_d/e' });
    expect(output).to.include('2 uploaded, 2 failed').and.not.include('is stored as');
  });

  it('pod list sorts by name, and shows sizes', async () => {
    const { laptop } = await cluster.addMember();
    const names = ['a', 'B', 'c2', 'c10', 'd', 'e'];
    for (const name of names) laptop.edit(name, '12345');
    await laptop.upload();
    const { out } = await laptop.pod('list');
    expect(out.match(/(?<=^Docs\/)\w+/gm)).to.deep.equal(names);
    expect(out.match(/ 5 bytes/g)).to.have.length(names.length);
  });

  it('a version that is stored between the listing and the write stays, and is reported', async () => {
    const member = await withDraft();
    const { owner, laptop, desktop } = member;
    const upload = new FolderUpload(owner, await list(member), PLAN);
    desktop.edit('thesis', 'desktop', 11);
    await desktop.upload('--replace');
    laptop.edit('thesis', 'laptop', 12);
    const { files } = scanFolder(laptop.folder, 'Docs', laptop.key);
    const result = await transferFiles(files, (file, options) => upload.store(file, options), QUIET);
    upload.noteRaces(await list(member), result);
    expect([result.replaced.length, result.failed.length]).to.deep.equal([0, 1]);
    expect(result.failed[0]!.error.message).to.include('concurrent versions').and.not.include('was uploaded');
    const repeated = await laptop.upload('--replace');
    expect(repeated.code).to.equal(1);
    expect(repeated.output).to.include('pod read --version').and.not.include('another folder');
    expect((await laptop.download()).output).to.include('2 concurrent versions');
    expect(await readStored(owner, 'thesis')).to.have.members(['desktop', 'laptop']);
  });

  it('keeping both files takes the first free name, and stores the same contents only once', async () => {
    const member = await cluster.addMember();
    const { owner, laptop, desktop } = member;
    for (const name of ['a.jpg', 'a (2).jpg']) desktop.edit(name, name);
    await desktop.upload();
    laptop.edit('a.jpg', 'mine');
    for (const outcome of ['copied', 'identical']) {
      const upload = new FolderUpload(owner, await list(member), PLAN);
      await upload.store(scanFolder(laptop.folder, 'Docs', laptop.key).files[0]!, {});
      expect(await upload.keepBoth(upload.conflicts[0]!, {})).to.equal(outcome);
    }
    await desktop.download();
    expect(desktop.files()).to.deep.equal({
      'a.jpg': 'a.jpg',
      'a (2).jpg': 'a (2).jpg',
      'a (3).jpg': 'mine',
    });
  });

  it('a path names the current file, also at the top level or above 256 bytes', async () => {
    const { laptop, desktop } = await cluster.addMember();
    const paths = ['lease.pdf', `${'d'.repeat(200)}/${'f'.repeat(200)}`];
    for (const text of ['first', 'second']) {
      for (const path of paths) laptop.edit(path, text);
      await laptop.upload('--name', '/');
      for (const path of paths) {
        const { output } = await desktop.pod('read', path, '--out', join(desktop.folder, 'read'), '--force');
        expect([output, desktop.files()]).to.deep.equal(['', { read: text }]);
        expect((await laptop.pod('delete', path)).code).to.equal(0);
      }
    }
    expect((await desktop.pod('certificate', 'lease.pdf')).code).to.equal(0);
  });

  it("a chosen name precedes a file's, and an ambiguous path names no pod", async () => {
    const { owner, laptop } = await cluster.addMember();
    await laptop.pod('create', 'diary', '--home', 'eu/fr');
    for (const [number, name] of ['diary', 'twin', 'twin'].entries())
      await owner.upload(owner.signPolicy(number, 1, 'eu/fr', PLAN.policy), Buffer.of(1), { file: { name } });
    for (let i = 0; i < 2; i++) await laptop.pod('delete', 'diary');
    expect((await laptop.pod('history', '/diary')).out).to.include('1 byte');
    expect((await laptop.pod('delete', 'twin')).output).to.include('name one of pod-1, pod-2');
  });

  it('delete-folder asks first, and matches whole path segments', async () => {
    const { laptop, desktop } = await cluster.addMember();
    for (const path of ['tax/a', 'tax/old/b', 'taxi/c', 'tax.txt']) laptop.edit(path, '12345');
    await laptop.upload();
    const words = [CURRENT.program, 'pod', 'delete-folder', 'Docs/tax', ...desktop.options];
    const { status, screen } = await runOnTerminal(words, ['n\n']);
    expect(status).to.equal(1);
    expect(screen).to.include('2 files (10 bytes) in Docs/tax');
    for (const [name, code] of [
      ['Docs/ta', 1],
      ['Docs/tax.txt', 1],
      ['/', 64],
    ] as const)
      expect((await desktop.pod('delete-folder', name, '--yes')).code).to.equal(code);
    expect(await desktop.pod('delete-folder', 'Docs/tax/', '--yes')).to.include({
      code: 0,
      out: '2 files deleted; none is left\n',
    });
    await desktop.download();
    expect(desktop.files()).to.have.keys('taxi/c', 'tax.txt');
  });

  it('a deletion keeps and reports a file that was added after its listing', async () => {
    const member = await withDraft();
    const { owner, laptop, desktop } = member;
    const folder = selectFrom(await list(member), { folders: ['Docs'] });
    desktop.edit('new', 'new');
    await desktop.upload();
    const { gaps } = await deleteLibrary(owner, new PodRecords(laptop.key, owner), folder, QUIET);
    expect(gaps.map(({ path }) => path)).to.deep.equal(['Docs/new']);
    expect(await readStored(owner, 'new')).to.deep.equal(['new']);
  });

  it('R6.1-13: no command reports success that a silent host could change', () => checkSilentHost(cluster));

  it('a full quota is named, stops the upload, and deletes nothing', async () => {
    const { laptop } = await cluster.addMember();
    for (let i = 0; i < 20; i++) laptop.edit(`photo-${i}`, 'p'.repeat(400_000));
    for (let attempt = 0; attempt < 2; attempt++) {
      const { code, output } = await laptop.upload();
      expect(output)
        .to.include('the storage quota is full')
        .and.include('remaining')
        .and.not.include('later');
      expect(code).to.equal(1);
    }
    const { pods, usedBytes } = JSON.parse((await laptop.pod('list', '--json')).out);
    const count = (state: string): number =>
      pods.filter(({ fileState }: { fileState: string }) => fileState === state).length;
    expect(count('stored') + count('empty')).to.equal(pods.length);
    expect(count('empty'), 'a repeated upload reuses its empty pods').to.be.at.most(5);
    expect(usedBytes)
      .to.equal(count('stored') * 400_000)
      .and.be.above(0);
    const status = await cli('node', 'status', cluster.podHosts[0]!.folder);
    expect(status.output)
      .to.match(/Pod storage: [\d.]+ MB of 5 MB/)
      .and.include('podStorage.size');
    await laptop.pod('delete-folder', 'Docs', '--yes');
  });

  it('after a host has left, a deletion and its repeat agree, and name the host', async () => {
    const { laptop } = await withDraft();
    const lyon = cluster.podHosts[1]!;
    await must('node', 'leave', lyon.folder);
    await lyon.stop();
    await eventually('a whole listing', () => must('pod', 'list', ...laptop.options));
    for (const count of ['1 file', '0 files']) {
      const { code, output } = await laptop.pod('delete-folder', 'Docs', '--yes');
      expect(output)
        .to.include(`${count} deleted; none is left on any current host`)
        .and.include('town/lyon');
      expect(code).to.equal(0);
    }
    const { code, out } = await laptop.pod('delete-all', '--yes', '--json');
    const name = `town/lyon-${lyon.id.slice(0, 8)}`;
    expect(JSON.parse(out)).to.deep.include({ isComplete: false, formerHosts: [name] });
    expect([code, JSON.parse(out).missing[0].part]).to.deep.equal([1, name]);
  });
});
