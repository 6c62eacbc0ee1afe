/** Bundles the compiled command line, because Node needs over a second to load it as a thousand separate modules. */
import { copyFileSync, readdirSync, readFileSync, realpathSync, rmSync } from 'node:fs';
import { join, relative, sep } from 'node:path';
import { build, type Plugin } from 'esbuild';

/** These share their chunks, so an extension that imports the library gets the modules that its thread already runs. */
const ENTRIES = ['cli/start', 'index', 'sim/study/worker', 'sim/explore/part-thread', 'viz/rerun-worker'];

/** Packages that consist of many files. The others are loaded from node_modules. */
const INLINED = ['zod', 'yaml'];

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
    plugins: [relocate(root)],
  });
  for (const name of readdirSync(outdir))
    if (!(`bundle/${name}` in metafile.outputs)) rmSync(join(outdir, name));
  for (const name of INLINED)
    copyFileSync(
      new URL('LICENSE', import.meta.resolve(`${name}/package.json`)),
      join(outdir, `LICENSE.${name}`),
    );
}

/** Gives each module the URL of its compiled file, with the mark that `findEntryPoint` looks for. */
function relocate(root: string): Plugin {
  return {
    name: 'relocate',
    setup(plugin) {
      plugin.onResolve({ filter: /^[^.]/ }, ({ path, kind }) =>
        kind === 'entry-point' || INLINED.includes(path) ? null : { external: true },
      );
      plugin.onLoad({ filter: /\.js$/ }, ({ path }) => {
        if (!path.startsWith(root)) return null;
        const url = JSON.stringify(`../${relative(root, path).replaceAll(sep, '/')}#bundled`);
        const contents = readFileSync(path, 'utf8')
          .replace(/(?<!['"])import\.meta\.url/g, `new URL(${url}, $&).href`)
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
    entryPoints: [join(root, 'sim/explore/pool-worker.js')],
    outfile: join(root, 'sim/explore/pool-worker.bundle.js'),
    packages: 'external',
  });
}
