import { fileURLToPath } from 'node:url';
import { buildSync } from 'esbuild';

/**
 * Joins what a thread of `fuzz` runs into one file of a build. V8 reads each imported name through a cell of its own, and a run uses
 * thousands; in one file they lie side by side, and constants are folded. bench/README.md says what it gains.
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
