import fc from 'fast-check';
import { FAULTABLE_MESSAGES } from '../../scenario/faults/faultable-messages.ts';
import {
  isolateSides,
  splitInHalves,
  majoritiesRing,
  type Shape,
} from '../../scenario/places/link-shapes.ts';
import type { FaultWithDuration } from '../../scenario/faults/resolved-faults.ts';
import type {
  LinkFault,
  LinkFaultBase,
  ResolvedLinkFault,
} from '../../scenario/faults/resolved-link-faults.ts';
import {
  MS_US,
  placeIn,
  ppmOf,
  quantilesOf,
  spanOf,
  flappingSpanOf,
  type FaultGenerator,
  type FaultTargets,
} from '../base/fault-targets.ts';
import { cutLinks } from './topology-faults.ts';

type FaultOf<F extends LinkFault> = F extends unknown
  ? Omit<F, keyof LinkFaultBase | keyof FaultWithDuration>
  : never;

function onLinks(disruption: fc.Arbitrary<FaultOf<LinkFault>>): FaultGenerator {
  return (targets) =>
    fc
      .tuple(flappingSpanOf(targets), linksOf(targets), disruption)
      .map(([times, links, what]) => [{ ...what, ...times, ...links } as LinkFault]);
}

/** A network partition that a `heal` fault ends early. */
const heal: FaultGenerator = (targets) =>
  fc.tuple(spanOf(targets), linksOf(targets), fc.nat(1_000_000)).map(([span, links, placePpm]) => [
    { kind: 'cut', ...span, ...links },
    { kind: 'heal', atUs: placeIn(span, placePpm) },
  ]);

export const LINK_FAULT_GENERATORS: Readonly<Record<ResolvedLinkFault['kind'], FaultGenerator>> = {
  cut: onLinks(fc.constant({ kind: 'cut' })),
  hold: onLinks(fc.constant({ kind: 'hold' })),
  loss: onLinks(ppmOf(500_000).map((ppm) => ({ kind: 'loss', ppm }))),
  duplicate: onLinks(ppmOf(500_000).map((ppm) => ({ kind: 'duplicate', ppm }))),
  delay: onLinks(
    fc
      .oneof(fc.integer({ min: MS_US, max: 5_000 * MS_US }), quantilesOf(0, 10_000 * MS_US))
      .map((addUs) => ({ kind: 'delay', addUs })),
  ),
  slow: onLinks(ppmOf(50_000_000, 1_000_000).map((factorPpm) => ({ kind: 'slow', factorPpm }))),
  reorder: onLinks(
    fc
      .tuple(ppmOf(1_000_000), fc.integer({ min: MS_US, max: 5_000 * MS_US }))
      .map(([ppm, byUs]) => ({ kind: 'reorder', ppm, byUs })),
  ),
  bandwidth: onLinks(
    fc
      .tuple(fc.integer({ min: 125, max: 125_000 }), fc.integer({ min: 0, max: 1_000_000 }))
      .map(([bytesPerSecond, queueBytes]) => ({ kind: 'bandwidth', bytesPerSecond, queueBytes })),
  ),
  cutLink: cutLinks,
  heal,
};

type Links = Pick<LinkFaultBase, 'from' | 'to' | 'bothWays' | 'more' | 'only'>;

/** Samples links in any shape that a scenario can express. One in five faults affects only some kinds of message. */
function linksOf(targets: FaultTargets): fc.Arbitrary<Links> {
  const names = targets.clusters.map(({ name }) => name);
  const shapes = [withinOf(names), isolationOf(targets, names)];
  const split = splitOf(targets);
  if (split !== null) shapes.push(split);
  if (names.length > 1) shapes.push(sidesOf(names), halvesDrawn(names));
  if (names.length > 2)
    shapes.push(fc.shuffledSubarray(names, { minLength: 3 }).map((ring) => majoritiesRing(ring)!));
  const apart = isolateSides(regionsOf(targets));
  if (apart !== null) shapes.push(fc.constant(apart));
  const everything: fc.Arbitrary<{ readonly only?: string[] }> = fc.constant({});
  const only = fc
    .shuffledSubarray([...FAULTABLE_MESSAGES], { minLength: 1, maxLength: 3 })
    .map((messages) => ({ only: messages }));
  return fc
    .tuple(
      fc.oneof(...shapes),
      fc.oneof({ weight: 4, arbitrary: everything }, { weight: 1, arbitrary: only }),
    )
    .map(([shape, messages]) => ({ ...shape, ...messages }));
}

function withinOf(names: readonly string[]): fc.Arbitrary<Shape> {
  return fc.constantFrom(...names).map((name) => ({ from: [name], to: [name], bothWays: false }));
}

/** Isolates one cluster from the other clusters, or one node from all nodes. */
function isolationOf({ nodes }: FaultTargets, names: readonly string[]): fc.Arbitrary<Shape> {
  const node = fc
    .constantFrom(...nodes)
    .map(({ name }): Shape => ({ from: [name], to: [...names], bothWays: true }));
  if (names.length < 2) return node;
  const cluster = fc
    .constantFrom(...names)
    .map((name): Shape => ({ from: [name], to: names.filter((other) => other !== name), bothWays: true }));
  return fc.oneof(node, cluster);
}

/** Larger clusters are not partitioned, because the lists of node names would be long and test nothing new. */
const MAX_SPLIT = 40;

/** Partitions one cluster into two sides. Returns null if no cluster has a suitable size. */
function splitOf({ clusters, nodes }: FaultTargets): fc.Arbitrary<Shape> | null {
  const fit = clusters
    .map(({ name }) => nodes.filter(({ cluster }) => cluster === name).map((node) => node.name))
    .filter(({ length }) => length >= 4 && length <= MAX_SPLIT);
  if (fit.length === 0) return null;
  return fc.constantFrom(...fit).chain((own) =>
    fc
      .shuffledSubarray(own, {
        minLength: Math.floor(own.length / 3),
        maxLength: Math.floor((own.length * 2) / 3),
      })
      .map((from) => ({ from, to: own.filter((name) => !from.includes(name)), bothWays: true })),
  );
}

/** Separates two sets of clusters, in one or both directions. The remaining clusters still reach both sides. */
function sidesOf(names: readonly string[]): fc.Arbitrary<Shape> {
  return fc
    .tuple(fc.shuffledSubarray([...names], { minLength: 2 }), fc.nat(), fc.boolean())
    .map(([chosen, word, bothWays]) => {
      const at = 1 + (word % (chosen.length - 1));
      return { from: chosen.slice(0, at), to: chosen.slice(at), bothWays };
    });
}

/** Splits all clusters into halves, optionally with one cluster that reaches both. */
function halvesDrawn(names: readonly string[]): fc.Arbitrary<Shape> {
  const whole = fc.constant(splitInHalves(names)!);
  if (names.length < 3) return whole;
  const bridged = fc
    .constantFrom(...names)
    .map((bridge) => splitInHalves(names.filter((name) => name !== bridge))!);
  return fc.oneof(whole, bridged);
}

/** Groups the clusters by top-level region, as `apart: regions` does. */
function regionsOf({ clusters }: FaultTargets): string[][] {
  const byRegion = new Map<string, string[]>();
  for (const { name, region } of clusters) {
    const [top] = region.split('/');
    byRegion.set(top, [...(byRegion.get(top) ?? []), name]);
  }
  return [...byRegion.values()];
}
