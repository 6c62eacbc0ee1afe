/** Follows docs/guides/tariff-vote.md from a spreadsheet. test/live/recording/members-export.test.ts follows it from a pilot. */
import { cpSync, mkdtempSync, readFileSync, rmSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { fileURLToPath } from 'node:url';
import { expect } from 'chai';
import { parse } from 'yaml';
import type { Warning } from '../../sim/base/warnings.ts';
import { blocksOf, followGuide, readBoardData } from './tariff-vote-guide.ts';

const EXAMPLE = fileURLToPath(new URL('../../examples/tariff-vote', import.meta.url));

describe('the guide to a tariff vote', function () {
  this.timeout(300_000);
  const folder = mkdtempSync(join(tmpdir(), 'watershed-tariff-vote-'));
  const read = (file: string): string => readFileSync(join(folder, file), 'utf8');
  before(() => cpSync(EXAMPLE, folder, { recursive: true }));
  after(() => rmSync(folder, { recursive: true, force: true }));

  it("quotes the example's files", () => {
    expect(read('members.csv')).to.contain(blocksOf('csv')[0]);
    const [tariffs, governance] = blocksOf('yml').map((text) => parse(text));
    expect(parse(read('coop.yaml')).economy).to.deep.include(tariffs);
    expect(parse(read('coop.yaml'))).to.deep.include(governance);
  });

  it("leads to a board's page with the found prices and without the table's ids", () => {
    const [run, sweep] = followGuide('npx watershed', folder);
    for (const shown of blocksOf('text')) expect(run).to.contain(shown);
    expect(
      JSON.parse(read('runs/coop/summary.json')).typedWarnings.map(({ kind }: Warning) => kind),
    ).to.deep.equal(['lost-revenue']);
    expect(sweep).to.contain('price of metered,').and.to.contain('price of metered with response,');
    const page = readBoardData(folder);
    const { equalRevenue } = JSON.parse(read('runs/coop/summary.json'));
    expect(equalRevenue).to.have.length(2);
    for (const { price } of equalRevenue) expect(page).to.contain(String(price));
    expect(page).not.to.match(/\bM0\d\d\b/);
  });
});
