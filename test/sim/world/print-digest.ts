import { simulate } from '../../../sim/run/simulate.ts';
import { tinyScenario } from '../support/tiny-scenario.ts';

console.log(simulate(tinyScenario()).world.digest());
