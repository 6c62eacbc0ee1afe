import type { PageView } from '../page-view.ts';
import { rovingFocus } from '../roving-focus.ts';
import type { Store } from '../store.ts';
import { buttonOf } from '../elements.ts';

/** Shows a tab for each view that has data, and mounts the selected view. */
export class ViewSwitch {
  private readonly store: Store;
  private readonly views: readonly PageView[];
  private readonly tabs: HTMLElement;
  private readonly main: HTMLElement;
  private readonly side: HTMLElement;
  private readonly markTabs: () => void;
  private offered: readonly PageView[] = [];
  private mounted: PageView | null = null;
  private leaving = new AbortController();

  constructor(store: Store, root: HTMLElement, views: readonly PageView[], signal: AbortSignal) {
    this.store = store;
    this.views = views;
    this.tabs = root.querySelector('.views')!;
    this.main = root.querySelector('.view')!;
    this.side = root.querySelector('.lists')!;
    this.main.id = `${store.idPrefix}view`;
    signal.addEventListener('abort', () => this.leaving.abort());
    this.markTabs = rovingFocus(this.tabs, 'button', ['ArrowLeft', 'ArrowRight'], (tab) =>
      store.showView((tab as HTMLElement).dataset['view']!),
    );
    this.show();
    store.onChange((changed) => {
      if (changed.has('view') || changed.has('frames')) this.show();
    });
  }

  offers(id: string): boolean {
    return this.offered.some((view) => view.id === id);
  }

  private show(): void {
    const { store } = this;
    const offered = this.views.filter((view) => view.isFor(store));
    const view = offered.find(({ id }) => id === store.view) ?? offered[0];
    store.view = view.id;
    // In live mode, a view's data may arrive later.
    if (offered.length !== this.offered.length) this.drawTabs(offered);
    this.offered = offered;
    for (const tab of this.tabs.querySelectorAll<HTMLElement>('button'))
      tab.setAttribute('aria-selected', String(tab.dataset['view'] === view.id));
    this.markTabs();
    if (view === this.mounted) return;
    this.leaving.abort();
    this.leaving = new AbortController();
    this.main.replaceChildren();
    this.side.replaceChildren();
    this.main.setAttribute('aria-labelledby', `${store.idPrefix}view-${view.id}`);
    this.mounted = view;
    view.mount({ store, main: this.main, side: this.side, signal: this.leaving.signal });
  }

  private drawTabs(views: readonly PageView[]): void {
    this.tabs.hidden = views.length < 2;
    this.tabs.replaceChildren(
      ...views.map(({ id, label }) => {
        const tab = buttonOf('', { test: `view-${id}`, view: id }, label);
        tab.role = 'tab';
        tab.id = `${this.store.idPrefix}view-${id}`;
        tab.setAttribute('aria-controls', this.main.id);
        tab.addEventListener('click', () => this.store.showView(id));
        return tab;
      }),
    );
  }
}
