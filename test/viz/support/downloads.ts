import { readFileSync } from 'node:fs';
import type { Page } from 'playwright-core';

/** Clicks one of a chart's download buttons, and returns the file that the browser saved. */
export async function download(page: Page, chart: string, format: 'svg' | 'csv') {
  // Chromium drops downloads beyond ten a second.
  await page.waitForTimeout(120);
  const [file] = await Promise.all([
    page.waitForEvent('download'),
    page.click(`[data-test="download-${chart}-${format}"]`),
  ]);
  return { name: file.suggestedFilename(), text: readFileSync(await file.path(), 'utf8') };
}
