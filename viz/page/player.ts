import { formatClock } from '../words/clock.ts';
import type { Store } from './store.ts';
import { element, buttonOf } from './elements.ts';

const SPEEDS = [1, 2, 5, 10, 30, 60, 120];
const MINUTE_US = 60_000_000;
/** Timeline zoom levels, in minutes. */
const SPANS = [1, 5, 15, 60, 360, 1_440];
const LIVE_MINUTES = 15;
/** The default speed is the slowest one that plays the whole run within this time. */
const COMFORTABLE_SECONDS = 45;
const PLAY = '<svg viewBox="0 0 16 16" aria-hidden="true"><path d="M4 2.5v11l9-5.5z"/></svg>';
const PAUSE = '<svg viewBox="0 0 16 16" aria-hidden="true"><path d="M4 2.5h3v11H4zM9 2.5h3v11H9z"/></svg>';

export class Player {
  private readonly store: Store;
  private readonly play = buttonOf('play', { test: 'play' });
  private readonly clock = document.createElement('output');
  private readonly newest = document.createElement('button');
  private lastMs = 0;

  constructor(store: Store) {
    this.store = store;
    this.play.addEventListener('click', () => this.toggle());
    this.clock.dataset['test'] = 'clock';
    const controls = document.querySelector('.controls')!;
    controls.append(this.play, this.clock, this.drawSpeed(), ...this.drawSpan());
    if (store.isLive) controls.append(this.drawNewest());
    controls.append(element('span', 'unit'));
    document.addEventListener('keydown', (event) => this.onKey(event));
    this.render();
    store.onChange((changed) => {
      if (changed.has('position') || changed.has('playback') || changed.has('frames')) this.render();
    });
  }

  private drawSpeed(): HTMLElement {
    const seconds = (this.store.untilUs - this.store.startUs) / 1_000_000;
    this.store.speed = SPEEDS.find((speed) => speed * COMFORTABLE_SECONDS >= seconds) ?? SPEEDS.at(-1)!;
    if (this.store.isLive) this.store.speed = 1;
    const choice = document.createElement('select');
    choice.setAttribute('aria-label', 'Speed');
    choice.dataset['test'] = 'speed';
    choice.append(...SPEEDS.map((speed) => new Option(`${speed}×`, String(speed))));
    choice.value = String(this.store.speed);
    choice.addEventListener('change', () => this.store.setSpeed(Number(choice.value)));
    return choice;
  }

  private drawSpan(): HTMLElement[] {
    const { store } = this;
    const spans = SPANS.filter(
      (minutes) => store.isLive || 2 * minutes * MINUTE_US <= store.untilUs - store.startUs,
    );
    if (spans.length === 0) return [];
    const choice = document.createElement('select');
    choice.setAttribute('aria-label', 'Timeline range');
    choice.dataset['test'] = 'span';
    choice.append(
      new Option(store.isLive ? 'from the start' : 'whole run', ''),
      ...spans.map(
        (minutes) => new Option(minutes < 60 ? `${minutes} min` : `${minutes / 60} h`, String(minutes)),
      ),
    );
    const apply = (): void => store.zoom(choice.value === '' ? null : Number(choice.value) * MINUTE_US);
    choice.addEventListener('change', apply);
    if (store.isLive) {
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

  private toggle(): void {
    const { store } = this;
    if (!store.isPlaying && store.positionUs >= store.endUs) {
      if (store.isLive) return;
      store.moveTo(store.startUs);
    }
    store.setPlaying(!store.isPlaying);
    if (!store.isPlaying) return;
    this.lastMs = performance.now();
    requestAnimationFrame((nowMs) => this.advance(nowMs));
  }

  private advance(nowMs: number): void {
    const { store } = this;
    if (!store.isPlaying) return;
    const passedUs = Math.max(0, nowMs - this.lastMs) * 1_000 * store.speed;
    this.lastMs = nowMs;
    store.moveTo(Math.min(store.positionUs + passedUs, store.endUs));
    if (store.positionUs >= store.endUs) store.setPlaying(false);
    else requestAnimationFrame((nextMs) => this.advance(nextMs));
  }

  private onKey(event: KeyboardEvent): void {
    const { store } = this;
    const target = event.target as Element;
    if (event.defaultPrevented) return;
    if (event.ctrlKey || event.metaKey || event.altKey || target.closest('select') !== null) return;
    // Let the space bar activate a focused button.
    if (event.key === ' ' && target.closest('button:not(.play)') !== null) return;
    const stride = event.shiftKey ? 10 : 1;
    const onSlider: Readonly<Record<string, () => void>> = {
      ArrowUp: () => store.step(stride),
      ArrowDown: () => store.step(-stride),
      PageUp: () => store.step(10),
      PageDown: () => store.step(-10),
    };
    const acts: Readonly<Record<string, () => void>> = {
      ...(target.closest('[role="slider"]') === null ? {} : onSlider),
      ' ': () => this.toggle(),
      ArrowRight: () => store.step(stride),
      ArrowLeft: () => store.step(-stride),
      Home: () => store.moveTo(store.startUs),
      End: () => store.moveTo(store.endUs),
      Escape: () => store.goBack(),
    };
    const act = acts[event.key];
    if (act === undefined) return;
    event.preventDefault();
    act();
  }

  private render(): void {
    const { isPlaying, isFollowing, isLive, positionUs, startUs, untilUs } = this.store;
    if (this.play.dataset['state'] !== String(isPlaying)) {
      this.play.dataset['state'] = String(isPlaying);
      this.play.innerHTML = isPlaying ? PAUSE : PLAY;
      this.play.setAttribute('aria-label', isPlaying ? 'Pause' : 'Play');
      this.play.title = `${isPlaying ? 'Pause' : 'Play'} (space); arrow keys step one frame, or ten with Shift`;
    }
    this.play.disabled = isLive && isFollowing;
    this.newest.setAttribute('aria-pressed', String(isFollowing));
    const now = element('strong', '', formatClock(positionUs - startUs, true));
    this.clock.replaceChildren(now, ` / ${formatClock(untilUs - startUs)}`);
    this.clock.dataset['us'] = String(Math.round(positionUs));
  }
}
