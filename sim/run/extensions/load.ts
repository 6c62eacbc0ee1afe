import type { ExtensionId } from '../../extensions/definition.ts';
import { identifyExtensions, type LoadedExtension } from '../../extensions/registry.ts';
import { checkDistinctNames } from '../../extensions/validate.ts';
import { compileExtension } from './compile.ts';
import { evaluateExtension } from './evaluate.ts';

/**
 * Compiles and runs extension modules, which may be TypeScript or JavaScript. Pass the result to `loadScenario` as the
 * option `extensions`. The modules are not sandboxed, so load only code that you trust.
 * @throws ExtensionError if a file is missing or invalid, or if two files define the same name
 */
export async function loadExtensions(paths: string | readonly string[]): Promise<ExtensionId[]> {
  const byHash = new Map<string, LoadedExtension>();
  for (const path of typeof paths === 'string' ? [paths] : paths) {
    const compiled = await compileExtension(path);
    if (!byHash.has(compiled.hash)) byHash.set(compiled.hash, await evaluateExtension(compiled));
  }
  checkDistinctNames([...byHash.values()]);
  return identifyExtensions([...byHash.values()]);
}
