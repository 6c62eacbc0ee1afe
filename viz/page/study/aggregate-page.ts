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
import { formatNumber, formatSigned, type Chart } from '../../figures/chart.ts';
import { QUANTITIES } from '../../figures/months.ts';
import { markShift, SHIFT_MARK, withShiftLegend } from '../../figures/shifts.ts';
import type { Origin } from '../download/downloads.ts';
import { element } from '../elements.ts';
import { assemblyCards } from './assembly-card.ts';
import { showCharts } from './chart-card.ts';
import { follow, listOf, pickerOf, sectionOf, tableOf, type Picker } from './parts.ts';

export function showAggregateRun(root: HTMLElement, run: AggregateRun, isOfStudy: boolean): void {
  const { scenario, seed, about, warnings, reasons, measurements } = run;
  document.title = `${scenario}, seed ${seed}`;
  const origin = { fileStem: `${scenario}-${seed}`, caption: captionOfRun(run) };
  const { picker, opening } = openingOf(summarizeRun(run), [...reasons, ...warnings]);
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
      ...opening,
    ),
  );
  if (hasSubscribers(run)) {
    showMonths(root, picker, (quantity) => monthCharts(run, quantity), origin);
    const quintiles = element('div', 'cards beside');
    root.append(sectionOf('quintiles', 'Quintiles', quintiles));
    showCharts(quintiles, quintileCharts(run), origin);
  }
  if (run.votes.length > 0) showVotes(root.appendChild(sectionOf('votes', 'Votes')), run, origin);
  const rows = measurements.map(({ metric, value }) => [
    labelOf(metric),
    value === null ? 'no value' : formatNumber(value),
    metric.meaning,
  ]);
  root.append(
    sectionOf(
      'metrics',
      'Metrics and checks',
      element('p', '', `Verdict: ${run.verdict}. Digest: ${run.digest}. Watershed ${run.version}.`),
      tableOf('Metrics of the whole run', ['Metric', 'Value', 'Meaning'], rows),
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
  const { picker, opening } = openingOf(summarizePair(pair), notes);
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
    const cells = [a, b].map((value) => (value === null ? 'no value' : formatNumber(value)));
    return a === b
      ? []
      : [[name, ...cells, a === null || b === null ? '' : markShift(shift, formatSigned(b - a))]];
  });
  const isMarked = rows.some((row) => row[3].endsWith(SHIFT_MARK));
  const changes = settings.map(({ setting, a, b }) => [setting, a ?? '–', b ?? '–']);
  root.append(
    sectionOf(
      'metrics',
      'Differences',
      tableOf(`Settings that differ: ${changes.length}`, ['Setting', 'A', 'B'], changes),
      tableOf(
        withShiftLegend(`Metrics that differ: ${rows.length}`, isMarked),
        ['Metric', 'A', 'B', 'B − A'],
        rows,
      ),
    ),
  );
}

function metricsOf({ measurements }: AggregateRun): Map<string, Measurement> {
  return new Map(measurements.map((one) => [labelOf(one.metric), one]));
}

/** Returns the warnings and sentences, and a picker that starts on the first quantity that a sentence is about. */
function openingOf(
  sentences: readonly Sentence[],
  notes: readonly string[],
): { picker: Picker; opening: HTMLElement[] } {
  const [first = 'cash'] = sentences.flatMap(({ quantity }) => quantity ?? []);
  const options = QUANTITIES.map(({ name, title }) => [name, title] as const);
  const picker = pickerOf(
    'quantity',
    'Quantity',
    options,
    options.findIndex(([name]) => name === first),
  );
  const list = listOf(
    sentences.map((one) => sentenceOf(one, picker)),
    'lead findings',
  );
  list.dataset['test'] = 'opening';
  const warnings = Object.assign(listOf(notes, 'notes limited'), { tabIndex: 0, ariaLabel: 'Warnings' });
  return { picker, opening: notes.length === 0 ? [list] : [element('b', '', 'Warnings'), warnings, list] };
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
  const link = element('a', '', `See\u00a0${quantity === undefined ? section : 'chart'}`);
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
  const rows = run.votes.map(
    ({ body, proposal, month, outcome, yes, no, wantedBy, turnout, electorate, note }) => [
      `${body}: ${proposal}`,
      String(month),
      outcome,
      // An election has neither yes nor no votes, and its effect names the winners.
      ...(wantedBy === null ? ['–', '–'] : [formatNumber(yes), formatNumber(no)]),
      electorate === 0 ? '' : `${formatNumber((100 * turnout) / electorate)} %`,
      note,
    ],
  );
  const charts = element('div', 'cards');
  const header = ['Proposal', 'Month', 'Outcome', 'Yes', 'No', 'Turnout', 'Effect'];
  root.append(charts, tableOf('All proposals', header, rows), ...assemblyCards(run));
  showCharts(
    charts,
    [votesChart(run)].filter((chart) => chart !== null),
    origin,
  );
}
