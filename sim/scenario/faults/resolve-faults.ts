import type { EffectOf, ResolveContext, ResolveEffects, FaultContext } from './fault-context.ts';
import { resolveTimes } from './resolve-fault-times.ts';
import { LINK_EFFECTS } from './resolve-link-faults.ts';
import { NODE_EFFECTS } from './resolve-node-faults.ts';
import type { FaultKind, ResolvedFault } from './resolved-faults.ts';
import { FAULT_KINDS, type Fault } from './fault-schema.ts';
import type { Item } from '../sections.ts';
import type { SourcePath } from '../../../formats/source.ts';

const EFFECTS: ResolveEffects<ResolvedFault> = { ...LINK_EFFECTS, ...NODE_EFFECTS };

const MOMENTS: readonly FaultKind[] = ['heal', 'restart', 'bitRot', 'damage'];

/** Returns all faults, sorted by start time. */
export function resolveFaults(items: readonly Item<Fault>[], ground: ResolveContext): ResolvedFault[] {
  const names = new Set<string>();
  for (const { place, value } of items) {
    const name = value?.name;
    if (name === undefined) continue;
    if (names.has(name))
      ground.problems.add(place.at('name'), `the fault name ${name} is used twice`, 'each name once');
    names.add(name);
  }
  const stage = { ...ground, faultNames: items.some(({ value }) => value === null) ? null : [...names] };
  return items.flatMap((item) => resolveFault(item, stage)).sort((left, right) => left.atUs - right.atUs);
}

/** Expands one entry into a fault for each occurrence and for each cluster in `within`. */
function resolveFault({ place, value }: Item<Fault>, stage: FaultContext): ResolvedFault[] {
  if (value === null) return [];
  const kinds = FAULT_KINDS.filter((kind) => value[kind] !== undefined);
  if (kinds.length !== 1) {
    const found =
      kinds.length === 0 ? 'this fault has no kind' : `this fault has several kinds: ${kinds.join(' and ')}`;
    stage.problems.add(place, found, `exactly one of ${FAULT_KINDS.join(', ')}`);
    return [];
  }
  const [kind] = kinds;
  const times = resolveTimes(value, place, kind, MOMENTS.includes(kind), stage);
  // TypeScript cannot correlate the kind with the type of its value.
  const resolve = EFFECTS[kind] as (
    written: unknown,
    place: SourcePath,
    stage: FaultContext,
  ) => EffectOf<ResolvedFault>[];
  const effects = resolve(value[kind], place.at(kind), stage);
  return times.flatMap((time) => effects.map((effect) => ({ ...effect, ...time }) as ResolvedFault));
}
