/**
 * `node seeds.mjs TREE SCENARIO FIRST STEP LAST`: runs seeds of a scenario under their storms with the core of a built checkout, and says of
 * each in a line of JSON how it failed, and what was noticed.
 */
import { existsSync } from 'node:fs';
import { join } from 'node:path';
import { pathToFileURL } from 'node:url';

const [tree, scenario, first, step, last] = process.argv.slice(2);
const load = (path) => import(pathToFileURL(join(tree, 'dist', path)).href);
const has = (path) => existsSync(join(tree, 'dist', path));
// As the command line of that checkout does.
if (has('cli/engine-flags.js')) await load('cli/engine-flags.js');
const { runSeed } = await load(['sim/explore/fuzz.js', 'sim/fuzz.js'].find(has));
const { loadScenario } = await load(['sim/explore/load.js', 'sim/scenario/load.js'].find(has));
const story = loadScenario(join(tree, 'scenarios', scenario));
for (let seed = Number(first); seed <= Number(last); seed += Number(step)) {
  const { failure, verdict, reasons } = runSeed(story, seed);
  const noticed =
    failure === null
      ? []
      : reasons.filter((reason) => !/^and \d+ more$/.test(reason)).map((reason) => `${verdict}: ${reason}`);
  process.stdout.write(`${JSON.stringify({ seed, failure, noticed })}\n`);
}
