import { element, buttonOf } from './elements.ts';

export type Cell = string | HTMLElement;

export interface Layout {
  /** Right-aligns the column. */
  readonly isNumber?: true;
  /** Hides the column on narrow screens: `much` is hidden first, and `some` only on phones. */
  readonly needs?: 'some' | 'much';
}

export interface Column extends Layout {
  readonly heading: string;
}

export function tableOf(
  caption: string,
  columns: readonly Column[],
  rows: readonly (readonly Cell[])[],
): HTMLTableElement {
  const table = element('table', 'listed');
  table.createCaption().textContent = caption;
  const lineOf = (tag: 'th' | 'td', cells: readonly Cell[]): HTMLTableRowElement =>
    element('tr', '', ...cells.map((content, i) => cellOf(tag, columns[i], content)));
  const headings = columns.map(({ heading }) => heading);
  table.createTHead().append(lineOf('th', headings));
  table.createTBody().append(...rows.map((cells) => lineOf('td', cells)));
  return table;
}

export function cellOf(tag: 'th' | 'td', { isNumber, needs }: Layout, content: Cell): HTMLTableCellElement {
  const cell = element(tag, '', content);
  if (tag === 'th') cell.scope = 'col';
  if (isNumber === true) cell.classList.add('number');
  if (needs !== undefined) cell.classList.add(`needs-${needs}`);
  return cell;
}

/** Creates a link that opens a subject in the inspector (see `openOnClick`). */
export function linkOf(subject: string, name: string, text: string): HTMLButtonElement {
  return buttonOf('link', { subject, name, test: `open-${subject}` }, text);
}
