/** A member's steps on the page. Set SCREENSHOTS to a folder to keep a picture of each checked screen. */
import { readFileSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { expect } from 'chai';
import type { Page } from 'playwright-core';
import { parse, stringify } from 'yaml';
import type { Host } from '../live/hosts.ts';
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
