/** DOM building blocks for the dashboard's lists. */
import { countOf } from '../words/sentences.ts';
import type { Store } from './store.ts';

export function textOf(className: string, text: string): HTMLSpanElement {
  const span = document.createElement('span');
  span.className = className;
  span.textContent = text;
  return span;
}

/** Creates a list item that shows a message, such as an empty state. */
export function messageOf(text: string): HTMLLIElement {
  const item = document.createElement('li');
  item.className = 'message';
  item.textContent = text;
  return item;
}

/** Creates a list item whose button opens a subject in the inspector (see `openOnClick`). */
export function rowOf(subject: string, name: string): { item: HTMLLIElement; button: HTMLButtonElement } {
  const item = document.createElement('li');
  const button = document.createElement('button');
  button.type = 'button';
  button.className = 'entry';
  button.dataset['subject'] = subject;
  button.dataset['name'] = name;
  button.dataset['test'] = `entry-${subject}`;
  item.append(button);
  return { item, button };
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
  const item = document.createElement('li');
  item.className = 'entry-heading';
  item.append(textOf('', text), textOf('entry-note', what === '' ? String(count) : countOf(count, what)));
  return item;
}

export function redraw(parent: Element, content: readonly Node[]): void {
  const focused = parent.contains(document.activeElement) ? document.activeElement : null;
  parent.replaceChildren(...content);
  if (focused !== null) findAgain(parent, focused)?.focus({ preventScroll: true });
}

/** Finds the element that replaced `element` in a redraw, by matching data attributes. */
export function findAgain(within: ParentNode, element: Element): HTMLElement | null {
  const keys = ['id', 'subject', 'name', 'at'].flatMap((key) => {
    const value = element.getAttribute(`data-${key}`);
    return value === null ? [] : [`[data-${key}="${CSS.escape(value)}"]`];
  });
  return keys.length === 0 ? null : within.querySelector<HTMLElement>(keys.join(''));
}
