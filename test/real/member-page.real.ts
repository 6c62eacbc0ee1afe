/** The member page, in Chromium at phone width against real nodes. */
import { mkdirSync, readFileSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { expect } from 'chai';
import type { Page } from 'playwright-core';
import { clientFetch } from '../../live/base/http-client.ts';
import { readIdentity } from '../../live/base/identity.ts';
import { startFederation } from '../../live/pilot/federation.ts';
import { loadScenario } from '../../sim/run/load.ts';
import { readUpstreamsFile } from '../../live/upstream/config.ts';
import { eventually, Hosts, must, type Host } from '../live/hosts.ts';
import type { Json } from '../live/support/pilot.ts';
import { answer, delta, events, ScriptedServer } from '../live/upstream/scripted-server.ts';
import { startBrowser, type TestBrowser } from '../viz/support/browser.ts';
import {
  checkKeySettings,
  checkScreen,
  choose,
  configure,
  createAccount,
  download,
  press,
  say,
  see,
  seeReplicas,
  unfold,
  visit,
} from './member-steps.ts';

const MODEL = 'smollm2/135m-instruct';
const MARKUP = '<img src=x onerror="document.title=1"><b>Rivers</b>';
const DIARY = Buffer.from([0, 255, 10, 13, ...Buffer.from('Dear diary')]);
const NAME = 'my diary é.txt';

describe('the member page @browser', function () {
  this.timeout(240_000);
  let chromium: TestBrowser, hosts: Hosts, model: ScriptedServer, gate: Host, ann: Page, bo: Page;
  let asOperator: string[], link: string, expiring: string, recovery: string, billMonth: string;
  const gateways: Host[] = [];
  const errors: string[] = [];
  const sent: string[] = [];
  const invite = async (...more: string[]) =>
    (await must('ledger', 'invite', '--prepaid', '0', ...more, ...asOperator)).out.trim();

  /** Opens a URL in a fresh profile. */
  async function open(url: string, colorScheme: 'light' | 'dark' = 'light'): Promise<Page> {
    const viewport = { width: 360, height: 740 };
    const page = await chromium.browser.newPage({
      viewport,
      colorScheme,
      isMobile: true,
      hasTouch: true,
      ignoreHTTPSErrors: true,
    });
    page.setDefaultTimeout(60_000);
    page.on('dialog', (dialog) => void dialog.accept());
    page.on('pageerror', ({ message }) => errors.push(message));
    page.on(
      'console',
      (line) => /Content.Security.Policy|Trusted/.test(line.text()) && errors.push(line.text()),
    );
    page.on('request', (request) => {
      if (new URL(request.url()).origin !== new URL(url).origin) errors.push(request.url());
      sent.push(JSON.stringify([request.url(), request.headers(), request.postData()]));
    });
    // The default of 250 entries is too small to list the page's code if a gateway relays the account's requests.
    await page.addInitScript('performance.setResourceTimingBufferSize(10_000)');
    await page.goto(url);
    return page;
  }

  /** Reloads the Bill tab until it shows the text, because usage records take a moment to reach the account's gateways. */
  async function seeOnBill(page: Page, text: string | RegExp): Promise<void> {
    await visit(page, 'Bill');
    await eventually('the bill', async () => {
      await page.reload();
      await page.getByLabel('Month').selectOption(billMonth);
      await page.getByText(text).first().waitFor({ timeout: 10_000 });
    });
  }

  before(async function () {
    chromium = await startBrowser(this);
    hosts = new Hosts();
    model = await ScriptedServer.start();
    gateways.push((gate = await hosts.init('hall', 'gateway,index,compute')));
    configure(gate, () => ({
      models: { 'acme/embed': 'remote' },
      upstreams: [{ model: MODEL, url: model.url }],
    }));
    for (const name of ['library', 'school']) gateways.push(await hosts.init(name, 'gateway,pod-host'));
    for (const host of gateways.slice(1)) configure(host, () => ({ models: { [MODEL]: 'remote' } }));
    const { keys } = await hosts.form('village', gateways);
    for (const host of gateways) host.trust();
    asOperator = ['--key', keys[0], ...gate.gateway];
    await eventually('a tariff', () =>
      must('ledger', 'tariff', '--fixed', '3.50EUR', '--block', '10EUR', ...asOperator),
    );
    await eventually('an answer', () =>
      must('ask', 'ready?', '--model', MODEL, '--owner', keys[0], ...gate.gateway),
    );
    expiring = await invite('--expires', '1s');
    const expiryMs = Date.now() + 1_000;
    await eventually('the expiry', () => Date.now() > expiryMs);
  });
  afterEach(async function () {
    if (this.currentTest?.state === 'failed')
      for (const page of chromium.browser.contexts().flatMap((context) => context.pages()))
        console.error(await page.innerText('body'));
    expect(errors.splice(0)).to.deep.equal([]);
  });
  after(() => Promise.all([chromium?.close(), hosts?.close(), model?.stop()]));

  it('is off until the operator turns it on, and then has a strict policy', async () => {
    const get = ({ url }: Host, file = '') => clientFetch(`${url}/member/${file}`, {});
    expect(await (await get(gate)).text()).to.contain('users.memberPage');
    for (const host of gateways) {
      configure(host, ({ users }) => ({ users: { ...users, memberPage: true } }));
      host.process!.kill('SIGHUP');
      await eventually('the page', async () => (await get(host)).ok);
    }
    const policy = (await get(gate)).headers.get('content-security-policy');
    expect(policy).to.contain("default-src 'none'").and.not.contain('unsafe');
    expect((await get(gate, '..%2Findex.js')).status).to.equal(404);
  });

  it('shows the prices, and creates a key and an account only after a click', async () => {
    ann = await open((link = await invite('Ann')));
    await see(ann, 'You are invited');
    await see(ann, '3.50 EUR a month');
    await see(ann, 'Joining now costs 3.50 EUR at once');
    await checkScreen(ann, 'invitation');
    expect(await ann.evaluate('localStorage.length')).to.equal(0);
    recovery = await createAccount(ann);
  });

  it('refuses a used, expired or truncated link', async () => {
    for (const [url, text] of [
      [link, 'already been used'],
      [expiring, 'has expired'],
      [link.slice(0, -9), 'not valid here'],
    ]) {
      const page = await open(url);
      await see(page, text);
      expect(await page.getByText('Create my account').count()).to.equal(0);
      await checkScreen(page, 'refused');
      await page.close();
    }
  });

  it('streams an answer as text, with its place and cost', async () => {
    let finish = (): void => undefined;
    model.script = (response, received) => {
      response.write(events(delta({ content: MARKUP })));
      finish = () => void answer(' erode', ' their banks.')(response, received);
    };
    expect(await ann.locator('option').allTextContents(), 'no node provides acme/embed').to.deep.equal([
      MODEL,
    ]);
    await say(ann, 'Why do rivers meander?');
    await see(ann, MARKUP);
    finish();
    await see(ann, 'Computed in France (eu/fr) by village/hall');
    await see(ann, 'Cost: free (13 tokens)');
    expect(await ann.locator('img, b').count()).to.equal(0);
    await checkScreen(ann, 'chat');
    // The month may end during the test.
    billMonth = /(\d+)\/receipts/.exec(await ann.evaluate<string>('Object.keys(localStorage).join()'))![1];
  });

  it('verifies the bill, and detects an overcharge and an altered receipt', async () => {
    await seeOnBill(ann, /Verified.* 1 signed receipt/);
    expect(await ann.textContent('.total')).to.equal('Total3.50 EUR');
    await see(ann, /Give [0-9a-f]{8} as the payment's reference/);
    await unfold(ann, 'Every item');
    await checkScreen(ann, 'bill');
    const month = new Date(Date.UTC(1970, Number(billMonth))).toISOString().slice(0, 7);
    const saved = await download(ann, 'Save bill and receipts');
    expect((await must('bill', month, '--receipts', saved)).output).to.contain('matches');
    const alterations: [(json: Json) => unknown, string][] = [
      [(json) => json['bills'][0].lines[0].micros++, 'the price differs'],
      [(json) => json['receipts'][0].wallUs++, 'signature does not match'],
      [(json) => (json['incomplete'] = 'gateway a cannot reach b'), 'may be incomplete: gateway a cannot'],
    ];
    for (const [alter, text] of alterations) {
      const json = JSON.parse(readFileSync(saved, 'utf8'));
      alter(json);
      await ann.route(/\/v1\/bill/, (route) => route.fulfill({ json }));
      await seeOnBill(ann, text);
      expect(await ann.getByText('Verified.').count()).to.equal(0);
      await ann.unrouteAll();
    }
  });

  it('sends the earlier turns, and cancels an answer that the member stops', async () => {
    await visit(ann, 'Chat');
    await press(ann, 'New chat');
    model.script = answer('Hello');
    await say(ann, 'Hi');
    await see(ann, 'Computed in');
    model.script = (response) => response.write(events(delta({ content: 'endless' })));
    await say(ann, 'Go on');
    // The second tap of a double tap lands on Stop.
    const stop = (await ann.locator('button:text-is("Stop")').boundingBox())!;
    await ann.mouse.click(stop.x + stop.width / 2, stop.y + stop.height / 2);
    await see(ann, 'endless');
    expect(await ann.getByText('You stopped').count()).to.equal(0);
    await press(ann, 'Stop');
    await see(ann, 'You stopped');
    const { body, closed } = model.requests.at(-1)!;
    await closed;
    expect(body['messages'].map(({ role, content }: Json) => `${role}: ${content}`)).to.deep.equal([
      'user: Hi',
      'assistant: Hello',
      'user: Go on',
    ]);
  });

  it("shows a price once the day's 20 free answers are used", async () => {
    model.script = answer('ok');
    let cost = 'free';
    // Midnight may renew the free answers once.
    for (let i = 0; i <= 40 && cost.includes('free'); i++) {
      await press(ann, 'New chat');
      await say(ann, 'Again');
      cost = await ann.getByText('Cost:').innerText();
    }
    expect(cost).to.equal('Cost: 0.12 EUR (12 tokens).');
  });

  it('creates an API key that works until it is revoked', async () => {
    model.script = answer('ok');
    await visit(ann, 'Account');
    await unfold(ann, 'New API key');
    await ann.getByLabel('Name of the app').fill('laptop');
    await press(ann, 'Create key');
    const headers = {
      authorization: `Bearer ${await ann.getByLabel('Your new key').inputValue()}`,
      'content-type': 'application/json',
    };
    const ask = async (history: unknown = []) =>
      (
        await clientFetch(`${gate.url}/v1/ask`, {
          method: 'POST',
          headers,
          body: JSON.stringify({ model: MODEL, text: 'Hi', history }),
        })
      ).status;
    await eventually('the key works', async () => (await ask()) === 200);
    for (const history of ['text', ['unanswered'], [1, 2]]) expect(await ask(history)).to.equal(400);
    await checkKeySettings(ann, 'laptop', MODEL);
    await press(ann, 'Revoke laptop');
    await see(ann, 'Revoked');
    expect(await ask()).to.equal(401);
  });

  it('uploads, locates, replaces and exports a file, within 300 kB of code', async () => {
    await visit(ann, 'Files');
    await choose(ann, 'Upload files', NAME, Buffer.alloc(4_000_000));
    await see(ann, `${NAME} is stored`);
    await press(ann, NAME);
    await unfold(ann, 'More');
    await choose(ann, 'Replace contents', 'new.txt', DIARY);
    await see(ann, `${DIARY.length} bytes, application/octet-stream, last changed`);
    await seeReplicas(ann);
    expect(readFileSync(await download(ann, 'Download'))).to.deep.equal(DIARY);
    await checkScreen(ann, 'files');
    await unfold(ann, 'More');
    const archive = await download(ann, 'Export for another service');
    expect((await must('pod', 'show', archive, '--owner', hosts.key('other'))).output).to.contain(
      `${DIARY.length} bytes`,
    );
    const entries = await ann.evaluate<Json[]>('performance.getEntries().map((entry) => entry.toJSON())');
    const files = entries.filter((one) => 'encodedBodySize' in one && one['name'].includes('/member/'));
    const bytes = [...new Map(files.map((one) => [one['name'], one['encodedBodySize']])).values()].reduce(
      (sum, size) => sum + size,
      0,
    );
    console.log(`      the page loaded ${bytes} compressed bytes`);
    expect(bytes).to.be.within(50_000, 300_000);
  });

  it("shows a second member none of the first member's data", async () => {
    bo = await open(await invite('Bo'), 'dark');
    await createAccount(bo);
    expect(await bo.textContent('[role=log]')).to.equal('');
    await seeOnBill(bo, /Verified.* 0 signed receipts/);
    await visit(bo, 'Files');
    await see(bo, 'You have no files');
    await visit(bo, 'Account');
    await checkScreen(bo, 'dark');
    expect(await bo.locator('h3, [role=alert]').count()).to.equal(0);
  });

  it('lets another member read a file until consent is withdrawn, and logs the read', async () => {
    const id = await bo.getByLabel('Your member ID').inputValue();
    await visit(bo, 'Files');
    await unfold(bo, 'shared with you');
    await unfold(ann, 'Sharing');
    for (const button of ['Stop all sharing', 'Withdraw consent']) {
      await ann.getByLabel('Their member ID').fill(` ${id} `);
      await ann.getByLabel('Purpose').fill('proofreading');
      await press(ann, 'Give consent');
      await bo.getByLabel('Sharing code').fill(await ann.getByLabel('sharing code').inputValue());
      expect(readFileSync(await download(bo, 'Download shared file'))).to.deep.equal(DIARY);
      await checkScreen(ann, 'sharing');
      await press(ann, button);
      await ann
        .getByText(/may read it|Loading…/)
        .first()
        .waitFor({ state: 'detached' });
      await press(bo, 'Download shared file');
      await see(bo, 'You may not read this file');
    }
    await checkScreen(bo, 'withdrawn');
    await unfold(ann, 'Who used it');
    await see(ann, new RegExp(`${id.slice(0, 12)} read it .*proofreading`));
  });

  it('saves a recovery file that the command line can use', async () => {
    await visit(ann, 'Account');
    const owner = join(hosts.root, 'ann');
    const out = join(hosts.root, 'diary');
    await must('recover', await download(ann, 'Save recovery file'), '--owner', owner);
    await must('pod', 'read', NAME, '--out', out, '--owner', owner, ...gate.gateway);
    expect(readFileSync(out)).to.deep.equal(DIARY);
    const reader = asOperator[1];
    const shared = join(hosts.root, 'shared');
    const grant = await must(
      'pod',
      'grant',
      NAME,
      readIdentity(reader).id,
      '--owner',
      owner,
      ...gate.gateway,
    );
    await must('pod', 'read', grant.out.trim(), '--out', shared, '--owner', reader, ...gate.gateway);
    expect(readFileSync(shared)).to.deep.equal(DIARY);
  });

  it('deletes a file and shows the certificate', async () => {
    await visit(ann, 'Files');
    await press(ann, NAME);
    await press(ann, 'Delete');
    await eventually('the certificate', async () => {
      if (await ann.getByText('Check again').isVisible()) await press(ann, 'Check again');
      return ann.getByText('has confirmed the deletion').isVisible();
    });
    await checkScreen(ann, 'certificate');
    expect(JSON.parse(readFileSync(await download(ann, 'Save certificate'), 'utf8'))).to.include({
      isCertified: true,
    });
  });

  it('shows the tariff and a decision', async () => {
    await must('cluster', 'sign', '--approve', 'charter', ...asOperator);
    await eventually('a proposal', () =>
      must('propose', 'Try <b>five</b> times', '--set', 'retries=5', '--track', 'emergency', ...asOperator),
    );
    await eventually('a vote', () => must('vote', 'Try <b>five</b> times', 'yes', ...asOperator));
    await visit(ann, 'Community');
    await eventually(
      'the decision',
      async () => {
        await ann.reload();
        await see(ann, '3.50 EUR a month');
        return ann.getByText(/Passed on .*1 for, 0 against/).isVisible();
      },
      120_000,
    );
    await see(ann, 'Try <b>five</b> times');
    await checkScreen(ann, 'community');
  });

  it('recovers the account in a fresh profile, also at the gateway that does not store it', async () => {
    for (const { url } of gateways) {
      const page = await open(`${url}/member`);
      await choose(
        page,
        'Sign in with my recovery file',
        'key.pem',
        readFileSync(join(hosts.key('other'), 'key.pem')),
      );
      await see(page, 'not a complete recovery file');
      await checkScreen(page, 'sign-in');
      await choose(page, 'Sign in with my recovery file', 'saved.json', readFileSync(recovery));
      await say(page, 'I am back');
      await see(page, 'Cost:');
      await seeOnBill(page, 'Verified.');
      await see(page, 'this browser had no receipt');
      await visit(page, 'Files');
      await unfold(page, 'Certificates of deleted files');
      await unfold(page, 'pod-');
      await see(page, 'Deletion certificate');
      await page.close();
    }
  });

  it('renames and exports a pod that holds RDF', async () => {
    const folder = join(hosts.root, 'tree');
    const packed = join(hosts.root, 'tree.zip');
    mkdirSync(folder);
    writeFileSync(join(folder, 'a.ttl'), '<#a> <http://x.example/p> [ <http://x.example/q> "é" ] .');
    await must('pod', 'pack', folder, packed, '--owner', hosts.key('other'));
    await choose(bo, 'Upload files', 'tree.zip', readFileSync(packed));
    await press(bo, 'tree.zip');
    await unfold(bo, 'More');
    await bo.getByLabel('File name').fill('notes');
    await press(bo, 'Rename');
    await bo.getByRole('heading', { name: 'notes' }).waitFor();
    await unfold(bo, 'More');
    const archive = await download(bo, 'Export for another service');
    expect((await must('pod', 'show', archive, '--owner', hosts.key('other'))).output).to.contain(
      '2 triples',
    );
  });

  it('keeps the files and bills of an ended account available', async () => {
    await visit(bo, 'Account');
    await must(
      'ledger',
      'subscribe',
      await bo.getByLabel('Your member ID').inputValue(),
      '--end',
      ...asOperator,
    );
    await visit(bo, 'Chat');
    await eventually('the end of the account', async () => {
      await bo.reload();
      await bo.getByText('Your account is closed').waitFor({ timeout: 5_000 });
    });
    await seeOnBill(bo, 'Verified.');
    await visit(bo, 'Files');
    await press(bo, 'notes');
    expect(readFileSync(await download(bo, 'Download'))).to.deep.equal(
      readFileSync(join(hosts.root, 'tree.zip')),
    );
  });

  it('has never sent the private key, and erases it on signing out', async () => {
    const base64 = JSON.parse(readFileSync(recovery, 'utf8')).key.split('\n')[1];
    const seed = Buffer.from(base64, 'base64').subarray(-32);
    for (const secret of [base64, seed.toString('hex'), seed.toString('base64'), seed.toString('base64url')])
      expect(sent.some((request) => request.includes(secret))).to.equal(false);
    await visit(ann, 'Account');
    await press(ann, 'Sign out');
    await see(ann, 'Already a member?');
    expect(await ann.evaluate('localStorage.length')).to.equal(0);
  });

  it("reaches every pod host of the guide's example under watershed live", async () => {
    const folder = join(hosts.root, 'live');
    const file = join(hosts.root, 'upstreams.json');
    writeFileSync(file, JSON.stringify([{ model: MODEL, url: model.url }]));
    const scenario = loadScenario(join(import.meta.dirname, '../../examples/members/village.yaml'));
    const federation = await startFederation(scenario, {
      folder,
      upstreams: readUpstreamsFile(file),
      memberPage: true,
    });
    try {
      const { out } = await eventually('a link', () => must('ledger', 'invite', '--federation', folder));
      const page = await open(out.trim());
      await createAccount(page);
      await visit(page, 'Files');
      await choose(page, 'Upload files', NAME, DIARY);
      await press(page, NAME);
      await seeReplicas(page);
    } finally {
      await federation.stop();
    }
  });
});
