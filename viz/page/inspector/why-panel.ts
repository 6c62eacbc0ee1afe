import { throttleFetch } from '../polling.ts';
import { openOnClick, redraw } from '../elements.ts';
import { rovingFocus } from '../roving-focus.ts';
import type { Store, Subject } from '../store.ts';
import { paragraphOf } from './members.ts';
import { SUBJECTS } from './subjects.ts';

/** Minimum delay between fetches during playback. */
const PAUSE_MS = 300;

/** The inspector for any selection other than a request. It refreshes when the selection or position changes. */
export class WhyPanel {
  private readonly store: Store;
  private readonly panel: HTMLElement;
  private readonly text = document.createElement('div');
  private readonly title = document.createElement('h2');
  private readonly refresh = throttleFetch(() => this.ask(), PAUSE_MS);
  private readonly markRows: () => void;

  constructor(store: Store, root: HTMLElement) {
    this.panel = root.querySelector('.reasons')!;
    this.store = store;
    this.panel.append(this.title, this.text);
    this.markRows = rovingFocus(this.text, 'button', ['ArrowUp', 'ArrowDown']);
    openOnClick(this.text, store);
    store.onChange((changed) => {
      if (changed.has('selection')) this.show();
      if (this.subject !== null && (changed.has('selection') || changed.has('position'))) this.refresh();
    });
  }

  private get subject(): Subject | null {
    const { selection } = this.store;
    return selection?.kind === 'request' ? null : selection;
  }

  private show(): void {
    const { subject } = this;
    this.panel.hidden = subject === null;
    this.text.replaceChildren();
    this.panel.scrollTop = 0;
    if (subject === null) return;
    this.showTitle(subject);
  }

  private showTitle({ kind, name }: Subject): void {
    this.title.textContent = SUBJECTS[kind]?.titleOf?.(this.store, name) ?? name;
  }

  private async ask(): Promise<void> {
    const { subject } = this;
    if (subject === null) return;
    const content = await this.tell(subject);
    // The selection may have changed during the fetch.
    if (this.subject !== subject) return;
    // The title may have been loaded together with the content.
    this.showTitle(subject);
    redraw(this.text, content);
    this.markRows();
  }

  private async tell({ kind, name }: Subject): Promise<readonly HTMLElement[]> {
    try {
      return (
        (await SUBJECTS[kind]?.tell(this.store, name)) ?? [
          paragraphOf(`No details are available for “${kind}”.`),
        ]
      );
    } catch (error) {
      return [paragraphOf((error as Error).message)];
    }
  }
}
