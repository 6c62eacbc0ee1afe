import { fileURLToPath } from 'node:url';
import { buildSync } from 'esbuild';

/**
 * Bundles the fuzz worker into one file for speed. V8 reads each imported name through a separate cell, and a run uses
 * thousands of them. In a bundle they are adjacent, and constants are folded. See bench/README.md for the gain.
 */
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
