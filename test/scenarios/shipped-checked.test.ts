import { expect } from 'chai';
import { fileURLToPath } from 'node:url';
import { loadScenario } from '../../sim/run/load.ts';
import { simulate } from '../../sim/run/simulate.ts';
import { PINNED } from './pinned-scenarios.ts';
import { itLong } from '../support/long.ts';

for (const file of Object.keys(PINNED))
  itLong(`${file} has its pinned digest and verdict, also in checking mode`, () => {
    const scenario = loadScenario(fileURLToPath(new URL(`../../scenarios/${file}`, import.meta.url)));
    const plain = simulate(scenario);
    const checked = simulate(scenario, { isChecking: true });
    expect([plain.world.digest(), plain.verdict().verdict]).to.deep.equal(Object.values(PINNED[file]!));
    expect(checked.verdict()).to.deep.equal(plain.verdict());
    expect(checked.world.digest()).to.equal(plain.world.digest());
  });
