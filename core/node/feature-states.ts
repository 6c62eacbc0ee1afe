import { assert } from '../kernel/assert.ts';
import { optional, record, type Shape } from '../kernel/shape.ts';
import { SHARED_FIELDS, type Features, type OwnFeatures } from '../feature/node.ts';
import { FEATURES } from './features.ts';

/** The disk key prefixes that other subsystems use; see `disk-records.ts`. */
const ON_DISKS = [
  'node',
  'membership',
  'affiliation',
  'agent',
  'pods',
  'pod',
  'pod-law',
  'pod-past',
  'model',
  'evidence',
  'conduct',
];

/** Asserts that feature names are valid and unique, because a collision would overwrite state or disk records. */
export function checkNames(names: readonly string[]): void {
  const taken = [...Object.keys(SHARED_FIELDS), ...ON_DISKS];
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

/** The state of all features, by name. */
export const featuresShape = record({
  ...SHARED_FIELDS,
  ...Object.fromEntries(FEATURES.map(({ name, state }) => [name, optional(state as Shape)])),
});

/** The immutable initial state that all nodes share. */
export const NO_FEATURES = Object.fromEntries(
  [...Object.keys(SHARED_FIELDS), ...FEATURES.map(({ name }) => name)].map((name) => [name, null]),
) as Features;

export function ownFeatures(node: { features: Features }): OwnFeatures {
  // A spread would give the copy a different hidden class from the original.
  if (node.features === NO_FEATURES) node.features = Object.assign({}, NO_FEATURES);
  return node.features;
}
