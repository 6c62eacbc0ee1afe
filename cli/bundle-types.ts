/** Completes the package's type declarations. */
import { readdirSync, readFileSync, writeFileSync } from 'node:fs';

/**
 * Makes `payload.d.ts` import every file that adds to its `Bodies`. Declarations omit the imports of values, so a
 * user's compiler would otherwise know only some of the message kinds.
 */
export function linkBodyTypes(dist: URL): void {
  const core = new URL('../core/', dist);
  const payload = new URL('core/kernel/payload.d.ts', dist);
  const imports = readdirSync(core, { recursive: true, encoding: 'utf8' })
    .filter(
      (path) =>
        path.endsWith('.ts') && /^declare module .*payload/m.test(readFileSync(new URL(path, core), 'utf8')),
    )
    .map((path) => `import '../${path.replaceAll('\\', '/').replace(/ts$/, 'js')}';\n`);
  const declarations = readFileSync(payload, 'utf8').replace(/^import '.*\n/gm, '');
  writeFileSync(payload, declarations + imports.sort().join(''));
}
