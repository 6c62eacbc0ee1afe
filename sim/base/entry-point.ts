/**
 * Returns the URL of an entry point, e.g. `sim/study/worker`, in the form in which this code runs: source, compiled or
 * bundled. Mixing the forms would load modules twice. `cli/bundle.ts` lists the entry points.
 */
export function findEntryPoint(name: string): URL {
  const own = import.meta.url;
  if (own.endsWith('#bundled')) return new URL(`../../bundle/${name.split('/').at(-1)}.js`, own);
  return new URL(`../../${name}${own.endsWith('.ts') ? '.ts' : '.js'}`, own);
}
