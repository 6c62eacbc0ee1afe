import type { RequestRow } from '../../../data/view.ts';
import { throttleFetch } from '../../polling.ts';
import { formatClock, formatSpan } from '../../../words/clock.ts';
import { buttonOf, element, redraw, swatchOf, textOf } from '../../elements.ts';
import { colourOf, seriesOf } from '../../../words/outcomes.ts';
import type { ViewContext } from '../../page-view.ts';
import { openRequest, describeRoute } from '../../requests.ts';
import { rovingFocus } from '../../roving-focus.ts';
import { shortNodeName } from '../../../words/sentences.ts';
import { labelOfOutcome } from '../../outcomes-chart.ts';
import type { Store } from '../../store.ts';
import { cellOf, type Layout } from '../../table.ts';
import { ServerUnreachable, WAITING } from '../../source/source.ts';
import { formatNumber } from '../../../../formats/quantity-text.ts';

const MOST_ROWS = 200;
/** Minimum delay between fetches during playback. */
const PAUSE_MS = 500;

interface Column extends Layout {
  readonly heading: string | (() => HTMLElement);
  /** Hides the column in live mode, where only the serving node has the data. */
  readonly isOfRuns?: true;
  draw(row: RequestRow, store: Store, longestUs: number): string | HTMLElement;
}

const COLUMNS: readonly Column[] = [
  { heading: 'Outcome', draw: drawOutcome },
  {
    heading: 'Latency',
    isNumber: true,
    draw: ({ askedUs, endedUs }) => formatSpan(endedUs - askedUs),
  },
  { heading: nameShares, needs: 'some', isOfRuns: true, draw: drawShares },
  { heading: 'Origin → serving cluster', draw: (row, { header }) => describeRoute(header, row) },
  {
    heading: 'Answered by',
    needs: 'much',
    draw: ({ server }) => (server === null ? '' : shortNodeName(server)),
  },
  { heading: 'Model', needs: 'some', draw: ({ model }) => shortNodeName(model) },
  {
    heading: 'Tokens',
    needs: 'much',
    isNumber: true,
    isOfRuns: true,
    draw: ({ contextTokens, generatedTokens }) =>
      `${formatNumber(contextTokens ?? 0)} → ${formatNumber(generatedTokens ?? 0)}`,
  },
  {
    heading: 'Submitted',
    needs: 'some',
    isNumber: true,
    draw: ({ askedUs }, { startUs }) => formatClock(askedUs - startUs, true),
  },
  { heading: 'ID', needs: 'some', isNumber: true, draw: ({ id }) => id },
];

/** A table of the slowest or newest requests in the timeline's visible range. A click opens the trace. */
export class RequestTable {
  private readonly store: Store;
  private readonly table: HTMLTableElement;
  private readonly columns: readonly Column[];
  private readonly refresh: () => void;
  private readonly markRows: () => void;
  private shown: readonly RequestRow[] = [];

  constructor({ store, main, signal }: ViewContext) {
    this.store = store;
    this.refresh = throttleFetch(() => this.ask(), PAUSE_MS, signal);
    this.table = main.querySelector('table')!;
    this.columns = COLUMNS.filter(({ isOfRuns }) => isOfRuns === undefined || !store.isLive);
    const head = this.table.createTHead().insertRow();
    head.append(
      ...this.columns.map((column) => {
        const { heading } = column;
        return cellOf('th', column, typeof heading === 'string' ? heading : heading());
      }),
    );
    const body = this.table.createTBody();
    this.markRows = rovingFocus(body, 'button', ['ArrowUp', 'ArrowDown']);
    body.addEventListener('click', (event) => {
      const id = (event.target as Element).closest('tr')?.dataset['id'];
      const row = this.shown.find((one) => one.id === id);
      if (row !== undefined) openRequest(store, row);
    });
    store.onChange((changed) => {
      // Only the `waiting` filter depends on the playback position.
      const isMoved = changed.has('position') && store.options['outcome'] === WAITING;
      if (isMoved || changed.has('options') || changed.has('window') || changed.has('requests'))
        this.refresh();
      if (changed.has('selection')) this.markSelected();
    }, signal);
    this.refresh();
  }

  private async ask(): Promise<void> {
    const { store } = this;
    const { outcome, from, model, order } = store.options;
    const [fromUs, lastUs] = store.window.range(store.startUs, store.untilUs);
    const untilUs = outcome === WAITING ? store.positionUs : lastUs;
    try {
      const wanted = {
        fromUs,
        untilUs,
        outcome,
        from,
        model,
        order: order === 'last' ? order : 'slowest',
      } as const;
      this.draw(await store.source.rows(wanted, MOST_ROWS));
    } catch (error) {
      if (!(error instanceof ServerUnreachable)) this.say((error as Error).message);
    }
  }

  private draw(rows: readonly RequestRow[]): void {
    this.shown = rows;
    if (rows.length === 0) return this.say('No matching requests in this range.');
    const longestUs = Math.max(...rows.map(({ askedUs, endedUs }) => endedUs - askedUs));
    redraw(
      this.table.tBodies[0],
      rows.map((row) => {
        const cells = this.columns.map((column) =>
          cellOf('td', column, column.draw(row, this.store, longestUs)),
        );
        const line = element('tr', '', ...cells);
        line.dataset['id'] = row.id;
        return line;
      }),
    );
    this.markRows();
    this.markSelected();
  }

  private say(text: string): void {
    const cell = element('td', '', text);
    cell.colSpan = this.columns.length;
    this.table.tBodies[0].replaceChildren(element('tr', '', cell));
  }

  private markSelected(): void {
    const { selection } = this.store;
    const selected = selection?.kind === 'request' ? selection.name : null;
    for (const line of this.table.tBodies[0].rows)
      line.toggleAttribute('data-selected', line.dataset['id'] === selected);
  }
}

/** CSS stretches this button over the whole row. */
function drawOutcome({ id, outcome, servedBy }: RequestRow, store: Store): HTMLElement {
  const swatch = swatchOf(colourOf(seriesOf(outcome, servedBy)));
  return buttonOf('', { id, test: 'request-row' }, swatch, labelOfOutcome(store, outcome));
}

function nameShares(): HTMLElement {
  const names = document.createElement('span');
  for (const name of ['in transit', 'waiting', 'computing'])
    names.append(element('i', `swatch ${name.replaceAll(' ', '-')}`), name);
  return names;
}

/** Draws an answered request's latency breakdown, scaled to the slowest request in the table. */
function drawShares(row: RequestRow, _store: Store, longestUs: number): HTMLElement {
  const { askedUs, endedUs, waitedUs = null, computedUs = null } = row;
  if (waitedUs === null || computedUs === null)
    return textOf('no-shares', row.outcome === 'OK' ? 'not recorded' : 'no breakdown without an answer');
  const bar = textOf('time-shares', '');
  const shares = [
    ['in transit', endedUs - askedUs - waitedUs - computedUs],
    ['waiting', waitedUs],
    ['computing', computedUs],
  ] as const;
  for (const [name, spanUs] of shares) {
    const part = textOf(name.replaceAll(' ', '-'), '');
    part.style.width = `${((100 * spanUs) / longestUs).toFixed(1)}%`;
    bar.append(part);
  }
  const description = shares.map(([name, spanUs]) => `${formatSpan(spanUs)} ${name}`).join(', ');
  bar.title = description;
  bar.role = 'img';
  bar.ariaLabel = description;
  return bar;
}
