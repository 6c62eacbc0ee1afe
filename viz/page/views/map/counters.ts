import { colourOf, outcomeOfSeries, PLACE_LABELS, PLACES, reasonOf } from '../../../words/outcomes.ts';
import { drawLatencies } from './latency-table.ts';
import { labelOfOutcome, labelOfPodOutcome } from '../../outcomes-chart.ts';
import type { ViewContext } from '../../page-view.ts';
import type { Store } from '../../store.ts';
import { element, swatchOf } from '../../elements.ts';
import { formatNumber } from '../../../../formats/quantity-text.ts';

interface Row {
  readonly key: string;
  readonly label: string;
  readonly hint: string;
  readonly className: string;
  /** The series colour, or null if the row is not in the chart. */
  readonly colour: string | null;
  /** The count up to the playback position, and the total. */
  readonly counts: readonly [number, number];
}

/** Tables of request outcomes, so far and for the whole run. They also serve as the timeline chart's legend. */
export class Counters {
  private readonly store: Store;
  private readonly requests: HTMLTableElement;
  private readonly pods: HTMLTableElement;

  constructor({ store, side, signal }: ViewContext) {
    this.store = store;
    const heading = store.isLive ? 'all' : 'whole run';
    this.requests = createTable('Requests', store.summary?.warmUpUs ? 'after warm-up' : heading);
    this.pods = createTable('Pod requests', heading);
    const counters = side.querySelector('.counters')!;
    counters.append(this.requests, this.pods);
    if (store.summary?.requests.ok !== 0) counters.append(drawLatencies(store, signal));
    this.render();
    store.onChange((changed) => {
      if (changed.has('moment')) this.render();
    }, signal);
  }

  private render(): void {
    const { store, requests, pods } = this;
    const ofPods = podRowsOf(store);
    requests.tBodies[0].replaceChildren(...rowsOf(store).map(drawRow));
    pods.tBodies[0].replaceChildren(...ofPods.map(drawRow));
    pods.hidden = ofPods.length === 0;
    requests.hidden = store.summary?.requests.total === 0;
  }
}

function createTable(what: string, heading: string): HTMLTableElement {
  const table = document.createElement('table');
  table.innerHTML = `<thead><tr><th scope="col">${what}</th><th scope="col">so far</th><th scope="col">${heading}</th></tr></thead><tbody></tbody>`;
  return table;
}

function podRowsOf(store: Store): Row[] {
  const newest = store.frames.length - 1;
  return store.ofPods.map((series) => {
    const end = outcomeOfSeries(series);
    const inAll = store.summary?.pods?.ended[end] ?? store.sumAt(series, newest);
    return {
      key: series,
      label: labelOfPodOutcome(store, end),
      hint: '',
      className: 'part',
      colour: colourOf(series),
      counts: [store.sumAt(series, store.index), inAll],
    };
  });
}

function rowsOf(store: Store): Row[] {
  const { summary, index, frames } = store;
  const newest = frames.length - 1;
  const requests = summary?.requests;
  const sumOf = (names: readonly string[], at: number): number =>
    names.reduce((sum, name) => sum + store.sumAt(name, at), 0);
  const { errors } = store;
  const openAt = (at: number): number => (at < 0 ? 0 : frames[at].open);
  const totalAt = (at: number): number => store.totals[at] ?? 0;
  const row = (
    key: string,
    label: string,
    className: string,
    soFar: number,
    all: number,
    hint = '',
  ): Row => ({
    key,
    label,
    hint,
    className,
    colour: className === 'part' ? colourOf(key.replace('error-', '')) : null,
    counts: [soFar, all],
  });
  return [
    row('total', 'submitted', 'total', totalAt(index), requests?.total ?? totalAt(newest)),
    row('open', 'waiting', 'open', openAt(index), requests?.open ?? openAt(newest)),
    row('ok', 'answered', 'sum', sumOf(PLACES, index), requests?.ok ?? sumOf(PLACES, newest)),
    ...PLACES.map((place) =>
      row(
        place,
        PLACE_LABELS[place],
        'part',
        store.sumAt(place, index),
        requests?.servedBy[place] ?? store.sumAt(place, newest),
      ),
    ),
    row('refused', 'failed', 'sum', sumOf(errors, index), refusedIn(store, errors, newest)),
    ...errors.map((code) =>
      row(
        `error-${code}`,
        labelOfOutcome(store, code),
        'part',
        store.sumAt(code, index),
        requests === undefined ? store.sumAt(code, newest) : (requests.errors[code] ?? 0),
        `${code}: ${reasonOf(code)}`,
      ),
    ),
  ];
}

function refusedIn(store: Store, errors: readonly string[], newest: number): number {
  if (store.summary === null) return errors.reduce((sum, code) => sum + store.sumAt(code, newest), 0);
  return Object.values(store.summary.requests.errors).reduce((sum, count) => sum + count, 0);
}

function drawRow({ key, label, hint, className, colour, counts: [soFar, all] }: Row): HTMLTableRowElement {
  const name = document.createElement('th');
  name.scope = 'row';
  if (colour !== null) name.append(swatchOf(colour));
  name.append(label);
  if (hint !== '') name.title = hint;
  return element('tr', className, name, cellOf(`so-far-${key}`, soFar), cellOf(`total-${key}`, all));
}

function cellOf(test: string, count: number): HTMLTableCellElement {
  const cell = element('td', count === 0 ? 'zero' : '', formatNumber(count));
  cell.dataset['test'] = test;
  cell.dataset['value'] = String(count);
  return cell;
}
