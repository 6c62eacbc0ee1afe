import type { z } from 'zod';
import type { Money } from '../../../formats/money.ts';
import type { Problems } from '../problems.ts';
import { resolveSides } from './resolve-places.ts';
import type { ResolvedPaying, ResolvedPeering, ResolvedPrice } from '../resolved.ts';
import type { peeringsSchema, WrittenPeering } from './peering-schema.ts';
import type { Cluster, Model } from '../schema.ts';
import type { Item, SectionEntries } from '../sections.ts';
import type { SourcePath } from '../../../formats/source.ts';
import { formatDuration } from '../../../formats/units.ts';

interface PeeringContext {
  readonly clusters: SectionEntries<Cluster>;
  readonly models: SectionEntries<Model>;
  readonly durationUs: number;
  readonly problems: Problems;
}

/** A full mesh of 1,000 clusters fits. */
const MAX_PEERINGS = 500_000;

type Written = string[][] | WrittenPeering;
type Paying = NonNullable<WrittenPeering['pays']>[string];

/** Normalises an `exports` value to a list, in which `*` means all models. */
export function exportsOf(written: 'all' | readonly string[] | undefined): readonly string[] {
  return written === 'all' ? ['*'] : (written ?? []);
}

/** Returns one peering per pair of clusters. Each pair is ordered as in the `clusters` section. */
export function resolvePeerings(
  peerings: Item<z.output<typeof peeringsSchema>> | null,
  ground: PeeringContext,
): ResolvedPeering[] {
  const names = [...ground.clusters.keys()];
  const written = peerings?.value ?? null;
  if (peerings === null || written === null) return [];
  if (written === 'full-mesh') {
    if (exceedsLimit(countPairs(names, names), peerings.place, ground)) return [];
    return names.flatMap((left, i) => names.slice(i + 1).map((right) => defaultPeering(left, right, ground)));
  }
  const ranks = new Map(names.map((name, i) => [name, i]));
  let count = 0;
  const found = new Map<string, { readonly peering: ResolvedPeering; readonly hasTerms: boolean }>();
  for (const [i, entry] of (written as Written[]).entries()) {
    const place = peerings.place.at(i);
    const hasTerms = !Array.isArray(entry);
    const sides = sidesOf(entry, place, ground);
    count += countPairs(...sides);
    if (exceedsLimit(count, place, ground)) return [];
    const pairs = pairsOf(...sides, ranks);
    for (const [left, right] of pairs) {
      const key = `${left} ${right}`;
      const before = found.get(key);
      if (before === undefined) {
        const usual = defaultPeering(left, right, ground);
        found.set(key, { peering: hasTerms ? withTerms(usual, entry) : usual, hasTerms });
      } else if (hasTerms || before.hasTerms)
        ground.problems.add(
          place,
          `${left} and ${right} have a peering already`,
          'one peering per pair of clusters',
        );
    }
    if (hasTerms) checkTerms(entry, pairs.flat(), place, ground);
  }
  return [...found.values()].map(({ peering }) => peering);
}

function sidesOf(
  entry: Written,
  place: SourcePath,
  { clusters, problems }: PeeringContext,
): [string[], string[]] {
  const [sides, where] = Array.isArray(entry) ? [entry, place] : [entry.between, place.at('between')];
  const [lefts, rights] = resolveSides(sides, [where.at(0), where.at(1)], clusters, problems);
  if (lefts.length === 1 && rights.length === 1 && lefts[0] === rights[0])
    problems.add(where, `a peering of ${lefts[0]} with itself`, 'two clusters');
  return [lefts, rights];
}

/** Counts the pairs without listing them. Clusters on both sides form each pair twice, and none with themselves. */
function countPairs(lefts: readonly string[], rights: readonly string[]): number {
  const shared = lefts.length + rights.length - new Set([...lefts, ...rights]).size;
  return lefts.length * rights.length - (shared * (shared + 1)) / 2;
}

function exceedsLimit(count: number, place: SourcePath, { problems }: PeeringContext): boolean {
  if (count > MAX_PEERINGS)
    problems.add(place, `the scenario has ${count} peerings`, `at most ${MAX_PEERINGS}`);
  return count > MAX_PEERINGS;
}

function pairsOf(
  lefts: readonly string[],
  rights: readonly string[],
  ranks: ReadonlyMap<string, number>,
): [string, string][] {
  const pairs = new Set<string>();
  for (const left of lefts)
    for (const right of rights)
      if (left !== right) pairs.add([left, right].sort((a, b) => ranks.get(a)! - ranks.get(b)!).join(' '));
  return [...pairs].map((pair) => pair.split(' ') as [string, string]);
}

/** Returns the default peering, which is permanent and unlimited and uses each cluster's own `exports`. */
function defaultPeering(left: string, right: string, { clusters }: PeeringContext): ResolvedPeering {
  const exportsTo = (name: string): readonly string[] => exportsOf(clusters.get(name)?.value?.exports);
  const exports = [exportsTo(left), exportsTo(right)] as const;
  return { between: [left, right], exports, fromUs: 0, untilUs: null, maxInFlight: null };
}

function withTerms(
  usual: ResolvedPeering,
  { exports, from, until, inFlight, price, pays }: WrittenPeering,
): ResolvedPeering {
  const side = (i: 0 | 1): readonly string[] => {
    const own = exports?.[usual.between[i]];
    return own === undefined ? usual.exports[i] : exportsOf(own);
  };
  const [left, right] = usual.between;
  return {
    ...usual,
    exports: [side(0), side(1)],
    fromUs: from ?? 0,
    untilUs: until ?? null,
    maxInFlight: inFlight ?? null,
    ...(price === undefined ? {} : { price: priceOf(price, usual.between) }),
    ...(pays === undefined ? {} : { pays: [payingOf(pays[left]), payingOf(pays[right])] }),
  };
}

function payingOf({
  after = 0,
  from = 0,
  share = 1_000_000,
  levy,
  corrections,
}: Paying = {}): ResolvedPaying {
  return {
    afterUs: after,
    fromUs: from,
    sharePpm: share,
    ...(levy === true ? { isByLevy: true } : {}),
    ...(corrections === true ? { hasCorrections: true } : {}),
  };
}

/** A side without a price serves the other side free of charge. */
export function priceOf(
  price: NonNullable<WrittenPeering['price']>,
  between: readonly string[],
): ResolvedPrice {
  const of = (cluster: string): Money | undefined => (isMoney(price) ? price : price[cluster]);
  const [left, right] = between.map(of);
  return {
    currency: (left ?? right)?.currency ?? '',
    micros: [left?.micros ?? 0, right?.micros ?? 0],
  };
}

function isMoney(price: NonNullable<WrittenPeering['price']>): price is Money {
  return typeof price.micros === 'number';
}

function checkTerms(
  { exports, from, until, price = {}, pays = {} }: WrittenPeering,
  sides: readonly string[],
  place: SourcePath,
  ground: PeeringContext,
): void {
  const { clusters, models, durationUs, problems } = ground;
  const end = Math.min(until ?? durationUs, durationUs);
  if ((from ?? 0) >= end)
    problems.add(
      place.at(from === undefined ? 'until' : 'from'),
      'this ends before it begins',
      `a time before ${formatDuration(end)}`,
    );
  const checkSide = (cluster: string, at: SourcePath): void => {
    if (!clusters.has(cluster)) problems.addUnknown(at, 'cluster', cluster, clusters.keys(), true);
    else if (!sides.includes(cluster))
      problems.addOfKey(at, `${cluster} is not part of this peering`, 'a cluster listed in "between"');
  };
  for (const cluster of Object.keys(pays)) checkSide(cluster, place.at('pays', cluster));
  if (!isMoney(price)) {
    for (const cluster of Object.keys(price)) checkSide(cluster, place.at('price', cluster));
    if (new Set(Object.values(price).map(({ currency }) => currency)).size > 1)
      problems.add(place.at('price'), 'amounts in two currencies', 'one currency');
  }
  for (const [cluster, written] of Object.entries(exports ?? {})) {
    checkSide(cluster, place.at('exports', cluster));
    if (written === 'all') continue;
    written.forEach((model, i) => {
      if (!models.has(model))
        problems.addUnknown(place.at('exports', cluster, i), 'model', model, models.keys());
    });
  }
}
