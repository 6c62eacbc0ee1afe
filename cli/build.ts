/** `npm run build`: compiles into dist/, records the sources used, and bundles the command line and the web pages. */
import { spawnSync } from 'node:child_process';
import { recordSources } from '../live/base/fresh-build.ts';
import { buildAllPages, buildPlayground } from '../viz/build.ts';
import { bundleMemberPage } from './bundle-member-page.ts';
import { linkBodyTypes } from './bundle-types.ts';
import { bundle } from './bundle.ts';

const beganMs = Date.now();
// npm puts `tsc` on the PATH. On Windows it is a script, so it needs a shell.
const { status, error } = spawnSync('tsc -b tsconfig.build.json', { shell: true, stdio: 'inherit' });
if (error !== undefined) throw error;
if (status !== 0) process.exit(status ?? 1);
const dist = new URL('../dist/', import.meta.url);
linkBodyTypes(dist);
await Promise.all([bundle(dist), bundleMemberPage(), buildAllPages(), buildPlayground()]);
// This comes last, so that a failed or interrupted bundle still counts as outdated.
recordSources(dist, beganMs, ['../viz/page/', '../live/member/']);
