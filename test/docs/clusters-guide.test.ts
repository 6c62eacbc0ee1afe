/** Runs the sweeps of docs/guides/clusters.md in a copy of its examples, and checks the table after each. */
import { execSync } from 'node:child_process';
import { cpSync, mkdtempSync, readFileSync, rmSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { expect } from 'chai';
import { ROOT } from './study-pages.ts';
import { describeLong } from '../support/long.ts';

const PAGE = readFileSync(join(ROOT, 'docs/guides/clusters.md'), 'utf8');
const SWEEPS = [...PAGE.replaceAll('\\\n', '').matchAll(/^npx watershed (sweep .*)\n```\n\n((?:\|.*\n)+)/gm)];
const cellsOf = (row: string) =>
  row
    .split('|')
    .slice(2, -1)
    .map((cell) => cell.trim());

describeLong('the guide to debt, exit and representation', function () {
  this.timeout(300_000);
  let folder: string;

  before(() => {
    folder = mkdtempSync(join(tmpdir(), 'watershed-clusters-guide-'));
    cpSync(join(ROOT, 'examples/clusters'), folder, { recursive: true });
  });
  after(() => rmSync(folder, { recursive: true, force: true }));

  it('shows the shipped extension and seven sweeps', () => {
    expect(PAGE).to.contain(readFileSync(join(folder, 'rival.ts'), 'utf8'));
    expect(SWEEPS).to.have.length(7);
  });

  for (const [, command, table] of SWEEPS)
    it(`gives the figures of ${command.slice(0, 50)}`, () => {
      const line = `"${process.execPath}" "${join(ROOT, 'cli/watershed.js')}" ${command} --jobs 1 --json`;
      const { variants } = JSON.parse(execSync(line, { cwd: folder, encoding: 'utf8', maxBuffer: 1e8 }));
      const [metrics, , ...rows] = table.trim().split('\n').map(cellsOf);
      expect(rows).to.have.length(variants.length);
      for (const [i, row] of rows.entries())
        for (const [column, cell] of row.entries()) {
          const shown = Number(cell.replace('−', '-').replaceAll(',', ''));
          const rounding = 0.51 * 10 ** -(cell.split('.')[1]?.length ?? 0);
          expect(variants[i].measures[metrics[column]].mean, metrics[column]).to.be.closeTo(shown, rounding);
        }
    });
});
