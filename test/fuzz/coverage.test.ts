import { expect } from 'chai';
import { readdirSync } from 'node:fs';
import { fileURLToPath } from 'node:url';
import { unseenBranches } from '../../sim/checks/coverage.ts';
import { runSeed } from '../../sim/fuzz/fuzz.ts';
import { loadScenario, loadScenarioOrLibrary } from '../../sim/run/load.ts';
import { simulate } from '../../sim/run/simulate.ts';
import { describeLong } from '../support/long.ts';

const FOLDER = fileURLToPath(new URL('../../scenarios/', import.meta.url));
const HERE = fileURLToPath(new URL('./', import.meta.url));
/** Maximum number of seeds per scenario. `small-world` has every feature except councils. */
const SCHEDULES = {
  [`${FOLDER}seat-recalled.yaml`]: 40,
  [`${HERE}released-by-council.yaml`]: 10,
  [`${FOLDER}small-world.yaml`]: 400,
};

function tracesIn(folder: string): string[] {
  return readdirSync(folder).flatMap((name) => (name.endsWith('.yaml') ? [`${folder}${name}`] : []));
}

describeLong('fuzz coverage', () => {
  it('includes every message, decision, refusal and command that the core defines', () => {
    const seen = new Set<number>();
    for (const file of [FOLDER, HERE].flatMap(tracesIn)) {
      const scenario = loadScenarioOrLibrary(file);
      if (scenario === null) continue;
      const { checker, world } = simulate(scenario);
      for (const branch of checker.coverage.taken(world)) seen.add(branch);
    }
    for (const [file, seeds] of Object.entries(SCHEDULES)) {
      const scenario = loadScenario(file);
      for (let seed = 1; seed <= seeds && unseenBranches(seen).length > 0; seed++)
        for (const branch of runSeed(scenario, seed).branches) seen.add(branch);
    }
    expect(unseenBranches(seen)).to.deep.equal([]);
  }).timeout(2_400_000);
});
