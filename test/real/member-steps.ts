/** A member's steps on the page. Set SCREENSHOTS to a folder to keep a picture of each checked screen. */
import { readFileSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { expect } from 'chai';
import type { Page } from 'playwright-core';
import { parse, stringify } from 'yaml';
import { eventually, type Host } from '../live/hosts.ts';
import type { Json } from '../live/support/pilot.ts';
import { expectAccessible } from '../viz/support/accessibility.ts';

export const press = (page: Page, name: string) => page.getByRole('button', { name, exact: true }).click();
export const see = (page: Page, text: string | RegExp) => page.getByText(text).first().waitFor();
export const unfold = (page: Page, title: string) => page.locator('summary', { hasText: title }).click();
const waitUntilLoaded = (page: Page) => page.getByText('Loading…').first().waitFor({ state: 'detached' });

/** Opens a tab and waits for all its parts, because one that arrives during a click moves the target away. */
export async function visit(page: Page, name: string): Promise<void> {
  await page.getByRole('link', { name, exact: true }).click();
  await page.locator('nav [aria-current]', { hasText: name }).waitFor();
  await waitUntilLoaded(page);
}

export async function download(page: Page, button: string): Promise<string> {
  const [file] = await Promise.all([page.waitForEvent('download'), press(page, button)]);
  return file.path();
}

export async function choose(page: Page, button: string, name: string, buffer: Buffer): Promise<void> {
  const [chooser] = await Promise.all([page.waitForEvent('filechooser'), press(page, button)]);
  await chooser.setFiles({ name, buffer, mimeType: 'application/octet-stream' });
}

export async function say(page: Page, text: string): Promise<void> {
  await page.getByLabel('Your message').fill(text);
  await press(page, 'Send');
}

export async function checkScreen(page: Page, name: string): Promise<void> {
  await waitUntilLoaded(page);
  await expectAccessible(page);
  expect(await page.evaluate('document.documentElement.scrollWidth'), name).to.equal(
    page.viewportSize()!.width,
  );
  const folder = process.env['SCREENSHOTS'];
  if (folder !== undefined) await page.screenshot({ path: join(folder, `${name}.png`), fullPage: true });
}

export function configure({ folder }: Host, change: (settings: Json) => object): void {
  const path = join(folder, 'node.yaml');
  const settings = parse(readFileSync(path, 'utf8'));
  writeFileSync(path, stringify({ ...settings, ...change(settings) }));
}

/** Reopens the list of replicas until it has both pod hosts, because a busy host may not answer in time. */
export function seeReplicas(page: Page): Promise<void> {
  return eventually('two replicas', async () => {
    await unfold(page, 'Where it is');
    await page
      .getByText(/^France.* on village.*, encrypted$/)
      .nth(1)
      .waitFor({ timeout: 5_000 });
  });
}

/** Returns the path of the recovery file. */
export async function createAccount(page: Page): Promise<string> {
  await press(page, 'Create my account');
  await see(page, 'Your account is open');
  expect(new URL(page.url()).hash).to.equal('');
  // Reloading must not skip the recovery file.
  await page.reload();
  const file = await download(page, 'Save recovery file');
  await checkScreen(page, 'recovery');
  await press(page, 'I have saved it');
  await eventually('the other nodes know the account', async () => {
    await page.reload();
    await visit(page, 'Files');
    await page.getByText('You have no files').waitFor({ timeout: 10_000 });
    await visit(page, 'Chat');
    await page.getByLabel('Your message').waitFor({ timeout: 10_000 });
  });
  return file;
}

/** Checks the settings of a key that has just been created, and that they can be shown again. */
export async function checkKeySettings(page: Page, label: string, model: string): Promise<void> {
  await unfold(page, 'OpenAI libraries');
  expect(await page.getByLabel('Shell commands for OpenAI libraries').inputValue()).to.include(
    `OPENAI_BASE_URL=${new URL(page.url()).origin}/openai/v1`,
  );
  await checkScreen(page, 'account');
  await visit(page, 'Chat');
  await visit(page, 'Account');
  await unfold(page, `Settings for ${label}`);
  await see(page, `${model}: `);
}
