import { checkProperty, loadExtensions, loadScenario, simulate } from 'watershed';

const extensions = await loadExtensions(['second-chance.ts']);
const scenario = loadScenario('town.yaml', { extensions });
console.log(simulate(scenario).verdict().verdict); // pass

// This throws, because crashes violate the invariant.
checkProperty(scenario, () => true, { runs: 20, kinds: ['crash'], out: 'failing.yaml' });
