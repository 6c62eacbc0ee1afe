import type { Store } from './store.ts';

type Extent = readonly [low: number, high: number];

interface Entry {
  readonly store: Store;
  readonly chart: string;
  readonly quantity: string;
  readonly extent: Extent;
}

/** Gives the same chart in the dashboards of a pair one vertical scale, so that equal heights mean equal values. */
export class SharedAxes {
  private entries: readonly Entry[] = [];

  /**
   * Returns an extent that also covers the other dashboard's chart, if that shows the same quantity. If this chart's own
   * extent has changed, the other store gets the change `axes`, and its chart must then draw itself again.
   */
  cover(store: Store, chart: string, quantity: string, extent: Extent): [number, number] {
    const own = this.entries.find((one) => one.store === store && one.chart === chart);
    this.entries = [...this.entries.filter((one) => one !== own), { store, chart, quantity, extent }];
    const same = this.entries.filter((one) => one.chart === chart);
    if (own?.quantity !== quantity || own.extent.some((end, i) => end !== extent[i]))
      for (const other of same) if (other.store !== store) other.store.tell('axes');
    const ends = same.flatMap((one) => (one.quantity === quantity ? one.extent : []));
    return [Math.min(...ends), Math.max(...ends)];
  }

  forget(store: Store): void {
    this.entries = this.entries.filter((one) => one.store !== store);
  }
}
