#!/usr/bin/env node
// Runs the compiled CLI. A checkout that has not been built is built first. An installed package has no sources to
// build.
import { existsSync } from 'node:fs';
import { spawnSync } from 'node:child_process';
import { fileURLToPath } from 'node:url';

const home = fileURLToPath(new URL('..', import.meta.url));
const built = new URL('../dist/cli/start.js', import.meta.url);
if (!existsSync(built)) {
  if (!existsSync(new URL('../tsconfig.build.json', import.meta.url))) {
    console.error(
      'watershed: this package was never built. Install it from git with --ignore-scripts=false,',
    );
    console.error('or run `npm run build` in a checkout before `npm pack`');
    process.exit(70);
  }
  console.error('watershed: building once …');
  const { status } = spawnSync('npm', ['run', '-s', 'build'], { cwd: home, stdio: ['ignore', 2, 2] });
  if (status !== 0) {
    console.error('watershed: the build failed; run `npm ci` in the checkout, then `npm run build`');
    process.exit(70);
  }
}
await import(built.href);
