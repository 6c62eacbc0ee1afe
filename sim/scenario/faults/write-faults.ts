import type { LinkFaultBase, Sides } from './resolved-link-faults.ts';
import type { FaultWithDuration, InstantFault, ResolvedFault, ResolvedFlap } from './resolved-faults.ts';
import type { ResolvedAdversary } from '../adversaries/resolved-adversaries.ts';
import type { ResolvedScenario } from '../resolved.ts';
import { writeNodes, writeNames } from '../places/write-places.ts';
import { writeBandwidth, writeDuration, writeShare, writeSize } from '../../../formats/write-quantities.ts';

/** Converts resolved faults back to scenario syntax. This is the inverse of `resolve-faults.ts`. */

export type FaultTargets = Pick<ResolvedScenario, 'nodes'>;

type Written = Record<string, unknown>;
type OfKind<K extends ResolvedFault['kind']> = Extract<ResolvedFault, { readonly kind: K }>;
type Effects = {
  readonly [K in ResolvedFault['kind']]: (fault: OfKind<K>, targets: FaultTargets) => unknown[];
};

const DEFAULT_SHARE_PPM = 500_000;
const DEFAULT_QUEUE_BYTES = 1_000_000;

/** Returns one entry of `faults` for each pair of sides, or a single entry for other faults. */
export function writeFault(fault: ResolvedFault, targets: FaultTargets): Written[] {
  // TypeScript cannot correlate the kind with the type of the fault.
  const write = EFFECTS[fault.kind] as (fault: ResolvedFault, targets: FaultTargets) => unknown[];
  return write(fault, targets).map((effect) => ({ ...writeTimes(fault), [fault.kind]: effect }));
}

/**
 * Like `writeFault`, but the entry resolves to an identical fault, which therefore gets the same random samples. It uses
 * `pairs` where a simpler selector would split the fault or reorder its sides.
 * @param clusters the names of all clusters, in scenario order
 */
export function writeExactFault(
  fault: ResolvedFault,
  targets: FaultTargets,
  clusters: readonly string[],
): Written[] {
  const entries = writeFault(fault, targets);
  if (!('bothWays' in fault) || hasSimpleSelector(fault, clusters)) return entries;
  const effect = Object.entries(entries[0][fault.kind] as Written).filter(
    ([key]) => !SIDE_KEYS.includes(key),
  );
  const sides = [fault, ...(fault.more ?? [])].map(({ from, to }) => ({
    from: writeNames(from),
    to: writeNames(to),
  }));
  const pairs = { sides, ...(fault.bothWays ? { bothWays: true } : {}) };
  return [{ ...entries[0], [fault.kind]: { pairs, ...Object.fromEntries(effect) } }];
}

/** The keys that `writeSides` produces. */
const SIDE_KEYS = ['within', 'between', 'from', 'to'];

/** Returns true if the selector that `writeSides` chooses resolves to the same sides. */
function hasSimpleSelector(
  { from, to, bothWays, more }: LinkFaultBase,
  clusters: readonly string[],
): boolean {
  if (more !== undefined) return false;
  if (from.some((name) => to.includes(name)))
    return from.length + to.length === 2 && clusters.includes(from[0]) && !bothWays;
  // A resolved side lists its clusters in scenario order, and then its nodes.
  const rankOf = (name: string): number =>
    clusters.includes(name) ? clusters.indexOf(name) : clusters.length;
  return [from, to].every((side) => side.every((name, i) => i === 0 || rankOf(side[i - 1]) <= rankOf(name)));
}

export function writeAdversaries({
  node,
  as,
  fromUs,
  untilUs,
  sharePpm,
  region,
  isExempt,
}: ResolvedAdversary): Written {
  return {
    node,
    as,
    ...(region === '' ? {} : { region }),
    ...(fromUs === 0 ? {} : { from: writeDuration(fromUs) }),
    ...(untilUs === null ? {} : { until: writeDuration(untilUs) }),
    ...(sharePpm === DEFAULT_SHARE_PPM ? {} : { share: writeShare(sharePpm) }),
    ...(isExempt === true ? { exempt: true } : {}),
  };
}

function writeTimes(fault: InstantFault | FaultWithDuration): Written {
  const { atUs, name, mustFire, after } = fault;
  const untilUs = 'untilUs' in fault ? fault.untilUs : null;
  const flap = 'flap' in fault ? fault.flap : undefined;
  const lengthUs = after === undefined ? (untilUs === null ? null : untilUs - atUs) : after.forUs;
  return {
    ...(name === undefined ? {} : { name }),
    ...(after !== undefined && atUs === 0 ? {} : { at: writeDuration(atUs) }),
    ...(after === undefined ? {} : { after: writeAnchor(after) }),
    ...(lengthUs === null ? {} : { for: writeDuration(lengthUs) }),
    ...(flap === undefined ? {} : { flap: writeFlap(flap) }),
    ...(mustFire === undefined ? {} : { mustFire }),
  };
}

function writeAnchor({ event, of, nth, delayUs }: NonNullable<InstantFault['after']>): unknown {
  const text = of.length === 0 ? event : `${event}(${of.join(', ')})`;
  if (nth === 1 && delayUs === 0) return text;
  return {
    event: text,
    ...(delayUs === 0 ? {} : { delay: writeDuration(delayUs) }),
    ...(nth === 1 ? {} : { nth }),
  };
}

function writeFlap({ onUs, offUs }: ResolvedFlap): Written {
  const turn = (quantiles: readonly number[]): unknown =>
    quantiles.every((us) => us === quantiles[0])
      ? writeDuration(quantiles[0])
      : quantiles.map((us) => writeDuration(us));
  return { down: turn(onUs), up: turn(offUs) };
}

const nodes = (fault: { readonly nodes: readonly string[] }, targets: FaultTargets): unknown[] => [
  writeNodes(fault.nodes, targets),
];
const nodesAnd =
  <F extends { readonly nodes: readonly string[] }>(how: (fault: F) => Written) =>
  (fault: F, targets: FaultTargets): unknown[] => [
    { nodes: writeNodes(fault.nodes, targets), ...how(fault) },
  ];
const links =
  <F extends LinkFaultBase>(how: (fault: F) => Written) =>
  (fault: F): unknown[] =>
    [fault, ...(fault.more ?? [])].map((sides) => ({
      ...writeSides(sides, fault.bothWays),
      ...how(fault),
      ...(fault.only === undefined ? {} : { only: fault.only }),
    }));

export function writeSides({ from, to }: Sides, bothWays: boolean): Written {
  if (from.length === 1 && to.length === 1 && from[0] === to[0]) return { within: from[0] };
  if (bothWays) return { between: [writeNames(from), writeNames(to)] };
  return { from: writeNames(from), to: writeNames(to) };
}

const EFFECTS: Effects = {
  cut: links(() => ({})),
  hold: links(() => ({})),
  loss: links(({ ppm }) => ({ chance: writeShare(ppm) })),
  duplicate: links(({ ppm }) => ({ chance: writeShare(ppm) })),
  delay: links(({ addUs }) => ({
    by: typeof addUs === 'number' ? writeDuration(addUs) : addUs.map((us) => writeDuration(us)),
  })),
  slow: links(({ factorPpm }) => ({ factor: factorPpm / 1_000_000 })),
  reorder: links(({ ppm, byUs }) => ({
    by: writeDuration(byUs),
    ...(ppm === 1_000_000 ? {} : { chance: writeShare(ppm) }),
  })),
  bandwidth: links(({ bytesPerSecond, queueBytes }) => ({
    limit: writeBandwidth(bytesPerSecond),
    ...(queueBytes === DEFAULT_QUEUE_BYTES ? {} : { queue: writeSize(queueBytes) }),
  })),
  cutLink: ({ links }) => [links.length === 1 ? links[0] : links],
  heal: () => ['all'],
  crash: (fault, targets) =>
    fault.point === undefined
      ? nodes(fault, targets)
      : [{ nodes: writeNodes(fault.nodes, targets), point: fault.point }],
  wipe: nodes,
  restore: (fault, targets) =>
    fault.isSalvage ? [{ nodes: writeNodes(fault.nodes, targets), salvage: true }] : nodes(fault, targets),
  restart: nodes,
  pause: nodes,
  slowNode: nodesAnd(({ toPpm }) => ({ to: writeShare(toPpm) })),
  otherVersion: nodesAnd(({ version }) => ({ version })),
  clock: nodesAnd(({ driftPpm, offsetUs, stepUs }) => ({
    ...(driftPpm === 0 ? {} : { drift: `${driftPpm}ppm` }),
    ...(offsetUs === 0 ? {} : { offset: writeDuration(offsetUs) }),
    ...(stepUs === 0 && driftPpm + offsetUs !== 0 ? {} : { step: writeDuration(stepUs) }),
  })),
  tornWrite: nodes,
  lostWrite: nodes,
  bitRot: nodes,
  damage: nodesAnd(({ chunksPpm, keysPpm, endsAtRestart }) => ({
    chunks: writeShare(chunksPpm),
    keys: writeShare(keysPpm),
    ...(endsAtRestart && { untilRestart: true }),
  })),
  fullDisk: nodes,
  stalledDisk: (fault, targets) =>
    fault.byUs === null
      ? nodes(fault, targets)
      : [{ nodes: writeNodes(fault.nodes, targets), by: writeDuration(fault.byUs) }],
  outOfMemory: nodes,
  slowAccelerator: nodesAnd(({ toPpm }) => ({ to: writeShare(toPpm) })),
  failingAccelerator: nodesAnd(({ ppm }) => ({ chance: writeShare(ppm) })),
  wrongAccelerator: nodesAnd(({ ppm }) => ({ chance: writeShare(ppm) })),
};
