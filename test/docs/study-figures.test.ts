/** Reruns a few variants of each shipped study, with all of the page's seeds, and compares them with the page's tables. */
import { expect } from 'chai';
import { spawnSync } from 'node:child_process';
import { mkdtempSync, readFileSync, rmSync, symlinkSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { parseChoice } from '../../sim/scenario/settings.ts';
import { cellOf, commandsOf, ROOT } from './study-pages.ts';
import { describeLong } from '../support/long.ts';

/**
 * Expects a value to round to the first number of a cell. A message-level figure need only lie within the cell's
 * interval, so that a minor protocol change needs no edit to the page.
 */
function expectCell(value: number, cell: string, { withinMargin = false } = {}) {
  const [shown, margin] = cell.replaceAll('−', '-').match(/-?\d+(?:\.\d+)?/g)!;
  const rounding = 0.51 * 10 ** -(shown.split('.')[1]?.length ?? 0);
  expect(value, cell).to.be.closeTo(Number(shown), withinMargin ? Number(margin) : rounding);
}

describeLong('the numbers of the shipped studies', function () {
  this.timeout(600_000);
  let folder: string;

  before(() => {
    folder = mkdtempSync(join(tmpdir(), 'watershed-studies-'));
    for (const name of ['scenarios', 'examples']) symlinkSync(join(ROOT, name), join(folder, name));
  });
  after(() => rmSync(folder, { recursive: true, force: true }));

  function watershed(words: string[]) {
    const line = [join(ROOT, 'cli/watershed.js'), ...words];
    const { status, stdout, stderr } = spawnSync(process.execPath, line, { cwd: folder, encoding: 'utf8' });
    expect(status, stdout + stderr).to.equal(0);
    return stdout;
  }

  /** Runs the page's first command. `kept` lists the indexes of the values to keep of each `--set`. */
  function sweep(page: string, ...kept: number[][]) {
    const words = commandsOf(page)[0].map((word, i, all) => {
      if (all[i - 1] !== '--set') return word;
      const { path, values } = parseChoice(word);
      return `${path}=${(kept.shift() ?? [0]).map((at) => values[at].text).join(',')}`;
    });
    return JSON.parse(watershed([...words, '--json'])).variants;
  }

  it('overflow: 500 ms against immediate overflow at 100 requests a minute', () => {
    const page = 'overflow-threshold.md';
    const [, { measures, differences }] = sweep(page, [0, 1], [1]);
    const cell = (column: string) => cellOf(page, ['100/min', '500ms'], column);
    const p95 = '95 % answered within, s';
    expectCell(measures[p95].mean, cell('p95 latency, s'), { withinMargin: true });
    expectCell(differences[p95].mean, cell('Difference from 0s'), { withinMargin: true });
    expect(measures['answered, %'].mean).to.equal(100);
  });

  it('fair shares: light users beside one script', () => {
    const page = 'fair-shares.md';
    const [, { measures }] = sweep(page, [0, 1]);
    const cell = cellOf(page, ['1'], 'Their p95 latency, s');
    expectCell(measures['light: latency p95, s'].mean, cell, { withinMargin: true });
    expect(measures['light: demand met, %'].mean).to.equal(100);
  });

  it('quorum: the adaptive threshold at 20 % turnout', () => {
    const page = 'quorum-and-turnout.md';
    const [{ measures }] = sweep(page, [3], [1], [0]);
    for (const outcome of ['captured', 'blocked'])
      expectCell(measures[`${outcome}, %`].mean, cellOf(page, ['20 %', '2', outcome], 'Adaptive'));
  });

  it('tariffs: the flat and lifeline tariffs at a Gini coefficient of 35 %', () => {
    const page = 'tariffs.md';
    const variants = sweep(page, [1, 3], [1]);
    const rows = {
      'Mean surplus': 'consumer surplus, EUR',
      'Surplus, poorest quintile': 'poorest consumer surplus, EUR',
      'Surplus, light users': 'light-use consumer surplus, EUR',
      'Demand met, %': 'demand met, %',
      'Poorest still subscribed, %': 'poorest-subscribed, %',
      'Costs covered, %': 'costs covered, %',
    };
    ['Flat', 'Lifeline'].forEach((tariff, i) => {
      for (const [row, metric] of Object.entries(rows))
        expectCell(variants[i].measures[metric].mean, cellOf(page, ['35 %', row], tariff));
    });
  });

  it('outage: the paired comparison', () => {
    const page = 'outage-and-vote.md';
    const [faultless, hit] = sweep(page, [0, 1], [0]);
    const rows = {
      'Rise passes in month 21, %': 'second-rise, %',
      'Demand met, %': 'demand met, %',
      'Unmet demand in years 3 to 5, %': 'later-unmet',
      'Nodes bought': 'nodes bought',
      'Failed requests in years 3 to 5, %': 'later-failures',
      'Consumer surplus, EUR a month': 'consumer surplus, EUR',
    };
    for (const [row, metric] of Object.entries(rows)) {
      expectCell(faultless.measures[metric].mean, cellOf(page, [row], 'No outage'));
      expectCell(hit.differences[metric].mean, cellOf(page, [row], 'Difference'));
    }
  });

  it('outage: the critical hour at the message level', () => {
    const page = 'outage-and-vote.md';
    const steps = commandsOf(page).filter(([command]) => command === 'run' || command === 'zoom');
    const [, zoomed] = steps.slice(0, 3).map(watershed);
    const cell = (column: string) => cellOf(page, ['Requests answered in the hour, %'], column);
    expectCell(Number(/answers ([\d.]+) %/.exec(zoomed)![1]), cell('Aggregate mode'));
    const { requests } = JSON.parse(
      readFileSync(join(folder, 'runs/outage-month-18-2/summary.json'), 'utf8'),
    );
    expect((100 * requests.ok) / requests.total).to.be.closeTo(Number(cell('Message level')), 2);
  });
});
