/** Module hooks that replace one source file. They are registered before tsx, which then compiles the replacement. */
import { readFileSync } from 'node:fs';

export async function load(url, context, nextLoad) {
  const loaded = await nextLoad(url, context);
  if (url.split('?')[0] !== process.env.MUTATION_URL) return loaded;
  return { ...loaded, source: readFileSync(process.env.MUTATION_SOURCE, 'utf8') };
}
