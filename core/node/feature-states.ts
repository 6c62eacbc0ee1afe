import { assert } from '../kernel/assert.ts';
import { added, record, type Shape } from '../kernel/shape.ts';
import { FOR_ALL, type Features, type OwnFeatures } from '../feature/node.ts';
import { FEATURES } from './features.ts';

/** What other parts of a node begin the keys of their records with: see `disk-records.ts`. */
const ON_DISKS = [
  ...['node', 'membership', 'affiliation', 'agent', 'pods', 'pod', 'pod-law', 'pod-past'],
  ...['model', 'evidence', 'conduct'],
];

/** Two features of one name would lose what they hold, and so would one that is called like something else. */
export function checkNames(names: readonly string[]): void {
  const taken = [...Object.keys(FOR_ALL), ...ON_DISKS];
  for (const name of names) {
    assert(
      /^[a-z][a-z-]{0,31}$/.test(name),
      `feature "${name}": a name has up to 32 letters a-z and hyphens`,
    );
    assert(!taken.includes(name), `feature "${name}": that name is taken`);
    taken.push(name);
  }
}

checkNames(FEATURES.map(({ name }) => name));

/** What all features of a node hold, by name. What is null is in no digest. */
export const featuresShape = record({
  ...FOR_ALL,
  ...Object.fromEntries(FEATURES.map(({ name, state }) => [name, added(state as Shape)])),
});

/** Never changed: all nodes begin with this one. */
export const NO_FEATURES = Object.fromEntries(
  [...Object.keys(FOR_ALL), ...FEATURES.map(({ name }) => name)].map((name) => [name, null]),
) as Features;

export function ownFeatures(node: { features: Features }): OwnFeatures {
  // Not by a spread, whose result the engine would lay out otherwise than the original.
  if (node.features === NO_FEATURES) node.features = Object.assign({}, NO_FEATURES);
  return node.features;
}
