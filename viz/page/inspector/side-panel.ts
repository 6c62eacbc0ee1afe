import { findReplacement } from '../elements.ts';
import type { Store } from '../store.ts';

/** Replaces the side lists with the inspector while something is selected, and restores the focus afterwards. */
export function followSelection(store: Store, root: HTMLElement): void {
  const side = root.querySelector('.side')!;
  const back = side.querySelector<HTMLElement>('.back')!;
  let opener: Element | null = null;
  let isOpen = false;
  back.addEventListener('click', () => store.goBack());
  store.onChange((changed) => {
    if (!changed.has('selection')) return;
    const wasOpen = isOpen;
    isOpen = store.selection !== null;
    if (isOpen && !wasOpen) opener = document.activeElement;
    side.classList.toggle('has-subject', isOpen);
    back.hidden = !isOpen;
    // The Ask view selects a trace whenever it arrives, which must not interrupt typing.
    if (document.activeElement?.matches('input, textarea') === true) return;
    if (isOpen) {
      back.focus({ preventScroll: true });
      revealSide(root);
    } else if (wasOpen) returnTo(root, opener);
  });
}

/** Scrolls to the side panel, which is below the map on narrow screens. */
export function revealSide(root: HTMLElement): void {
  root.querySelector('.side')!.scrollIntoView({ block: 'start' });
}

function returnTo(root: HTMLElement, opener: Element | null): void {
  const isThere = opener !== null && opener !== document.body && opener.isConnected;
  const target = isThere ? opener : opener === null ? null : findReplacement(root, opener);
  const openTab = '[role="tab"][aria-selected="true"]';
  const orTab = target ?? root.querySelector(`.side ${openTab}`) ?? root.querySelector(openTab);
  (orTab as HTMLElement | null)?.focus();
}
