import { FAULT_KINDS } from '../faults/fault-schema.ts';
import type { Problems } from '../problems.ts';
import type { StartKind } from '../resolved.ts';
import type { ResolvedSwarm } from './resolved-swarm.ts';
import type { Item } from '../sections.ts';
import type { Swarm } from './swarm-schema.ts';
import { formatDuration } from '../../../formats/units.ts';

/**
 * Returns the default bounds of random faults. They start after 10% of the run, or at once if nodes start settled, and
 * end at 60%, which leaves time to check recovery.
 */
export function defaultSwarm(
  durationUs: number,
  start: StartKind = 'cold',
  hasTopology = false,
): ResolvedSwarm {
  return {
    kinds: FAULT_KINDS.filter((kind) => hasTopology || kind !== 'cutLink'),
    most: 10,
    fromUs: start === 'settled' ? 0 : Math.floor(durationUs / 10),
    untilUs: Math.floor((durationUs * 6) / 10),
    malice: 1,
    orders: 8,
  };
}

/** Returns the bounds for random fault generation, or null if the scenario has no `swarm`. */
export function resolveSwarm(
  item: Item<Swarm> | null,
  {
    durationUs,
    start,
    topology,
    problems,
  }: {
    readonly durationUs: number;
    readonly start: StartKind | undefined;
    readonly topology?: unknown;
    readonly problems: Problems;
  },
): ResolvedSwarm | null {
  if (item === null || item.value === null) return null;
  const { place, value } = item;
  const usual = defaultSwarm(durationUs, start, topology !== undefined);
  const {
    kinds,
    most = usual.most,
    from = usual.fromUs,
    malice: maxAdversaries = usual.malice,
    orders = usual.orders ?? 0,
  } = value;
  if (kinds !== 'all' && kinds?.includes('cutLink') === true && topology === undefined)
    problems.add(place.at('kinds'), 'cutLink needs a topology', 'a "topology" section, or other kinds');
  const until = value.until ?? (from < usual.untilUs ? usual.untilUs : durationUs);
  if (until > durationUs)
    problems.add(
      place.at('until'),
      `this lasts until ${formatDuration(until)}, and the scenario ends at ${formatDuration(durationUs)}`,
      'a time before the end',
    );
  if (from >= until)
    problems.add(
      place.at(value.from === undefined ? 'until' : 'from'),
      'this ends before it begins',
      `"from" before "until"`,
    );
  const written = { ...value, fromUs: value.from, untilUs: value.until };
  return {
    kinds: kinds === undefined || kinds === 'all' ? usual.kinds : kinds,
    most,
    fromUs: from,
    untilUs: until,
    malice: maxAdversaries,
    orders,
    named: (['kinds', 'most', 'fromUs', 'untilUs', 'malice', 'orders'] as const).filter(
      (key) => written[key] !== undefined,
    ),
  };
}
