type Item = HTMLElement | SVGElement;

/** Makes the items one tab stop, navigated with two keys (roving tabindex). Call the returned function after each redraw. */
export function rovingFocus(
  parent: Element,
  selector: string,
  [back, forth]: readonly [string, string],
  onMove: (item: Item) => void = () => undefined,
): () => void {
  let current: Item | null = null;
  const mark = (): void => {
    const items = [...parent.querySelectorAll<Item>(selector)];
    const selected = items.find((item) => item.getAttribute('aria-selected') === 'true');
    // In a tab list, the tab stop follows the selected tab, even if it was selected by other means.
    if (selected !== undefined && !parent.contains(document.activeElement)) current = selected;
    else if (current === null || !items.includes(current)) current = items[0] ?? null;
    for (const item of items) item.setAttribute('tabindex', item === current ? '0' : '-1');
  };
  parent.addEventListener('focusin', (event) => {
    const item = (event.target as Element).closest<Item>(selector);
    if (item === null || item === current) return;
    current = item;
    mark();
  });
  parent.addEventListener('keydown', (event) => {
    const { key, target } = event as KeyboardEvent;
    const item = (target as Element).closest<Item>(selector);
    if (item === null || (key !== back && key !== forth)) return;
    event.preventDefault();
    const items = [...parent.querySelectorAll<Item>(selector)];
    const next = items[items.indexOf(item) + (key === forth ? 1 : -1)];
    if (next === undefined) return;
    next.focus();
    onMove(next);
  });
  mark();
  return mark;
}
