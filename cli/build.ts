/**
 * `npm run build`: compiles into dist/, records the sources used, and bundles the command line and the web pages.
 * With `--to-run`, it omits the type declarations, and does nothing if the build is fresh.
 */
import { spawnSync } from 'node:child_process';
import { mkdirSync, rmSync, writeFileSync } from 'node:fs';
import { isFresh, recordSources } from './fresh-build.ts';

const dist = new URL('../dist/', import.meta.url);
/** The checkout runs no script before `npm pack`, so this file keeps a build without declarations out of the package. */
const UNPACKABLE = new URL('.npmignore', dist);

async function build(hasDeclarations: boolean): Promise<void> {
  const beganMs = Date.now();
  mkdirSync(dist, { recursive: true });
  writeFileSync(UNPACKABLE, '# This build is incomplete. Run `npm run build` before `npm pack`.\n*\n');
  // npm puts `tsc` on the PATH. On Windows it is a script, so it needs a shell.
  const command = `tsc -p tsconfig.build.json --declaration ${hasDeclarations}`;
  const { status, error } = spawnSync(command, { shell: true, stdio: 'inherit' });
  if (error !== undefined) throw error;
  if (status !== 0) process.exit(status ?? 1);
  if (hasDeclarations) (await import('./bundle-types.ts')).linkBodyTypes(dist);
  const { bundle } = await import('./bundle.ts');
  const { bundleMemberPage } = await import('./bundle-member-page.ts');
  const { buildAllPages, buildPlayground } = await import('../viz/build.ts');
  await Promise.all([bundle(dist), bundleMemberPage(), buildAllPages(), buildPlayground()]);
  // This comes last, so that a failed or interrupted bundle still counts as outdated.
  recordSources(dist, beganMs, ['../viz/page/', '../live/member/', '../package-lock.json']);
  if (hasDeclarations) rmSync(UNPACKABLE);
}

if (!process.argv.includes('--to-run')) await build(true);
else if (!isFresh(dist)) {
  console.log('building …');
  await build(false);
}
