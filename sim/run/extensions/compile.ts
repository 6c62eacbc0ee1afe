/** Compiles an extension and everything that it imports into a function body, which each run can evaluate afresh. */
import { createHash } from 'node:crypto';
import { readFileSync, realpathSync, statSync } from 'node:fs';
import { isBuiltin } from 'node:module';
import { basename, dirname, extname, relative, sep } from 'node:path';
import type { BuildFailure, BuildOptions, Message, Plugin } from 'esbuild';
import { ExtensionError } from '../../extensions/extension-error.ts';
import { HOST, importLibrary, type CompiledExtension } from './evaluate.ts';
import { decodeLoosely } from '../../../formats/text-encoding.ts';

const SUFFIXES = ['.ts', '.mts', '.cts', '.js', '.mjs', '.cjs'];

const SYNTAX = {
  target: 'node20',
  sourcesContent: false,
  logLevel: 'silent',
  // A repeated key would silently replace an earlier definition.
  logOverride: { 'duplicate-object-key': 'error' },
  // A tsconfig.json could change the behaviour without changing the hash.
  tsconfigRaw: {},
} as const;

/** Throws ExtensionError if the file is missing or does not compile. It does not run any of the file's code. */
export async function compileExtension(path: string): Promise<CompiledExtension> {
  const entry = findEntry(path);
  const { build, transform } = await import('esbuild');
  const inputs = new Map<string, string>();
  const paths = [entry];
  try {
    const { outputFiles = [] } = await build({
      ...optionsFor(entry),
      plugins: [LINK_HOST, readInto(inputs, paths)],
    });
    const [sourceMap, code] = ['.map', '.mjs'].map(
      (end) => outputFiles.find((file) => file.path.endsWith(end))!.text,
    );
    // The conversion to CommonJS fails only on a top-level `await`.
    const isAsync = await transform(code, { format: 'cjs' }).then(
      () => false,
      () => true,
    );
    return { name: basename(path), hash: hashInputs(entry, inputs), code, sourceMap, paths, isAsync };
  } catch (error) {
    const { errors, message } = error as Partial<BuildFailure>;
    if (message?.includes('is needed by esbuild'))
      throw new ExtensionError(
        `${path}: extensions need esbuild's optional native package; run \`npm install\` without --omit=optional`,
      );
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
  const contents = `import * as entry from ${JSON.stringify(entry)}; ${HOST}.exported = entry.default;`;
  return {
    ...SYNTAX,
    stdin: { contents, resolveDir: dirname(entry) },
    absWorkingDir: dirname(entry),
    outfile: 'extension.mjs',
    write: false,
    bundle: true,
    // Only this format allows a top-level `await`.
    format: 'esm',
    platform: 'node',
    sourcemap: 'external',
    loader: { '.csv': 'text' },
  };
}

/** Replaces Watershed and Node's own modules with stubs, because a function body cannot have import statements. */
const LINK_HOST: Plugin = {
  name: 'watershed',
  setup(build) {
    build.onResolve({ filter: /^\w/ }, ({ path, kind }) =>
      path === 'watershed' || (isBuiltin(path) && kind !== 'require-call')
        ? { path, namespace: 'library' }
        : undefined,
    );
    build.onLoad({ filter: /^/, namespace: 'library' }, async ({ path }) => ({
      contents:
        path === 'watershed'
          ? `export const { ${Object.keys(await importLibrary()).join()} } = ${HOST}.library;`
          : `module.exports = require(${JSON.stringify(path)});`,
    }));
  },
};

/** Reads each source file once, so that the hash covers exactly the text that is compiled. */
function readInto(inputs: Map<string, string>, paths: string[]): Plugin {
  return {
    name: 'inputs',
    setup(build) {
      build.onLoad({ filter: /^/, namespace: 'file' }, async ({ path }) => {
        const contents = decodeLoosely(readFileSync(path)).replaceAll('\r\n', '\n');
        inputs.set(path, contents);
        const located = await bindLocation(path, contents, paths);
        return located === null ? { contents, loader: 'default' } : { contents: located, loader: 'js' };
      });
    },
  };
}

/** Gives a module its own `import.meta`, `__dirname` and `__filename`, and adds it to `paths`. Returns null if it uses none. */
async function bindLocation(path: string, contents: string, paths: string[]): Promise<string | null> {
  if (!SUFFIXES.includes(extname(path)) || !/import\s*\.\s*meta|__dirname|__filename/.test(contents))
    return null;
  const { transform } = await import('esbuild');
  const meta = `${HOST}.meta${paths.push(path) - 1}`;
  try {
    const { code } = await transform(contents, {
      ...SYNTAX,
      loader: path.endsWith('ts') ? 'ts' : 'js',
      sourcefile: basename(path),
      sourcemap: 'inline',
      define: { 'import.meta': meta, __dirname: `${meta}.dirname`, __filename: `${meta}.filename` },
    });
    return code;
  } catch {
    // The bundler reports the same syntax error, with the file's path.
    return null;
  }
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
