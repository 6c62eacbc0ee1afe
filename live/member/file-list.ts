/** The list of files and folders, with navigation, search and selection. */
import { foldersOf, splitPath } from '../client/file-paths.ts';
import type { Library, LibraryPod } from '../client/pod-library.ts';
import { button, element, note, paragraph, stack } from './elements.ts';
import { iconButton, showRow } from './file-row.ts';
import { FileTree, type Row } from './file-tree.ts';
import { formatBytes, counted, formatNumber } from '../../formats/quantity-text.ts';

const FIRST_ROWS = 100;
const MORE_ROWS = 500;

/** The folder that was open last, to which a visit to the tab returns. */
let lastFolder = '';

interface ListActions {
  /** @param folder the folder that the rows' names are relative to */
  readonly download: (rows: readonly Row[], folder: string) => void;
  readonly remove: (rows: readonly Row[]) => void;
  readonly refresh: () => void;
  readonly showDetails: (pod: LibraryPod) => HTMLElement;
}

export class FileList {
  readonly box: HTMLElement;
  /** The open folder. It is stored in the history entry, so that Back works without private names in the address. */
  folder: string = history.state?.folder ?? lastFolder;
  private readonly actions: ListActions;
  private tree = new FileTree([]);
  private library: Library | undefined;
  private rows: Row[] = [];
  private shownCount = FIRST_ROWS;
  private readonly selected = new Set<Row['key']>();
  /** The open details. They keep their state, such as a sharing code, until their file changes. */
  private readonly opened = new Map<Row['key'], { version: string; card: HTMLElement }>();

  private readonly trail = element('div', { className: 'trail', role: 'group', ariaLabel: 'Open folder' });
  private readonly search = element('input', {
    type: 'search',
    ariaLabel: 'Search by name or folder',
    placeholder: 'Search all files',
    oninput: () => this.restart(),
  });
  private readonly all = element('input', {
    type: 'checkbox',
    ariaLabel: 'Select all',
    onchange: () => this.selectAll(),
  });
  private readonly summary = Object.assign(note(''), { role: 'status' });
  private readonly tools = element('div', { className: 'buttons' });
  private readonly items = element('ul', { ariaLabel: 'Files and folders' });
  private readonly empty = paragraph('', 'empty');
  private readonly more = button('Show more', () => this.showMore());

  constructor(actions: ListActions) {
    this.actions = actions;
    this.tools.append(
      Object.assign(
        button('Download', () => this.download(this.selectedRows)),
        { ariaLabel: 'Download selected' },
      ),
      Object.assign(
        button('Delete', () => actions.remove(this.selectedRows)),
        { ariaLabel: 'Delete selected', className: 'danger' },
      ),
    );
    const head = element(
      'div',
      { className: 'line head' },
      element('label', {}, this.all),
      this.summary,
      this.tools,
    );
    this.box = stack(
      element(
        'div',
        { className: 'toolbar' },
        this.trail,
        this.search,
        iconButton('refresh', 'Refresh', actions.refresh),
      ),
      element('div', { className: 'files' }, head, this.items, this.empty),
      this.more,
    );
    history.replaceState({ folder: this.folder }, '');
    window.onpopstate = () => {
      // The links to and from other tabs also cause this event.
      if (this.box.isConnected && location.hash === '#files') this.enter(history.state?.folder ?? '');
    };
  }

  show(library: Library): void {
    if (library === this.library) return;
    this.library = library;
    this.tree = new FileTree(library.pods);
    this.arrange();
  }

  private get isSearching(): boolean {
    return this.search.value.trim() !== '';
  }

  private get selectedRows(): Row[] {
    return this.rows.filter(({ key }) => this.selected.has(key));
  }

  private download(rows: readonly Row[]): void {
    this.actions.download(rows, this.isSearching ? '' : this.folder);
  }

  private open(folder: string): void {
    if (folder !== this.folder) history.pushState({ folder }, '');
    this.enter(folder);
    scrollTo(0, 0);
  }

  private enter(folder: string): void {
    this.folder = folder;
    this.search.value = '';
    this.restart();
  }

  /** A selection ends with its view, so that a deletion cannot include files from another. */
  private restart(): void {
    this.selected.clear();
    this.opened.clear();
    this.shownCount = FIRST_ROWS;
    this.arrange();
  }

  private arrange(): void {
    this.folder = this.tree.nearest(this.folder);
    lastFolder = this.folder;
    this.rows = this.isSearching ? this.tree.search(this.search.value) : this.tree.list(this.folder);
    const keys = new Set(this.rows.map(({ key }) => key));
    for (const key of this.selected) if (!keys.has(key)) this.selected.delete(key);
    this.draw();
  }

  private draw(): void {
    const focused = document.activeElement as HTMLElement;
    const hadFocus = this.box.contains(focused);
    const steps = foldersOf(`${this.folder}/_`).map((folder) =>
      button(splitPath(folder).name || 'All files', () => this.open(folder)),
    );
    const current = Object.assign(steps.at(-1)!, { ariaCurrent: 'location' });
    this.trail.replaceChildren(...steps);
    this.items.replaceChildren(...this.rows.slice(0, this.shownCount).map((row) => this.drawRow(row)));
    this.drawSummary();
    if (!hadFocus) return;
    const target = focused.offsetParent === null ? document.getElementById(focused.id) : focused;
    (target ?? current).focus({ preventScroll: true });
  }

  private drawRow(row: Row): HTMLElement {
    const { key } = row;
    const toggleDetails = (): void => {
      if (!this.opened.delete(key)) this.openDetails(row);
      const redrawn = this.drawRow(row);
      item.replaceWith(redrawn);
      redrawn.querySelector('button')!.focus();
      redrawn.scrollIntoView({ block: 'nearest' });
    };
    const item = showRow(row, {
      isSelected: this.selected.has(key),
      details: this.opened.has(key) ? this.openDetails(row) : undefined,
      onSelect: (isSelected) => {
        if (isSelected) this.selected.add(key);
        else this.selected.delete(key);
        this.drawSummary();
      },
      onOpen: typeof key === 'string' ? () => this.open(key) : toggleDetails,
      onDownload: () => this.download([row]),
      onDelete: () => this.actions.remove([row]),
    });
    return item;
  }

  private openDetails({ key, pods: [pod] }: Row): HTMLElement {
    const version = JSON.stringify([pod.state, pod.file]);
    if (this.opened.get(key)?.version !== version)
      this.opened.set(key, { version, card: this.actions.showDetails(pod) });
    return this.opened.get(key)!.card;
  }

  private drawSummary(): void {
    const { rows, selected, tree } = this;
    const total = counted(tree.size, 'file');
    const isComplete = this.library?.gaps.length === 0;
    const used = `${isComplete ? '' : 'At least '}${formatBytes(this.library?.usedBytes ?? 0)} used by ${total} in total`;
    const found = `Found ${formatNumber(rows.length)} of ${total}`;
    this.summary.textContent =
      selected.size > 0 ? `${formatNumber(selected.size)} selected` : this.isSearching ? found : used;
    this.empty.textContent = tree.size === 0 && isComplete ? 'You have no files here.' : '';
    this.all.checked = selected.size > 0 && selected.size === rows.length;
    this.all.indeterminate = selected.size > 0 && !this.all.checked;
    this.tools.hidden = selected.size === 0;
    this.more.hidden = rows.length <= this.shownCount;
  }

  private selectAll(): void {
    this.selected.clear();
    if (this.all.checked) for (const { key } of this.rows) this.selected.add(key);
    this.draw();
  }

  private showMore(): void {
    const added = this.rows
      .slice(this.shownCount, (this.shownCount += MORE_ROWS))
      .map((row) => this.drawRow(row));
    this.items.append(...added);
    added[0].querySelector('button')!.focus();
    this.drawSummary();
  }
}
