/** Compiles an extension and everything that it imports into one JavaScript module. */
import { createHash } from 'node:crypto';
import { readFileSync, realpathSync, statSync } from 'node:fs';
import { basename, dirname, extname, relative, sep } from 'node:path';
import { pathToFileURL } from 'node:url';
import type { BuildFailure, BuildOptions, Message, Plugin } from 'esbuild';
import { ExtensionError } from '../../extensions/extension-error.ts';
import type { CompiledExtension } from './evaluate.ts';
import { findEntryPoint } from '../../base/entry-point.ts';

const SUFFIXES = ['.ts', '.mts', '.cts', '.js', '.mjs', '.cjs'];

/** The running copy of the library, which an extension gets whether or not its folder has Watershed installed. */
const LIBRARY = findEntryPoint('index').href;

/** Throws ExtensionError if the file is missing or does not compile. It does not run any of the file's code. */
export async function compileExtension(path: string): Promise<CompiledExtension> {
  const entry = findEntry(path);
  const { build } = await import('esbuild');
  const inputs = new Map<string, string>();
  try {
    const { outputFiles = [] } = await build({
      ...optionsFor(entry),
      plugins: [LINK_LIBRARY, readInto(inputs)],
    });
    const [sourceMap, code] = ['.map', '.mjs'].map(
      (end) => outputFiles.find((file) => file.path.endsWith(end))!.text,
    );
    return { name: basename(path), hash: hashInputs(entry, inputs), code, sourceMap };
  } catch (error) {
    const { errors } = error as Partial<BuildFailure>;
    if (errors === undefined) throw error;
    throw new ExtensionError(
      errors
        .slice(0, 5)
        .map((one) => describeMessage(path, one))
        .join('\n'),
    );
  }
}

function findEntry(path: string): string {
  const expected = `expected a TypeScript or JavaScript file (${SUFFIXES.join(', ')})`;
  const stats = statSync(path, { throwIfNoEntry: false });
  if (stats === undefined) throw new ExtensionError(`${path}: there is no such file; ${expected}`);
  if (!stats.isFile() || !SUFFIXES.includes(extname(path)))
    throw new ExtensionError(`${path}: this is not an extension; ${expected}`);
  return realpathSync(path);
}

function optionsFor(entry: string): BuildOptions {
  const url = JSON.stringify(pathToFileURL(entry).href);
  return {
    entryPoints: [entry],
    absWorkingDir: dirname(entry),
    outfile: 'extension.mjs',
    write: false,
    bundle: true,
    format: 'esm',
    platform: 'node',
    target: 'node20',
    sourcemap: 'external',
    sourcesContent: false,
    logLevel: 'silent',
    // A repeated key would silently replace an earlier definition.
    logOverride: { 'duplicate-object-key': 'error' },
    // A tsconfig.json could change the behaviour without changing the hash.
    tsconfigRaw: {},
    loader: { '.csv': 'text' },
    define: { 'import.meta.url': url },
    // CommonJS code needs `require` for Node's own modules.
    banner: { js: `const require = (await import("node:module")).createRequire(${url});` },
  };
}

const LINK_LIBRARY: Plugin = {
  name: 'watershed',
  setup(build) {
    build.onResolve({ filter: /^watershed$/ }, ({ kind }) =>
      // `require` cannot load an ES module, so it gets a stub that imports the library.
      kind === 'require-call' ? { path: 'watershed', namespace: 'stub' } : { path: LIBRARY, external: true },
    );
    build.onLoad({ filter: /^/, namespace: 'stub' }, () => ({ contents: 'export * from "watershed";' }));
  },
};

/** Reads each source file once, so that the hash covers exactly the text that is compiled. */
function readInto(inputs: Map<string, string>): Plugin {
  return {
    name: 'inputs',
    setup(build) {
      build.onLoad({ filter: /^/, namespace: 'file' }, ({ path }) => {
        const bytes = readFileSync(path);
        const isUtf16 = bytes[0] === 0xff && bytes[1] === 0xfe;
        const contents = new TextDecoder(isUtf16 ? 'utf-16le' : 'utf-8')
          .decode(bytes)
          .replaceAll('\r\n', '\n');
        inputs.set(path, contents);
        return { contents, loader: 'default' };
      });
    },
  };
}

/** Names each file relative to the entry or to its `node_modules`, so that the hash is the same on every machine. */
function hashInputs(entry: string, inputs: ReadonlyMap<string, string>): string {
  const files = [...inputs].map(([path, contents]) => {
    const name = relative(dirname(entry), path)
      .replaceAll(sep, '/')
      .replace(/^(.*\/)?node_modules\//, 'node_modules/');
    return JSON.stringify([path === entry ? '' : name, contents]);
  });
  return createHash('sha256').update(files.sort().join('\n')).digest('hex');
}

function describeMessage(path: string, { text, location }: Message): string {
  if (location === null) return `${path}: ${text}`;
  const file = relative('.', `${dirname(realpathSync(path))}/${location.file}`);
  const remedy = text.startsWith('Could not resolve')
    ? '; check the path, or install the package with npm'
    : '';
  return `${file}:${location.line}:${location.column + 1}: ${text}${remedy}\n  ${location.lineText.trim().slice(0, 76)}`;
}
