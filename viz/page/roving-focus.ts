type Item = HTMLElement | SVGElement;

/**
 * Makes many items one stop of the tab key: two keys lead from one to the next. Returns what is to be called when they were drawn anew.
 */
export function rove(
  parent: Element,
  selector: string,
  [back, forth]: readonly [string, string],
  onMove: (item: Item) => void = () => undefined,
): () => void {
  let current: Item | null = null;
  const mark = (): void => {
    const items = [...parent.querySelectorAll<Item>(selector)];
    const selected = items.find((item) => item.getAttribute('aria-selected') === 'true');
    // Of tabs it is the open one that is reached, whoever has opened it.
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
