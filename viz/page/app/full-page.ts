import { mountDashboard } from './dashboard.ts';
import { showVariant } from './header.ts';
import type { Source } from '../source/source.ts';
import { syncWithUrl } from './url-state.ts';

/** Fills the page with one dashboard, which controls the page's title and URL fragment. */
export async function showFullPage(source: Source | Promise<Source>): Promise<void> {
  // The dashboard shows the error itself.
  const dashboard = await mountDashboard(document.body, source).catch(() => null);
  if (dashboard === null) return;
  const { name } = dashboard.store.header;
  const variant = new URLSearchParams(location.search).get('variant');
  if (variant !== null) showVariant(dashboard.root, variant);
  document.title = `${variant === null ? name : `${name}, ${variant}`} – Watershed`;
  await syncWithUrl(dashboard);
  // The store's changes are drawn in the next frame.
  await new Promise(requestAnimationFrame);
  document.documentElement.dataset['ready'] = 'true';
}
