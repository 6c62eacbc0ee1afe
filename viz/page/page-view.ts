import type { Store } from './store.ts';

/** A dashboard view, with its own tab and URL. Views are registered in views.ts. */
export interface PageView {
  /** Identifies the view in the URL. */
  readonly id: string;
  readonly label: string;
  /** Returns true if there is data for this view; otherwise its tab is hidden. Called again for each new frame. */
  isFor(store: Store): boolean;
  /** Renders the view and subscribes to the store. The caller removes the view's elements when it closes. */
  mount(place: ViewContext): void;
}

/** The containers and state that a view is mounted with. */
export interface ViewContext {
  readonly store: Store;
  /** The main area, above the timeline. */
  readonly main: HTMLElement;
  /** The side panel, for lists. It collapses when empty, and the inspector replaces it during a selection. */
  readonly side: HTMLElement;
  /** Aborted when the view closes. Pass it to `store.onChange`, and use it to stop timers and observers. */
  readonly signal: AbortSignal;
}
