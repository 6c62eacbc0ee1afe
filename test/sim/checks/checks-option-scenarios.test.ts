import { fileURLToPath } from 'node:url';
import { loadScenario } from '../../../sim/run/load.ts';
import { expectSameResults } from './checks-comparison.ts';
import { PINNED } from '../../scenarios/pinned-scenarios.ts';
import { itLong } from '../../support/long.ts';

for (const file of Object.keys(PINNED))
  itLong(`${file} has the same results if only guarantees are checked`, () => {
    expectSameResults(loadScenario(fileURLToPath(new URL(`../../../scenarios/${file}`, import.meta.url))));
  });
