import type { Sequence, SequenceAnswer, SequenceSubject } from '../../../data/sequence/sequence.ts';
import { drawDownloads, originOf } from '../../download/downloads.ts';
import { element } from '../../elements.ts';
import { drawLegend } from '../../chart-legend.ts';
import type { PageView, ViewContext } from '../../page-view.ts';
import { subjectsOf } from './links.ts';
import { drawSequence, SEQUENCE_LEGEND, sequenceData, TIME_AXIS } from './sequence-chart.ts';
import './sequence.css';

const MAIN = `
  <section class="sequence-view" aria-label="Sequence chart">
    <form class="filters">
      <select aria-label="Violation, vote or deletion" data-test="sequence-subject" hidden></select>
      <label>Request <input size="8" placeholder="r1" autocomplete="off" data-test="sequence-request"></label>
      <button>Show</button>
      <label class="only"><input type="checkbox" data-test="only-causal"> Only the causal chain</label>
    </form>
    <div class="state" role="status" data-test="sequence-state"></div>
    <header hidden><h2 data-test="sequence-title"></h2></header>
    <div class="lanes" tabindex="0" role="group" aria-label="Messages in time order" hidden>
      <svg class="heads" aria-hidden="true"></svg>
      <svg class="messages" role="list" data-test="sequence"></svg>
    </div>
    <p class="notes" data-test="sequence-notes"></p>
  </section>`;

const WORKING = {
  trace: 'Reading the trace of this run…',
  rerun: 'This run has no trace of its messages, so the server is simulating it again…',
};

/** The Sequence view: the messages of one request, deletion, vote or violation. The option `of` names it. */
export const sequenceView: PageView = {
  id: 'sequence',
  label: 'Sequence',
  isFor: ({ isLive }) => !isLive,
  mount: (place) => {
    place.main.innerHTML = MAIN;
    new SequencePage(place);
  },
};

class SequencePage {
  private readonly place: ViewContext;
  private subjects: readonly SequenceSubject[] = [];
  private of: string | undefined;
  private sequence: Sequence | null = null;
  private loading = new AbortController();

  constructor(place: ViewContext) {
    this.place = place;
    const { store, signal } = place;
    this.bindControls();
    this.find('header').append(drawLegend(SEQUENCE_LEGEND), this.drawDownloads());
    const resizing = new ResizeObserver(() => this.draw());
    resizing.observe(place.main);
    signal.addEventListener('abort', () => {
      resizing.disconnect();
      this.loading.abort();
    });
    void this.start();
    store.onChange((changed) => {
      if (changed.has('options')) this.follow();
    }, signal);
  }

  private find<T extends Element = HTMLElement>(selector: string): T {
    return this.place.main.querySelector<T>(selector)!;
  }

  private async start(): Promise<void> {
    this.subjects = await subjectsOf(this.place.store);
    if (this.place.signal.aborted) return;
    const choice = this.find<HTMLSelectElement>('select');
    choice.hidden = this.subjects.length === 0;
    choice.append(
      new Option('Choose a chart', ''),
      ...this.subjects.map(({ of, title }) => new Option(title, of)),
    );
    this.follow();
  }

  private bindControls(): void {
    const { store } = this.place;
    const [id, only] = this.place.main.querySelectorAll('input');
    const choice = this.find<HTMLSelectElement>('select');
    choice.addEventListener('change', () => store.setOptions({ of: choice.value || null }));
    only.addEventListener('change', () => store.setOptions({ only: only.checked ? 'causal' : null }));
    this.find('form').addEventListener('submit', (event) => {
      event.preventDefault();
      const name = (id.value.trim().toLowerCase() || id.placeholder).replace(/^\d/, 'r$&');
      // Submitting again retries after an error.
      this.of = undefined;
      store.setOptions({ of: `${name.startsWith('p') ? 'pod-request' : 'request'}:${name}` });
    });
  }

  private follow(): void {
    const { of = '', only } = this.place.store.options;
    this.find<HTMLInputElement>('.only input').checked = only === 'causal';
    this.find<HTMLSelectElement>('select').value = this.subjects.some((one) => one.of === of) ? of : '';
    if (of !== this.of) {
      this.of = of;
      this.find<HTMLInputElement>('input').value = /^(?:pod-)?request:(.*)/.exec(of)?.[1] ?? '';
      this.sequence = null;
      this.loading.abort();
      this.loading = new AbortController();
      if (of !== '') void this.load(of, this.loading.signal);
      else
        this.say(
          'A sequence chart shows the messages of one request, deletion, vote or violation. Choose one above, or select it in another view and click “Sequence chart”.',
        );
    }
    this.draw();
  }

  /** The server holds each poll for a moment, and stops its work when the polls stop. */
  private async load(of: string, signal: AbortSignal): Promise<void> {
    this.say('Loading…');
    for (;;) {
      const answer = await this.place.store.source
        .get<SequenceAnswer>('sequence', { of })
        .catch(({ message }: Error): SequenceAnswer => ({ state: 'unavailable', reason: message }));
      if (signal.aborted) return;
      if (answer.state === 'unavailable') return this.say(answer.reason);
      if (answer.state === 'working') this.showProgress(WORKING[answer.from], answer.share);
      else {
        this.sequence = answer.sequence;
        this.say(answer.sequence.rows.length === 0 ? 'No messages were found for this chart.' : '');
        return this.draw();
      }
    }
  }

  private say(text: string): void {
    this.find('.state').textContent = text;
  }

  private showProgress(text: string, share: number): void {
    const state = this.find('.state');
    if (state.querySelector('progress') === null) state.replaceChildren(text, element('progress', ''));
    Object.assign(state.querySelector('progress')!, { value: share, ariaLabel: 'Progress' });
  }

  private get shown(): Sequence | null {
    const { sequence } = this;
    if (sequence === null || this.place.store.options['only'] !== 'causal') return sequence;
    const rows = sequence.rows.filter(({ isCausal }) => isCausal);
    const lanes = sequence.lanes.filter((lane) => rows.some(({ from, to }) => from === lane || to === lane));
    return { ...sequence, rows, lanes };
  }

  private draw(): void {
    const { shown } = this;
    const lanes = this.find('.lanes');
    this.find('header').hidden = shown === null;
    lanes.hidden = shown === null || shown.rows.length === 0;
    const hidden =
      'Heartbeats and other background messages are hidden, unless they are on the causal chain.';
    this.find('.notes').textContent = shown === null ? '' : [hidden, ...shown.notes].join(' ');
    if (shown === null) return;
    this.find('h2').textContent = shown.title;
    drawSequence(this.place.store, shown, this.find('.heads'), this.find('.messages'), lanes.clientWidth);
  }

  private drawDownloads(): HTMLElement {
    return drawDownloads({
      name: 'sequence',
      origin: originOf(this.place.store),
      figure: () => ({
        title: this.shown!.title,
        subtitle: [`${TIME_AXIS}; rows are evenly spaced.`, ...this.shown!.notes].join(' '),
        svg: [this.find<SVGSVGElement>('.heads'), this.find<SVGSVGElement>('.messages')],
        legend: SEQUENCE_LEGEND,
      }),
      data: () => sequenceData(this.shown!),
    });
  }
}
