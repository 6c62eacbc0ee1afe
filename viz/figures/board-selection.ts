/** Selects the tariffs and splits whose amounts the board's page can show together. */
import { sum } from 'd3-array';
import type { Exposure } from '../../sim/aggregate/bill-comparison.ts';
import type { Population } from '../../sim/aggregate/bill-dependents.ts';
import type { ComparedTariff, TariffChoice } from '../../sim/aggregate/tariff-choices.ts';
import { orderTariffs, splitCohorts, type Part, type Split } from './bills.ts';
import { isFew, mergeSmallParts, MIN_MEMBERS, resistsSubtraction } from './disclosure.ts';

export interface Selection {
  /** The tariffs whose bills are shown, and those whose change in use and total at unchanged use are shown too. */
  readonly safe: readonly ComparedTariff[];
  readonly safeAtSameUse: readonly ComparedTariff[];
  /** The members on whom the shown bills depend. The first entry has all members. */
  readonly populations: readonly Population[];
}

function areSafe(populations: readonly Population[]): boolean {
  return !populations.some((population) => isFew(sum(population)));
}

function populationsOf({ cohorts, exposure }: ComparedTariff): Population[] {
  return [
    cohorts.map(({ members }) => members),
    cohorts.map(({ payMore, payLess }) => payMore + payLess),
    ...exposure.bills,
  ];
}

/** Returns false if a tariff's sums would reveal a small group even on a page without other tariffs. */
export function isSafeAlone(tariff: ComparedTariff): boolean {
  return areSafe(populationsOf(tariff));
}

/** Adds one tariff after another, unless its sums reveal a small group, alone or together with the earlier ones. */
export function selectTariffs(choice: TariffChoice): Selection {
  const { tariffs } = choice;
  const jointly = (one: ComparedTariff, other: ComparedTariff): Exposure => {
    const [earlier, later] = [one, other].map((tariff) => tariffs.indexOf(tariff)).sort((a, b) => a - b);
    return tariffs[later].jointExposures[earlier];
  };
  const safe: ComparedTariff[] = [];
  const populations: Population[] = [];
  for (const tariff of orderTariffs(choice)) {
    const added = [...populationsOf(tariff), ...safe.flatMap((other) => jointly(tariff, other).bills)];
    if (sum(added[0]) === 0 || !areSafe(added)) continue;
    safe.push(tariff);
    populations.push(...added);
  }
  const safeAtSameUse = safe.filter((tariff) =>
    areSafe([
      tariff.cohorts.map(({ responding }) => responding),
      ...tariff.exposure.atSameUse,
      ...safe.flatMap((other) => (other === tariff ? [] : jointly(tariff, other).atSameUse)),
    ]),
  );
  return { safe, safeAtSameUse, populations };
}

/** Adds one split after another, unless its totals reveal a small group together with the earlier ones. */
export function selectSplits(
  candidates: readonly Split[],
  { safe, populations }: Selection,
): { splits: { split: Split; parts: Part[] }[]; notes: string[] } {
  const splits: { split: Split; parts: Part[] }[] = [];
  const notes: string[] = [];
  if (safe.length === 0) return { splits, notes };
  for (const split of candidates) {
    const all = splitCohorts(safe[0].cohorts, split);
    if (all.length === 0) continue;
    const parts = mergeSmallParts(all, populations, split !== 'group');
    const together = [...splits.flatMap((one) => one.parts), ...parts];
    // Parts of one split do not overlap, so merging alone makes the first split safe.
    const isSafe = splits.length === 0 || populations.every((one) => resistsSubtraction(together, one));
    if (parts.length < 2 || !isSafe) {
      notes.push(
        `Bills by ${split} are withheld, because they could reveal those of fewer than ${MIN_MEMBERS} members.`,
      );
      continue;
    }
    splits.push({ split, parts });
    if (split === 'group' && parts.some(({ isMerged }) => isMerged))
      notes.push(
        'Groups that cannot be shown alone are combined as “other groups”. A few members can decide that mean, so it does not describe any one of these groups.',
      );
  }
  return { splits, notes };
}
