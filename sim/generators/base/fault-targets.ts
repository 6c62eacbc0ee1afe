import fc from 'fast-check';
import type { ResolvedCluster, ResolvedNode, ResolvedScenario } from '../../scenario/resolved.ts';
import type { ResolvedFault, ResolvedFlap } from '../../scenario/faults/resolved-faults.ts';

export interface FaultTargets {
  readonly clusters: readonly ResolvedCluster[];
  readonly nodes: readonly ResolvedNode[];
  /** True if agents read other people's pods. Otherwise there are no consents to forge. */
  readonly hasPodUsers: boolean;
  readonly validators: readonly string[];
  readonly topology?: ResolvedScenario['topology'];
  /** Every fault starts and ends within this window. */
  readonly fromUs: number;
  readonly untilUs: number;
  /** If set, faults start within seconds of the focus times, and prefer the focus nodes. */
  readonly focus?: Focus;
}

/** Concentrates faults in time and on few nodes. Faults that are spread over minutes and many nodes rarely overlap. */
export interface Focus {
  readonly momentsUs: readonly number[];
  readonly nodes: readonly string[];
}

export function faultTargetsOf(
  { clusters, nodes, agents = [], topology }: ResolvedScenario,
  { fromUs, untilUs }: Pick<FaultTargets, 'fromUs' | 'untilUs'>,
): FaultTargets {
  const hasPodUsers = agents.some(({ pods = 0 }) => pods > 0);
  const validators = clusters.flatMap(({ governance }) => governance?.tellers ?? []);
  return { clusters, nodes, hasPodUsers, validators, topology, fromUs, untilUs };
}

/** One fault, or a fault together with another that exposes its effect. */
export type FaultGroup = readonly ResolvedFault[];

/** The generator of one kind of fault. It returns null if the scenario has no possible target. */
export type FaultGenerator = (targets: FaultTargets) => fc.Arbitrary<FaultGroup> | null;

export const MS_US = 1_000;
const MAX_LENGTH_MS = 60_000;

export interface Span {
  readonly atUs: number;
  readonly untilUs: number;
}

/** Maximum delay between a focus time and the start of a fault. */
const NEAR_MS = 8_000;

export function momentOf({ fromUs, untilUs, focus }: FaultTargets): fc.Arbitrary<number> {
  if (focus !== undefined)
    return fc
      .tuple(fc.constantFrom(...focus.momentsUs), fc.nat(NEAR_MS))
      .map(([momentUs, ms]) => Math.max(fromUs, Math.min(momentUs + ms * MS_US, untilUs - 2 * MS_US)));
  return fc.nat(Math.max(0, Math.floor((untilUs - fromUs) / MS_US) - 2)).map((ms) => fromUs + ms * MS_US);
}

export function spanOf(targets: FaultTargets): fc.Arbitrary<Span> {
  return fc.tuple(momentOf(targets), fc.integer({ min: 1, max: MAX_LENGTH_MS })).map(([atUs, lengthMs]) => ({
    atUs,
    untilUs: Math.max(atUs + 1, Math.min(atUs + lengthMs * MS_US, targets.untilUs)),
  }));
}

/** Returns the time at the fraction `placePpm` of a span, before its end if possible. */
export function placeIn({ atUs, untilUs }: Span, placePpm: number): number {
  return atUs + Math.floor(((untilUs - atUs - 1) * placePpm) / 1_000_000);
}

/** Samples a span. One in five also flaps on and off. */
export function flappingSpanOf(targets: FaultTargets): fc.Arbitrary<Span & { readonly flap?: ResolvedFlap }> {
  const turn = quantilesOf(100 * MS_US, 10_000 * MS_US);
  const flap = fc.tuple(turn, turn).map(([onUs, offUs]) => ({ flap: { onUs, offUs } }));
  const steady: fc.Arbitrary<{ readonly flap?: ResolvedFlap }> = fc.constant({});
  return fc
    .tuple(spanOf(targets), fc.oneof({ weight: 4, arbitrary: steady }, { weight: 1, arbitrary: flap }))
    .map(([span, flaps]) => ({ ...span, ...flaps }));
}

/** Samples a distribution, given as values at evenly spaced quantiles. */
export function quantilesOf(min: number, max: number): fc.Arbitrary<number[]> {
  return fc
    .array(fc.integer({ min, max }), { minLength: 2, maxLength: 5 })
    .map((values) => values.toSorted((left, right) => left - right));
}

/** Samples up to a fifth of the nodes of a type, or of all nodes. Returns null if there are none. */
export function nodesOf(
  { nodes, focus }: FaultTargets,
  type: string | null = null,
): fc.Arbitrary<string[]> | null {
  const eligible = nodes.filter(({ types }) => type === null || types.includes(type)).map(({ name }) => name);
  if (eligible.length === 0) return null;
  const near = eligible.filter((name) => focus?.nodes.includes(name));
  const fit = near.length > 0 ? near : eligible;
  return fc.shuffledSubarray(fit, { minLength: 1, maxLength: Math.ceil(fit.length / 5) });
}

export function ppmOf(max: number, min = 1_000): fc.Arbitrary<number> {
  return fc.integer({ min, max });
}
