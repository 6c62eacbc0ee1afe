import type { RequestRow } from '../../../data/view.ts';
import { throttleFetch } from '../../polling.ts';
import { formatClock, formatSpan } from '../../../words/clock.ts';
import { buttonOf, element, messageOf, redraw, swatchOf, textOf } from '../../elements.ts';
import { colourOf, seriesOf } from '../../../words/outcomes.ts';
import type { ViewContext } from '../../page-view.ts';
import { drawHomeChoice, drawOutcomeChoice, openRequest, describeRoute } from '../../requests.ts';
import { rovingFocus } from '../../roving-focus.ts';
import { shortNodeName } from '../../../words/sentences.ts';
import { labelOfOutcome } from '../../outcomes-chart.ts';
import type { Store } from '../../store.ts';
import { ServerUnreachable } from '../../source/source.ts';

const MOST_ROWS = 100;
/** Minimum delay between fetches during playback. */
const PAUSE_MS = 250;

/** Lists the requests completed or waiting at the playback position, newest first. A click opens the trace. */
export class RequestList {
  private readonly store: Store;
  private readonly rows: HTMLElement;
  private shown: readonly RequestRow[] = [];
  private readonly refresh: () => void;
  private readonly markRows: () => void;

  constructor(place: ViewContext) {
    const { store, side, signal } = place;
    this.store = store;
    this.refresh = throttleFetch(() => this.ask(), PAUSE_MS, signal);
    this.rows = side.querySelector('.requests .rows')!;
    this.markRows = rovingFocus(this.rows, 'button', ['ArrowUp', 'ArrowDown']);
    side.querySelector('.filters')!.append(drawOutcomeChoice(place), drawHomeChoice(place));
    this.rows.addEventListener('click', (event) => {
      const id = (event.target as Element).closest<HTMLElement>('[data-id]')?.dataset['id'];
      const row = this.shown.find((one) => one.id === id);
      if (row !== undefined) openRequest(store, row);
    });
    store.onChange((changed) => {
      if (changed.has('position') || changed.has('options') || changed.has('requests')) this.refresh();
    }, signal);
    this.refresh();
  }

  private async ask(): Promise<void> {
    const { positionUs, options } = this.store;
    const { outcome, from } = options;
    try {
      const rows = await this.store.source.rows(
        { untilUs: positionUs, outcome, from, order: 'last' },
        MOST_ROWS,
      );
      this.draw(rows, positionUs);
    } catch (error) {
      if (!(error instanceof ServerUnreachable))
        this.rows.replaceChildren(messageOf((error as Error).message));
    }
  }

  private draw(rows: readonly RequestRow[], positionUs: number): void {
    this.shown = rows;
    const isFiltered = this.store.options['outcome'] !== undefined;
    const none = isFiltered ? 'No matching requests so far.' : 'No request has completed yet.';
    redraw(
      this.rows,
      rows.length === 0 ? [messageOf(none)] : rows.map((row) => this.drawRow(row, positionUs)),
    );
    this.markRows();
  }

  private drawRow(row: RequestRow, positionUs: number): HTMLLIElement {
    const isWaiting = row.endedUs > positionUs;
    const button = buttonOf(isWaiting ? 'waiting' : '', {
      id: row.id,
      test: 'request',
      outcome: row.outcome,
    });
    const swatch = swatchOf(isWaiting ? '' : colourOf(seriesOf(row.outcome, row.servedBy)));
    const shown = isWaiting ? 'waiting' : labelOfOutcome(this.store, row.outcome);
    const spanUs = (isWaiting ? positionUs : row.endedUs) - row.askedUs;
    // Do not reveal the serving cluster while the request is still waiting.
    const way = describeRoute(this.store.header, isWaiting ? { ...row, server: null } : row);
    button.append(
      swatch,
      textOf('outcome', shown),
      textOf('span', formatSpan(spanUs)),
      textOf('way', `${way} · ${shortNodeName(row.model)}`),
      textOf('time', formatClock(row.askedUs - this.store.startUs, true)),
    );
    return element('li', '', button);
  }
}
