/** The page of a study. */
import { explainStudyIncomes, isByIncome } from '../../figures/incomes.ts';
import type { WarningType } from '../../../sim/base/warnings.ts';
import { companionOf, labelOf } from '../../../sim/study/metric.ts';
import { counted } from '../../figures/chart.ts';
import { MAX_LINES, QUANTITIES } from '../../figures/months.ts';
import type { Viewer } from '../../figures/rerun-state.ts';
import { metricCharts, monthsChart } from '../../figures/study-charts.ts';
import {
  captionOf,
  headlineQuantity,
  nameOf,
  type Headline,
  type StudyData,
} from '../../figures/study-data.ts';
import { capitalize } from '../../figures/names.ts';
import type { Origin } from '../download/downloads.ts';
import { buttonOf, element } from '../elements.ts';
import { assumptionsOf } from './assumptions.ts';
import { showCharts } from './chart-card.ts';
import { personalDataNotice } from './opening.ts';
import { follow, listOf, pickerOf, sectionOf, tableOf, type Content } from './parts.ts';
import { RunPanel } from './run-panel.ts';
import { metricTable, overviewTables } from './study-tables.ts';
import { formatFigure } from '../../../formats/quantity-text.ts';

const MAX_OPEN_WARNINGS = 4;

/** `viewer` is null in a report file. */
export function showStudy(root: HTMLElement, study: StudyData, viewer: Viewer | null): void {
  document.title = `Study: ${nameOf(study)}`;
  const origin = { fileStem: study.scenarios[0].name, caption: captionOf(study) };
  const panel = new RunPanel(study, viewer);
  root.append(headerOf(study, viewer));
  const pick = study.metrics.length === 0 ? null : showMetric(root, study, origin, panel, viewer !== null);
  if (study.months.length > 0) showMonths(root, study, origin);
  const incomes = study.metrics.some(isByIncome)
    ? [element('p', 'muted', `“Poorest” and “richest”: ${explainStudyIncomes(study)}`)]
    : [];
  if (pick !== null)
    root.append(sectionOf('metrics', 'All metrics', ...incomes, ...overviewTables(study, pick)));
  if (study.failures.length > 0) root.append(failuresOf(study, panel));
  root.append(...assumptionsOf(study), panel.root);
}

function headerOf(study: StudyData, viewer: Viewer | null): HTMLElement {
  const { scenarios, variants, variantCount, seeds, done, total, comparisons, verdicts, isDesign } = study;
  const failed = done - (verdicts.find(([verdict]) => verdict === 'pass')?.[1] ?? 0);
  const summary = [
    `${counted(variantCount, isDesign ? 'design row' : 'variant')}, ${counted(seeds.to - seeds.from + 1, 'seed')}, ${counted(done, 'run')}.`,
    failed === 0 ? 'Every run passed its checks.' : `${counted(failed, 'run')} did not pass.`,
    comparisons.count === 0 || study.sizing !== undefined
      ? ''
      : `Of ${counted(comparisons.count, 'difference')} tested, ${formatFigure(study.significantCount)} ${study.significantCount === 1 ? 'is' : 'are'} too large to be explained by chance.`,
  ];
  const limits = [
    ...(done < total
      ? [
          `The study stopped after ${formatFigure(done)} of ${counted(total, 'run')}. Repeat its command to resume.`,
        ]
      : []),
    ...(variants.length < variantCount
      ? [
          `This page has only the first ${counted(variants.length, 'variant')}. The study's CSV tables have all ${formatFigure(variantCount)}.`,
        ]
      : []),
    ...(viewer === null || viewer.obstacle === null ? [] : [viewer.obstacle]),
  ];
  const abouts = scenarios
    .filter(({ about }) => about !== '')
    .map(({ name, about }) => element('p', 'muted', scenarios.length > 1 ? `${name}: ${about}` : about));
  return element(
    'header',
    '',
    element('h1', '', `Study: ${nameOf(study)}`),
    ...headlineOf(study.headline),
    ...abouts,
    element('p', 'muted', summary.join(' ')),
    ...(limits.length === 0 ? [] : [listOf(limits, 'notes')]),
    ...warningsOf(study),
    ...personalDataNotice(study.isPersonal === true),
  );
}

function headlineOf({ text, answers = [], remarks = [] }: Headline): HTMLElement[] {
  const items = answers.map((answer) => element('span', '', ...emphasiseFirst(answer)));
  return [
    element('p', 'lead', ...emphasiseFirst(text)),
    ...(items.length === 0 ? [] : [listOf(items, 'lead')]),
    ...(remarks.length === 0 ? [] : [element('p', '', remarks.join(' '))]),
  ];
}

/** Only the first sentence is bold, because the others qualify it. */
function emphasiseFirst(text: string): Content[] {
  const [first] = /^.*?\.(?= [A-Z“]|$)/s.exec(text) ?? [text];
  return [element('strong', '', first), text.slice(first.length)];
}

/** The reasons for invalid figures are always visible. The others start open if they are few, or explain a fleet. */
function warningsOf({ warnings, notes, sizing }: StudyData): HTMLElement[] {
  const textsOf = (type: WarningType): string[] =>
    warnings.filter((one) => one.type === type).map(({ text }) => `${capitalize(type)}: ${text}`);
  const invalid = textsOf('invalid').map((text) => element('p', 'notes', text));
  const results = textsOf('result');
  const allNotes = [...textsOf('note'), ...notes];
  const items = [...results, ...allNotes];
  if (items.length === 0) return invalid;
  const counts = [
    ...(results.length === 0 ? [] : [counted(results.length, 'further result')]),
    ...(allNotes.length === 0 ? [] : [counted(allNotes.length, 'note')]),
  ];
  const details = element('details', 'notes', element('summary', '', counts.join(' and ')), listOf(items));
  const isCited = sizing?.answers.some(({ smallest, doubts }) => smallest === null || doubts.length > 0);
  details.open =
    (isCited === true || items.length <= MAX_OPEN_WARNINGS) && matchMedia('(min-width: 601px)').matches;
  addEventListener('beforeprint', () => (details.open = true));
  return [...invalid, details];
}

/** Appends the section with the metric picker. Returns a function that picks a metric. */
function showMetric(
  root: HTMLElement,
  study: StudyData,
  origin: Origin,
  panel: RunPanel,
  canOpen: boolean,
): (metric: number) => void {
  const { metrics, variants } = study;
  const options = metrics.map((metric) => [metric.column, labelOf(metric)] as const);
  const picker = pickerOf('metric', 'Metric', options, study.headline.metric);
  const meaning = element('span', 'muted');
  const charts = element('div', 'cards');
  const table = element('div', '');
  const hint = `Click a dot or a cell to ${canOpen ? 'open' : 'identify'} its run. With a keyboard, use Tab, the arrow keys and Enter.`;
  const controls = element('div', 'controls', picker.label, meaning);
  const section = root.appendChild(
    sectionOf('results', 'Results', controls, element('p', 'muted', hint), charts, table),
  );
  follow(picker, (metric) => {
    const companion = companionOf(metrics, metrics[metric]);
    const hints = [
      ...(companion === undefined ? [] : [`Read it with “${labelOf(companion)}” in the table below.`]),
      ...(isByIncome(metrics[metric]) ? [explainStudyIncomes(study)] : []),
    ];
    meaning.textContent = metrics[metric].meaning + (hints.length === 0 ? '' : `. ${hints.join(' ')}`);
    const own = { ...origin, fileStem: `${origin.fileStem}-${metrics[metric].column}` };
    showCharts(charts, metricCharts(study, metric), own, ({ variant, run }) =>
      panel.open(variants[variant].label, variants[variant].runs[run]),
    );
    table.replaceChildren(metricTable(study, metric));
  });
  return (metric) => {
    picker.select.selectedIndex = metric;
    picker.select.dispatchEvent(new Event('change'));
    picker.select.focus({ preventScroll: true });
    section.scrollIntoView();
  };
}

function showMonths(root: HTMLElement, study: StudyData, origin: Origin): void {
  const picker = pickerOf(
    'quantity',
    'Quantity',
    QUANTITIES.map(({ name, title }) => [name, title]),
    headlineQuantity(study),
  );
  const boxes = study.months.map((_, i) =>
    Object.assign(element('input', ''), { type: 'checkbox', checked: i < MAX_LINES }),
  );
  const choices = element(
    'fieldset',
    '',
    element('legend', '', `Variants (at most ${MAX_LINES} at a time)`),
    ...boxes.map((box, i) => element('label', '', box, study.months[i].label)),
  );
  choices.hidden = boxes.length <= 2;
  const charts = element('div', 'cards');
  root.append(sectionOf('months', 'Over time', element('div', 'controls', picker.label), choices, charts));
  const show = (): void => {
    const chosen = [...boxes.keys()].filter((i) => boxes[i].checked);
    for (const box of boxes) box.disabled = !box.checked && chosen.length >= MAX_LINES;
    showCharts(charts, [monthsChart(study, picker.select.selectedIndex, chosen)], origin);
  };
  choices.addEventListener('change', show);
  follow(picker, show);
}

function failuresOf({ failures, verdicts }: StudyData, panel: RunPanel): HTMLElement {
  const count = verdicts.reduce((sum, [verdict, runs]) => sum + (verdict === 'pass' ? 0 : runs), 0);
  const rows = failures.map((one) => {
    const button = buttonOf('link', {}, `${one.variant}, seed ${one.seed}`);
    button.addEventListener('click', () => panel.open(one.variant, one));
    return [button, one.verdict];
  });
  const title =
    count > rows.length ? `The first ${rows.length} of ${counted(count, 'run')}` : counted(count, 'run');
  return sectionOf('failures', 'Runs that did not pass', tableOf(title, ['Run', 'Verdict'], rows));
}
