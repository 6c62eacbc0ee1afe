import { mountDashboard } from './dashboard.ts';
import type { Source } from './source/source.ts';
import { syncWithUrl } from './url-state.ts';

/** Fills the page with one dashboard, which controls the page's title and URL fragment. */
export async function showFullPage(source: Source | Promise<Source>): Promise<void> {
  // The dashboard shows the error itself.
  const dashboard = await mountDashboard(document.body, source).catch(() => null);
  if (dashboard === null) return;
  document.title = `${dashboard.store.header.name} – Watershed`;
  await syncWithUrl(dashboard);
  document.documentElement.dataset['ready'] = 'true';
}
