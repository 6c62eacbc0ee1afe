/** A member who uses the page in Chromium, from the people's side of the pilot's network. */
import { readFileSync, writeFileSync } from 'node:fs';
import type { Locator, Page } from 'playwright-core';
import { startBrowser } from '../../viz/support/browser.ts';
import type { Machines } from './machines.ts';

export class Member {
  readonly page: Page;
  readonly close: () => Promise<void>;

  private constructor(page: Page, close: () => Promise<void>) {
    this.page = page;
    this.close = close;
  }

  static async open(test: Mocha.Context, machines: Machines): Promise<Member> {
    const { browser, close } = await startBrowser(test, (path) => {
      const script = machines.path('Vic', 'browser');
      const words = machines.network.at(0, [path]).map((word) => `'${word}'`);
      writeFileSync(script, `#!/bin/sh\nexec ${words.join(' ')} --no-proxy-server "$@"\n`, { mode: 0o755 });
      return script;
    });
    const page = await browser.newPage({ ignoreHTTPSErrors: true });
    page.setDefaultTimeout(90_000);
    return new Member(page, close);
  }

  async join(link: string): Promise<void> {
    await this.page.goto(link);
    for (const name of ['Create my account', 'Save recovery file', 'I have saved it']) await this.press(name);
  }

  /** Returns the note on where the answer was computed. Like the other actions, it throws the page's error. */
  async chat(model: string): Promise<string> {
    const { page } = this;
    await this.visit('Chat');
    await this.find(page.getByLabel('Your message'));
    if (await this.button('New chat').isVisible()) await this.press('New chat');
    await page.getByLabel('Model').selectOption(model, { timeout: 5_000 });
    await page.getByLabel('Your message').fill('Why do rivers meander?');
    await this.press('Send');
    return (await this.find(page.getByText('Computed in'))).innerText();
  }

  async upload(name: string, text: string): Promise<void> {
    await this.visit('Files');
    const [chooser] = await Promise.all([this.page.waitForEvent('filechooser'), this.press('Upload files')]);
    await chooser.setFiles({ name, buffer: Buffer.from(text), mimeType: 'text/plain' });
    await this.find(this.page.getByText(`${name} is stored`));
  }

  /** Downloads the member's only file. */
  async download(): Promise<string> {
    await this.visit('Files');
    await (await this.find(this.page.locator('.files .name'))).click();
    const finished = this.press('Download').then(() => this.find(this.page.getByText('in your downloads')));
    const [file] = await Promise.all([this.page.waitForEvent('download'), finished]);
    return readFileSync(await file.path(), 'utf8');
  }

  private get problem(): Locator {
    return this.page.getByRole('alert').filter({ hasText: /\S/ }).first();
  }

  private async find(wanted: Locator): Promise<Locator> {
    await wanted.or(this.problem).first().waitFor();
    if (!(await wanted.first().isVisible())) throw new Error(await this.problem.innerText());
    return wanted.first();
  }

  private button(name: string): Locator {
    return this.page.getByRole('button', { name, exact: true });
  }

  private async press(name: string): Promise<void> {
    await (await this.find(this.button(name))).click();
  }

  private async visit(name: string): Promise<void> {
    await this.page.reload();
    await this.page.getByRole('link', { name, exact: true }).click();
    await this.page.locator('nav [aria-current]', { hasText: name }).waitFor();
  }
}
