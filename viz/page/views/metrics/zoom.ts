import { formatClock } from '../../../words/clock.ts';
import { buttonOf, element } from '../../elements.ts';
import type { Store } from '../../store.ts';

const SECOND_US = 1_000_000;
const LEAST_SECONDS = 2;

/** The visible range of a metric chart. The URL option `zoom` holds it in seconds, e.g. `60-120`. */
export class Zoom {
  /** Fields for the start and the end, and a button that resets them. */
  readonly controls: HTMLElement;
  private readonly store: Store;
  private readonly fields = [element('input', ''), element('input', '')];
  private readonly reset = buttonOf('', { test: 'zoom-reset' }, 'Reset zoom');

  constructor(store: Store, chart: SVGSVGElement) {
    this.store = store;
    const [from, until] = this.fields;
    this.controls = element(
      'div',
      'zoom',
      element('label', '', 'From ', from),
      element('label', '', 'to ', until),
      this.reset,
    );
    this.fields.forEach((field, i) => {
      Object.assign(field, { size: 6, title: 'A time such as 1:30, or a number of seconds' });
      field.dataset['test'] = i === 0 ? 'zoom-from' : 'zoom-until';
      field.addEventListener('input', () => field.setCustomValidity(''));
      field.addEventListener('change', () => this.readFields(field));
    });
    this.reset.addEventListener('click', () => this.set(0, Infinity));
    chart.addEventListener('keydown', (event) => this.onKey(event));
  }

  /** An invalid option, or one beyond the end, selects the whole run. */
  get range(): [number, number] {
    const { durationUs, options } = this.store;
    const [fromUs, untilUs] = (options['zoom'] ?? '').split('-').map((text) => Number(text) * SECOND_US);
    return fromUs < untilUs && fromUs < durationUs
      ? [fromUs, Math.min(untilUs, durationUs)]
      : [0, durationUs];
  }

  set(fromUs: number, untilUs: number): void {
    const end = Math.ceil(this.store.durationUs / SECOND_US);
    const from = Math.max(0, Math.min(Math.round(fromUs / SECOND_US), end - LEAST_SECONDS));
    const until = Math.min(end, Math.max(Math.round(untilUs / SECOND_US), from + LEAST_SECONDS));
    this.store.setOptions({ zoom: from === 0 && until === end ? null : `${from}-${until}` });
  }

  show(): void {
    this.fields.forEach((field, i) => {
      if (field !== document.activeElement) field.value = formatClock(this.range[i]);
    });
    this.reset.disabled = this.store.options['zoom'] === undefined;
  }

  private readFields(changed: HTMLInputElement): void {
    const [fromUs, untilUs] = this.fields.map(({ value }) => parseClock(value));
    if (fromUs < untilUs) return this.set(fromUs, untilUs);
    changed.setCustomValidity('Enter a time such as 1:30. The start must be before the end.');
    changed.reportValidity();
  }

  /** Zooms around the playhead, or around the middle if the playhead is not visible. */
  private onKey(event: KeyboardEvent): void {
    const factor = ({ '+': 0.5, '=': 0.5, '-': 2, '0': Infinity } as Partial<Record<string, number>>)[
      event.key
    ];
    if (factor === undefined || event.ctrlKey || event.metaKey) return;
    event.preventDefault();
    const { positionUs, durationUs } = this.store;
    const [fromUs, untilUs] = this.range;
    const spanUs = Math.min(durationUs, (untilUs - fromUs) * factor);
    const centreUs = positionUs >= fromUs && positionUs <= untilUs ? positionUs : (fromUs + untilUs) / 2;
    const startUs = Math.max(0, Math.min(centreUs - spanUs / 2, durationUs - spanUs));
    this.set(startUs, spanUs === durationUs ? Infinity : startUs + spanUs);
  }
}

/** Parses `90`, `1:30` or `0:01:30`. Returns NaN for anything else. */
function parseClock(text: string): number {
  if (!/^\s*(\d+:){0,2}\d+(\.\d+)?\s*$/.test(text)) return NaN;
  return text.split(':').reduce((seconds, part) => seconds * 60 + Number(part), 0) * SECOND_US;
}
