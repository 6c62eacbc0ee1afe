import { expect } from 'chai';
import { eventually, Hosts } from '../live/hosts.ts';
import { RestoredHost } from '../live/support/restored-host.ts';
import { startBrowser, type TestBrowser } from '../viz/support/browser.ts';
import { choose, configure, download, press, see, visit } from './member-steps.ts';

describe('R6.1-14: the member page after a restore @browser', function () {
  this.timeout(180_000);
  let chromium: TestBrowser;
  let hosts: Hosts;
  before(async function () {
    chromium = await startBrowser(this);
    hosts = new Hosts();
  });
  after(() => Promise.all([chromium?.close(), hosts?.close()]));

  it('deletes a file again that the backup has brought back', async () => {
    const pilot = await RestoredHost.found(hosts, 'village', 1, 1, (host) =>
      configure(host, ({ users }) => ({ users: { ...users, memberPage: true } })),
    );
    const operator = pilot.keys[0]!;
    const link = await eventually('a link', () => pilot.operate(operator, 'ledger', 'invite', 'Ann'));
    const context = await chromium.browser.newContext({ ignoreHTTPSErrors: true });
    context.on('dialog', (dialog) => void dialog.accept());
    const page = await context.newPage();
    await page.goto(link.out.trim());
    await press(page, 'Create my account');
    await download(page, 'Save recovery file');
    await press(page, 'I have saved it');
    await visit(page, 'Files');
    for (const name of ['kept.txt', 'secret.txt']) {
      await choose(page, 'Upload files', name, Buffer.from(name));
      await page.getByRole('button', { name: `Delete ${name}` }).waitFor();
    }
    await pilot.backUp();
    await press(page, 'Delete secret.txt');
    await see(page, 'Deleted secret.txt');

    await pilot.loseAndRestore();
    await pilot.operate(operator, 'ledger', 'accounts');
    await pilot.untilOpen();
    await page.reload();
    await see(page, 'kept.txt');
    expect(await page.innerText('main')).not.to.contain('secret.txt');
  });
});
