/** Keeps random faults and adversaries within the fault model, so that most seeds are held to every promise. */
import type { ResolvedFault } from '../../scenario/faults/resolved-faults.ts';
import type { ResolvedAdversary } from '../../scenario/adversaries/resolved-adversaries.ts';
import {
  keepersOf,
  type Keepers,
  DATA_LIMITS,
  REPAIR_US,
  toleratedLosses,
  CONSENSUS_ATTACKS,
  REPLICA_ATTACKS,
} from '../../invariants/fault-model/limits.ts';
import type { ResolvedNodeFault } from '../../scenario/faults/resolved-node-faults.ts';
import type { ResolvedScenario } from '../../scenario/resolved.ts';

const LOSSES: readonly string[] = ['wipe', 'restore', 'bitRot', 'tornWrite', 'lostWrite', 'damage'];

/**
 * Returns the faults after removing from each of the `optional` ones the nodes whose loss would exceed a limit.
 *
 * This predicts from the schedule. `FaultModel` judges what really happens.
 */
export function keepWithinModel(
  scenario: ResolvedScenario,
  faults: readonly ResolvedFault[],
  optional: readonly ResolvedFault[],
): ResolvedFault[] {
  const groups = keepersOf(scenario);
  const accepted = faults.filter(isLoss).filter((fault) => !optional.includes(fault));
  return faults.flatMap((fault): ResolvedFault[] => {
    if (!isLoss(fault) || !optional.includes(fault)) return [fault];
    const nodes: string[] = [];
    for (const node of fault.nodes) {
      const loss = { ...fault, nodes: [node] };
      if (groups.some((group) => group.nodes.includes(node) && exceeds(group, loss, accepted))) continue;
      if (followsShortHandover(scenario, groups, loss)) continue;
      accepted.push(loss);
      nodes.push(node);
    }
    return nodes.length === 0 ? [] : [{ ...fault, nodes }];
  });
}

function isLoss(fault: ResolvedFault): fault is ResolvedNodeFault {
  return LOSSES.includes(fault.kind);
}

function exceeds(
  { kind, nodes }: Keepers,
  loss: ResolvedNodeFault,
  accepted: readonly ResolvedNodeFault[],
): boolean {
  const limit = DATA_LIMITS[kind];
  if (loss.kind === 'lostWrite' && limit.survivesLostWrites !== true) return true;
  const repairedUs = (one: ResolvedNodeFault): number => endOf(one) + (limit.repairUs ?? REPAIR_US);
  const overlapping = [loss, ...accepted].filter(
    (one) =>
      (one.kind !== 'damage' || kind === 'pods') &&
      one.atUs < repairedUs(loss) &&
      loss.atUs < repairedUs(one),
  );
  const lost = nodes.filter((node) => overlapping.some((one) => one.nodes.includes(node)));
  return lost.length > toleratedLosses(limit, nodes.length);
}

/** Returns true if another pod host has left before the loss, without two hosts in its region to take over its replicas. */
function followsShortHandover(
  { nodes, orders = [] }: ResolvedScenario,
  groups: readonly Keepers[],
  loss: ResolvedNodeFault,
): boolean {
  const [lost] = loss.nodes;
  const names = groups.find((one) => one.kind === 'pods' && one.nodes.includes(lost))?.nodes ?? [];
  const hosts = nodes.filter(({ name }) => names.includes(name));
  // Corrupt records keep causing losses until they are rewritten.
  const lastUs = loss.kind === 'bitRot' ? Infinity : endOf(loss);
  return hosts.some(
    ({ name, region }) =>
      name !== lost &&
      hosts.filter((one) => one.region === region).length < 3 &&
      orders.some((one) => one.kind === 'leave' && one.atUs <= lastUs && one.nodes.includes(name)),
  );
}

function endOf(loss: ResolvedNodeFault): number {
  return 'untilUs' in loss ? (loss.untilUs ?? Infinity) : loss.atUs;
}

/** Returns the adversaries whose roles the data on their nodes can withstand, together with the faults. */
export function keepTolerated(
  scenario: ResolvedScenario,
  adversaries: readonly ResolvedAdversary[],
  faults: readonly ResolvedFault[],
): ResolvedAdversary[] {
  const groups = keepersOf(scenario);
  const lost = faults.filter(isLoss).flatMap(({ nodes }) => nodes);
  const attacksOn = ({ kind, nodes }: Keepers, node: string): readonly string[] => {
    if (kind === 'decisions' && nodes.length <= 3) return CONSENSUS_ATTACKS;
    if (kind === 'pods' && nodes.some((one) => one !== node && lost.includes(one))) return REPLICA_ATTACKS;
    return DATA_LIMITS[kind].attacks ?? [];
  };
  return adversaries.filter(
    ({ node, as }) => !groups.some((one) => one.nodes.includes(node) && attacksOn(one, node).includes(as)),
  );
}
