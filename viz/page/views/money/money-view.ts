import type { QuintileReport } from '../../../../sim/checks/money.ts';
import type { LifelineDay, Money, BillingMonth } from '../../../data/money.ts';
import { formatClock } from '../../../words/clock.ts';
import { describeMonthLength, describePrices, formatMoney } from '../../../words/money.ts';
import { labelOfCluster } from '../../../words/sentences.ts';
import { throttleFetch } from '../../polling.ts';
import { drawDropdown } from '../../choice.ts';
import { drawDownloads, originOf } from '../../download/downloads.ts';
import { clusterOf } from '../../nodes.ts';
import type { PageView, ViewContext } from '../../page-view.ts';
import { tableOf } from '../../table.ts';
import { ServerUnreachable } from '../../source/source.ts';
import { drawDebts } from './debts.ts';
import { MetricPanel } from '../metrics/metric-panel.ts';
import { drawFlows, FLOW_LEGEND, flowData } from './flow-chart.ts';
import { flowsOf } from './flows.ts';
import { drawGauge, gaugeData, gaugeFigure } from './lifeline-gauge.ts';
import './money.css';
import { formatNumber, formatPercent } from '../../../../formats/quantity-text.ts';

const PAUSE_MS = 1_000;

const MAIN = `
  <section class="money" aria-label="Money">
    <div class="columns">
      <figure class="flows" data-test="flows">
        <div class="filters" hidden></div>
        <figcaption><strong>Income and spending</strong> <span></span></figcaption>
        <svg role="img"></svg>
      </figure>
      <div>
        <div class="figures" data-test="month"></div>
        <p class="prices" data-test="prices"></p>
      </div>
    </div>
    <div class="columns">
      <div class="lifelines" data-test="lifelines">
        <h2>Lifelines <span></span></h2>
        <div class="meters"></div>
      </div>
      <div class="fifths" data-test="fifths"></div>
    </div>
  </section>`;

/** The Money view: a cluster's finances for the month, and lifeline service for the day, at the playback position. */
export const moneyView: PageView = {
  id: 'money',
  label: 'Money',
  // Older runs lack the data for this view.
  isFor: ({ summary, frames }) => frames.at(-1)?.isPriced === true || (summary?.lifelines ?? []).length > 0,
  mount: (place) => {
    place.main.innerHTML = MAIN;
    place.main.querySelector('.money')!.prepend(drawDebts(place));
    new MoneyPage(place);
    new MetricPanel(place, place.main.querySelector('.money')!, { option: 'amount', group: 'Money' });
  },
};

class MoneyPage {
  private readonly place: ViewContext;
  private money: Money = { money: [], lifelines: [] };
  private month: BillingMonth | undefined;
  private day: LifelineDay | undefined;

  constructor(place: ViewContext) {
    this.place = place;
    const { store, signal } = place;
    if (!store.isLive) this.money = store.summary as Money;
    this.drawFilters();
    this.drawDownloads();
    const resizing = new ResizeObserver(() => this.drawChart());
    resizing.observe(this.find('.flows svg'));
    signal.addEventListener('abort', () => resizing.disconnect());
    const refresh = throttleFetch(() => this.load(), PAUSE_MS, signal);
    if (store.isLive) refresh();
    store.onChange((changed) => {
      if (changed.has('frames') && store.isLive) refresh();
      if (changed.has('selection')) this.followSelection();
      if (changed.has('position') || changed.has('options')) this.draw();
    }, signal);
    this.followSelection();
    this.draw();
  }

  private find<T extends Element = HTMLElement>(selector: string): T {
    return this.place.main.querySelector<T>(selector)!;
  }

  private async load(): Promise<void> {
    const isFirst = this.clusters.length === 0;
    try {
      this.money = await this.place.store.source.money();
    } catch (error) {
      if (!(error instanceof ServerUnreachable)) throw error;
    }
    if (this.place.signal.aborted) return;
    if (isFirst) this.followSelection();
    this.draw();
  }

  private get clusters(): string[] {
    return [...new Set(this.money.money.map(({ cluster }) => cluster))];
  }

  private get cluster(): string | undefined {
    const { clusters } = this;
    return clusters.find((name) => name === this.place.store.options['cluster']) ?? clusters[0];
  }

  private drawDownloads(): void {
    const origin = originOf(this.place.store);
    this.find('.flows figcaption').append(
      drawDownloads({
        name: 'flows',
        origin,
        figure: () => ({
          title: `Income and spending ${this.find('.flows figcaption span').textContent}`,
          subtitle: 'Money flows from left to right. The thickness of a flow is proportional to its amount.',
          svg: this.find<SVGSVGElement>('.flows svg'),
          legend: FLOW_LEGEND,
        }),
        data: () => flowData(this.month === undefined ? [] : flowsOf(this.month), this.month?.currency ?? ''),
      }),
    );
    this.find('.lifelines h2').append(
      drawDownloads({
        name: 'lifelines',
        origin,
        figure: () =>
          gaugeFigure(this.day, `In ${this.cluster}, ${this.find('.lifelines h2 span').textContent}`),
        data: () => gaugeData(this.ofCluster(this.money.lifelines)),
      }),
    );
  }

  private drawFilters(): void {
    const { header } = this.place.store;
    const cluster = drawDropdown(this.place, 'cluster', 'Cluster', () =>
      this.clusters.map((name) => [labelOfCluster(header, name), name] as const),
    );
    // A live ledger can include months from before the timeline starts.
    const month = drawDropdown(this.place, 'month', 'Month', () => {
      const names = this.ofCluster(this.money.money).flatMap(({ name }) => name ?? []);
      return names.reverse().map((name, i) => [name, i === 0 ? '' : name] as const);
    });
    this.find('.filters').append(cluster, month);
  }

  /** Hides dropdowns that have fewer than two entries. */
  private showFilters(): void {
    const filters = this.find('.filters');
    const choices = [...filters.querySelectorAll('select')];
    for (const choice of choices) choice.hidden = choice.options.length < 2;
    filters.hidden = choices.every(({ hidden }) => hidden);
  }

  private ofCluster<T extends { readonly cluster: string }>(all: readonly T[]): T[] {
    return all.filter(({ cluster }) => cluster === this.cluster);
  }

  /** Switches to the cluster that the selection belongs to. */
  private followSelection(): void {
    const { store } = this.place;
    const found = clusterOf(store.header, store.selection);
    if (found !== undefined && found !== this.cluster && this.clusters.includes(found))
      store.setOptions({ cluster: found });
  }

  /** Returns the cluster's month or day that contains the playback position, with its label. */
  private findSpan<T extends BillingMonth | LifelineDay>(spans: readonly T[]): [T | undefined, string] {
    const { positionUs, endUs } = this.place.store;
    const own = this.ofCluster(spans);
    const i = own.findLastIndex(({ fromUs }) => fromUs <= positionUs);
    const name = own[i]?.name;
    if (name !== undefined) return [own[i], name];
    const from = Math.max(0, own[i]?.fromUs ?? 0);
    const until = own[i + 1]?.fromUs ?? endUs;
    return [own[i], `from ${formatClock(from)} to ${formatClock(until)}`];
  }

  /** Redraws a month or day only if it changed, since playback calls this for every frame. */
  private draw(): void {
    const { money, lifelines } = this.money;
    const chosen = this.ofCluster(money).filter(
      ({ name }) => name === (this.place.store.options['month'] ?? ''),
    );
    const [day, ofDay] = this.findSpan(lifelines);
    const [month, ofMonth] = this.findSpan(chosen.length > 0 ? chosen : money);
    this.showFilters();
    if (day !== undefined && day !== this.day) this.drawDay((this.day = day), ofDay);
    if (month !== undefined && month !== this.month) this.drawMonth((this.month = month), ofMonth);
    if (month !== undefined) this.drawPrices(month);
  }

  /** Shows the tariff at the playback position or the end of the chosen month, and any announced live tariff. */
  private drawPrices(month: BillingMonth): void {
    const { header, isLive, positionUs, endUs } = this.place.store;
    const months = this.ofCluster(this.money.money);
    const endOfMonthUs = months[months.indexOf(month) + 1]?.fromUs ?? Infinity;
    const tariffs = this.ofCluster(this.money.tariffs ?? []);
    const tariff = tariffs.findLast(({ fromUs }) => fromUs <= positionUs && fromUs < endOfMonthUs);
    const next = isLive ? tariffs.find(({ fromUs }) => fromUs > endUs) : undefined;
    const prices = tariff === undefined ? [] : [describePrices(tariff, month.currency)];
    // Usage is charged at the current tariff, but the fixed charge comes from the tariff at the start of the month.
    const first = tariffs.findLast(({ fromUs }) => fromUs <= month.fromUs) ?? tariffs[0];
    if (tariff !== undefined && first.fixedMicros !== tariff.fixedMicros)
      prices.push(
        `Accounts that began the month under the earlier tariff pay ${formatMoney(first.fixedMicros)} ${month.currency} for this month.`,
      );
    if (next !== undefined) {
      const date = new Date(header.startedWallMs! + next.fromUs / 1_000).toISOString().slice(0, 10);
      prices.push(`From ${date} on: ${describePrices(next, month.currency)}`);
    }
    this.find('.prices').textContent = prices.join(' ');
  }

  private drawDay(day: LifelineDay, when: string): void {
    const isCut = day.name !== undefined && day.fromUs < 0;
    this.find('.lifelines h2 span').textContent =
      `(each account’s free daily requests) for the day ${when}${isCut ? ', since the start' : ''}`;
    this.find('.meters').replaceChildren(...drawGauge(day));
  }

  private drawMonth(month: BillingMonth, when: string): void {
    const label = labelOfCluster(this.place.store.header, month.cluster);
    const length = describeMonthLength(this.ofCluster(this.money.money));
    this.find('.flows figcaption span').textContent =
      `in ${label}, for the month ${when}${length === null ? '' : ` (${length})`}, in ${month.currency}`;
    this.find('.figures').replaceChildren(listMonth(month, this.listCash(month)));
    const { fifths } = this.money;
    this.find('.fifths').hidden = fifths === undefined;
    if (fifths !== undefined)
      this.find('.fifths').replaceChildren(listQuintiles(this.ofCluster(fifths), month.currency));
    this.drawChart();
  }

  /** Returns the month's closing cash. For an earlier month it adds the final cash, which the overview quotes. */
  private listCash(month: BillingMonth): Amount[] {
    const months = this.ofCluster(this.money.money);
    const next = months[months.indexOf(month) + 1];
    const final: Amount = [
      `Cash at the end of the run (${formatClock(this.place.store.endUs)})`,
      months.at(-1)!.cashMicros ?? 0,
    ];
    if (next === undefined) return [final];
    return [[`Cash at the end of this month (${formatClock(next.fromUs)})`, month.cashMicros ?? 0], final];
  }

  private drawChart(): void {
    const { month } = this;
    if (month === undefined) return;
    const about = `${formatMoney(month.incomeMicros)} ${month.currency} of income; see the table for details`;
    drawFlows(this.find<SVGSVGElement>('.flows svg'), flowsOf(month), about);
  }
}

type Amount = readonly [label: string, micros: number];

function listMonth(month: BillingMonth, cash: readonly Amount[]): HTMLTableElement {
  const flows = flowsOf(month).map(({ means, micros }) => [means, micros] as const);
  const { reserveMicros } = month;
  const others = [
    ...cash,
    ['Hardware reserve', Math.max(0, reserveMicros)],
    ['Hardware spending in excess of the reserve', Math.max(0, -reserveMicros)],
    ['Paid above market price', month.overpaidMicros ?? 0],
    ['Arrears past the notice period', month.arrearsMicros ?? 0],
  ] as const;
  return tableOf(
    'Monthly totals',
    [{ heading: 'Item' }, { heading: month.currency, isNumber: true }],
    [...flows, ...others]
      .filter(([, micros]) => micros !== 0)
      .map(([what, micros]) => [what, formatMoney(micros)]),
  );
}

const QUINTILES = ['lowest', 'second', 'middle', 'fourth', 'highest'];

function listQuintiles(quintiles: readonly QuintileReport[], currency: string): HTMLTableElement {
  return tableOf(
    `Payments and service by income quintile, whole run, in ${currency}`,
    [
      { heading: 'Quintile' },
      { heading: 'Monthly income', isNumber: true, needs: 'some' },
      { heading: 'Paid per person', isNumber: true },
      { heading: 'Share of income', isNumber: true },
      { heading: 'Answers', isNumber: true },
      { heading: 'Skipped due to cost', isNumber: true },
    ],
    quintiles
      .filter(({ people }) => people > 0)
      .map(({ fifth, people, incomeMicros, paidMicros, sharePpm, answered, forgone }) => [
        QUINTILES[fifth - 1],
        formatMoney(incomeMicros),
        formatMoney(paidMicros / people),
        formatPercent(sharePpm, 1e6),
        ...[answered, forgone].map(formatNumber),
      ]),
  );
}
