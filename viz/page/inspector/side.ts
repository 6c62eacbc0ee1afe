import { findAgain } from '../elements.ts';
import type { Store } from '../store.ts';

const side = document.querySelector<HTMLElement>('.side')!;

/** Replaces the side lists with the inspector while something is selected, and restores the focus afterwards. */
export function followSelection(store: Store): void {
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
    if (isOpen) {
      back.focus({ preventScroll: true });
      revealSide();
    } else if (wasOpen) returnTo(opener);
  });
}

/** Scrolls to the side panel, which is below the map on narrow screens. */
export function revealSide(): void {
  side.scrollIntoView({ block: 'start' });
}

function returnTo(opener: Element | null): void {
  const isThere = opener !== null && opener !== document.body && opener.isConnected;
  const target = isThere ? opener : opener === null ? null : findAgain(document, opener);
  const openTab = '[role="tab"][aria-selected="true"]';
  const orTab = target ?? side.querySelector(openTab) ?? document.querySelector(openTab);
  (orTab as HTMLElement | null)?.focus();
}
