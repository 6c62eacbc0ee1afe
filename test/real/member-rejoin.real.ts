/** A restore can lose a member's account. Her payments only count again if she rejoins with the same key. */
import { readFileSync } from 'node:fs';
import { expect } from 'chai';
import type { Page } from 'playwright-core';
import { readIdentity } from '../../live/base/identity.ts';
import { formatRecoveryFile } from '../../live/client/recovery-file.ts';
import { eventually, Hosts, must, type Host } from '../live/hosts.ts';
import { startBrowser, type TestBrowser } from '../viz/support/browser.ts';
import { checkScreen, choose, configure, download, press, see, visit } from './member-steps.ts';

const SIGN_IN = 'Sign in with my recovery file';
const REJOIN = 'Join with my existing key';
const ADVICE = /ask your operator for a new invitation link, and open it in this browser/i;

describe('a member whose account was lost, on the member page @browser', function () {
  this.timeout(240_000);
  let chromium: TestBrowser;
  let hosts: Hosts;
  let gate: Host;
  let page: Page;
  let asOperator: string[];
  const ledger = (...words: string[]) => must('ledger', ...words, ...asOperator);
  const invite = async () => (await eventually('a link', () => ledger('invite'))).out.trim();
  const idOf = (member: string) => readIdentity(hosts.key(member)).id;
  const recoveryOf = (member: string) => Buffer.from(formatRecoveryFile(hosts.key(member), gate.url));

  /** Signs in while the gateway appears to know the account, as it did before the restore. */
  async function signInBeforeLoss(member: string): Promise<void> {
    const standing = { isClosed: false, locks: [], blocks: [], notices: [] };
    await page.route(/\/v1\/account/, (route) => route.fulfill({ json: standing }));
    await page.goto(`${gate.url}/member/`);
    await choose(page, SIGN_IN, 'saved.json', recoveryOf(member));
    await page.getByRole('navigation').waitFor();
    await page.unrouteAll();
    await page.reload();
  }

  async function checkBothWidths(name: string): Promise<void> {
    for (const width of [1_280, 360]) {
      await page.setViewportSize({ width, height: 740 });
      await checkScreen(page, `${name}-${width}`);
    }
  }

  async function expectAccountOf(member: string): Promise<void> {
    await visit(page, 'Account');
    expect(await page.getByLabel('Your member ID').inputValue()).to.equal(idOf(member));
    expect(await page.innerText('body')).not.to.match(/not found|needs an open account/);
    expect((await ledger('accounts', '--json')).out).to.contain(idOf(member));
  }

  before(async function () {
    chromium = await startBrowser(this);
    hosts = new Hosts();
    gate = await hosts.init('hall', 'gateway,index,pod-host');
    configure(gate, ({ users }) => ({ users: { ...users, memberPage: true } }));
    const { keys } = await hosts.form('village', [gate]);
    asOperator = ['--key', keys[0], ...gate.gateway];
  });
  beforeEach(async () => {
    page = await chromium.browser.newPage({ ignoreHTTPSErrors: true });
  });
  afterEach(async function () {
    if (this.currentTest?.state === 'failed') console.error((await page.innerText('body')).slice(0, 900));
    await page.close();
  });
  after(() => Promise.all([chromium?.close(), hosts?.close()]));

  it('rejoins with the signed-in key, and is never advised to sign out', async () => {
    const link = await invite();
    await signInBeforeLoss('ann');
    await see(page, ADVICE);
    await checkBothWidths('lost');
    await page.goto(link);
    await see(page, REJOIN);
    expect(await page.innerText('body')).not.to.match(/sign out|Create my account/i);
    await checkBothWidths('rejoin');
    await press(page, REJOIN);
    await expectAccountOf('ann');
    await page.goto(await invite());
    await see(page, 'You are already signed in');
    await ledger('subscribe', idOf('ann'), '--end');
    await page.reload();
    await see(page, 'You are already signed in');
  });

  it('rejoins with a recovery file, which is stored only after the click', async () => {
    await page.goto(`${gate.url}/member/`);
    await choose(page, SIGN_IN, 'saved.json', recoveryOf('bo'));
    await see(page, ADVICE);
    await page.goto(await invite());
    await see(page, 'You are invited');
    await choose(page, SIGN_IN, 'saved.json', recoveryOf('bo'));
    await see(page, REJOIN);
    expect(await page.getByText('Create my account').count()).to.equal(0);
    expect(await page.evaluate('localStorage.length')).to.equal(0);
    await checkBothWidths('rejoin-file');
    await press(page, REJOIN);
    await expectAccountOf('bo');
  });

  it('still asks for a recovery file that was never saved', async () => {
    const link = await invite();
    await signInBeforeLoss('cy');
    await page.evaluate("localStorage.setItem('member/stage', 'joined')");
    await page.goto(link);
    await press(page, REJOIN);
    await see(page, 'Your account is open');
    const file = readFileSync(await download(page, 'Save recovery file'), 'utf8');
    expect(JSON.parse(file).account).to.equal(idOf('cy'));
  });
});
