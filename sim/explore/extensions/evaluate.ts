/** Runs compiled extensions in this thread, and passes them on to the worker threads that it starts later. */
import { SourceMap } from 'node:module';
import { getEnvironmentData, setEnvironmentData } from 'node:worker_threads';
import type { ExtensionId } from '../../extensions/definition.ts';
import { ExtensionError } from '../../extensions/extension-error.ts';
import { registerExtension, type LoadedExtension } from '../../extensions/registry.ts';
import { checkExtension } from '../../extensions/validate.ts';

/** An ES module that imports only Node's own modules and Watershed. */
export interface CompiledExtension extends ExtensionId {
  readonly code: string;
  readonly sourceMap: string;
}

/** Node copies this environment data into every new worker thread. */
const SHARED = 'watershed.extensions';

function sharedExtensions(): readonly CompiledExtension[] {
  return (getEnvironmentData(SHARED) as CompiledExtension[] | undefined) ?? [];
}

/** Runs an extension's module, checks its default export, and registers it. Throws ExtensionError. */
export async function evaluateExtension(compiled: CompiledExtension): Promise<LoadedExtension> {
  const { name, hash, code, sourceMap } = compiled;
  const script = `extension-${hash}`;
  const locate = (error: unknown): string => findSource(error, script, sourceMap);
  let exported: unknown;
  try {
    const text = Buffer.from(`${code}\n//# sourceURL=${script}`).toString('base64');
    exported = ((await import(`data:text/javascript;base64,${text}`)) as { default?: unknown }).default;
  } catch (cause) {
    const what = String(cause).replace(/'file:[^']*\/index\.[jt]s'/, "'watershed'");
    throw new ExtensionError(`${locate(cause) || name}: the extension failed while loading: ${what}`);
  }
  const extension = { name, hash, definitions: checkExtension(name, exported), locate };
  registerExtension(extension);
  setEnvironmentData(SHARED, [...sharedExtensions().filter((other) => other.hash !== hash), compiled]);
  return extension;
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
