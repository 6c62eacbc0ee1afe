/** Runs compiled extensions in this thread, and passes them on to the worker threads that it starts later. */
import { createRequire, isBuiltin, SourceMap } from 'node:module';
import { dirname } from 'node:path';
import { pathToFileURL } from 'node:url';
import { getEnvironmentData, setEnvironmentData } from 'node:worker_threads';
import { findEntryPoint } from '../../base/entry-point.ts';
import type { ExtensionId } from '../../extensions/definition.ts';
import { ExtensionError } from '../../extensions/extension-error.ts';
import type { Extension } from '../../extensions/kinds.ts';
import { registerExtension, type LoadedExtension, type UsesExtensions } from '../../extensions/registry.ts';
import { checkExtension } from '../../extensions/validate.ts';

export interface CompiledExtension extends ExtensionId {
  /** The body of a function whose parameters are `require` and `HOST`. */
  readonly code: string;
  readonly sourceMap: string;
  /** True if the code has a top-level `await`. */
  readonly isAsync: boolean;
  /** The entry file, followed by the modules that use their own location. */
  readonly paths: readonly string[];
}

/** The object from which compiled code reads `library` and each `import.meta`, and in which it sets `exported`. */
export const HOST = '__watershed';

/** Returns the running copy of the library, which an extension gets whether or not its folder has Watershed installed. */
export function importLibrary(): Promise<object> {
  return import(findEntryPoint('index').href) as Promise<object>;
}

/** Node copies this environment data into every new worker thread. */
const SHARED = 'watershed.extensions';

function sharedExtensions(): readonly CompiledExtension[] {
  return (getEnvironmentData(SHARED) as CompiledExtension[] | undefined) ?? [];
}

/** Runs an extension's module, checks its default export, and registers it. Throws ExtensionError. */
export async function evaluateExtension(compiled: CompiledExtension): Promise<LoadedExtension> {
  const { name, hash, code, sourceMap, paths, isAsync } = compiled;
  const script = `extension-${hash}`;
  const locate = (error: unknown): string => findSource(error, script, sourceMap);
  const fail = (cause: unknown): never => {
    throw new ExtensionError(
      `${locate(cause) || name}: the extension failed while loading: ${String(cause)}`,
    );
  };
  const library = code.includes(`${HOST}.library`) ? await importLibrary() : null;
  let body: Body | undefined;
  const evaluate = (): unknown => {
    const metas = Object.fromEntries(paths.map((path, i) => [`meta${i}`, metaOf(path)]));
    try {
      body ??= compileBody(compiled, script);
      return body(createRequire(paths[0]), { library, ...metas });
    } catch (cause) {
      return fail(cause);
    }
  };
  const instantiate = (): Extension => checkExtension(name, evaluate());
  const first = evaluate();
  const definitions = checkExtension(name, isAsync ? await (first as Promise<unknown>).catch(fail) : first);
  const extension = { name, hash, path: paths[0], definitions, locate, ...(!isAsync && { instantiate }) };
  registerExtension(extension);
  setEnvironmentData(SHARED, [...sharedExtensions().filter((other) => other.hash !== hash), compiled]);
  return extension;
}

type Body = (require: NodeJS.Require, host: object) => unknown;

/** Wraps the code in a function, without moving its lines. */
function compileBody({ code, isAsync }: CompiledExtension, script: string): Body {
  const head = `${isAsync ? 'async ' : ''}function (require, ${HOST})`;
  const source = `(${head} { 'use strict'; ${code}\nreturn ${HOST}.exported; })\n//# sourceURL=${script}`;
  // oxlint-disable-next-line no-eval -- Unlike node:vm, this supports import() without an experimental option.
  return globalThis.eval(source) as Body;
}

function metaOf(filename: string): object {
  const url = pathToFileURL(filename).href;
  const resolve = (name: string): string => {
    if (/^(\.{0,2}\/|\w+:)/.test(name)) return new URL(name, url).href;
    return isBuiltin(name) ? `node:${name}` : pathToFileURL(createRequire(url).resolve(name)).href;
  };
  return { url, filename, dirname: dirname(filename), resolve };
}

/** Gives fresh state to the modules with a top-level `await`, which a run cannot evaluate by itself. */
export async function renewAsyncExtensions({ extensions = [] }: UsesExtensions): Promise<void> {
  for (const compiled of sharedExtensions())
    if (compiled.isAsync && extensions.some(({ hash }) => hash === compiled.hash))
      await evaluateExtension(compiled);
}

/** Loads the extensions of the thread that started this one. It uses their compiled code, so later edits have no effect. */
export async function inheritExtensions(): Promise<void> {
  for (const compiled of sharedExtensions()) await evaluateExtension(compiled);
}

/** Returns the file and line of an error's innermost stack frame in the script, or ''. */
function findSource(error: unknown, script: string, sourceMap: string): string {
  const frame = new RegExp(`${script}:(\\d+):(\\d+)`).exec(error instanceof Error ? (error.stack ?? '') : '');
  if (frame === null) return '';
  const map = new SourceMap(JSON.parse(sourceMap) as SourceMap['payload']);
  const entry = map.findEntry(Number(frame[1]) - 1, Number(frame[2]) - 1);
  return 'originalLine' in entry ? `${decodeURI(entry.originalSource)}:${entry.originalLine + 1}` : '';
}
