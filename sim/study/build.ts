import { createHash } from 'node:crypto';
import { readFileSync } from 'node:fs';
import { createRequire } from 'node:module';
import { fileURLToPath } from 'node:url';
import { VERSION } from '../../core/node/version.ts';

/** Entry points of the code that executes runs, locally or on remote workers. */
const ROOTS = ['study/worker', 'fuzz/pool-worker', 'queue/serve'];

/** Packages that generate randomness. A different version may produce different fault schedules. */
const PACKAGES = ['seedrandom', 'fast-check'];

/** Accepts both quote styles, because the compiler changes them. */
const IMPORTED = /(?:from|import)\s*['"](\.[^'"]+)['"]/g;

/** Returns the version plus a machine-independent hash of the code in the folder `sim`, as `VERSION-3fa95c01`. */
export function buildIdOf(sim: URL = new URL('../', import.meta.url)): string {
  const extension = import.meta.url.endsWith('.ts') ? '.ts' : '.js';
  const files = new Map<string, string>();
  const read = (file: URL): void => {
    if (files.has(file.href)) return;
    // Git may have converted the line endings.
    const code = readFileSync(fileURLToPath(file), 'utf8').replaceAll('\r\n', '\n');
    files.set(file.href, code);
    for (const [, path] of code.matchAll(IMPORTED)) read(new URL(path, file));
  };
  for (const root of ROOTS) read(new URL(`${root}${extension}`, sim));
  const hash = createHash('sha256');
  // Files are hashed in import order, which is deterministic.
  for (const code of files.values()) hash.update(`${code}\n`);
  const require = createRequire(import.meta.url);
  for (const name of PACKAGES)
    hash.update(`${name} ${(require(`${name}/package.json`) as { version: string }).version}\n`);
  return `${VERSION}-${hash.digest('hex').slice(0, 8)}`;
}
