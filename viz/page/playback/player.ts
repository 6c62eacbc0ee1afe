import { formatClock, formatSpan } from '../../words/clock.ts';
import { SPEEDS, type Clock } from '../clock.ts';
import type { Store } from '../store.ts';
import { element, buttonOf } from '../elements.ts';

const MINUTE_US = 60_000_000;
/** Timeline zoom levels, in minutes. */
const SPANS = [1, 5, 15, 60, 360, 1_440];
const LIVE_MINUTES = 15;
const PLAY = '<svg viewBox="0 0 16 16" aria-hidden="true"><path d="M4 2.5v11l9-5.5z"/></svg>';
const PAUSE = '<svg viewBox="0 0 16 16" aria-hidden="true"><path d="M4 2.5h3v11H4zM9 2.5h3v11H9z"/></svg>';

/** The playback controls and keyboard shortcuts of one dashboard. */
export class Player {
  private readonly store: Store;
  private readonly clock: Clock;
  private readonly root: HTMLElement;
  private readonly openFinder: () => void;
  private readonly play = buttonOf('play', { test: 'play' });
  private readonly time = element('output', '');
  private readonly speed = element('select', '');
  private readonly span = element('select', '');
  private readonly newest = element('button', '');

  constructor(store: Store, root: HTMLElement, signal: AbortSignal, openFinder: () => void) {
    this.store = store;
    this.openFinder = openFinder;
    this.clock = store.clock;
    this.root = root;
    this.play.addEventListener('click', () => this.clock.toggle());
    this.time.dataset['test'] = 'clock';
    const controls = root.querySelector('.controls')!;
    controls.append(this.play, this.time, this.drawSpeed(), ...this.drawSpan());
    if (store.isRunning) controls.append(this.drawNewest());
    controls.append(element('span', 'unit'));
    document.addEventListener('keydown', (event) => this.onKey(event), { signal });
    this.render();
    this.showChoices();
    store.onChange((changed) => {
      if (changed.has('position') || changed.has('playback') || changed.has('frames')) this.render();
      if (changed.has('playback') || changed.has('window')) this.showChoices();
    });
  }

  private drawSpeed(): HTMLElement {
    const choice = this.speed;
    choice.setAttribute('aria-label', 'Speed');
    choice.dataset['test'] = 'speed';
    choice.append(...SPEEDS.map((speed) => new Option(`${speed}×`, String(speed))));
    choice.addEventListener('change', () => this.clock.setSpeed(Number(choice.value)));
    return choice;
  }

  private drawSpan(): HTMLElement[] {
    const { store } = this;
    const spans = SPANS.filter(
      (minutes) => store.isRunning || 2 * minutes * MINUTE_US <= store.untilUs - store.startUs,
    );
    if (spans.length === 0) return [];
    const choice = this.span;
    choice.setAttribute('aria-label', 'Timeline range');
    choice.dataset['test'] = 'span';
    choice.append(
      new Option(store.isRunning ? 'from the start' : 'whole run', ''),
      ...spans.map(
        (minutes) => new Option(minutes < 60 ? `${minutes} min` : `${minutes / 60} h`, String(minutes)),
      ),
    );
    const apply = (): void => this.clock.zoom(choice.value === '' ? null : Number(choice.value) * MINUTE_US);
    choice.addEventListener('change', apply);
    if (store.isRunning) {
      choice.value = String(LIVE_MINUTES);
      apply();
    }
    return [choice];
  }

  private drawNewest(): HTMLElement {
    this.newest.type = 'button';
    this.newest.className = 'newest';
    this.newest.dataset['test'] = 'newest';
    this.newest.textContent = 'Now';
    this.newest.title = 'Follow the newest frame (End)';
    this.newest.addEventListener('click', () => this.store.moveTo(this.store.untilUs));
    return this.newest;
  }

  /** Shows the clock's settings, which another dashboard may have changed. */
  private showChoices(): void {
    const { speed, window } = this.clock;
    this.speed.value = String(speed);
    const value = window.spanUs === null ? '' : String(window.spanUs / MINUTE_US);
    // A URL can name any span.
    if (window.spanUs !== null && ![...this.span.options].some((option) => option.value === value))
      this.span.append(new Option(formatSpan(window.spanUs), value));
    this.span.value = value;
  }

  private onKey(event: KeyboardEvent): void {
    const { store, clock } = this;
    const target = event.target as Element;
    // The dashboard that has the focus handles the key, and otherwise the first one does.
    if (event.defaultPrevented || (target.closest('.dashboard') ?? this.root) !== this.root) return;
    if (
      event.ctrlKey ||
      event.metaKey ||
      event.altKey ||
      target.closest('select, input, textarea, dialog, [contenteditable]') !== null
    )
      return;
    // Let the space bar activate a focused button.
    if (event.key === ' ' && target.closest('button:not(.play)') !== null) return;
    const stride = event.shiftKey ? 10 : 1;
    const onSlider: Readonly<Record<string, () => void>> = {
      ArrowUp: () => clock.step(stride),
      ArrowDown: () => clock.step(-stride),
      PageUp: () => clock.step(10),
      PageDown: () => clock.step(-10),
    };
    const acts: Readonly<Record<string, () => void>> = {
      ...(target.closest('[role="slider"]') === null ? {} : onSlider),
      ' ': () => clock.toggle(),
      ArrowRight: () => clock.step(stride),
      ArrowLeft: () => clock.step(-stride),
      Home: () => store.moveTo(store.startUs),
      End: () => clock.moveTo(clock.endUs),
      Escape: () => store.goBack(),
      n: () => this.skip(1),
      p: () => this.skip(-1),
      '/': this.openFinder,
      '?': this.openFinder,
    };
    const act = acts[event.key];
    if (act === undefined) return;
    event.preventDefault();
    act();
  }

  /** Pauses at the next or previous event, or start or end of a fault. */
  private skip(direction: 1 | -1): void {
    const { happenings, faults, positionUs } = this.store;
    const [timeUs] = [
      ...happenings.map(({ atUs }) => atUs),
      ...faults.flatMap(({ atUs, untilUs }) => [atUs, untilUs ?? atUs]),
    ]
      .filter((atUs) => (atUs - positionUs) * direction > 0)
      .sort((left, right) => (left - right) * direction);
    this.clock.setPlaying(false);
    if (timeUs !== undefined) this.clock.moveTo(timeUs);
  }

  private render(): void {
    const { isPlaying, isFollowing, isRunning, positionUs, untilUs } = this.clock;
    const { startUs } = this.store;
    if (this.play.dataset['state'] !== String(isPlaying)) {
      this.play.dataset['state'] = String(isPlaying);
      this.play.innerHTML = isPlaying ? PAUSE : PLAY;
      this.play.setAttribute('aria-label', isPlaying ? 'Pause' : 'Play');
      this.play.title = `${isPlaying ? 'Pause' : 'Play'} (space); arrow keys step one frame, or ten with Shift`;
    }
    this.play.disabled = isRunning && isFollowing;
    this.newest.setAttribute('aria-pressed', String(isFollowing));
    const now = element('strong', '', formatClock(positionUs - startUs, true));
    this.time.replaceChildren(now, ` / ${formatClock(untilUs - startUs)}`);
    this.time.dataset['us'] = String(Math.round(positionUs));
  }
}
