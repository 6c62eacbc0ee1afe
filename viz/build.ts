import { build } from 'esbuild';
import { mkdirSync, readdirSync, readFileSync, writeFileSync } from 'node:fs';
import { basename, join } from 'node:path';
import { fileURLToPath } from 'node:url';
import { htmlDocument } from './html.ts';
import { QUESTIONS } from './playground-questions.ts';
import type { PlaygroundStart } from './playground-start.ts';

const ENTRIES = fileURLToPath(new URL('page/entries', import.meta.url));
const OUT = fileURLToPath(new URL('../dist/viz/page', import.meta.url));
const PLAYGROUND = fileURLToPath(new URL('page/playground', import.meta.url));
const EXPLORER = fileURLToPath(new URL('page/explorer', import.meta.url));
const PLAYGROUND_OUT = fileURLToPath(new URL('../dist/playground', import.meta.url));
const SCENARIOS = fileURLToPath(new URL('../scenarios', import.meta.url));

const BUNDLE = {
  bundle: true,
  minify: true,
  target: 'es2022',
  legalComments: 'none',
  logLevel: 'warning',
} as const;

/**
 * Bundles entry points into a folder of static files. `page/entries/NAME.ts` becomes NAME.js, NAME.css and NAME.html.
 * The HTML file of `main`, the dashboard, is index.html.
 */
export async function buildPage(outFolder = OUT, names: readonly string[] = ['main']): Promise<void> {
  mkdirSync(outFolder, { recursive: true });
  await build({
    entryPoints: names.map((name) => join(ENTRIES, `${name}.ts`)),
    outdir: outFolder,
    format: 'esm',
    ...BUNDLE,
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

/** A static host sends no policy header, so the page carries its own. It forbids eval, which only the worker needs. */
const PLAYGROUND_POLICY =
  "default-src 'self'; img-src 'self' data:; style-src 'self' 'unsafe-inline'; base-uri 'none'; form-action 'none'";

/** Writes the playground and the policy explorer: a folder of static files that needs nothing outside it. */
export async function buildPlayground(outFolder = PLAYGROUND_OUT): Promise<void> {
  await Promise.all([
    build({
      entryPoints: { main: join(PLAYGROUND, 'main.ts'), explorer: join(EXPLORER, 'main.ts') },
      outdir: outFolder,
      format: 'esm',
      ...BUNDLE,
    }),
    build({
      entryPoints: {
        worker: join(PLAYGROUND, 'worker/main.ts'),
        'explorer-worker': join(EXPLORER, 'worker.ts'),
      },
      outdir: outFolder,
      format: 'iife',
      // The sources are modules, so they rely on strict mode.
      banner: { js: '"use strict";' },
      alias: { 'node:crypto': join(PLAYGROUND, 'worker/node-crypto.ts') },
      ...BUNDLE,
    }),
  ]);
  const names = readdirSync(SCENARIOS).filter((name) => name.endsWith('.yaml'));
  const paths = [...QUESTIONS.map(({ path }) => join('..', path)), ...names.sort()];
  const start: PlaygroundStart = {
    builtIn: Object.fromEntries(
      paths.map((path) => [basename(path), readFileSync(join(SCENARIOS, path), 'utf8')]),
    ),
  };
  writeFileSync(join(outFolder, 'start.json'), JSON.stringify(start));
  const headOf = (name: string): string[] => [
    `<meta http-equiv="Content-Security-Policy" content="${PLAYGROUND_POLICY}">`,
    `<link rel="stylesheet" href="${name}.css">`,
    `<script type="module" src="${name}.js"></script>`,
  ];
  // Browsers do not run module scripts from file: URLs. The script removes this text.
  const body = [
    '<p id="loading">Loading the playground. It must be opened from a web server, not as a local file.</p>',
  ];
  writeFileSync(join(outFolder, 'index.html'), htmlDocument('Watershed playground', headOf('main'), body));
  writeFileSync(join(outFolder, 'explorer.html'), htmlDocument('Watershed explorer', headOf('explorer')));
}
