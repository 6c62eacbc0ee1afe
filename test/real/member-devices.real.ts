/** The member page while a second device changes the same files, and across visits to other tabs. */
import { mkdirSync, readFileSync, writeFileSync } from 'node:fs';
import { dirname, join } from 'node:path';
import { expect } from 'chai';
import type { Page } from 'playwright-core';
import { readIdentity } from '../../live/base/identity.ts';
import { eventually, Hosts, must, type Host } from '../live/hosts.ts';
import { itLong } from '../support/long.ts';
import { startBrowser, type TestBrowser } from '../viz/support/browser.ts';
import { checkScreen, choose, configure, download, press, see, unfold, visit } from './member-steps.ts';

describe('the member page beside a second device @browser', function () {
  this.timeout(120_000);
  const questions: string[] = [];
  let chromium: TestBrowser, hosts: Hosts, gate: Host, page: Page, other: Page;
  let asMember: string[], asOperator: string[];
  const names = () => page.locator('.name').allTextContents();

  async function storeElsewhere(files: Record<string, string>): Promise<void> {
    const folder = join(hosts.root, crypto.randomUUID());
    for (const [path, text] of Object.entries(files)) {
      mkdirSync(dirname(join(folder, path)), { recursive: true });
      writeFileSync(join(folder, path), text);
    }
    await must('pod', 'upload-folder', folder, '--name', '/', '--home', 'eu/fr', '--replace', ...asMember);
  }

  async function reload(device = page): Promise<void> {
    await device.goto('about:blank');
    await device.goto(`${gate.url}/member/#files`);
    await see(device, 'in total');
  }

  async function renameElsewhere(from: string, to: string): Promise<void> {
    await reload(other);
    await press(other, from);
    await unfold(other, 'More');
    await other.getByLabel('File name').fill(to);
    await press(other, 'Rename');
    await see(other, `${to} is stored`);
  }

  before(async function () {
    chromium = await startBrowser(this);
    hosts = new Hosts();
    gate = await hosts.init('hall', 'gateway,index,pod-host');
    configure(gate, ({ users }) => ({ users: { ...users, memberPage: true } }));
    const cluster = await hosts.form('village', [gate]);
    asOperator = ['--key', cluster.keys[0], ...gate.gateway];
    const link = await eventually('a link', () => must('ledger', 'invite', 'Ann', ...asOperator));
    const context = await chromium.browser.newContext({
      viewport: { width: 1280, height: 800 },
      ignoreHTTPSErrors: true,
    });
    context.setDefaultTimeout(20_000);
    page = await context.newPage();
    page.on('dialog', (dialog) => {
      questions.push(dialog.message());
      void dialog.accept();
    });
    await page.goto(link.out.trim());
    await press(page, 'Create my account');
    await must('recover', await download(page, 'Save recovery file'), '--owner', join(hosts.root, 'ann'));
    await press(page, 'I have saved it');
    asMember = ['--owner', join(hosts.root, 'ann'), ...gate.gateway];
    other = await context.newPage();
    await storeElsewhere({ 'A/B/Łódź.txt': 'a', 'Gone/x': 'x', 'budget.csv': '1', 'draft.txt': 'd' });
  });
  beforeEach(() => reload());
  after(() => Promise.all([chromium?.close(), hosts?.close()]));

  it('finds a name by its plain letters', async () => {
    await page.getByLabel('Search by name').fill('lodz');
    expect(await names()).to.deep.equal(['A/B/Łódź.txt']);
  });

  it('opens one folder on a double click, and returns to it after another tab', async () => {
    await page.getByRole('button', { name: 'folder A', exact: true }).dblclick();
    expect(await names()).to.deep.equal(['B']);
    await visit(page, 'Account');
    await visit(page, 'Files');
    expect(await names()).to.deep.equal(['B']);
  });

  it('says so if another device has deleted the folder to download', async () => {
    await must('pod', 'delete', 'Gone/x', ...asMember);
    await press(page, 'Download folder Gone');
    await see(page, 'These files are no longer here');
  });

  it('keeps an open clash across another upload and another tab', async () => {
    await choose(page, 'Upload files', 'budget.csv', Buffer.from('ours'));
    await see(page, 'Not uploaded');
    await choose(page, 'Upload files', 'new.txt', Buffer.from('n'));
    await see(page, 'new.txt is stored');
    await visit(page, 'Account');
    await visit(page, 'Files');
    await see(page, 'On this device: 4 bytes');
    await checkScreen(page, 'open-clash');
    await press(page, 'Do not upload');
    expect(await page.getByText('Not uploaded').count()).to.equal(0);
  });

  it('asks again if another device replaces the file of an open clash', async () => {
    await choose(page, 'Upload files', 'budget.csv', Buffer.from('ours'));
    await see(page, 'Stored: 1 byte');
    await storeElsewhere({ 'budget.csv': 'theirs' });
    await press(page, 'Replace');
    await see(page, 'Stored: 6 bytes');
    await press(page, 'Replace');
    await see(page, '1 replaced');
    expect(readFileSync(await download(page, 'Download budget.csv'), 'utf8')).to.equal('ours');
  });

  it("keeps another device's new name when the contents are replaced", async () => {
    await press(page, 'draft.txt');
    await unfold(page, 'More');
    await renameElsewhere('draft.txt', 'letter.txt');
    await choose(page, 'Replace contents', 'any.txt', Buffer.from('new'));
    await see(page, 'letter.txt is stored');
  });

  async function share(name: string, id: string): Promise<void> {
    await press(page, name);
    await unfold(page, 'Sharing');
    await page.getByLabel('Their member ID').fill(id);
    await page.getByLabel('Purpose').fill('audit');
    await press(page, 'Give consent');
  }

  it('refuses a consent for an ID that no member has', async () => {
    await share('budget.csv', 'ab'.repeat(32));
    await see(page, 'No member has this ID');
  });

  it('marks and lists a shared file, and says so before it is replaced', async () => {
    await share('budget.csv', readIdentity(asOperator[1]).id);
    await page.locator('.line', { hasText: 'budget.csv' }).getByText('shared').waitFor();
    await unfold(page, '1 shared file');
    await unfold(page, 'More');
    await choose(page, 'Replace contents', 'any.csv', Buffer.from('secret'));
    await see(page, 'budget.csv is stored');
    expect(questions.at(-1)).to.contain('its readers will get the new contents');
    await choose(page, 'Upload files', 'budget.csv', Buffer.from('another'));
    await see(page, 'The stored file is shared');
    await page.setViewportSize({ width: 375, height: 740 });
    await checkScreen(page, 'shared-clash');
    await page.setViewportSize({ width: 1280, height: 800 });
    await press(page, 'Replace');
    await see(page, '1 replaced');
    expect(questions.at(-1)).to.contain('The readers of 1 shared file');
  });

  it('shows a payment between the total and the balance', async () => {
    await must('ledger', 'tariff', '--fixed', '3.503184EUR', '--lifeline', '20', ...asOperator);
    await must('ledger', 'pay', 'Ann', '2EUR', '--reference', 'transfer 4711', ...asOperator);
    await visit(page, 'Bill');
    await see(page, 'transfer 4711');
    expect(await page.innerText('main')).to.match(
      /Total\s+3\.50 EUR.*Payment, .* \(transfer 4711\)\s+2\.00 EUR.*You owe\s+1\.50 EUR/s,
    );
    await checkScreen(page, 'payment');
  });

  it('names the certificate of a deleted file in a library of over 100 files', async () => {
    await storeElsewhere(Object.fromEntries(Array.from({ length: 101 }, (_, i) => [`Many/${i}`, 'x'])));
    await storeElsewhere({ 'lease.pdf': 'x' });
    await reload();
    await press(page, 'Delete lease.pdf');
    await see(page, 'Deleted lease.pdf');
    await reload();
    await unfold(page, 'Certificates of deleted files');
    await see(page, 'lease.pdf');
  });

  itLong("notices another device's rename to the same name in a large library", async () => {
    await storeElsewhere(Object.fromEntries(Array.from({ length: 420 }, (_, i) => [`Many/more/${i}`, 'x'])));
    await reload();
    await renameElsewhere('new.txt', 'final.txt');
    await choose(page, 'Upload files', 'final.txt', Buffer.from('ours'));
    await see(page, 'Not uploaded');
  });

  it('counts no earlier deletions as remaining files', async () => {
    await press(page, 'Delete folder Many');
    await see(page, 'The deletion is complete');
    await page.route(/\/deletion/, (route) =>
      route.fulfill({ status: 403, json: { code: 'ACCOUNT_LOCKED', detail: 'locked' } }),
    );
    await visit(page, 'Account');
    await press(page, 'Delete all my files');
    await see(page, 'The deletion is incomplete');
    expect(await page.innerText('main')).to.match(/^4 remaining files/m);
    await page.unrouteAll();
  });

  it('lists no deleted files after a transfer that ended in the background', async () => {
    let resume = (): void => undefined;
    const resumed = new Promise<void>((resolve) => (resume = resolve));
    await page.route(/\/v1\/pods\//, (route) => resumed.then(() => route.fallback()));
    const saved = download(page, 'Download budget.csv');
    await see(page, 'Starting…');
    await visit(page, 'Bill');
    resume();
    await saved;
    await page.unrouteAll({ behavior: 'wait' });
    await visit(page, 'Account');
    await press(page, 'Delete all my files');
    await page.getByText(/^Deleted \d+ files/).waitFor({ timeout: 90_000 });
    await visit(page, 'Files');
    await see(page, 'You have no files here');
  });

  it('names a download as incomplete if the node has stopped, and waits for it only once', async () => {
    await visit(page, 'Account');
    await download(page, 'Download all my data');
    await see(page, 'The download is complete');
    await gate.stop('SIGKILL');
    const [file] = await Promise.all([page.waitForEvent('download'), press(page, 'Download all my data')]);
    expect(file.suggestedFilename()).to.match(/-incomplete\.zip$/);
  });
});
