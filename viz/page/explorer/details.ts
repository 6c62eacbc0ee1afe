/** The explorer's tables, and its assumptions. */
import { groups } from 'd3-array';
import {
  changeOf,
  directionOf,
  formatGain,
  gainsByIncome,
  INCOME_GROUPS,
  meanOf,
  shiftOf,
  valueOf,
} from '../../explorer/effects.ts';
import { explainIncomparable } from '../../explorer/comparability.ts';
import { describeCoverage } from '../../explorer/findings.ts';
import {
  settingsOf,
  type ExploredRun,
  type PairedRuns,
  type Plan,
  type Positions,
} from '../../explorer/plan.ts';
import { formatSigned } from '../../figures/chart.ts';
import { explainIncomes, hasIncomes, isShown } from '../../figures/incomes.ts';
import { labelOfMetric } from '../../figures/names.ts';
import { leadWithShift, markShift, SHIFT_MARK, withShiftLegend } from '../../figures/shifts.ts';
import { element } from '../elements.ts';
import { quote } from '../study/assumptions.ts';
import { assemblyCards } from '../study/decision-cards.ts';
import { listOf, tableOf, type Content } from '../study/parts.ts';
import { formatFigure } from '../../../formats/quantity-text.ts';

function formatMean(runs: readonly ExploredRun[], name: string): string {
  const value = meanOf(runs, name);
  return value === undefined ? '–' : formatFigure(value);
}

export function clusterTables({ clusters, currency }: Plan, runs: PairedRuns): HTMLElement[] {
  if (clusters.length < 2) return [];
  const sides = [...new Set([runs.baseline, runs.chosen])];
  const metrics = [
    'demand met, %',
    'subscription rate, %',
    `monthly bill, ${currency}`,
    `net levy, ${currency}`,
    `closing cash, ${currency}`,
  ];
  const cellOf = (name: string): string =>
    markShift(shiftOf(sides, name), sides.map((own) => formatMean(own, name)).join(' → '));
  const figures = clusters.map(({ name, label, income }) => [
    label,
    income === null ? '–' : formatFigure(Math.round(income)),
    ...metrics.map((metric) => cellOf(`${name}: ${metric}`)),
  ]);
  const totals = tableOf(
    withShiftLegend(
      `Each cluster over the whole period${sides.length === 1 ? '' : ': baseline → your settings'}`,
      figures.flat().some((cell) => cell.endsWith(SHIFT_MARK)),
    ),
    ['cluster', `monthly income, ${currency}`, ...metrics],
    figures,
  );
  if (sides.length === 1 || !hasIncomes(runs.baseline[0]) || explainIncomparable(runs) !== null)
    return [totals];
  const rows = clusters.map(({ name, label }) => [
    markShift(shiftOf(sides, `${name}: consumer surplus, ${currency}`), label),
    ...gainsByIncome(runs, name).map(({ band }) =>
      element('span', ['warning', 'muted', 'gain'][directionOf(band) + 1], formatGain(band)),
    ),
  ]);
  return [
    totals,
    tableOf(
      `Gain per person by cluster and income, ${currency} a month`,
      ['cluster', ...INCOME_GROUPS],
      rows,
    ),
  ];
}

export function figureTables(runs: PairedRuns): HTMLElement[] {
  const sides = [runs.baseline, runs.chosen];
  const metrics = runs.chosen[0].measurements
    .map(({ metric }) => metric)
    .filter((metric) => !metric.isDetail && isShown(runs.chosen[0], metric));
  const rows = metrics.map(({ name, meaning }) => {
    const change = changeOf(runs, (run) => valueOf(run, name))?.map(formatSigned);
    return [
      element(
        'span',
        '',
        element('b', '', labelOfMetric(name)),
        element('small', 'muted', leadWithShift(shiftOf(sides, name), meaning)),
      ),
      ...sides.map((own) =>
        element('span', '', formatMean(own, name), element('small', 'muted', describeCoverage(own, name))),
      ),
      ...(change === undefined ? ['–', '–'] : [change[0], `${change[1]} to ${change[2]}`]),
    ];
  });
  const table = tableOf(
    'Means of the runs',
    ['Metric', 'Baseline', 'Your settings', 'Change', 'Range of the change'],
    rows,
  );
  const votes = sides.flatMap((own, side) =>
    own.flatMap((run) => run.votes.map((vote) => ({ ...vote, side }))),
  );
  const passed = groups(votes, ({ body, proposal }) => `${body}: ${proposal}`).map(([name, own]) => [
    name,
    ...sides.map(
      ({ length }, side) =>
        `${own.filter((one) => one.side === side && one.outcome === 'passed').length} of ${length}`,
    ),
  ]);
  return passed.length === 0
    ? [table]
    : [
        table,
        tableOf('Runs in which a proposal passes', ['Proposal', 'Baseline', 'Your settings'], passed),
        ...assemblyCards(runs.chosen[0]),
      ];
}

export function assumptionsCard(plan: Plan, positions: Positions, run: ExploredRun): HTMLElement {
  const { file, controls, seeds, assumptions } = plan;
  const flags = settingsOf(controls, positions).flatMap(({ path, value }) => [
    '--set',
    // Without quotes, --set would read a list or a range as several values.
    `${path}=${/,|\.\./.test(String(value)) ? JSON.stringify(value) : String(value)}`,
  ]);
  const command = ['watershed', 'run', file, '--seed', String(run.seed), ...flags].map(quote).join(' ');
  const entries: [string, ...Content[]][] = [
    [
      'This scenario',
      assumptions.length === 0 ? 'Its author has listed no assumptions.' : listOf(assumptions),
    ],
    [
      'The model',
      'It steps through months, with constant demand in each, and without inflation or ageing hardware. The behaviour of people and clusters is assumed, not measured, so the results are not forecasts.',
    ],
    [
      'Runs',
      `Each setting is run ${seeds.length} times with different random people and votes (seeds ${seeds[0]} to ${seeds.at(-1)}). A change compares runs with the same seed. Ranges show this randomness, not errors of the model.`,
    ],
    ['Incomes', explainIncomes(run)],
    ['Behaviours', listOf(run.behaviours)],
    [
      'Check a run',
      `In Watershed ${run.version}, this command repeats the first run and prints the digest ${run.digest}:`,
      element('pre', '', command),
    ],
  ];
  return element(
    'dl',
    'card',
    ...entries.flatMap(([term, ...value]) => [element('dt', '', term), element('dd', '', ...value)]),
  );
}
