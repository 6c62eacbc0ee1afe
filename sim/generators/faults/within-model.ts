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
  const repairedUs = (one: ResolvedNodeFault): number =>
    ('untilUs' in one ? (one.untilUs ?? Infinity) : one.atUs) + (limit.repairUs ?? REPAIR_US);
  const overlapping = [loss, ...accepted].filter(
    (one) =>
      (one.kind !== 'damage' || kind === 'pods') &&
      one.atUs < repairedUs(loss) &&
      loss.atUs < repairedUs(one),
  );
  const lost = nodes.filter((node) => overlapping.some((one) => one.nodes.includes(node)));
  return lost.length > toleratedLosses(limit, nodes.length);
}

/** Returns the adversaries whose roles the data on their nodes can withstand. */
export function keepTolerated(
  scenario: ResolvedScenario,
  adversaries: readonly ResolvedAdversary[],
): ResolvedAdversary[] {
  const groups = keepersOf(scenario);
  const attacksOn = ({ kind, nodes }: Keepers): readonly string[] =>
    kind === 'decisions' && nodes.length <= 3 ? CONSENSUS_ATTACKS : (DATA_LIMITS[kind].attacks ?? []);
  return adversaries.filter(
    ({ node, as }) => !groups.some((one) => one.nodes.includes(node) && attacksOn(one).includes(as)),
  );
}
