/** Bundles the compiled command line, because Node needs over a second to load it as a thousand separate modules. */
import { readdirSync, readFileSync, realpathSync, rmSync, writeFileSync } from 'node:fs';
import { basename, join, relative, resolve, sep } from 'node:path';
import { pathToFileURL } from 'node:url';
import { build, type Plugin } from 'esbuild';

/** These share their chunks, so an extension that imports the library gets the modules that its thread already runs. */
const ENTRIES = ['cli/start', 'index', 'sim/study/worker', 'sim/run/part-thread', 'viz/rerun-worker'];

/**
 * Packages that consist of many files, or that every command loads. The others come from node_modules, including those that
 * generate randomness, whose version must be the same in the library and the command line.
 */
const INLINED = /^(zod|yaml|fast-string-width|fast-wrap-ansi|@exodus\/bytes\/.*)$/;

const COMMON = {
  bundle: true,
  format: 'esm',
  platform: 'node',
  minifySyntax: true,
  logLevel: 'warning',
} as const;

export async function bundle(dist: URL): Promise<void> {
  const root = realpathSync(dist);
  await Promise.all([bundleCommandLine(root), bundleFuzzWorker(root)]);
}

/** Writes dist/bundle/. Each command loads only the chunks that it needs. */
async function bundleCommandLine(root: string): Promise<void> {
  const outdir = join(root, 'bundle');
  const { metafile } = await build({
    ...COMMON,
    absWorkingDir: root,
    entryPoints: ENTRIES.map((entry) => join(root, `${entry}.js`)),
    entryNames: '[name]',
    outdir,
    splitting: true,
    metafile: true,
    // CommonJS packages need `require` for Node's own modules.
    banner: { js: 'const require = process.getBuiltinModule;' },
    plugins: [PRECOMPUTE, relocate(root)],
  });
  for (const name of readdirSync(outdir))
    if (!(`bundle/${name}` in metafile.outputs)) rmSync(join(outdir, name));
  writeFileSync(join(outdir, 'LICENSES.txt'), readLicences(root, Object.keys(metafile.inputs)));
}

/** Returns the licences of the packages that the input files belong to. */
export function readLicences(root: string, inputs: readonly string[]): string {
  const packages = new Set(
    inputs.flatMap((path) => /.*node_modules\/(@[^/]+\/)?[^/]+/.exec(path)?.[0] ?? []),
  );
  return Array.from(packages, (path) => {
    const name = readdirSync(resolve(root, path)).find((one) => /^licen[cs]e/i.test(one));
    if (name === undefined) throw new Error(`${path} has no licence file; do not inline it`);
    return `${basename(path)}\n\n${readFileSync(resolve(root, path, name), 'utf8')}`;
  }).join('\n\n');
}

/** Replaces the list of invariant names with its value. */
const PRECOMPUTE: Plugin = {
  name: 'precompute',
  setup(plugin) {
    plugin.onLoad({ filter: /invariants[\\/]names\.js$/ }, async ({ path }) => ({
      contents: JSON.stringify(await import(pathToFileURL(path).href)),
      loader: 'json',
    }));
  },
};

/** Gives each module the URL of its compiled file, with the mark that `findEntryPoint` looks for. */
function relocate(root: string): Plugin {
  return {
    name: 'relocate',
    setup(plugin) {
      plugin.onResolve({ filter: /^[^.]/ }, ({ path, importer }) =>
        importer.startsWith(root) && !INLINED.test(path) ? { external: true } : null,
      );
      plugin.onLoad({ filter: /\.js$/ }, ({ path }) => {
        if (!path.startsWith(root)) return null;
        const url = JSON.stringify(`../${relative(root, path).replaceAll(sep, '/')}#bundled`);
        const contents = readFileSync(path, 'utf8')
          .replace(/(?<!['"])import\.meta\.url/g, `new URL(${url}, $&).href`)
          // Only this form lets esbuild drop the unused half of zod.
          .replace(/^import \{ z \}/m, 'import * as z')
          // esbuild renames classes, but node snapshots store their names. Its `keepNames` slows down every closure.
          .replace(/^(?:export )?class (\w+).*\{$/gm, '$& static name = "$1";');
        return { contents };
      });
    },
  };
}

/** The fuzz worker is a single file, because V8 accesses imported names slowly. */
async function bundleFuzzWorker(root: string): Promise<void> {
  await build({
    ...COMMON,
    entryPoints: [join(root, 'sim/fuzz/pool-worker.js')],
    outfile: join(root, 'sim/fuzz/pool-worker.bundle.js'),
    packages: 'external',
  });
}
