/** The Files tab beside a second device, with hosts that are full, damaged or off. */
import { mkdirSync, readdirSync, readFileSync, utimesSync, writeFileSync } from 'node:fs';
import { dirname, join } from 'node:path';
import { expect } from 'chai';
import { unzipSync } from 'fflate';
import type { Dialog, Page } from 'playwright-core';
import { admit, eventually, Hosts, must, type Cluster, type Host } from '../live/hosts.ts';
import { itLong } from '../support/long.ts';
import { startBrowser, type TestBrowser } from '../viz/support/browser.ts';
import { checkScreen, choose, configure, download, press, see, visit } from './member-steps.ts';

const DATE = new Date('2024-05-06T07:08:09Z');

describe("the member page's file list @browser", function () {
  this.timeout(240_000);
  let barn: Host;
  let chromium: TestBrowser, hosts: Hosts, gate: Host, cluster: Cluster, page: Page, asMember: string[];
  const names = () => page.locator('.name').allTextContents();

  async function storeElsewhere(files: Record<string, string>): Promise<void> {
    const folder = join(hosts.root, crypto.randomUUID());
    for (const [path, text] of Object.entries(files)) {
      mkdirSync(dirname(join(folder, path)), { recursive: true });
      writeFileSync(join(folder, path), text);
      utimesSync(join(folder, path), DATE, DATE);
    }
    await must('pod', 'upload-folder', folder, '--name', '/', '--home', 'eu/fr', ...asMember);
  }

  /** Presses a button, and returns its question. */
  async function answer(button: string, reply: 'accept' | 'dismiss' = 'accept'): Promise<string> {
    const asked = page.waitForEvent('dialog').then((dialog) => dialog[reply]().then(() => dialog.message()));
    await press(page, button);
    return asked;
  }

  before(async function () {
    chromium = await startBrowser(this);
    hosts = new Hosts();
    gate = await hosts.init('hall', 'gateway,index,pod-host');
    configure(gate, ({ users }) => ({
      users: { ...users, memberPage: true },
      podStorage: { size: '12MB', maxPod: '4MB' },
    }));
    cluster = await hosts.form('village', [gate]);
    const link = await eventually('a link', () =>
      must('ledger', 'invite', 'Ann', '--key', cluster.keys[0], ...gate.gateway),
    );
    const context = await chromium.browser.newContext({
      viewport: { width: 1280, height: 800 },
      ignoreHTTPSErrors: true,
      timezoneId: 'UTC',
    });
    context.setDefaultTimeout(60_000);
    page = await context.newPage();
    await page.goto(link.out.trim());
    await press(page, 'Create my account');
    await must('recover', await download(page, 'Save recovery file'), '--owner', join(hosts.root, 'ann'));
    await press(page, 'I have saved it');
    asMember = ['--owner', join(hosts.root, 'ann'), ...gate.gateway];
    await storeElsewhere({
      'Docs/19:30.txt': 'one',
      'Docs/old/b.txt': 'two',
      'Docs 2/c.txt': 'three',
      '<b>.txt': 'four',
    });
    await visit(page, 'Files');
  });
  afterEach(async function () {
    if (this.currentTest?.state === 'failed') console.error((await page.innerText('body')).slice(0, 1_500));
  });
  after(() => Promise.all([chromium?.close(), hosts?.close()]));

  it('shows the used space, and downloads a selection with portable names', async () => {
    await see(page, '15 bytes used by 4 files');
    expect(await names()).to.deep.equal(['Docs', 'Docs 2', '<b>.txt']);
    await page.getByLabel('Select all').check();
    await page.getByLabel('Select folder Docs 2').uncheck();
    const files = unzipSync(readFileSync(await download(page, 'Download selected')));
    await see(page, 'The download is complete, with 3 files');
    const found = Object.entries(files).map(
      ([path, bytes]) => `${path.replace(/~\w+/, '')}=${Buffer.from(bytes).toString()}`,
    );
    expect(found).to.have.members(['Docs/19_30.txt=one', 'Docs/old/b.txt=two', '_b_.txt=four']);
    await checkScreen(page, 'selection');
  });

  it("shows both sizes and dates of a conflict with another device's new file, and keeps both", async () => {
    await press(page, 'folder Docs');
    await storeElsewhere({ 'Docs/thesis.txt': 'desktop' });
    await choose(page, 'Upload files', 'thesis.txt', Buffer.from('laptop'));
    await see(page, /Stored: 7 bytes, changed 6 May 2024, 07:08.*On this device: 6 bytes, changed \d/);
    await press(page, 'Keep both');
    await see(page, 'is stored as Docs/thesis (2).txt');
    expect(readFileSync(await download(page, 'Download thesis.txt'), 'utf8')).to.equal('desktop');
    expect(readFileSync(await download(page, 'Download thesis (2).txt'), 'utf8')).to.equal('laptop');
  });

  it('asks before deleting a folder, counts its newest files, and spares a similar name', async () => {
    await press(page, 'All files');
    expect(await answer('Delete folder Docs', 'dismiss')).to.contain('4 files (19 bytes)');
    await storeElsewhere({ 'Docs/late.txt': 'x' });
    expect(await answer('Delete folder Docs')).to.contain('the folder Docs with its 5 files (20 bytes)');
    await see(page, 'Deleted 5 files. The deletion is complete.');
    expect(await names()).to.deep.equal(['Docs 2', '<b>.txt']);
    await page.reload();
    await see(page, '9 bytes used by 2 files');
  });

  it('marks a damaged file, and repairs it with an upload', async () => {
    const film = Buffer.alloc(3e6, 1);
    await choose(page, 'Upload files', 'film.mp4', film);
    await see(page, 'film.mp4 is stored');
    for (const name of readdirSync(join(gate.folder, 'contents'))) {
      const path = join(gate.folder, 'contents', name);
      const bytes = readFileSync(path);
      if (bytes.length > 1e5) writeFileSync(path, bytes.fill(0));
    }
    await press(page, 'Download film.mp4');
    await eventually('the label', async () => {
      await press(page, 'Refresh');
      return page.getByText(/^damaged$/).isVisible();
    });
    await press(page, 'Cancel');
    await see(page, 'Every available copy of this file is damaged');
    await press(page, 'film.mp4');
    await checkScreen(page, 'damaged');
    await choose(page, 'Upload files', 'film.mp4', film);
    await see(page, '1 repaired');
    expect(readFileSync(await download(page, 'Download film.mp4')).equals(film)).to.equal(true);
  });

  it('names a full quota once, and lists no file without a name', async () => {
    const photos = Array.from({ length: 20 }, (_, i) => ({
      name: `${i}.jpg`,
      mimeType: 'image/jpeg',
      buffer: Buffer.alloc(9e5),
    }));
    await page.locator('input[multiple]').setInputFiles(photos);
    await see(page, /uploaded, \d+ remaining/);
    expect(await page.getByRole('alert').innerText()).to.contain('Your storage quota is full');
    expect(await page.innerText('main')).not.to.match(/pod-\d/);
    await page.getByLabel('Search by name').fill('.jpg');
    await page.getByLabel('Select all').check();
    await answer('Delete selected');
    await see(page, 'The deletion is complete');
    await press(page, 'All files');
  });

  itLong(
    "lists only the affected files of a large library, and still sees another device's changes",
    async () => {
      await storeElsewhere(Object.fromEntries(Array.from({ length: 520 }, (_, i) => [`Many/${i}`, 'x'])));
      await page.reload();
      await see(page, '520 files');
      let listings = 0;
      page.on('request', (request) => (listings += Number(request.url().includes('?from=0'))));
      await storeElsewhere({ 'new.txt': 'theirs' });
      await choose(page, 'Upload files', 'new.txt', Buffer.from('ours'));
      await see(page, '1 different');
      await must('pod', 'delete', 'new.txt', ...asMember);
      await choose(page, 'Upload files', 'new.txt', Buffer.from('theirs'));
      await see(page, 'new.txt is stored');
      await answer('Delete new.txt');
      await see(page, 'Deleted new.txt');
      await visit(page, 'Bill');
      await visit(page, 'Files');
      expect(await names())
        .to.include('Many')
        .and.not.include('new.txt');
      expect(listings, 'only the two uploads under a new name list all files').to.equal(2);
      await answer('Delete folder Many');
      await see(page, 'Deleted 520 files');
    },
  );

  it('calls neither a download nor a deletion complete until a silent host is back', async () => {
    barn = await hosts.init('barn', 'pod-host');
    await admit(cluster, barn.start());
    await eventually('a second replica', async () => {
      const { out } = await must('pod', 'where', 'Docs 2/c.txt', ...asMember);
      return /barn.*\d+ bytes/.test(out);
    });
    await barn.stop('SIGKILL');
    await press(page, 'Download folder Docs 2');
    await see(page, 'The download is incomplete');
    await see(page, /no answer from \S*barn/);
    await see(page, '1 unconfirmed');
    expect(await answer('Delete folder Docs 2')).to.contain('The list is incomplete');
    await see(page, 'The deletion is incomplete');
    await see(page, 'to delete safely');
    await page.setViewportSize({ width: 375, height: 740 });
    await checkScreen(page, 'silent-host');
    await barn.start().until(true);
    const accept = (dialog: Dialog): Promise<void> => dialog.accept();
    page.on('dialog', accept);
    await eventually('a complete deletion', async () => {
      await press(page, 'Check again');
      await page.getByLabel('Dismiss').waitFor();
      // The certificate may have arrived in an earlier check, while the list was still incomplete.
      return page.getByText(/has confirmed the deletion|The deletion is complete\./).isVisible();
    });
    page.off('dialog', accept);
  });

  it('calls a deletion complete after a host has left, and names that host', async () => {
    await page.setViewportSize({ width: 1280, height: 800 });
    await must('node', 'leave', barn.folder);
    await barn.stop();
    await eventually('a whole listing', () => must('pod', 'list', ...asMember));
    await storeElsewhere({ 'New/a.txt': 'a', 'New/b.txt': 'b' });
    await press(page, 'Refresh');
    await answer('Delete folder New');
    await see(page, 'Deleted 2 files. The deletion is complete on every current computer.');
    await see(page, /may still have a copy: \S*barn/);
    expect(await page.getByText('Check again').count()).to.equal(0);
  });
});
