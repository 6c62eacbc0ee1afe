import { SharedAxes } from './shared-axes.ts';
import type { StoreChange, Store } from './store.ts';
import { TimeWindow } from './time-window.ts';

export const SPEEDS = [1, 2, 5, 10, 30, 60, 120];
/** The default speed is the slowest one that plays the whole run within this time. */
const COMFORTABLE_SECONDS = 45;

/** The playback position, speed and visible time range. Dashboards that share a clock move together, and share their axes. */
export class Clock {
  positionUs = 0;
  isPlaying = false;
  /** If true, the position follows the newest frame of a live federation. */
  isFollowing = false;
  speed = 1;
  readonly window = new TimeWindow();
  readonly axes = new SharedAxes();
  private stores: readonly Store[] = [];
  private animation = 0;

  get isRunning(): boolean {
    return this.stores.some(({ isRunning }) => isRunning);
  }

  /** The time of the last frame of any run. */
  get endUs(): number {
    return Math.max(0, ...this.stores.map(({ endUs }) => endUs));
  }

  /** The end of the timeline. */
  get untilUs(): number {
    return Math.max(0, ...this.stores.map(({ durationUs }) => durationUs));
  }

  /** Adds a run. The first run determines the initial speed. */
  attach(store: Store): void {
    this.stores = [...this.stores, store];
    if (this.stores.length > 1) return this.tell('window', 'position');
    const seconds = this.untilUs / 1_000_000;
    const fitting = SPEEDS.find((speed) => speed * COMFORTABLE_SECONDS >= seconds) ?? SPEEDS.at(-1)!;
    this.speed = store.isRunning ? 1 : fitting;
    this.isFollowing = store.isRunning;
    this.follow();
  }

  detach(store: Store): void {
    this.stores = this.stores.filter((one) => one !== store);
    this.positionUs = Math.min(this.positionUs, this.endUs);
    this.axes.forget(store);
    this.tell('window', 'axes', 'position');
  }

  /** Moves to the newest frame if the clock is following. */
  follow(): void {
    if (!this.isFollowing) return;
    this.positionUs = this.endUs;
    this.window.follow(this.endUs);
  }

  /** Seeks to a time. In live mode, seeking before the newest frame stops following. */
  moveTo(timeUs: number): void {
    // Clamp to the last frame, because an interrupted run's timeline extends beyond its data.
    this.positionUs = Math.min(Math.max(timeUs, 0), this.endUs);
    if (this.isRunning) this.isFollowing = this.positionUs >= this.endUs;
    if (this.window.keep(this.positionUs)) this.tell('window');
    this.tell('position');
  }

  /** Pauses, and moves by a number of frames of the longest run. */
  step(count: number): void {
    const { frames, index } = this.stores.find(({ endUs }) => endUs === this.endUs)!;
    this.setPlaying(false);
    this.moveTo(frames[Math.min(index + count, frames.length - 1)]?.timeUs ?? 0);
  }

  /** Plays or pauses. At the end of a recorded run, it plays from the start. */
  toggle(): void {
    if (!this.isPlaying && this.positionUs >= this.endUs) {
      if (this.isRunning) return;
      this.moveTo(0);
    }
    this.setPlaying(!this.isPlaying);
  }

  setPlaying(isPlaying: boolean): void {
    if (isPlaying === this.isPlaying) return;
    this.isPlaying = isPlaying;
    this.tell('playback');
    if (isPlaying) this.advanceFrom(performance.now());
    else cancelAnimationFrame(this.animation);
  }

  setSpeed(speed: number): void {
    this.speed = speed;
    this.tell('playback');
  }

  /** Sets the duration visible on the timeline. Null shows the whole run. */
  zoom(spanUs: number | null): void {
    this.window.zoom(spanUs, this.positionUs);
    this.follow();
    this.tell('window');
  }

  private advanceFrom(lastMs: number): void {
    this.animation = requestAnimationFrame((nowMs) => {
      this.moveTo(this.positionUs + Math.max(0, nowMs - lastMs) * 1_000 * this.speed);
      if (this.positionUs >= this.endUs) this.setPlaying(false);
      else this.advanceFrom(nowMs);
    });
  }

  private tell(...aspects: StoreChange[]): void {
    for (const store of this.stores) store.tell(...aspects);
  }
}
