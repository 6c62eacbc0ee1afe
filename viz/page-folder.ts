import { existsSync, readFileSync } from 'node:fs';
import { join } from 'node:path';
import { fileURLToPath } from 'node:url';
import { ViewError } from './data/view.ts';

/**
 * Returns the folder that contains the bundle of an entry point in page/entries/.
 * @throws ViewError if the entry point is not built
 */
export function findPageFolder(page: string, chosen?: string): string {
  // The bundle is next to this file in a build, and in dist/ when running from source.
  const beside = fileURLToPath(new URL('page', import.meta.url));
  const built = existsSync(`${beside}/main.js`)
    ? beside
    : fileURLToPath(new URL('../dist/viz/page', import.meta.url));
  const folder = chosen ?? built;
  if (existsSync(`${folder}/${page}.js`)) return folder;
  throw new ViewError(`${folder}: the dashboard is not built; run npm run build`);
}

const LIVE_PAGE_FILES = ['index.html', 'main.js', 'main.css'];
let livePage: ReadonlyMap<string, Buffer> | undefined;

/**
 * Returns the files of the dashboard that a node serves, by name. Each process reads them once.
 * @throws ViewError if the dashboard is not built
 */
export function loadLivePage(): ReadonlyMap<string, Buffer> {
  livePage ??= new Map(
    LIVE_PAGE_FILES.map((name) => [name, readFileSync(join(findPageFolder('main'), name))]),
  );
  return livePage;
}
