/** The time range visible on the timeline. It scrolls to keep the playback position in view. */
export class TimeWindow {
  /** The visible duration, or null for the whole run. */
  spanUs: number | null = null;
  private fromUs = 0;

  /** Returns the visible range, clamped to `startUs` and `untilUs`. */
  range(startUs: number, untilUs: number): readonly [number, number] {
    if (this.spanUs === null || untilUs - startUs <= this.spanUs) return [startUs, untilUs];
    const fromUs = Math.min(Math.max(this.fromUs, startUs), untilUs - this.spanUs);
    return [fromUs, fromUs + this.spanUs];
  }

  /** Scrolls `positionUs` into view. Returns true if the window moved. */
  keep(positionUs: number): boolean {
    if (this.spanUs === null) return false;
    if (positionUs >= this.fromUs && positionUs <= this.fromUs + this.spanUs) return false;
    // Leave most of the window in the direction of travel.
    const share = positionUs > this.fromUs ? 0.1 : 0.9;
    this.fromUs = positionUs - share * this.spanUs;
    return true;
  }

  follow(endUs: number): void {
    if (this.spanUs !== null) this.fromUs = endUs - this.spanUs;
  }

  /** Sets the visible duration, centred on `positionUs`. */
  zoom(spanUs: number | null, positionUs: number): void {
    this.spanUs = spanUs;
    if (spanUs !== null) this.fromUs = positionUs - spanUs / 2;
  }
}
