/**
 * A later tariff takes its omitted keys from the tariff that starts before it. Rivals, which have the same `from`,
 * never inherit from each other, and their order has no effect on the tariffs that follow them.
 */
import type { SourcePath } from '../../../formats/source.ts';
import type { Problems } from '../problems.ts';
import type { WrittenTariff } from './economy-schema.ts';
import type { ResolvedTariff } from './resolved-economy.ts';

const FIELDS: Readonly<Record<keyof WrittenTariff, keyof ResolvedTariff>> = {
  fixed: 'fixedMicros',
  lifeline: 'lifelineRequests',
  blocks: 'blocks',
  renewal: 'renewalPpm',
  jobs: 'jobsPpm',
  levy: 'levyPpm',
  storage: 'storageMicros',
};

/** Returns the tariff that starts last before a time, with its rivals. `tariffs` is sorted by start. */
export function findPredecessors(tariffs: readonly ResolvedTariff[], fromUs: number): ResolvedTariff[] {
  const latest = tariffs.findLast((one) => one.fromUs < fromUs) ?? tariffs[0];
  return latest === tariffs[0] ? [latest] : tariffs.filter((one) => one.fromUs === latest.fromUs);
}

/** Refuses a tariff that omits a key on which its predecessors disagree, or a price that only the run will find. */
export function checkInheritance(
  predecessors: readonly ResolvedTariff[],
  next: ResolvedTariff,
  written: WrittenTariff,
  place: SourcePath,
  problems: Problems,
): void {
  const omitted = (Object.keys(FIELDS) as (keyof WrittenTariff)[]).filter(
    (key) => written[key] === undefined,
  );
  const disputed = omitted.filter(
    (key) => new Set(predecessors.map((one) => JSON.stringify(one[FIELDS[key]]))).size > 1,
  );
  if (disputed.length > 0) {
    const keys = disputed.map((key) => `"${key}"`).join(', ');
    const rivals = predecessors.map(({ name }) => name).join(', ');
    problems.addOfKey(
      place,
      `${next.name} follows rivals (${rivals}) that differ in ${keys}`,
      `${keys} as well`,
    );
    return;
  }
  for (const { name, equalRevenue } of predecessors) {
    if (equalRevenue === undefined || equalRevenue === next.equalRevenue) continue;
    const key = equalRevenue === 'fixed' ? 'fixed' : 'blocks';
    if (omitted.includes(key))
      problems.addOfKey(
        place,
        `${next.name} would inherit "${key}" from ${name}, whose price is found only during the run`,
        `"${key}" as well`,
      );
  }
}
