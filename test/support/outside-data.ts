import { existsSync } from 'node:fs';
import { join, resolve } from 'node:path';
import { ROOT } from './repository.ts';

/** The folder of public data sets that are not in the repository. CONTRIBUTING.md lists them. */
export const DATA_FOLDER = resolve(ROOT, process.env['WATERSHED_TEST_DATA'] || '../shared/data');

/** Returns the path of a data file, or skips the test if it is missing. `test/skips.json` says where to get it. */
export function requireData(test: Mocha.Context, name: string): string {
  const path = join(DATA_FOLDER, name);
  if (!existsSync(path)) test.skip();
  return path;
}
