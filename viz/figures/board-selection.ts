/** Selects the tariffs and splits whose amounts the board's page can show together. */
import { ascending, greatest, sum } from 'd3-array';
import type { Exposure } from '../../sim/aggregate/bill-comparison.ts';
import type { ComparedTariff, TariffChoice } from '../../sim/aggregate/tariff-choices.ts';
import { FIRST_TARIFF } from '../../sim/aggregate/tariff-name.ts';
import { countMembers, splitCohorts, type Grain, type Part, type Split } from './bills.ts';
import { isFew, MIN_MEMBERS, type Population } from '../../sim/aggregate/bill-dependents.ts';
import { mergeSmallParts, resistsSubtraction } from './disclosure.ts';

/** In a smaller cluster, most fifths would have to be merged, so halves are tried first. */
const LEAST_FOR_FIFTHS = 10 * MIN_MEMBERS;

export interface Selection {
  /** The tariffs whose bills at today's use are shown, and those whose sums after the response are shown too. */
  readonly safe: readonly ComparedTariff[];
  readonly safeWithResponse: readonly ComparedTariff[];
  /** The members on whom the bills at today's use depend. The first entry has all members. */
  readonly populations: readonly Population[];
}

interface SplitSelection {
  readonly splits: readonly { readonly split: Split; readonly parts: readonly Part[] }[];
  readonly withheld: readonly Split[];
}

function areSafe(populations: readonly Population[]): boolean {
  return !populations.some((population) => isFew(sum(population)));
}

function populationsOf({ cohorts, exposure }: ComparedTariff): Population[] {
  return [
    cohorts.map(({ members }) => members),
    cohorts.map(({ payMoreAtSameUse, payLessAtSameUse }) => payMoreAtSameUse + payLessAtSameUse!),
    ...exposure.atSameUse,
  ];
}

/** Returns false if a tariff's sums would reveal a small group even on a page without other tariffs. */
export function isSafeAlone(tariff: ComparedTariff): boolean {
  return areSafe(populationsOf(tariff));
}

/**
 * Adds one tariff after another, unless its sums reveal a small group, alone or together with the earlier ones. It takes
 * them by name, so that neither their order in the scenario nor the vote decides which one is withheld.
 */
export function selectTariffs(choice: TariffChoice): Selection {
  const { tariffs } = choice;
  const jointly = (one: ComparedTariff, other: ComparedTariff): Exposure => {
    const [earlier, later] = [one, other].map((tariff) => tariffs.indexOf(tariff)).sort((a, b) => a - b);
    return tariffs[later].jointExposures[earlier];
  };
  const accepted: ComparedTariff[] = [];
  const populations: Population[] = [];
  for (const tariff of tariffs.toSorted((a, b) => ascending(a.name, b.name))) {
    const added = [
      ...populationsOf(tariff),
      ...tariff.combinedExposure,
      ...accepted.flatMap((other) => jointly(tariff, other).atSameUse),
    ];
    if (!areSafe(added)) continue;
    accepted.push(tariff);
    populations.push(...added);
  }
  const safe = withoutRevealingTargets(choice, accepted);
  const safeWithResponse = safe.filter((tariff) =>
    areSafe([
      tariff.cohorts.map(({ responding }) => responding),
      tariff.cohorts.map(({ payMore, payLess }) => payMore + payLess),
      ...tariff.exposure.bills,
      ...safe.flatMap((other) => (other === tariff ? [] : jointly(tariff, other).bills)),
    ]),
  );
  return { safe, safeWithResponse, populations };
}

/** A tariff that was priced for equal revenue has the sum of its reference, so it is withheld along with that one. */
function withoutRevealingTargets(
  choice: TariffChoice,
  shown: readonly ComparedTariff[],
): readonly ComparedTariff[] {
  const { tariffs, opening } = choice;
  const rest = shown.filter(({ equalRevenue: found }) => {
    if (found === null) return true;
    const name = found.reference === FIRST_TARIFF ? opening : found.reference;
    const reference = tariffs.find((one) => one.name === name);
    if (reference !== undefined) return shown.includes(reference);
    // Apart from today's, an unlisted tariff multiplies the prices of an earlier one, which may be withheld.
    return name === FIRST_TARIFF || shown.length === tariffs.length;
  });
  return rest.length === shown.length ? shown : withoutRevealingTargets(choice, rest);
}

/** Prefers fifths or halves by the cluster's size, unless the other preference lets the page show more splits. */
export function selectSplits(candidates: readonly Split[], selection: Selection): SplitSelection {
  if (selection.safe.length === 0) return { splits: [], withheld: [] };
  const isSmall = countMembers(selection.safe[0].cohorts) < LEAST_FOR_FIFTHS;
  const grains: Grain[] = isSmall ? ['halves', 'fifths'] : ['fifths', 'halves'];
  const options = [grains, grains.toReversed()].map((order) => addSplits(candidates, order, selection));
  return greatest(options, ({ splits }) => splits.length)!;
}

/** Adds one split after another, in the first grain whose totals reveal no small group together with the earlier ones. */
function addSplits(
  candidates: readonly Split[],
  grains: readonly Grain[],
  { safe, populations }: Selection,
): SplitSelection {
  const [{ cohorts }] = safe;
  const spreads = safe.flatMap((tariff) => tariff.spreads);
  const splits: SplitSelection['splits'][number][] = [];
  const withheld: Split[] = [];
  for (const split of candidates) {
    if (splitCohorts(cohorts, split).length === 0) continue;
    const shown = splits.flatMap((one) => one.parts);
    // Parts of one split do not overlap, so merging alone makes the first split safe.
    const isSafe = (parts: readonly Part[]): boolean =>
      shown.length === 0 || populations.every((one) => resistsSubtraction([...shown, ...parts], one));
    const parts = grains
      .map((grain) =>
        mergeSmallParts(splitCohorts(cohorts, split, grain), populations, split !== 'group', spreads),
      )
      .find((merged) => isInformative(split, merged) && isSafe(merged));
    if (parts === undefined) withheld.push(split);
    else splits.push({ split, parts });
  }
  return { splits, withheld };
}

/** Merged groups lose their names, so at least one group must stand alone. */
function isInformative(split: Split, parts: readonly Part[]): boolean {
  return parts.length > 1 && (split !== 'group' || parts.some(({ isMerged }) => isMerged !== true));
}
