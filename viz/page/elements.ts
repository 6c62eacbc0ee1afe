import { counted } from '../../formats/quantity-text.ts';
import type { Store } from './store.ts';

/** Creates an element. Children that are strings become text, never markup. */
export function element<Tag extends keyof HTMLElementTagNameMap>(
  tag: Tag,
  className: string,
  ...children: (Node | string)[]
): HTMLElementTagNameMap[Tag] {
  const created = document.createElement(tag);
  if (className !== '') created.className = className;
  created.append(...children);
  return created;
}

export function textOf(className: string, text: string): HTMLSpanElement {
  return element('span', className, text);
}

/** Creates a button whose `data-*` attributes are `data`. */
export function buttonOf(
  className: string,
  data: DOMStringMap,
  ...children: (Node | string)[]
): HTMLButtonElement {
  const button = element('button', className, ...children);
  button.type = 'button';
  Object.assign(button.dataset, data);
  return button;
}

export function swatchOf(colour: string): HTMLElement {
  const swatch = element('i', 'swatch');
  swatch.style.background = colour;
  return swatch;
}

/** Creates a list item that shows a message, such as an empty state. */
export function messageOf(text: string): HTMLLIElement {
  return element('li', 'message', text);
}

/** Creates a list item whose button opens a subject in the inspector (see `openOnClick`). */
export function rowOf(subject: string, name: string): { item: HTMLLIElement; button: HTMLButtonElement } {
  const button = buttonOf('entry', { subject, name, test: `entry-${subject}` });
  return { item: element('li', '', button), button };
}

/** Makes a click on a row select the row's subject and seek to its time, if it has one. */
export function openOnClick(list: HTMLElement, store: Store): void {
  list.addEventListener('click', (event) => {
    const row = (event.target as Element).closest<HTMLElement>('[data-subject], [data-at]');
    if (row === null) return;
    const { subject: kind, name, at } = row.dataset;
    if (at !== undefined) store.moveTo(Number(at));
    if (kind !== undefined) store.select({ kind, name: name! });
  });
}

/** Creates a group heading with a count, e.g. `3` or `3 hosts`. */
export function headingOf(text: string, count: number, what = ''): HTMLElement {
  const note = what === '' ? String(count) : counted(count, what);
  return element('li', 'entry-heading', textOf('', text), textOf('entry-note', note));
}

export function redraw(parent: Element, content: readonly Node[]): void {
  const focused = parent.contains(document.activeElement) ? document.activeElement : null;
  parent.replaceChildren(...content);
  if (focused !== null) findReplacement(parent, focused)?.focus({ preventScroll: true });
}

/** Finds the element that replaced `element` in a redraw, by matching its tag and data attributes. */
export function findReplacement(within: ParentNode, element: Element): HTMLElement | null {
  const keys = ['id', 'subject', 'name', 'at'].flatMap((key) => {
    const value = element.getAttribute(`data-${key}`);
    return value === null ? [] : [`[data-${key}="${CSS.escape(value)}"]`];
  });
  return keys.length === 0 ? null : within.querySelector<HTMLElement>(element.localName + keys.join(''));
}
