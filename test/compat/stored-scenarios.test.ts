import { readFileSync, rmSync } from 'node:fs';
import { join } from 'node:path';
import { expect } from 'chai';
import { DEFAULT_PARAMETERS } from '../../core/schema/parameters.ts';
import * as watershed from '../../sim/index.ts';
import type { ResolvedScenario } from '../../sim/scenario/resolved.ts';
import { COMMITS, unpack, VERSIONS } from './samples.ts';

const UNTIL_US = 15_000_000;

function digestsOf(scenario: ResolvedScenario): string[] {
  const world = new watershed.World(scenario);
  world.start();
  world.run(UNTIL_US);
  expect(world.scenario.parameters).to.include.keys(Object.keys(DEFAULT_PARAMETERS));
  return [world.digest(), watershed.simulate(scenario, { untilUs: UNTIL_US }).summary().digest];
}

for (const commit of COMMITS)
  describe(`a scenario that release ${commit} resolved`, () => {
    let folder: string;
    before(() => (folder = unpack(commit)));
    after(() => rmSync(folder, { recursive: true }));

    it('gives the same run whether a program parses it or loads it', () => {
      const file = join(folder, 'run/scenario.json');
      const { scenario } = JSON.parse(readFileSync(file, 'utf8'));
      expect(digestsOf(scenario)).to.deep.equal(digestsOf(watershed.loadScenario(file)));
    });

    if (VERSIONS[commit] === '0.1.0') return;

    it('gets missing parameters in a study, and keeps the others', () => {
      const study = watershed.readStudy(join(folder, 'study'));
      Reflect.deleteProperty(study.scenario.parameters, 'retries');
      const { parameters } = watershed.scenarioOfRun(study, study.variants[0].runs[0].run);
      expect(parameters).to.include({ retries: DEFAULT_PARAMETERS.retries, lifelineRequests: 0 });
    });
  });
