/** Prints the board's page, and reads the PDF with pdftotext, which Debian has in poppler-utils. */
import { expect } from 'chai';
import { range } from 'd3-array';
import { execFileSync } from 'node:child_process';
import { mkdtempSync, rmSync, writeFileSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { pathToFileURL } from 'node:url';
import type { Board } from '../../../viz/figures/board.ts';
import { resultsHtml } from '../../../viz/study/report-file.ts';
import { boardFor } from '../support/board.ts';
import { startBrowser, type TestBrowser } from '../support/browser.ts';
import { withResponse, withTariffs } from '../support/member-table.ts';

const TARIFFS = withResponse(
  withTariffs(
    'mixed: { from: 3mo, fixed: 8EUR, equalRevenue: blocks }',
    'metered: { from: 3mo, fixed: 4EUR, equalRevenue: blocks }',
  ),
);

/** More groups make longer tables, which moves the page breaks. */
function boardWith(groups: number): Board {
  const rows = range(30 * groups).map((i) => ({
    group: `trade${String.fromCharCode(97 + (i % groups))}`,
    use: 20 + ((i * 61) % 787) + 40 * (i % groups),
    income: 1_000 + ((i * 37) % 101),
  }));
  return boardFor(TARIFFS, rows);
}

describe("the board's page on A4 paper @browser", function () {
  this.timeout(120_000);
  const folder = mkdtempSync(join(tmpdir(), 'watershed-print-'));
  let started: TestBrowser | undefined;
  before(async function () {
    started = await startBrowser(this);
  });
  after(async () => {
    await started?.close();
    rmSync(folder, { recursive: true });
  });

  /** Returns the page's headings, and the lines of each sheet as they are laid out. */
  async function print(board: Board, width: number): Promise<{ headings: string[]; sheets: string[][] }> {
    const file = join(folder, 'board.html');
    writeFileSync(file, resultsHtml(board));
    const page = await started!.browser.newPage({ offline: true, viewport: { width, height: 800 } });
    await page.goto(pathToFileURL(file).href);
    await page.waitForSelector('html[data-ready]');
    const input = await page.pdf({ format: 'A4' });
    const text = execFileSync('pdftotext', ['-layout', '-', '-'], { input, encoding: 'utf8' });
    const sheets = text.split('\f').slice(0, -1);
    return {
      headings: await page.locator('h1, h2, h3, h2 + p').allTextContents(),
      sheets: sheets.map((sheet) =>
        sheet.split('\n').flatMap((line) => line.trim().replace(/\s+/g, ' ') || []),
      ),
    };
  }

  for (const groups of [1, 3, 9])
    it(`keeps amounts beside their labels and headings with their text, with ${groups} groups`, async () => {
      const board = boardWith(groups);
      const rows = board.clusters[0].breakdowns.flatMap(({ splits }) => splits.flatMap((one) => one.rows));
      for (const width of [1280, 390]) {
        const { headings, sheets } = await print(board, width);
        expect(sheets[0].join(' ')).to.match(
          /who would pay what The tariffs at today's use .* Today's tariff/,
        );
        for (const lines of sheets)
          expect(
            headings.filter((one) => lines.at(-1)!.endsWith(one || '\n')),
            `${width} px`,
          ).to.deep.equal([]);
        const lines = sheets.flat().join('\n').replaceAll('−', '-');
        // A chart's row is its label, and then its change before any other word.
        for (const { label, before, after } of rows) {
          const change = `${after > before ? '+' : ''}${(after - before).toFixed(2)}`;
          expect(lines, `${width} px`).to.contain(`${label} ${change}`);
        }
      }
    });
});
