/** The pages of one run and of two runs with `fidelity: aggregate`. */
import { findShift } from '../../../sim/study/denominators.ts';
import { labelOf, type Measurement } from '../../../sim/study/metric.ts';
import {
  captionOfRun,
  hasSubscribers,
  monthCharts,
  quintileCharts,
  votesChart,
  type AggregateRun,
} from '../../figures/aggregate-charts.ts';
import { pairCharts, summarizePair, type AggregatePair } from '../../figures/aggregate-pair.ts';
import { summarizeRun, type Sentence } from '../../figures/aggregate-summary.ts';
import { formatSigned, type Chart } from '../../figures/chart.ts';
import { explainIncomes, isShown } from '../../figures/incomes.ts';
import { QUANTITIES } from '../../figures/months.ts';
import { labelOfMetric } from '../../figures/names.ts';
import { markShift, SHIFT_MARK, withShiftLegend } from '../../figures/shifts.ts';
import { listVoteTables } from '../../figures/vote-tables.ts';
import type { Origin } from '../download/downloads.ts';
import { element } from '../elements.ts';
import { showCharts } from './chart-card.ts';
import { assemblyCards, billCards } from './decision-cards.ts';
import { foldedWarnings, openingOf, personalDataNotice } from './opening.ts';
import { follow, listOf, pickerOf, sectionOf, tableOf, type Picker } from './parts.ts';
import { formatFigure } from '../../../formats/quantity-text.ts';

export function showAggregateRun(root: HTMLElement, run: AggregateRun, isOfStudy: boolean): void {
  const { scenario, seed, about, warnings, reasons, measurements } = run;
  document.title = `${scenario}, seed ${seed}`;
  const origin = { fileStem: `${scenario}-${seed}`, caption: captionOfRun(run) };
  const { what, why, also, checks } = summarizeRun(run);
  const picker = quantityPicker([...what, ...also]);
  const link = (sentences: readonly Sentence[]): HTMLElement[] =>
    sentences.map((one) => sentenceOf(one, picker));
  const bills = billCards(run);
  const back = Object.assign(element('a', '', '← Back to the study'), { href: './' });
  const variant = new URLSearchParams(location.search).get('variant');
  root.append(
    element(
      'header',
      '',
      ...(isOfStudy ? [back] : []),
      element('h1', '', document.title),
      ...(variant === null ? [] : [element('p', '', 'Study variant: ', element('b', '', variant))]),
      element('p', 'muted', about),
      openingOf({ what: link(what), why: link(why), also: link(also), checks: link(checks) }),
      ...foldedWarnings([...reasons, ...warnings]),
      ...personalDataNotice(run.isPersonal),
    ),
  );
  if (bills.length > 0) root.append(sectionOf('bills', 'Who pays more or less', ...bills));
  if (run.votes.length > 0) showVotes(root.appendChild(sectionOf('votes', 'Votes')), run, origin);
  if (hasSubscribers(run)) {
    showMonths(root, picker, (quantity) => monthCharts(run, quantity), origin);
    const quintiles = element('div', 'cards beside');
    root.append(
      sectionOf('quintiles', 'By income and use', element('p', 'muted', explainIncomes(run)), quintiles),
    );
    showCharts(quintiles, quintileCharts(run), origin);
  }
  const rows = measurements
    .filter(({ metric }) => isShown(run, metric))
    .map(({ metric, value }) => [
      labelOfMetric(labelOf(metric)),
      value === null ? 'no value' : formatFigure(value),
      metric.meaning,
    ]);
  root.append(
    sectionOf(
      'metrics',
      'Metrics and checks',
      element('p', '', `Verdict: ${run.verdict}. Digest: ${run.digest}. Watershed ${run.version}.`),
      withProse(tableOf('Metrics of the whole run', ['Metric', 'Value', 'Meaning'], rows)),
    ),
  );
}

export function showAggregatePair(root: HTMLElement, pair: AggregatePair): void {
  const { runs, labels, settings } = pair;
  document.title = `A: ${labels[0]}, B: ${labels[1]}`;
  const caption = `A: ${captionOfRun(runs[0])}. B: ${captionOfRun(runs[1])}`;
  const origin = { fileStem: runs.map(({ scenario, seed }) => `${scenario}-${seed}`).join('-vs-'), caption };
  const notes = runs.flatMap(({ reasons, warnings }, i) =>
    [...reasons, ...warnings].map((note) => `Run ${'AB'[i]}: ${note}`),
  );
  const sentences = summarizePair(pair);
  const picker = quantityPicker(sentences);
  const list = listOf(
    sentences.map((one) => sentenceOf(one, picker)),
    'lead findings',
  );
  list.dataset['test'] = 'opening';
  const opening = [
    list,
    ...foldedWarnings(notes),
    ...personalDataNotice(runs.some(({ isPersonal }) => isPersonal)),
  ];
  const caveat =
    'Two single runs can differ by chance. watershed compare tests a difference over many seeds.';
  root.append(
    element('header', '', element('h1', '', document.title), element('p', 'muted', caveat), ...opening),
  );
  if (runs.some(hasSubscribers)) showMonths(root, picker, (quantity) => pairCharts(pair, quantity), origin);
  if (runs.some(({ votes }) => votes.length > 0)) {
    const sides = runs.map((_, i) => element('div', 'cards', element('h3', '', `Run ${'AB'[i]}`)));
    root.append(sectionOf('votes', 'Votes', element('div', 'cards beside', ...sides)));
    runs.forEach((run, i) => showVotes(sides[i], run, { ...origin, caption: captionOfRun(run) }));
  }
  const [before, after] = runs.map(metricsOf);
  const rows = [...new Set([...before.keys(), ...after.keys()])].flatMap((name) => {
    const sides = [before.get(name), after.get(name)];
    const [a, b] = sides.map((one) => one?.value ?? null);
    const shift = findShift(
      sides[0]?.metric.per,
      sides.map((one) => one?.denominator),
    );
    const cells = [a, b].map((value) => (value === null ? 'no value' : formatFigure(value)));
    return a === b
      ? []
      : [[name, ...cells, a === null || b === null ? '' : markShift(shift, formatSigned(b - a))]];
  });
  const isMarked = rows.some((row) => row[3].endsWith(SHIFT_MARK));
  const title = withShiftLegend(`Metrics that differ: ${rows.length}`, isMarked);
  const table = tableOf(title, ['Metric', 'A', 'B', 'B − A'], rows);
  table.classList.add('pair-metrics');
  const changes = settings.map(({ setting, a, b }) => [setting, a ?? '–', b ?? '–']);
  root.append(
    sectionOf(
      'metrics',
      'Differences',
      tableOf(`Settings that differ: ${changes.length}`, ['Setting', 'A', 'B'], changes),
      table,
    ),
  );
}

function metricsOf(run: AggregateRun): Map<string, Measurement> {
  const shown = run.measurements.filter(({ metric }) => isShown(run, metric));
  return new Map(shown.map((one) => [labelOfMetric(labelOf(one.metric)), one]));
}

/** Lets the sentences in a table's last column wrap. */
function withProse(table: HTMLElement): HTMLElement {
  table.classList.add('prose');
  return table;
}

/** Returns a picker that starts on the first quantity that a sentence is about. */
function quantityPicker(sentences: readonly Sentence[]): Picker {
  const [first = 'cash'] = sentences.flatMap(({ quantity }) => quantity ?? []);
  const options = QUANTITIES.map(({ name, title }) => [name, title] as const);
  return pickerOf(
    'quantity',
    'Quantity',
    options,
    options.findIndex(([name]) => name === first),
  );
}

function showMonths(
  root: HTMLElement,
  picker: Picker,
  chartsOf: (at: number) => Chart[],
  origin: Origin,
): void {
  const charts = element('div', 'cards beside');
  root.append(sectionOf('months', 'Months', element('div', 'controls', picker.label), charts));
  follow(picker, (quantity) => showCharts(charts, chartsOf(quantity), origin));
}

function sentenceOf({ text, section, quantity }: Sentence, { select }: Picker): HTMLElement {
  const link = element(
    'a',
    '',
    `See\u00a0${quantity === undefined && section !== 'quintiles' ? section : 'chart'}`,
  );
  link.href = `#${section}`;
  link.addEventListener('click', () => {
    if (quantity === undefined) return;
    select.value = quantity;
    select.dispatchEvent(new Event('change'));
  });
  return element('span', '', `${text} `, link);
}

function showVotes(root: HTMLElement, run: AggregateRun, origin: Origin): void {
  if (run.votes.length === 0) return root.append(element('p', 'muted', 'No proposal came to a vote.'));
  const charts = element('div', 'cards');
  const tables = listVoteTables(run).map(({ title, header, rows }) =>
    withProse(tableOf(title, header, rows)),
  );
  root.append(...assemblyCards(run), charts, ...tables);
  showCharts(
    charts,
    [votesChart(run)].filter((chart) => chart !== null),
    origin,
  );
}
