/** Sections, pickers and tables for the pages of studies and aggregate runs. */
import { buttonOf, element } from '../elements.ts';
import { formatFigure } from '../../../formats/quantity-text.ts';

export type Content = Node | string;

export function sectionOf(id: string, title: string, ...children: Content[]): HTMLElement {
  const section = element('section', '', element('h2', '', title), ...children);
  section.id = id;
  return section;
}

export interface Picker {
  readonly label: HTMLElement;
  readonly select: HTMLSelectElement;
}

/** Creates a drop-down list whose choice is stored in the URL parameter `name`. */
export function pickerOf(
  name: string,
  title: string,
  options: readonly (readonly [value: string, text: string])[],
  initial: number,
): Picker {
  const select = element('select', '', ...options.map(([value, text]) => new Option(text, value)));
  const stored = options.findIndex(([value]) => value === new URLSearchParams(location.search).get(name));
  select.selectedIndex = stored < 0 ? initial : stored;
  select.dataset['test'] = name;
  select.addEventListener('change', () => {
    const url = new URL(location.href);
    url.searchParams.set(name, select.value);
    history.replaceState(null, '', url);
  });
  return { label: element('label', 'picker', title, select), select };
}

/** Calls `show` now, and again whenever the choice changes. */
export function follow({ select }: Picker, show: (index: number) => void): void {
  select.addEventListener('change', () => show(select.selectedIndex));
  show(select.selectedIndex);
}

const FIRST_ROWS = 40;

function rowOf([first, ...rest]: readonly Content[]): HTMLElement {
  return element(
    'tr',
    '',
    Object.assign(element('th', '', first), { scope: 'row' }),
    ...rest.map((cell) => element('td', '', cell)),
  );
}

/** Creates a table whose first column names the rows, without a card or a visible title. */
export function wholeTableOf(
  title: string,
  header: readonly string[],
  rows: readonly (readonly Content[])[],
): HTMLElement {
  const head = element('thead', '', element('tr', '', ...header.map((text) => element('th', '', text))));
  const body = element('tbody', '', ...rows.map(rowOf));
  const scroller = element('div', 'scroller', element('table', '', head, body));
  scroller.tabIndex = 0;
  scroller.setAttribute('role', 'group');
  scroller.setAttribute('aria-label', title);
  return scroller;
}

/** Creates a card with a table. A long table shows its first rows until the user asks for all. */
export function tableOf(
  title: string,
  header: readonly string[],
  rows: readonly (readonly Content[])[],
): HTMLElement {
  const scroller = wholeTableOf(title, header, rows.slice(0, FIRST_ROWS));
  const body = scroller.querySelector('tbody')!;
  const card = element('div', 'card', element('h3', '', title), scroller);
  if (rows.length <= FIRST_ROWS) return card;
  const more = card.appendChild(buttonOf('action', {}, `Show all ${formatFigure(rows.length)} rows`));
  more.addEventListener('click', () => {
    for (const row of rows.slice(FIRST_ROWS)) body.append(rowOf(row));
    scroller.focus({ preventScroll: true });
    more.remove();
  });
  return card;
}

export function listOf(items: readonly Content[], className = ''): HTMLElement {
  return element('ul', className, ...items.map((item) => element('li', '', item)));
}
