/** Many files on the member page, shared with the folder commands. Set MEMBER_FILES=2000 for a whole photo library. */
import { mkdirSync, readdirSync, readFileSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { expect } from 'chai';
import { unzipSync } from 'fflate';
import type { Page } from 'playwright-core';
import { eventually, Hosts, must } from '../live/hosts.ts';
import { startBrowser, type TestBrowser } from '../viz/support/browser.ts';
import { checkScreen, choose, configure, download, press, see, unfold, visit } from './member-steps.ts';

const COUNT = Number(process.env['MEMBER_FILES'] ?? 110);

describe('the member page with many files @browser', function () {
  this.timeout(240_000);
  let chromium: TestBrowser, hosts: Hosts, page: Page, asMember: string[], asOperator: string[];
  const at = (...names: string[]): string => join(hosts.root, ...names);
  const search = (text: string) => page.getByLabel('Search by name').fill(text);
  const uploadByCommand = (name: string) =>
    must('pod', 'upload-folder', at(name), '--home', 'eu', ...asMember);

  function fill(folder: string, count: number): void {
    mkdirSync(at(folder), { recursive: true });
    for (let i = 0; i < count; i++) writeFileSync(at(folder, `IMG_${i}.jpg`), 'x'.repeat(i));
  }

  async function pick(button: string, ...paths: string[]): Promise<void> {
    const [chooser] = await Promise.all([page.waitForEvent('filechooser'), press(page, button)]);
    await chooser.setFiles(paths.map((path) => at(path)));
  }

  before(async function () {
    chromium = await startBrowser(this);
    hosts = new Hosts();
    const gate = await hosts.init('hall', 'gateway,index,pod-host');
    configure(gate, ({ users }) => ({ users: { ...users, memberPage: true } }));
    const { keys } = await hosts.form('village', [gate]);
    asOperator = ['--key', keys[0], ...gate.gateway];
    const link = await eventually('a link', () => must('ledger', 'invite', 'Ann', ...asOperator));
    const context = await chromium.browser.newContext({
      viewport: { width: 375, height: 740 },
      ignoreHTTPSErrors: true,
    });
    context.setDefaultTimeout(120_000);
    context.on('dialog', (dialog) => void dialog.accept());
    page = await context.newPage();
    await page.goto(link.out.trim());
    await press(page, 'Create my account');
    await must('recover', await download(page, 'Save recovery file'), '--owner', at('ann'));
    await press(page, 'I have saved it');
    asMember = ['--owner', at('ann'), ...gate.gateway];
    fill('Photos/E\u0301te\u0301', COUNT);
    await uploadByCommand('Photos');
  });
  afterEach(async function () {
    if (this.currentTest?.state === 'failed') console.error((await page.innerText('body')).slice(0, 900));
  });
  after(() => Promise.all([chromium?.close(), hosts?.close()]));

  it("lists the command's files in pages, without filling the browser's storage", async () => {
    await visit(page, 'Files');
    await see(page, `${COUNT.toLocaleString('en')} files`);
    await press(page, 'folder Photos');
    await press(page, 'folder Été');
    expect(await page.locator('.name').count()).to.equal(100);
    await press(page, 'Show more');
    expect(await page.locator(':focus').textContent()).to.equal('IMG_100.jpg');
    await page.setViewportSize({ width: 1280, height: 800 });
    await page.reload();
    await page.getByLabel('Store new files').waitFor();
    await page.evaluate('scrollTo(0, 0)');
    const twelfth = (await page.locator('.name').nth(11).boundingBox())!;
    expect(twelfth.y + twelfth.height).to.be.below(800);
    await checkScreen(page, 'wide-list');
    await page.setViewportSize({ width: 375, height: 740 });
    await page.goBack();
    await page.getByLabel('Select folder Été').waitFor();
    await press(page, 'All files');
    expect(await page.evaluate('JSON.stringify(localStorage).length')).to.be.below(10_000);
  });

  it('finds, downloads and renames a file, which stays in its folder', async () => {
    await search('\u00e9te img_77.');
    await press(page, 'Photos/Été/IMG_77.jpg');
    expect(readFileSync(await download(page, 'Download'))).to.have.length(77);
    await unfold(page, 'More');
    for (const [name, result] of [
      ['IMG_1.jpg', 'You already have'],
      ['Loire.jpg', 'Loire.jpg is stored'],
    ]) {
      await page.getByLabel('File name').fill(name);
      await press(page, 'Rename');
      await see(page, result);
    }
    await search('photos loire');
    await see(page, 'Found 1 of');
    expect((await uploadByCommand('Photos')).out).to.include(': 1 uploaded');
  });

  it('continues a cancelled folder, and replaces a different file on request', async () => {
    fill('Trip/day 1', 8);
    let writes = 0;
    await page.route(/\/contents/, (route) => ++writes > 3 || route.continue());
    await pick('Upload a folder', 'Trip');
    await see(page, '3 of 8 files');
    await eventually('three waiting writes', () => writes === 6);
    await press(page, 'Cancel');
    await see(page, '3 uploaded, 5 remaining');
    await page.unrouteAll();
    await pick('Upload a folder', 'Trip');
    await see(page, '5 uploaded, 3 identical');
    writeFileSync(at('Trip/day 1/IMG_2.jpg'), 'edited');
    await pick('Upload a folder', 'Trip');
    await see(page, '7 identical, 1 different');
    await search('trip _2');
    await checkScreen(page, 'many-files');
    await press(page, 'Replace');
    await see(page, '1 replaced');
    await must('pod', 'download-folder', 'Trip', at('copy'), ...asMember);
    expect(readdirSync(at('copy/day 1'))).to.have.length(8);
    expect(readFileSync(at('copy/day 1/IMG_2.jpg'), 'utf8')).to.equal('edited');
  });

  it('uploads several files to the top level, where their names are then taken', async () => {
    fill('loose', 2);
    await pick('Upload files', 'loose/IMG_0.jpg', 'loose/IMG_1.jpg');
    await see(page, '2 uploaded.');
    await choose(page, 'Upload files', 'IMG_1.jpg', Buffer.from('other'));
    await see(page, '1 different');
    const { out } = await must('pod', 'download-folder', '/', hosts.root, ...asMember);
    expect(out).to.match(/\s3\s+downloaded/);
    expect(readFileSync(at('IMG_1.jpg'), 'utf8')).to.equal('x');
  });

  it('marks a download of all data as incomplete if parts fail', async () => {
    await must('ledger', 'subscribe', 'Ann', '--end', ...asOperator);
    await visit(page, 'Account');
    await page.route(/\/(contents|keys)\?/, (route) =>
      route.fulfill({ status: 503, json: { code: 'NO_CAPABLE_NODE', detail: 'no host answers' } }),
    );
    const files = unzipSync(readFileSync(await download(page, 'Download all my data')));
    await see(page, 'The download is incomplete');
    expect(Buffer.from(files['README.txt']).toString()).to.match(
      /INCOMPLETE:\n- API keys.*\n- [\d,]+ remaining files/,
    );
    await checkScreen(page, 'incomplete-download');
    await page.unrouteAll();
  });

  it('downloads all data of a closed account, and then deletes all its files', async () => {
    const total = COUNT + 11;
    const files = unzipSync(readFileSync(await download(page, 'Download all my data')));
    await see(page, 'The download is complete');
    expect(Object.keys(files).filter((path) => path.startsWith('files/'))).to.have.length(total);
    expect(Buffer.from(files['files/Trip/day 1/IMG_2.jpg']).toString()).to.equal('edited');
    expect(Buffer.from(files['ledger.json']).toString()).to.contain('"invitation": {');
    const { out } = await must('takeout', at('takeout'), '--json', ...asMember);
    expect(JSON.parse(out).files).to.equal(total);
    await press(page, 'Delete all my files');
    await see(page, `Deleted ${total.toLocaleString('en')} files. The deletion is complete.`);
    expect(JSON.parse(readFileSync(await download(page, 'Save certificates'), 'utf8'))).to.have.length(total);
    await checkScreen(page, 'all-deleted');
    await visit(page, 'Files');
    await see(page, 'You have no files here');
  });
});
