/** The page of one run with `fidelity: aggregate`. */
import { labelOf } from '../../../sim/study/metric.ts';
import {
  captionOfRun,
  hasSubscribers,
  monthCharts,
  quintileCharts,
  votesChart,
  type AggregateRun,
} from '../../figures/aggregate-charts.ts';
import { summarizeRun, type Sentence } from '../../figures/aggregate-summary.ts';
import { formatNumber } from '../../figures/chart.ts';
import { QUANTITIES } from '../../figures/months.ts';
import type { Origin } from '../download/downloads.ts';
import { element } from '../elements.ts';
import { showCharts } from './chart-card.ts';
import { follow, listOf, pickerOf, sectionOf, tableOf, type Picker } from './parts.ts';

export function showAggregateRun(root: HTMLElement, run: AggregateRun, isOfStudy: boolean): void {
  const { scenario, seed, about, warnings, reasons, measurements } = run;
  document.title = `${scenario}, seed ${seed}`;
  const origin = { fileStem: `${scenario}-${seed}`, caption: captionOfRun(run) };
  const picker = pickerOf(
    'quantity',
    'Quantity',
    QUANTITIES.map(({ name, title }) => [name, title]),
    0,
  );
  const sentences = listOf(
    summarizeRun(run).map((one) => sentenceOf(one, picker)),
    'lead',
  );
  sentences.dataset['test'] = 'opening';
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
      sentences,
    ),
  );
  if (hasSubscribers(run)) {
    const [months, quintiles] = [element('div', 'cards beside'), element('div', 'cards beside')];
    root.append(
      sectionOf('months', 'Months', element('div', 'controls', picker.label), months),
      sectionOf('quintiles', 'Income quintiles', quintiles),
    );
    follow(picker, (quantity) => showCharts(months, monthCharts(run, quantity), origin));
    showCharts(quintiles, quintileCharts(run), origin);
  }
  if (run.votes.length > 0) showVotes(root, run, origin);
  const rows = measurements.map(({ metric, value }) => [
    labelOf(metric),
    value === null ? 'no value' : formatNumber(value),
    metric.meaning,
  ]);
  const notes = [...reasons, ...warnings];
  root.append(
    sectionOf(
      'metrics',
      'Metrics and checks',
      element('p', '', `Verdict: ${run.verdict}. Digest: ${run.digest}. Watershed ${run.version}.`),
      ...(notes.length === 0 ? [] : [listOf(notes, 'notes')]),
      tableOf('Metrics of the whole run', ['Metric', 'Value', 'Meaning'], rows),
    ),
  );
}

function sentenceOf({ text, section, quantity }: Sentence, { select }: Picker): HTMLElement {
  const link = element('a', '', `See\u00a0${quantity === 'cash' ? 'cash' : section}`);
  link.href = `#${section}`;
  link.addEventListener('click', () => {
    if (quantity === undefined) return;
    select.value = quantity;
    select.dispatchEvent(new Event('change'));
  });
  return element('span', '', `${text} `, link);
}

function showVotes(root: HTMLElement, run: AggregateRun, origin: Origin): void {
  const rows = run.votes.map(({ body, proposal, month, outcome, yes, no, turnout, electorate, note }) => [
    `${body}: ${proposal}`,
    String(month),
    outcome,
    formatNumber(yes),
    formatNumber(no),
    electorate === 0 ? '' : `${formatNumber((100 * turnout) / electorate)} %`,
    note,
  ]);
  const charts = element('div', 'cards');
  const header = ['Proposal', 'Month', 'Outcome', 'Yes', 'No', 'Turnout', 'Effect'];
  root.append(sectionOf('votes', 'Votes', charts, tableOf('All proposals', header, rows)));
  showCharts(
    charts,
    [votesChart(run)].filter((chart) => chart !== null),
    origin,
  );
}
