import { expect } from 'chai';
import { readdirSync } from 'node:fs';
import { fileURLToPath } from 'node:url';
import { unseenBranches } from '../../sim/checks/coverage.ts';
import { runSeed } from '../../sim/explore/fuzz.ts';
import { loadScenario, loadScenarioOrLibrary } from '../../sim/scenario/load.ts';
import { simulate } from '../../sim/explore/simulate.ts';

const FOLDER = fileURLToPath(new URL('../../scenarios/', import.meta.url));
/** Stories and their seeds: the small world has all parts but councils. */
const STORMS = { 'seat-recalled.yaml': 40, 'small-world.yaml': 400 };

describe('what campaigns come to', () => {
  it('is everything that the core knows by its own tables: messages, decisions, refusals and orders', () => {
    const seen = new Set<number>();
    for (const file of readdirSync(FOLDER).filter((name) => name.endsWith('.yaml'))) {
      const scenario = loadScenarioOrLibrary(`${FOLDER}${file}`);
      if (scenario === null) continue;
      const { checker, world } = simulate(scenario);
      for (const branch of checker.coverage.taken(world)) seen.add(branch);
    }
    for (const [file, seeds] of Object.entries(STORMS)) {
      const story = loadScenario(`${FOLDER}${file}`);
      for (let seed = 1; seed <= seeds && unseenBranches(seen).length > 0; seed++)
        for (const branch of runSeed(story, seed).branches) seen.add(branch);
    }
    expect(unseenBranches(seen)).to.deep.equal([]);
  }).timeout(2_400_000);
});
