/** Runs the commands of docs/guides/aggregate.md in a copy of its examples. */
import { execSync, spawnSync } from 'node:child_process';
import { cpSync, mkdtempSync, readFileSync, rmSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { fileURLToPath } from 'node:url';
import { expect } from 'chai';
import { describeLong } from '../support/long.ts';

const HOME = fileURLToPath(new URL('../..', import.meta.url));
const PAGE = readFileSync(join(HOME, 'docs/guides/aggregate.md'), 'utf8');
const COMMANDS = [...PAGE.replaceAll('\\\n', '').matchAll(/^npx watershed (.*)$/gm)].map(([, line]) => line);
const SWEEPS = [...PAGE.replaceAll('\\\n', '').matchAll(/^npx watershed (sweep .*)\n```\n\n((?:\|.*\n)+)/gm)];
const cellsOf = (row: string) =>
  row
    .split('|')
    .slice(2, -1)
    .map((cell) => cell.trim());

describeLong('the guide to aggregate mode', function () {
  this.timeout(300_000);
  let folder: string;
  const read = (file: string) => readFileSync(join(folder, file), 'utf8');

  function watershed(line: string, expected = 0) {
    const words = [join(HOME, 'cli/watershed.js'), ...line.split(/\s+/)];
    const { status, stdout, stderr } = spawnSync(process.execPath, words, { cwd: folder, encoding: 'utf8' });
    if (process.env['SHOW'] !== undefined) console.log(`$ ${line}\n${stdout}${stderr}`);
    expect(status, stdout + stderr).to.equal(expected);
    for (const printed of (stdout + stderr).split('\n')) expect(printed.length, printed).to.be.at.most(80);
    return stdout + stderr;
  }
  const documented = (start: string) => watershed(COMMANDS.find((line) => line.startsWith(start))!);

  before(() => {
    folder = mkdtempSync(join(tmpdir(), 'watershed-aggregate-guide-'));
    for (const name of ['two-tariffs', 'quadratic-voting', 'clusters', 'assembly'])
      cpSync(join(HOME, 'examples', name), folder, { recursive: true });
  });
  after(() => rmSync(folder, { recursive: true, force: true }));

  it('runs five years, and exports the same months with `tables`', () => {
    expect(documented('run blocks.yaml')).to.contain('60 months, 20,000 subscribers, 90 operators');
    expect(read('runs/blocks-1/months.csv').trim().split('\n')).to.have.length(1 + 60 * 5);
    watershed('tables runs/blocks-1');
    expect(read('runs/blocks-1/tables/months.csv')).to.equal(read('runs/blocks-1/months.csv'));
  });

  it('compares two tariffs', () => {
    expect(documented('compare')).to.contain('consumer surplus');
  });

  it('meets the expected success rate, and misses a higher one', () => {
    expect(documented('run blocks.yaml --set')).to.match(/verdict +pass/);
    const missed = watershed('run blocks.yaml --set expect.okAtLeast=100% --out runs/missed', 1);
    expect(missed).to.contain('of the requests succeeded, expected at least 100 %');
  });

  it('shows the shipped extension and seven sweeps', () => {
    expect(PAGE).to.contain(read('rival.ts'));
    expect(SWEEPS).to.have.length(7);
  });

  for (const [, command, table] of SWEEPS)
    it(`gives the figures of ${command.slice(0, 50)}`, () => {
      const line = `"${process.execPath}" "${join(HOME, 'cli/watershed.js')}" ${command} --jobs 1 --json`;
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

  it('compares quadratic voting with majority rule', () => {
    expect(PAGE).to.contain(read('quadratic.ts'));
    expect(documented('sweep scenario.yaml')).to.contain('welfare efficiency');
    expect(watershed('check scenario.yaml --extension quadratic.ts')).to.match(/^equal/);
  });

  it('replays the critical hour, and gets about the share of answers that the model expects', () => {
    const expected = Number(/answers ([\d.]+) %/.exec(documented('zoom'))![1]);
    documented('run blocks-month-26.yaml');
    const { requests } = JSON.parse(read('runs/blocks-month-26-1/summary.json'));
    expect(expected).to.be.below(90);
    expect((100 * requests.ok) / requests.total).to.be.closeTo(expected, 5);
  });

  it('finds the tariffs that the reference on tariff votes reports', () => {
    const printed = watershed(
      'sweep metering.yaml --set aggregate.spread=0%,10%,20%,50% --seeds 1..10 --metrics adopted',
    );
    const means = printed.replace(/\[.*?\]/g, '').replace(/\s+/g, ' ');
    expect(means).to.contain(['0% 100 0 0', '10% 100 0 0', '20% 20 80 0', '50% 0 0 100'].join(' '));
  });

  it('refuses the commands that need messages', () => {
    for (const line of [
      'fuzz blocks.yaml',
      'live blocks.yaml',
      'run blocks.yaml --trace',
      'run blocks.yaml --verbose',
      'trace runs/blocks-1 1',
      'why runs/blocks-1 node a',
    ])
      expect(watershed(line, 64)).to.contain('needs the message level');
  });
});
