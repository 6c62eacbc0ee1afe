import { WORLD_EVENTS, type WorldEvent } from '../../base/world-events.ts';
import type { ResolvedFault } from '../../scenario/faults/resolved-faults.ts';

/**
 * Gives each fault a name of its own, as a scenario file requires. The occurrences of a repeated fault share its name,
 * so a fault that waits for that name then waits for any of the new names. If none is left, it can never fire and is removed.
 */
export function withDistinctNames(faults: readonly ResolvedFault[]): ResolvedFault[] {
  const taken = new Set(faults.map(({ name }) => name));
  const newNames = new Map<string, string[]>();
  const renamed = faults.map((fault) => {
    if (fault.name === undefined) return fault;
    const earlier = newNames.get(fault.name) ?? [];
    let name = fault.name;
    for (let n = earlier.length + 1; earlier.length > 0 && taken.has(name); n++) name = `${fault.name}-${n}`;
    taken.add(name);
    newNames.set(fault.name, [...earlier, name]);
    return { ...fault, name };
  });
  const kept = renamed.flatMap((fault) => {
    const { after } = fault;
    if (after === undefined || after.of.length === 0) return [fault];
    if (WORLD_EVENTS[after.event as WorldEvent].subject !== 'fault') return [fault];
    const of = after.of.flatMap((name) => newNames.get(name) ?? []);
    return of.length === 0 ? [] : [{ ...fault, after: { ...after, of } }];
  });
  // Other faults may wait for a removed one.
  return kept.length === faults.length ? kept : withDistinctNames(kept);
}
