import { loadLmdb } from '../devices/usage-database.ts';
import { loadMemberPage } from '../http/member-page.ts';

/**
 * Loads the pages and modules that a node would otherwise load at their first use, by when an upgrade may have replaced
 * them. A part that is missing reports that when it is used.
 */
export async function preloadPackage(): Promise<void> {
  // The bundler gives each dynamic import its own file, which a static import would not load.
  await Promise.allSettled([
    import('../recording/dashboard.ts').then(({ loadLivePage }) => loadLivePage()),
    import('../models/hub-model.ts'),
    Promise.resolve().then(loadMemberPage),
    Promise.resolve().then(loadLmdb),
  ]);
}
