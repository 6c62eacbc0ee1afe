/** The policy explorer: sliders beside the results of the chosen settings and of the baseline. */
import { gainsChart, monthsCharts, rangeChart } from '../../explorer/charts.ts';
import { listWinners } from '../../explorer/decision.ts';
import { explainIncomparable } from '../../explorer/comparability.ts';
import {
  gainsByCluster,
  gainsByGroup,
  gainsByIncome,
  gainsByUse,
  hasValue,
  shiftOfGains,
} from '../../explorer/effects.ts';
import {
  describeChoice,
  describeRange,
  listRangeWarnings,
  listWarnings,
  type RangeFinding,
} from '../../explorer/findings.ts';
import { summarizeChoice } from '../../explorer/opening.ts';
import { noteShift } from '../../figures/shifts.ts';
import {
  formatPosition,
  hasInvalidRun,
  listValidRuns,
  type PairedRuns,
  type Plan,
} from '../../explorer/plan.ts';
import { counted } from '../../figures/chart.ts';
import { explainIncomes } from '../../figures/incomes.ts';
import { QUANTITIES } from '../../figures/months.ts';
import type { Origin } from '../download/downloads.ts';
import { buttonOf, element, redraw } from '../elements.ts';
import { showCharts } from '../study/chart-card.ts';
import { billCards } from '../study/decision-cards.ts';
import { foldedWarnings, openingOf, personalDataNotice } from '../study/opening.ts';
import { listOf, pickerOf, sectionOf, type Picker } from '../study/parts.ts';
import { assumptionsCard, clusterTables, figureTables } from './details.ts';
import { headlineCard, winnerCards } from './headlines.ts';
import type { Runner } from './runner.ts';
import { Sliders } from './sliders.ts';

/** While runs arrive, the page is redrawn at this interval. The first curves do not wait for it. */
const REDRAW_MS = 150;

function partOf(test: string, className = 'cards'): HTMLElement {
  const part = element('div', className);
  part.dataset['test'] = test;
  return part;
}

/** Returns the warnings about settings other than the chosen ones, folded unless the reader has opened them in `part`. */
function foldWarnings(part: HTMLElement, where: string, warnings: readonly string[]): HTMLElement[] {
  return foldedWarnings(warnings, where, part.querySelector('details')?.open);
}

export class ExplorerPage {
  private readonly root: HTMLElement;
  private readonly plan: Plan;
  private readonly runner: Runner;
  private readonly sliders: Sliders;
  private readonly scanned: Picker;
  private readonly cluster: Picker;
  private readonly quantities: readonly Picker[];
  private readonly parts = {
    headlines: partOf('headlines', 'headlines'),
    summary: partOf('summary', 'summary'),
    thresholds: partOf('thresholds'),
    findings: partOf('findings', 'card'),
    months: partOf('months', 'cards beside'),
    gains: partOf('gains', 'cards beside'),
    bills: partOf('bills'),
    clusters: partOf('clusters'),
    range: partOf('range', 'cards beside'),
    figures: partOf('figures'),
    assumptions: partOf('assumptions'),
  };
  private isChoiceStale = true;
  /** The number of seeds in the range's charts, or null if the sliders have moved since they were drawn. */
  private drawnSeeds: number | null = null;
  private timer: ReturnType<typeof setTimeout> | undefined;

  constructor(root: HTMLElement, plan: Plan, runner: Runner) {
    this.root = root;
    this.plan = plan;
    this.runner = runner;
    const { controls, clusters, charts } = plan;
    this.sliders = new Sliders(controls, window === parent, (moved) => {
      const { select } = this.scanned;
      if (moved < 0 || moved === select.selectedIndex) return this.choose();
      select.selectedIndex = moved;
      select.dispatchEvent(new Event('change'));
    });
    this.scanned = pickerOf(
      'range-of',
      'Across the range of',
      controls.map(({ name, label }) => [name, label]),
      0,
    );
    this.cluster = pickerOf(
      'cluster',
      'Cluster',
      [['', 'All'], ...clusters.map(({ name, label }) => [name, label] as const)],
      0,
    );
    this.quantities = charts.map((first, i) =>
      pickerOf(
        `chart${i + 1}`,
        `Chart ${i + 1}`,
        QUANTITIES.map(({ name, title }) => [name, title]),
        QUANTITIES.findIndex(({ name }) => name === first),
      ),
    );
    this.layOut();
    for (const { select } of [this.scanned, this.cluster, ...this.quantities])
      select.addEventListener('change', () => this.choose());
    runner.onProgress = (part) => {
      if (part === 'choice') {
        this.isChoiceStale = true;
        if (runner.paired.chosen.length === 1) this.drawMonths(runner.paired);
      }
      this.drawSoon();
    };
    this.sliders.readLink();
  }

  private layOut(): void {
    const { parts, plan } = this;
    const pickers = element(
      'div',
      'controls',
      element('h2', '', 'Month by month'),
      ...[...this.quantities, this.cluster].map(({ label }) => label),
    );
    const months = element('section', '', pickers, parts.months);
    const gains = sectionOf('gains', 'Who gains and who loses', parts.bills, parts.gains, parts.clusters);
    const range = sectionOf('range', 'Every position of the slider', parts.range);
    const thresholds = element('div', 'card', this.scanned.label, parts.thresholds);
    months.hidden = plan.clusters.length === 0;
    range.hidden = thresholds.hidden = this.sliders.root.hidden = plan.controls.length === 0;
    this.cluster.label.hidden = plan.clusters.length < 2;
    document.title = plan.question;
    const header = element(
      'header',
      '',
      element('h1', '', plan.question),
      element('p', 'muted', plan.about),
      parts.summary,
      parts.headlines,
      ...personalDataNotice(plan.isPersonal),
    );
    const findings = element('div', 'cards beside', parts.findings, thresholds);
    const charts = months.hidden ? [range, findings] : [months, findings, gains, range];
    const details = [
      sectionOf('assumptions', 'Assumptions', parts.assumptions),
      sectionOf('figures', 'All figures', parts.figures),
    ];
    this.root.replaceChildren(this.sliders.root, element('main', 'results', header, ...charts, ...details));
  }

  private get origin(): Origin {
    const { scenario, controls } = this.plan;
    const settings = this.sliders.positions.map(
      (at, i) => `${controls[i].label} ${formatPosition(controls[i], at)}`,
    );
    return { fileStem: scenario, caption: [scenario, ...settings].join('; ') };
  }

  private choose(): void {
    this.runner.choose(this.sliders.positions, this.scanned.select.selectedIndex);
    Object.assign(this.root.dataset, { choice: 'running', range: 'running' });
    this.isChoiceStale = true;
    this.drawnSeeds = null;
    const { paired } = this.runner;
    if (paired.chosen.length > 0) this.drawMonths(paired);
    this.drawSoon();
  }

  private drawSoon(): void {
    this.timer ??= setTimeout(() => {
      this.timer = undefined;
      if (!this.isChoiceStale && this.drawnSeeds === this.runner.scannedSeeds) return;
      if (this.isChoiceStale) this.drawChoice();
      if (this.plan.controls.length > 0 && this.drawnSeeds !== this.runner.scannedSeeds) this.drawRange();
      this.drawSummary(this.runner.paired);
    }, REDRAW_MS);
  }

  private drawMonths(runs: PairedRuns): void {
    const cluster = this.cluster.select.value || undefined;
    const quantities = this.quantities.map(({ select }) => QUANTITIES[select.selectedIndex]);
    showCharts(this.parts.months, monthsCharts(this.plan, runs, quantities, cluster), this.origin);
  }

  private drawSummary(runs: PairedRuns): void {
    const { plan, runner } = this;
    const { chosen, baseline } = runs;
    if (chosen.length === 0) return;
    const isOfRange = chosen === baseline && plan.controls.length > 0;
    const done = isOfRange ? runner.scannedSeeds : chosen.length;
    const { length } = listWarnings([...chosen, ...baseline]);
    const progress = done < plan.seeds.length ? `(${done} of ${plan.seeds.length} runs so far) ` : '';
    const label = `All findings${length === 0 ? '' : ` and ${counted(length, 'warning')}`}`;
    const more = buttonOf(length === 0 ? 'link' : 'link caution', { id: 'more' }, label);
    more.addEventListener('click', () => this.parts.findings.scrollIntoView());
    const opening = summarizeChoice(plan, runs, isOfRange ? runner.scan : undefined);
    const row = opening.also.length > 0 ? 'also' : 'what';
    const last = element('span', '', `${opening[row].at(-1)} ${progress}`, more);
    redraw(this.parts.summary, [openingOf({ ...opening, [row]: [...opening[row].slice(0, -1), last] })]);
  }

  private drawChoice(): void {
    const { plan, parts } = this;
    const { paired: runs, error } = this.runner;
    const done = runs.chosen.length;
    const all = plan.seeds.length;
    this.isChoiceStale = false;
    this.root.dataset['choice'] =
      error !== undefined ? 'failed' : done === 0 ? 'waiting' : done < all ? 'running' : 'done';
    if (error !== undefined)
      parts.findings.replaceChildren(element('p', 'warning', `These settings cannot be run: ${error}`));
    if (error !== undefined || done === 0) return;
    const isChanged = runs.chosen !== runs.baseline;
    parts.findings.replaceChildren(
      element(
        'h2',
        '',
        isChanged ? 'With your settings' : 'In the baseline',
        done < all ? ` (${done} of ${all} runs so far)` : '',
      ),
      listOf(describeChoice(plan, runs), 'lead'),
      listOf(
        listWarnings(runs.chosen).map((one) => `Warning: ${one}`),
        'notes',
      ),
      ...foldWarnings(parts.findings, 'in the baseline', isChanged ? listWarnings(runs.baseline) : []),
    );
    parts.headlines.replaceChildren(
      ...winnerCards(runs),
      ...plan.headlines
        .filter((name) => hasValue([...runs.baseline, ...runs.chosen], name))
        .map((name) => headlineCard(name, runs)),
    );
    if (hasInvalidRun([...runs.baseline, ...runs.chosen])) parts.headlines.replaceChildren();
    this.drawMonths(runs);
    const obstacle = isChanged
      ? explainIncomparable(runs)
      : 'Change a setting to compare it with the baseline.';
    if (obstacle !== null) parts.gains.replaceChildren(element('p', 'muted', obstacle));
    else if (plan.clusters.length > 0) this.drawGains(runs);
    parts.bills.replaceChildren(...billCards(listWinners(runs.chosen)[0].runs[0]));
    parts.clusters.replaceChildren(...clusterTables(plan, runs));
    parts.figures.replaceChildren(...figureTables(runs));
    parts.assumptions.replaceChildren(assumptionsCard(plan, this.sliders.positions, runs.chosen[0]));
  }

  private drawGains(runs: PairedRuns): void {
    const { plan } = this;
    const byCluster =
      'Subscribers gain the value of their answers, minus their bills, and nothing after they leave. A treasury gains cash, minus debts to other clusters. Unspent levy counts for neither.';
    const everyone = 'Everyone, including former subscribers';
    const charts = [
      gainsChart(
        'income',
        `${everyone}, ranked by income within each cluster. ${explainIncomes(runs.chosen[0])}`,
        gainsByIncome(runs),
        plan.currency,
      ),
      gainsChart(
        'use',
        `${everyone}, in five equal groups by their demand if all were free.`,
        gainsByUse(runs),
        plan.currency,
      ),
      gainsChart('group', `${everyone}.`, gainsByGroup(runs), plan.currency),
      gainsChart('cluster', byCluster, gainsByCluster(plan, runs), plan.currency),
    ].filter(({ rows }) => rows.length > 0);
    const shift = shiftOfGains(plan, runs);
    showCharts(
      this.parts.gains,
      charts.map((chart) => noteShift(shift, chart)),
      this.origin,
    );
  }

  private drawRange(): void {
    const { plan, parts, sliders } = this;
    const { scan, scannedSeeds: done } = this.runner;
    const i = plan.controls.indexOf(scan.control);
    const itemOf = ({ text, position }: RangeFinding, id: number): HTMLElement => {
      if (position === undefined || position === sliders.positions[i]) return element('span', '', text);
      const button = buttonOf(
        'link',
        { id: String(id) },
        `Try\u00a0${formatPosition(scan.control, position)}`,
      );
      button.addEventListener('click', () => sliders.moveTo(sliders.positions.with(i, position)));
      return element('span', '', `${text} `, button);
    };
    const isDone = done === plan.seeds.length;
    const progress = isDone
      ? `${done} runs at each position, with the other sliders as you set them.`
      : `Still calculating: ${done} of ${plan.seeds.length} runs at each position.`;
    redraw(parts.thresholds, [
      ...foldWarnings(parts.thresholds, 'in this range', listRangeWarnings(scan)),
      listOf(describeRange(plan, scan).map(itemOf), 'lead'),
      element('p', 'muted', progress),
    ]);
    const metrics = plan.metrics.filter((name) => hasValue(listValidRuns(scan).flat(), name));
    parts.range.parentElement!.hidden = metrics.length === 0;
    showCharts(
      parts.range,
      metrics.map((name) => rangeChart(scan, name, sliders.positions[i])),
      this.origin,
    );
    this.drawnSeeds = done;
    this.root.dataset['range'] = isDone ? 'done' : 'running';
  }
}
