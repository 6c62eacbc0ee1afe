import { SECOND_US } from '../../../core/kernel/time.ts';
import type { ResolvedScenario } from '../../scenario/resolved.ts';
import { randomStream } from '../base/random-streams.ts';
import { drawTargetedFaults, type FaultWindow, type TargetedFaults } from './targeted-faults.ts';

/** The backup predates withdrawals of consent, a deletion and a lock, which is still in force when the host starts again. */
function restoreSoleHost({ nodes, pods, atUs, untilUs, draw }: FaultWindow): Partial<TargetedFaults> {
  if (nodes.length > 1) return {};
  const drawPod = (): string[] => [pods[draw(pods.length - 1)]];
  return {
    faults: [{ kind: 'restore', atUs, untilUs, nodes: [...nodes] }],
    orders: [
      { kind: 'deletePods', atUs: untilUs - 3 * SECOND_US, pods: drawPod() },
      { kind: 'lockOwners', atUs: untilUs - SECOND_US - draw(SECOND_US), pods: drawPod() },
    ],
  };
}

/** In about two of five seeds, restores a cluster's only pod host from a backup (R6.1-14). */
export function drawSoleHostRestore(scenario: ResolvedScenario, seed: number): TargetedFaults {
  const draw = randomStream(seed, 'soleHostRestores');
  const groups = draw(1) === 0 ? (scenario.pods ?? []) : [];
  return drawTargetedFaults(scenario, groups, 'pod-host', [restoreSoleHost], draw);
}
