#!/usr/bin/env node
// Runs the compiled CLI. A checkout that has not been built is built first, and an outdated build gets a note. An
// installed package has no sources to build.
import { existsSync } from 'node:fs';
import { spawnSync } from 'node:child_process';
import { fileURLToPath } from 'node:url';

// Writes to a stalled disk must not take every thread. Older versions of Node have started the pool by now.
process.env.UV_THREADPOOL_SIZE ??= '64';

const home = fileURLToPath(new URL('..', import.meta.url));
const built = new URL('../dist/bundle/start.js', import.meta.url);
const isCheckout = existsSync(new URL('../tsconfig.build.json', import.meta.url));
if (!existsSync(built)) {
  if (!isCheckout) {
    console.error(
      'watershed: this package was never built. Install it from git with --ignore-scripts=false,',
    );
    console.error('or build its archive in a checkout: npm ci && npm run build && npm pack');
    process.exit(70);
  }
  console.error('watershed: building once …');
  // On Windows npm is a script, so it needs a shell.
  const { status } = spawnSync('npm run -s build', { shell: true, cwd: home, stdio: ['ignore', 2, 2] });
  if (status !== 0) {
    console.error('watershed: the build failed; run `npm ci` in the checkout, then `npm run build`');
    process.exit(70);
  }
} else if (isCheckout) {
  const dist = new URL('../dist/', import.meta.url);
  const { isFresh } = await import(new URL('cli/fresh-build.js', dist).href);
  if (!isFresh(dist))
    console.error('note: the build is older than the source; update it with `npm run build`');
}
await import(built.href);
