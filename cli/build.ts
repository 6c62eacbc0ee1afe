/** `npm run build`: compiles all programs into dist/, notes there of which sources they are, and bundles the page and the threads of `fuzz`. */
import { spawnSync } from 'node:child_process';
import { noteSources } from '../live/base/fresh-build.ts';
import { buildPage } from '../viz/build.ts';
import { bundleSeeds } from './bundle-seeds.ts';

const beganMs = Date.now();
// npm has put the compiler on the path; on Windows it is a script, which only a shell runs.
const { status, error } = spawnSync('tsc -b tsconfig.build.json', { shell: true, stdio: 'inherit' });
if (error !== undefined) throw error;
if (status !== 0) process.exit(status ?? 1);
const dist = new URL('../dist/', import.meta.url);
noteSources(dist, beganMs);
bundleSeeds(dist);
await buildPage();
