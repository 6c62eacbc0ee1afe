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
  const table = document.createElement('table');
  table.className = 'listed';
  table.createCaption().textContent = caption;
  const lineOf = (tag: 'th' | 'td', cells: readonly Cell[]): HTMLTableRowElement => {
    const line = document.createElement('tr');
    line.append(...cells.map((content, i) => cellOf(tag, columns[i], content)));
    return line;
  };
  const headings = columns.map(({ heading }) => heading);
  table.createTHead().append(lineOf('th', headings));
  table.createTBody().append(...rows.map((cells) => lineOf('td', cells)));
  return table;
}

export function cellOf(tag: 'th' | 'td', { isNumber, needs }: Layout, content: Cell): HTMLTableCellElement {
  const cell = document.createElement(tag);
  if (tag === 'th') cell.scope = 'col';
  if (isNumber === true) cell.classList.add('number');
  if (needs !== undefined) cell.classList.add(`needs-${needs}`);
  cell.append(content);
  return cell;
}

/** Creates a link that opens a subject in the inspector (see `openOnClick`). */
export function linkOf(subject: string, name: string, text: string): HTMLButtonElement {
  const button = document.createElement('button');
  button.type = 'button';
  button.className = 'link';
  button.dataset['subject'] = subject;
  button.dataset['name'] = name;
  button.dataset['test'] = `open-${subject}`;
  button.textContent = text;
  return button;
}
