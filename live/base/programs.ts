import { describeReplacement } from './installed-release.ts';

/**
 * Returns the URL of a compiled entry point in `live/`, e.g. `pilot/node-process`. Tests that run the source start the build too.
 * Throws if the package has been replaced, because the new thread or process would run another release.
 */
export function findProgram(name: string): URL {
  const replacement = describeReplacement();
  if (replacement !== null) throw new Error(replacement);
  return new URL(`${import.meta.url.endsWith('.ts') ? '../../dist/live' : '..'}/${name}.js`, import.meta.url);
}
