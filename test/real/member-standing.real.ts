/** The member page while operators block a file, close and lock the account, and give notice of an erasure. */
import { readFileSync } from 'node:fs';
import { expect } from 'chai';
import { unzipSync } from 'fflate';
import type { Page } from 'playwright-core';
import { eventually, Hosts, must } from '../live/hosts.ts';
import { startBrowser, type TestBrowser } from '../viz/support/browser.ts';
import { checkScreen, choose, configure, download, press, see, unfold, visit } from './member-steps.ts';

describe("operators' measures on the member page @browser", function () {
  this.timeout(240_000);
  let chromium: TestBrowser, hosts: Hosts, page: Page, asOperator: string[], recovery: Buffer;
  const ledger = (...words: string[]) => must('ledger', ...words, ...asOperator);

  async function expectNoAdviceToReopen(): Promise<void> {
    for (const tab of ['Chat', 'Files', 'Bill', 'Community', 'Account']) {
      await visit(page, tab);
      await see(page, /^Your account is (locked|closed)$/);
      expect(await page.innerText('body')).not.to.match(/reopen|renew it|unlock/i);
    }
  }

  before(async function () {
    chromium = await startBrowser(this);
    hosts = new Hosts();
    const gate = await hosts.init('hall', 'gateway,index,pod-host');
    configure(gate, ({ users }) => ({ users: { ...users, memberPage: true } }));
    const { keys } = await hosts.form('village', [gate]);
    asOperator = ['--key', keys[0], ...gate.gateway];
    const link = await eventually('a link', () => ledger('invite', 'Ann Weber'));
    page = await chromium.browser.newPage({ viewport: { width: 375, height: 740 }, ignoreHTTPSErrors: true });
    page.on('dialog', (dialog) => void dialog.accept());
    await page.goto(link.out.trim());
  });
  afterEach(async function () {
    if (this.currentTest?.state === 'failed') console.error((await page.innerText('body')).slice(0, 900));
  });
  after(() => Promise.all([chromium?.close(), hosts?.close()]));

  it('are explained before a member joins', async () => {
    await unfold(page, 'What operators can do');
    await see(page, 'at least 30 days after a notice');
    await checkScreen(page, 'operators');
    await press(page, 'Create my account');
    recovery = readFileSync(await download(page, 'Save recovery file'));
    await press(page, 'I have saved it');
  });

  it('include a blocked file and its notice, until it is unblocked', async () => {
    await visit(page, 'Files');
    await choose(page, 'Upload files', 'song.mp3', Buffer.from('la'));
    await see(page, 'song.mp3 is stored');
    const [, number] = /"number": ?(\d+)/.exec((await ledger('pods', 'Ann Weber', '--json')).out)!;
    await ledger('block', 'Ann Weber', number, '--reason', '<b>copyright</b>');
    await ledger('notice', 'Ann Weber', number, '--reason', 'court order');
    await page.reload();
    await see(page, /Notice of erasure.*song\.mp3.*court order.*may order the erasure from/);
    await press(page, 'song.mp3');
    await see(page, 'blocked the sharing of this file. Reason: <b>copyright</b>');
    await unfold(page, 'Sharing');
    await see(page, 'Stop all sharing');
    expect(await page.getByText('Give consent').count()).to.equal(0);
    await checkScreen(page, 'blocked');
    await ledger('unblock', 'Ann Weber', number);
    await page.reload();
    await press(page, 'song.mp3');
    await unfold(page, 'Sharing');
    await see(page, 'Give consent');
    expect(await page.innerText('body')).not.to.match(/blocked|erasure/);
  });

  it('include an erased file, which does not look like an unfinished upload', async () => {
    // A real erasure takes 30 days, so the host's list is edited to report one.
    await page.route(/\/v1\/pods\/\w+\?from/, async (route) => {
      const [{ number }] = (await (await route.fetch()).json()).pods;
      await route.fulfill({ json: { pods: [{ number, policy: null, deletion: '', versions: [] }] } });
    });
    await page.reload();
    await see(page, /You have no files here.*Erased by operators.*song\.mp3/);
    await page.unrouteAll();
  });

  it("leave a closed account's download, which has the reasons but no cleared name", async () => {
    await visit(page, 'Account');
    const id = await page.getByLabel('Your member ID').inputValue();
    await ledger('subscribe', id, '--end');
    await ledger('notice', id, '--reason', 'moved away');
    await ledger('name', id, '');
    await expectNoAdviceToReopen();
    const files = unzipSync(readFileSync(await download(page, 'Download all my data')));
    await see(page, 'The download is complete, with 1 file');
    expect(Buffer.concat(Object.values(files)).toString())
      .to.contain('court order')
      .and.not.contain('Weber');
    await ledger('lock', id, '--reason', 'key reported stolen');
  });

  it("include a lock's reason after signing in, and lead to a new account", async () => {
    await press(page, 'Sign out');
    await choose(page, 'Sign in with my recovery file', 'saved.json', recovery);
    await see(page, /key reported stolen.*All your files.*moved away/);
    await see(page, 'Operators plan to erase');
    await checkScreen(page, 'locked');
    await expectNoAdviceToReopen();
    await page.goto((await ledger('invite')).out.trim());
    await see(page, 'sign out under Account');
    expect(await page.innerText('body')).not.to.contain('reopen');
  });
});
