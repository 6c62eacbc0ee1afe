/** Bundles the member page into dist/member/. It runs the command line's clients on the modules in live/member/platform/. */
import { readFileSync, rmSync, writeFileSync } from 'node:fs';
import { basename, join } from 'node:path';
import { fileURLToPath } from 'node:url';
import { build, type Plugin } from 'esbuild';
import { readLicences } from './bundle.ts';

const ROOT = fileURLToPath(new URL('..', import.meta.url));
const PAGE = join(ROOT, 'live/member');

/** The modules that each file of platform/ replaces. */
const REPLACED: Readonly<Record<string, readonly string[]>> = {
  'crypto.ts': ['node:crypto'],
  'files.ts': ['node:fs', 'node:path', 'durable-file.ts', 'lock.ts'],
  'globals.ts': ['node:buffer'],
  'sockets.ts': ['node:http', 'node:https', 'node:net', 'node:tls', 'node:stream', 'node:events', 'undici'],
};
/** Clients import a few constants and pure functions from these folders, which need none of the folders' packages. */
const NODE_ONLY = /^live[\\/](devices|inference|models|net)[\\/]/;

const FOR_BROWSERS: Plugin = {
  name: 'for-browsers',
  setup(plugin) {
    plugin.onResolve({ filter: /./ }, ({ path, importer, resolveDir }) => {
      if (!importer.endsWith('.ts') || path.endsWith('.css')) return null;
      const isOwn = path.startsWith('.');
      const replacement = Object.keys(REPLACED).find((file) => REPLACED[file].includes(basename(path)));
      if (NODE_ONLY.test(importer.slice(ROOT.length)) && (!isOwn || replacement !== undefined))
        return { external: true, sideEffects: false };
      if (replacement !== undefined) return { path: join(PAGE, 'platform', replacement) };
      return isOwn ? { path: join(resolveDir, path), sideEffects: false } : null;
    });
    // Only this form of import lets esbuild drop most of zod. The page's policy forbids the code that zod would generate.
    plugin.onLoad({ filter: /\.ts$/ }, ({ path }) => ({
      contents: readFileSync(path, 'utf8').replace(
        /^import \{ z \} from 'zod';/m,
        "import * as z from 'zod'; z.config({ jitless: true });",
      ),
      loader: 'ts',
    }));
  },
};

export async function bundleMemberPage(): Promise<void> {
  const outdir = join(ROOT, 'dist/member');
  rmSync(outdir, { recursive: true, force: true });
  const { metafile } = await build({
    absWorkingDir: ROOT,
    entryPoints: ['main.ts', 'style.css', 'index.html'].map((file) => join(PAGE, file)),
    loader: { '.html': 'copy' },
    inject: [join(PAGE, 'platform/globals.ts')],
    outdir,
    bundle: true,
    splitting: true,
    minify: true,
    format: 'esm',
    target: 'es2022',
    legalComments: 'none',
    logLevel: 'warning',
    metafile: true,
    // The page reads only Unicode text, for which the browser's own decoder suffices.
    alias: { '@exodus/bytes/encoding-lite.js': '@exodus/bytes/encoding-browser.js' },
    plugins: [FOR_BROWSERS],
  });
  const outputs = Object.values(metafile.outputs);
  const missing = outputs.flatMap(({ imports }) => imports).find(({ external }) => external);
  if (missing !== undefined)
    throw new Error(`the member page uses ${missing.path}, which browsers lack; see live/member/platform/`);
  const inputs = outputs.flatMap((output) => Object.keys(output.inputs));
  writeFileSync(join(outdir, 'LICENSES.txt'), readLicences(ROOT, inputs));
}
