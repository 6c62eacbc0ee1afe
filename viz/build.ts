import { build } from 'esbuild';
import { copyFileSync, mkdirSync } from 'node:fs';
import { join } from 'node:path';
import { fileURLToPath } from 'node:url';

const PAGE = fileURLToPath(new URL('page', import.meta.url));
const OUT = fileURLToPath(new URL('../dist/viz/page', import.meta.url));

/** Bundles the dashboard, including the world map outlines, into a folder of static files. */
export async function buildPage(outFolder = OUT): Promise<void> {
  mkdirSync(outFolder, { recursive: true });
  await build({
    entryPoints: [join(PAGE, 'main.ts')],
    outdir: outFolder,
    bundle: true,
    minify: true,
    format: 'esm',
    target: 'es2022',
    legalComments: 'none',
    logLevel: 'warning',
  });
  copyFileSync(join(PAGE, 'index.html'), join(outFolder, 'index.html'));
}
