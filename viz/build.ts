import { build } from 'esbuild';
import { mkdirSync, readdirSync, writeFileSync } from 'node:fs';
import { basename, join } from 'node:path';
import { fileURLToPath } from 'node:url';
import { htmlDocument } from './html.ts';

const ENTRIES = fileURLToPath(new URL('page/entries', import.meta.url));
const OUT = fileURLToPath(new URL('../dist/viz/page', import.meta.url));

/**
 * Bundles entry points into a folder of static files. `page/entries/NAME.ts` becomes NAME.js, NAME.css and NAME.html.
 * The HTML file of `main`, the dashboard, is index.html.
 */
export async function buildPage(outFolder = OUT, names: readonly string[] = ['main']): Promise<void> {
  mkdirSync(outFolder, { recursive: true });
  await build({
    entryPoints: names.map((name) => join(ENTRIES, `${name}.ts`)),
    outdir: outFolder,
    bundle: true,
    minify: true,
    format: 'esm',
    target: 'es2022',
    legalComments: 'none',
    logLevel: 'warning',
  });
  for (const name of names) {
    const head = [
      `<link rel="stylesheet" href="${name}.css">`,
      `<script type="module" src="${name}.js"></script>`,
    ];
    writeFileSync(
      join(outFolder, name === 'main' ? 'index.html' : `${name}.html`),
      htmlDocument('Watershed', head),
    );
  }
}

export async function buildAllPages(outFolder = OUT): Promise<void> {
  const names = readdirSync(ENTRIES).filter((file) => file.endsWith('.ts'));
  await buildPage(
    outFolder,
    names.map((file) => basename(file, '.ts')),
  );
}
