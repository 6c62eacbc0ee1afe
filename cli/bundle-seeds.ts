import { fileURLToPath } from 'node:url';
import { buildSync } from 'esbuild';

/** Bundles the fuzz worker into one file, because V8 accesses imported names slowly. */
export function bundleSeeds(dist: URL): void {
  buildSync({
    entryPoints: [fileURLToPath(new URL('sim/explore/pool-worker.js', dist))],
    outfile: fileURLToPath(new URL('sim/explore/pool-worker.bundle.js', dist)),
    bundle: true,
    packages: 'external',
    format: 'esm',
    platform: 'node',
    minifySyntax: true,
    logLevel: 'warning',
  });
}
