/** Daily use of the member page, on one node. The phone's clock is 14 minutes slow, and the laptop's 14 minutes fast. */
import { randomBytes } from 'node:crypto';
import { readdirSync, readFileSync, rmSync, statSync, truncateSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { expect } from 'chai';
import { unzipSync } from 'fflate';
import type { Page } from 'playwright-core';
import { readIdentity } from '../../live/base/identity.ts';
import { eventually, Hosts, must, type Host } from '../live/hosts.ts';
import { TINY_CHAT } from '../live/inference/tiny-models.ts';
import type { Json } from '../live/support/pilot.ts';
import { answer, delta, events, reply, ScriptedServer } from '../live/upstream/scripted-server.ts';
import { itLong } from '../support/long.ts';
import { startBrowser, type TestBrowser } from '../viz/support/browser.ts';
import { checkScreen, choose, configure, download, press, say, see, unfold, visit } from './member-steps.ts';

const MARKDOWN = `# Rivers
A **meander** &amp; a \`<bend>\`: [source](https://example.org/a), [script](javascript:alert(1)), ![map](https://example.org/m.png) <b>raw</b>

3. Erosion
   - outer bank

| River | Length | Countries | Mouth | Discharge |
|---|--:|---|---|---|
| Danube | 2,850 km | Germany, Austria | Black Sea | 6,500 |

\`\`\`python
def sinuosity(channel_length, valley_length):
    return channel_length / valley_length  # <1.5 is nearly straight
\`\`\``;
/** The errors of llama-server, Ollama and two versions of vLLM. */
const TOO_LONG = [
  { type: 'exceed_context_size_error', message: 'the request exceeds the available context size' },
  'the input length exceeds the context length',
  { message: "Input length (11680) exceeds model's maximum context length (4096)." },
  { message: 'max_tokens must be at least 1, got -7584.', param: 'max_tokens' },
];
const TRIMMED = 'did not see the oldest part';
/** Keeps the results of IndexedDB's transactions in `held`, for the test to deliver. */
const HOLD_STORAGE_RESULTS = `window.held = [];
  Object.defineProperty(IDBTransaction.prototype, 'oncomplete', {
    set(deliver) { this.addEventListener('complete', () => held.push(deliver)); },
  });`;

describe('the member page in daily use @browser', function () {
  this.timeout(240_000);
  let chromium: TestBrowser, hosts: Hosts, model: ScriptedServer, gate: Host, phone: Page, laptop: Page;
  let recovery: Buffer, operator: string;
  const errors: string[] = [];
  const requested: string[] = [];
  const lastPrompt = (): string[] =>
    model.requests.at(-1)!.body['messages'].map(({ content }: Json) => content);

  async function open(url: string, errorMinutes: number): Promise<Page> {
    const context = await chromium.browser.newContext({
      viewport: { width: 375, height: 740 },
      ignoreHTTPSErrors: true,
    });
    context.setDefaultTimeout(120_000);
    context.on('dialog', (dialog) => void dialog.accept());
    context.on('weberror', (error) => errors.push(error.error().message));
    context.on('request', (request) =>
      (request.url().startsWith(gate.url) ? requested : errors).push(request.url()),
    );
    await context.addInitScript(
      `{ const { now } = Date; Date.now = () => now() + ${errorMinutes * 60_000}; }`,
    );
    await context.addInitScript(`if (window.StorageManager) {
      const { persist } = StorageManager.prototype;
      StorageManager.prototype.persist = function () { return (window.persistence = persist.call(this)); };
    }`);
    const page = await context.newPage();
    await page.goto(url);
    return page;
  }

  async function signIn(errorMinutes: number): Promise<Page> {
    const page = await open(`${gate.url}/member/`, errorMinutes);
    await choose(page, 'Sign in with my recovery file', 'saved.json', recovery);
    return page;
  }

  async function converse(text: string, page = phone): Promise<void> {
    await say(page, text);
    await page.locator('[role=log] > :last-child').getByText('Cost:').waitFor();
  }

  function limitContext(characters: number, error: unknown, text: string): void {
    model.script = (...args) =>
      (lastPrompt().join('').length > characters ? reply(400, { error }) : answer(text))(...args);
  }

  function writeFile(name: string, size: number): string {
    writeFileSync(join(hosts.root, name), randomBytes(size));
    return join(hosts.root, name);
  }
  const upload = (path: string) => phone.locator('input[type=file]').first().setInputFiles(path);

  before(async function () {
    chromium = await startBrowser(this);
    hosts = new Hosts();
    model = await ScriptedServer.start();
    gate = await hosts.init(
      'hall',
      'gateway,index,compute,pod-host',
      '--model',
      `tiny/chat=${TINY_CHAT}`,
      '--model',
      'a/embed=built-in',
    );
    configure(gate, ({ users, compute }) => ({
      users: { ...users, memberPage: true },
      compute: { ...compute, contextLimit: 256 },
      upstreams: [{ model: 'acme/chat', url: model.url }],
    }));
    const { keys } = await hosts.form('village', [gate]);
    operator = readIdentity(keys[0]).id;
    const asOperator = ['--key', keys[0], ...gate.gateway];
    await eventually('a tariff', () =>
      must('ledger', 'tariff', '--fixed', '3EUR', '--block', '1EUR', ...asOperator),
    );
    phone = await open((await must('ledger', 'invite', ...asOperator)).out.trim(), -14);
    await press(phone, 'Create my account');
    recovery = readFileSync(await download(phone, 'Save recovery file'));
    await press(phone, 'I have saved it');
    laptop = await signIn(14);
  });
  afterEach(async function () {
    if (this.currentTest?.state === 'failed')
      for (const page of [phone, laptop]) console.error((await page.innerText('body')).slice(-900));
    expect(errors.splice(0)).to.deep.equal([]);
  });
  after(() => Promise.all([chromium?.close(), hosts?.close(), model?.stop()]));

  it('formats Markdown, without HTML, images or script links', async () => {
    model.script = answer(MARKDOWN);
    await converse('Tell me about rivers');
    await see(phone, /A meander & a <bend>.*\[script\]\(javascript.*<b>raw<\/b>/);
    expect(await phone.locator('.answer a').allInnerTexts()).to.deep.equal(['source', 'Image: map']);
    expect(await phone.locator('.answer :is(h2, strong, ol[start="3"] ul, table, pre)').count()).to.equal(5);
    expect(await phone.locator('img, b').count()).to.equal(0);
    await checkScreen(phone, 'markdown');
    expect(model.requests.at(-1)!.body).not.to.have.property('max_tokens');
    expect(requested.filter((url) => /v1\/(bill|receipts)(?!.*&at=)/.test(url))).to.deep.equal([]);
  });

  it('continues a stopped answer after a reload, and shares the chat with a second tab', async () => {
    await press(phone, 'New chat');
    model.script = (response) => response.write(events(delta({ content: 'One, two' })));
    await say(phone, 'Count');
    await see(phone, 'One, two');
    const tab = await phone.context().newPage();
    await tab.goto(phone.url());
    await press(phone, 'Stop');
    await see(tab, 'You stopped');
    await phone.reload();
    model.script = answer('three');
    await press(phone, 'Continue');
    await see(tab, 'Cost:');
    await converse('More', tab);
    expect(lastPrompt()).to.deep.equal(['Count', 'One, two', 'Continue', 'three', 'More']);
    await see(phone, /^More$/);
    await unfold(phone, 'Saved chats');
    await see(phone, '3 messages');
    await checkScreen(phone, 'saved-chats');
    await phone.getByRole('button', { name: 'Delete' }).first().click();
    await tab.getByText('One, two').waitFor({ state: 'detached' });
    await tab.close();
    await press(phone, 'Tell me about rivers');
    await see(phone, 'Danube');
  });

  for (const moment of ['while it loads', 'after it has loaded'])
    it(`shows the final answer in a second tab whose storage is slow ${moment}`, async () => {
      await press(phone, 'New chat');
      model.script = answer('Upstream');
      await converse('Source');
      const tab = await phone.context().newPage();
      await tab.addInitScript(HOLD_STORAGE_RESULTS);
      await tab.goto(phone.url());
      await eventually('the first read', () => tab.evaluate('held.length > 0'));
      if (moment === 'after it has loaded') {
        await tab.evaluate('held.shift()()');
        await see(tab, /^Source$/);
      }
      model.script = answer('Downstream');
      await converse('Mouth');
      await tab.evaluate('held.push = (deliver) => deliver(); held.forEach((deliver) => deliver())');
      await tab.locator('[role=log] > :last-child', { hasText: /Downstream.*Cost:/ }).waitFor();
      await tab.close();
    });

  it('keeps formulas, folds reasoning that the template opened, and copies an answer and its code', async () => {
    const formulas = String.raw`2*3*4 is \(\{a\}_1 *b* <b>\)`;
    const text = `${formulas}\n\n[Sum](https://example.org/2*3)\n\n~~~sh\necho $((2*3*4))\n~~~`;
    await phone.context().grantPermissions(['clipboard-read', 'clipboard-write']);
    await press(phone, 'New chat');
    model.script = answer(`Let me see.\n</think>\n\n${text}`);
    await converse('Multiply');
    expect(await phone.locator('.answer p').first().innerText()).to.equal(formulas);
    expect(await phone.locator('.answer a').getAttribute('href')).to.equal('https://example.org/2*3');
    for (const [button, copied] of [
      ['Copy code', 'echo $((2*3*4))'],
      ['Copy answer', text],
    ]) {
      await press(phone, button);
      await see(phone, 'Copied.');
      expect(await phone.evaluate('navigator.clipboard.readText()')).to.equal(copied);
    }
    await checkScreen(phone, 'copy');
  });

  it('includes the chats in the download of all data', async () => {
    await visit(phone, 'Account');
    const files = unzipSync(readFileSync(await download(phone, 'Download all my data')));
    expect(Buffer.from(files['chats.json']).toString()).to.contain('Danube').and.contain('Multiply');
    await visit(phone, 'Chat');
  });

  it('drops old turns when an upstream refuses their length, and says so', async () => {
    for (const error of TOO_LONG) {
      await press(phone, 'New chat');
      limitContext(900, error, 'word '.repeat(200));
      await converse('First');
      expect(await phone.getByText(TRIMMED).count()).to.equal(0);
      await converse('Second');
      await see(phone, TRIMMED);
    }
    await say(phone, 'x'.repeat(901));
    await see(phone, 'This message is too long');
    expect(await phone.getByLabel('Your message').inputValue()).to.have.length(901);
  });

  it('drops old turns for an ONNX model', async () => {
    await phone.getByLabel('Model').selectOption('tiny/chat');
    await converse('Hello');
    expect(await phone.getByText(TRIMMED).count()).to.equal(2);
    await phone.getByLabel('Model').selectOption('acme/chat');
  });

  it('explains that an embedding model cannot chat, and that the usual model is unavailable', async () => {
    await laptop.getByLabel('Model').selectOption('a/embed');
    await say(laptop, 'Hello');
    await see(laptop, 'choose a language model');
    await laptop.evaluate("localStorage['member/model'] = 'old/chat'");
    await laptop.reload();
    await see(laptop, 'old/chat is not available now, so acme/chat is selected');
  });

  it('reports a full storage, keeps the key, and saves the chat once there is room', async () => {
    const page = await open(`${gate.url}/member/`, 0);
    const devtools = await page.context().newCDPSession(page);
    await devtools.send('Storage.overrideQuotaForOrigin', { origin: gate.url, quotaSize: 50_000 });
    await choose(page, 'Sign in with my recovery file', 'saved.json', recovery);
    model.script = answer('ok');
    await converse(randomBytes(70_000).toString('base64'), page);
    await see(page, "This chat is not saved. This browser's storage is full");
    await devtools.send('Storage.overrideQuotaForOrigin', { origin: gate.url });
    await page.evaluate(
      `for (let n = 1 << 23; n > 0; n >>= 1) try { localStorage[n] = 'x'.repeat(n) } catch {}`,
    );
    await converse('Again', page);
    await see(page, 'The receipt was not saved');
    await page.reload();
    await see(page, /^Again$/);
    expect(await page.locator('.question').count()).to.equal(2);
    await page.close();
  });

  itLong('holds a conversation of 20 turns, and waits 70 s for a model that then reasons', async () => {
    // An empty chat has no "New chat" button.
    model.script = answer('Hello');
    await converse('Hello');
    await press(phone, 'New chat');
    limitContext(5_000, TOO_LONG[0], MARKDOWN);
    const before = model.requests.length;
    for (let i = 1; i <= 20; i++) await converse(`Question ${i}`);
    expect(model.requests.length - before, 'only one refusal').to.equal(21);
    model.script = (response, received) => {
      const thoughts = Array.from({ length: 1_500 }, () => delta({ reasoning_content: 'hm ' }));
      setTimeout(() => response.write(events(...thoughts)), 70_000);
      setTimeout(() => answer('Forty-two')(response, received), 73_000);
    };
    await say(phone, 'Think hard');
    await checkScreen(phone, 'waiting');
    await see(phone, /thinking… [7-9]\d s/);
    await see(phone, 'Forty-two');
  });

  it('refuses a file above 100 MB without creating a pod', async () => {
    await visit(phone, 'Files');
    const path = writeFile('film.mp4', 0);
    truncateSync(path, 100_000_001);
    await upload(path);
    await see(phone, 'film.mp4 is too large. Choose a file of at most 100 MB.');
    expect(requested.filter((url) => url.includes('/policy'))).to.deep.equal([]);
  });

  it('marks an interrupted upload on both devices, and resumes it', async () => {
    const path = writeFile('photo.jpg', 5_500_000);
    const chunks: number[] = [];
    let stalledFrom = 3;
    await phone.route(/\/chunks/, (route) => {
      const index = Number(/"index":(\d+)/.exec(route.request().postData()!)![1]);
      chunks.push(index);
      return index >= stalledFrom || route.continue();
    });
    await upload(path);
    await see(phone, '3.1 MB of 5.5 MB');
    await visit(phone, 'Chat');
    await visit(phone, 'Files');
    await checkScreen(phone, 'uploading');
    await press(phone, 'Cancel');
    await see(phone, 'You cancelled');
    await phone.reload();
    await visit(laptop, 'Files');
    for (const page of [phone, laptop]) await see(page, '1 unfinished upload');
    await checkScreen(phone, 'unfinished');
    chunks.length = 0;
    stalledFrom = Infinity;
    await upload(path);
    await see(phone, 'photo.jpg is stored');
    expect([...new Set(chunks)], 'chunks of the second attempt').to.have.members([0, 3, 4, 5]);
    await phone.unrouteAll();
    await upload(path);
    await see(phone, '1 identical');
  });

  it('shows a name, and a change of name, on the other device', async () => {
    await laptop.reload();
    await press(laptop, 'photo.jpg');
    await unfold(laptop, 'More');
    await laptop.getByLabel('File name').fill('Loire é.jpg');
    await press(laptop, 'Rename');
    await see(laptop, 'Loire é.jpg is stored');
    await phone.reload();
    await press(phone, 'Loire é.jpg');
    await see(phone, '5.5 MB, image/jpeg');
    expect(
      readFileSync(await download(phone, 'Download')).equals(readFileSync(join(hosts.root, 'photo.jpg'))),
    ).to.equal(true);
    await see(phone, 'Look for Loire é.jpg');
  });

  it("dates consent and API keys by the gateway's clock", async () => {
    for (const page of [laptop, phone]) {
      await unfold(page, 'Sharing');
      await page.getByLabel('Their member ID').fill(operator);
      await page.getByLabel('Purpose').fill('printing');
      await press(page, 'Give consent');
      const code = await page.getByLabel('Send them this sharing code').inputValue();
      const { terms } = JSON.parse(Buffer.from(code, 'base64url').toString()).consent;
      for (const wallUs of [terms.wallUs, terms.untilWallUs - 30 * 86_400e6])
        expect(wallUs / 1_000).to.be.closeTo(Date.now(), 120_000);
      await press(page, 'Stop all sharing');
      await see(page, 'is withdrawn');
      await visit(page, 'Account');
      await unfold(page, 'New API key');
      await page.getByLabel('Name of the app').fill('editor');
      await press(page, 'Create key');
      await see(page, 'Copy the key now');
      await visit(page, 'Community');
      await page.reload();
      await see(page, '3.00 EUR a month');
      expect(await page.getByRole('alert').count()).to.equal(0);
    }
    model.script = answer('ok');
    await visit(laptop, 'Chat');
    await converse('Hello', laptop);
  });

  itLong('uploads, downloads and exports 100 MB', async () => {
    await visit(phone, 'Files');
    const path = writeFile('film.mp4', 100e6);
    await upload(path);
    await see(phone, 'film.mp4 is stored');
    await press(phone, 'film.mp4');
    const card = phone.locator('section', { hasText: 'film.mp4' });
    const save = async (name: string): Promise<string> =>
      (
        await Promise.all([phone.waitForEvent('download'), card.getByRole('button', { name }).click()])
      )[0].path();
    expect(readFileSync(await save('Download')).equals(readFileSync(path))).to.equal(true);
    await card.getByText('More').click();
    expect(statSync(await save('Export')).size).to.be.above(100e6);
  });

  itLong('reports a superseded upload, and downloads a version beside one without its key', async () => {
    await visit(phone, 'Files');
    // Only a file of several chunks can leave an unfinished upload.
    await phone.route(
      /\/chunks/,
      (route) => route.request().postData()!.includes('"index":2') || route.continue(),
    );
    await upload(writeFile('draft.txt', 5_500_000));
    await see(phone, 'MB of 5.5 MB');
    await press(phone, 'Cancel');
    await see(phone, 'You cancelled');
    await phone.unrouteAll();
    const draft = writeFile('draft.txt', 10);
    // The laptop keeps showing the upload as unfinished, while the phone finishes and replaces it.
    await laptop.reload();
    await visit(laptop, 'Files');
    await unfold(laptop, '1 unfinished upload');
    await unfold(laptop, 'Begun on');
    const unfinished = laptop.locator('section', { hasText: 'Finish upload' }).locator('input[type=file]');
    await unfinished.waitFor({ state: 'attached' });
    await upload(draft);
    await see(phone, 'draft.txt is stored');
    await press(phone, 'draft.txt');
    const card = phone.locator('section', { hasText: 'draft.txt' });
    await card.getByText('More').click();
    await card.locator('input[type=file]').setInputFiles(writeFile('final.txt', 20));
    await see(phone, '20 bytes');
    await unfinished.setInputFiles(draft);
    await see(laptop, 'a newer version has replaced it');

    await gate.stop();
    for (const name of readdirSync(join(gate.folder, 'keys'))) rmSync(join(gate.folder, 'keys', name));
    await gate.start().until(true);
    const other = writeFile('other.txt', 30);
    await unfinished.setInputFiles(other);
    await see(laptop, 'other.txt is stored');
    const [saved] = await Promise.all([
      phone.waitForEvent('download'),
      card.getByRole('button', { name: 'Download' }).click(),
    ]);
    expect(readFileSync(await saved.path())).to.deep.equal(readFileSync(other));
    await see(phone, 'no available computer has its key');
    await press(phone, 'Refresh');
    await see(phone, 'unreadable');
  });

  it('shows both times if the clock is 16 minutes off', async () => {
    const page = await signIn(16);
    await see(page, /device's clock says \d.* service's says \d/);
    await checkScreen(page, 'clock');
  });

  it('erases the chats on signing out', async () => {
    expect(await phone.evaluate('indexedDB.databases()')).to.have.length(1);
    await visit(phone, 'Account');
    expect(await phone.evaluate('window.persistence'), 'asked for, and denied').to.equal(false);
    await see(phone, 'This browser may erase');
    const [dialog] = await Promise.all([phone.waitForEvent('dialog'), press(phone, 'Sign out')]);
    expect(dialog.message()).to.match(/recovery file also holds your key.*shared computer/);
    await see(phone, 'Already a member?');
    expect(await phone.evaluate('indexedDB.databases()')).to.deep.equal([]);
  });
});
