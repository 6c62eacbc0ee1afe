/** Samples faults, adversaries and orders that are independent of each other and of the scenario's events. */
import fc from 'fast-check';
import { DOCUMENT_ROLES } from './adversaries/forgers.ts';
import { faultTargetsOf, type FaultGenerator, type Focus, type FaultTargets } from './base/fault-targets.ts';
import { LINK_FAULT_GENERATORS } from './faults/link-faults.ts';
import { adversariesOf } from './adversaries/roles.ts';
import { NODE_FAULT_GENERATORS } from './faults/node-faults.ts';
import { ordersOver } from './workload/orders.ts';
import { drawParameters } from './base/parameters.ts';
import type { FaultKind, ResolvedFault } from '../scenario/faults/resolved-faults.ts';
import {
  MALICIOUS_ROLES,
  type MaliciousRole,
  type ResolvedAdversary,
} from '../scenario/adversaries/resolved-adversaries.ts';
import { defaultSwarm } from '../scenario/adversaries/resolve-swarm.ts';
import type { ResolvedOrder, ResolvedScenario, ResolvedSwarm } from '../scenario/resolved.ts';
import { createRoots, drawKeyed, keyOfName } from '../engine/seeds.ts';
import type { Storm } from './fault-schedule.ts';

const FAULT_GENERATORS: Readonly<Record<FaultKind, FaultGenerator>> = {
  ...LINK_FAULT_GENERATORS,
  ...NODE_FAULT_GENERATORS,
};

/** The kinds that apply to every scenario. A scenario with a topology also gets `cutLink`. */
export const DRAWN_KINDS: FaultKind[] = (Object.keys(FAULT_GENERATORS) as FaultKind[]).filter(
  (kind) => kind !== 'cutLink',
);

const DRAWN_ROLES = MALICIOUS_ROLES.filter((role) => !DOCUMENT_ROLES.includes(role));

const MAX_MOMENTS = 3;
const FOCUS_NODES = 4;

/** Returns the scenario's bounds on random faults, or the default bounds. */
export function swarmOf({ swarm, durationUs, start, topology }: ResolvedScenario): ResolvedSwarm {
  return swarm ?? defaultSwarm(durationUs, start, topology !== undefined);
}

/** Returns an arbitrary of fault schedules that use only the given kinds of fault and adversary roles. */
export function schedulesOver(
  scenario: ResolvedScenario,
  kinds: readonly FaultKind[] = swarmOf(scenario).kinds,
  roles: readonly MaliciousRole[] = DRAWN_ROLES,
): fc.Arbitrary<Storm> {
  const swarm = swarmOf(scenario);
  return schedulesOn(faultTargetsOf(scenario, swarm), swarm, kinds, roles);
}

function schedulesOn(
  ground: FaultTargets,
  { most, malice: maxAdversaries }: ResolvedSwarm,
  kinds: readonly FaultKind[],
  roles: readonly MaliciousRole[],
): fc.Arbitrary<Storm> {
  return fc
    .record({
      faults: faultsOver(ground, kinds, most),
      malice: adversariesOver(ground, roles, maxAdversaries),
    })
    .map(({ faults, malice: adversaries }) => ({ faults, malice: adversaries }));
}

function faultsOver(
  ground: FaultTargets,
  kinds: readonly FaultKind[],
  most: number,
): fc.Arbitrary<ResolvedFault[]> {
  const drawn = kinds.flatMap((kind) => FAULT_GENERATORS[kind](ground) ?? []);
  if (drawn.length === 0) return fc.constant([]);
  return fc
    .array(fc.oneof(...drawn), { maxLength: most, size: 'max' })
    .map((groups) =>
      limitClockFaults(groups.flat().slice(0, most)).toSorted((left, right) => left.atUs - right.atUs),
    );
}

function adversariesOver(
  ground: FaultTargets,
  roles: readonly MaliciousRole[],
  most: number,
): fc.Arbitrary<ResolvedAdversary[]> {
  const drawn = roles.flatMap((role) => adversariesOf(role, ground) ?? []);
  if (drawn.length === 0) return fc.constant([]);
  return fc.uniqueArray(fc.oneof(...drawn), { maxLength: most, size: 'max', selector: ({ node }) => node });
}

/** Keeps at most one clock fault per node, because several could add up to more than the assumed clock error. */
export function limitClockFaults(faults: readonly ResolvedFault[]): ResolvedFault[] {
  const affected = new Set<string>();
  return faults.filter((fault) => {
    if (fault.kind !== 'clock') return true;
    if (fault.nodes.some((name) => affected.has(name))) return false;
    for (const name of fault.nodes) affected.add(name);
    return true;
  });
}

/** Keys of the random streams. */
const ORDERS = 201;
const PARAMETERS = 202;
const FOCUS = 203;

/** Selects about half of the names for a seed (swarm testing). Omitting the rest makes rare combinations likelier. */
function drawHalf<T extends string>(names: readonly T[], seed: number): T[] {
  const { nemesis } = createRoots(seed);
  const half = names.filter((name) => drawKeyed(nemesis, keyOfName(name), 0) < 0x80000000);
  if (half.length > 0 || names.length === 0) return half;
  return [names[drawKeyed(nemesis, 0, 1) % names.length]];
}

export function drawKinds(seed: number, kinds: readonly FaultKind[] = DRAWN_KINDS): FaultKind[] {
  return drawHalf(kinds, seed);
}

export function drawRoles(seed: number): MaliciousRole[] {
  return drawHalf(DRAWN_ROLES, seed);
}

/** In half of the seeds, concentrates faults and orders on a few moments and a few nodes. */
function drawFocus({ nodes, fromUs, untilUs }: FaultTargets, root: number): Focus | undefined {
  if (drawKeyed(root, 0, 0) < 0x80000000) return undefined;
  const momentsUs = Array.from({ length: 1 + (drawKeyed(root, 0, 1) % MAX_MOMENTS) }, (_, i) =>
    Math.floor(fromUs + (drawKeyed(root, 1, i) / 4294967296) * (untilUs - fromUs)),
  );
  const affected = Array.from(
    { length: FOCUS_NODES },
    (_, i) => nodes[drawKeyed(root, 2, i) % nodes.length].name,
  );
  return { momentsUs, nodes: affected };
}

/** Samples faults, adversaries, orders and parameters independently of each other. */
export function drawIndependent(
  scenario: ResolvedScenario,
  swarm: ResolvedSwarm,
  seed: number,
  omitted: readonly ResolvedOrder['kind'][] = [],
): Required<Pick<Storm, 'faults' | 'malice' | 'orders' | 'parameters'>> {
  const { nemesis } = createRoots(seed);
  const everywhere = faultTargetsOf(scenario, swarm);
  const focus = drawFocus(everywhere, drawKeyed(nemesis, FOCUS, 0));
  const targets = focus === undefined ? everywhere : { ...everywhere, focus };
  const schedules = schedulesOn(targets, swarm, drawKinds(seed, swarm.kinds), drawRoles(seed));
  // fast-check takes a 32-bit seed.
  const [orders] = fc.sample(ordersOver(scenario, targets, swarm, omitted), {
    seed: drawKeyed(nemesis, ORDERS, 0),
    numRuns: 1,
  });
  const parameters = drawParameters(drawKeyed(nemesis, PARAMETERS, 0));
  return { ...fc.sample(schedules, { seed: nemesis, numRuns: 1 })[0], orders, parameters };
}
