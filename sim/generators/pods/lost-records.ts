/** Faults that lose or damage the records of pod hosts, and the remedies of their operators (R6.1-12). */
import { SECOND_US } from '../../../core/kernel/time.ts';
import type { ResolvedScenario } from '../../scenario/resolved.ts';
import { randomStream } from '../base/random-streams.ts';
import { drawTargetedFaults, type FaultWindow, type TargetedFaults } from './targeted-faults.ts';

/** A host loses its latest records and is salvaged, while readers keep using their consents. */
function salvageHost({ nodes, atUs, untilUs }: FaultWindow): Partial<TargetedFaults> {
  return { faults: [{ kind: 'restore', atUs, untilUs, nodes: [nodes[0]], isSalvage: true }] };
}

/** Corrupts the records of the running hosts that a leaving host hands its pods to. */
function leaveCorruptHosts({ nodes, untilUs, draw }: FaultWindow): Partial<TargetedFaults> {
  if (nodes.length < 2) return {};
  const leaver = [nodes[0]];
  return {
    faults: [{ kind: 'bitRot', atUs: untilUs - 1 - draw(SECOND_US), nodes: nodes.slice(1) }],
    orders: [
      { kind: 'leave', atUs: untilUs, nodes: leaver },
      { kind: 'join', atUs: untilUs + 15 * SECOND_US, nodes: leaver },
    ],
  };
}

/** No host can read its chunks until it restarts, so only a recheck can clear the marks that the scrub stores. */
function mountLate({ nodes, untilUs }: FaultWindow): Partial<TargetedFaults> {
  const atUs = untilUs - 5 * SECOND_US;
  return {
    faults: [
      { kind: 'damage', atUs, nodes, chunksPpm: 1_000_000, keysPpm: 0, endsAtRestart: true },
      { kind: 'restart', atUs: untilUs, nodes },
    ],
    parameters: { podScrubUs: 2 * SECOND_US },
  };
}

/** Draws one of these situations in about a quarter of the seeds. */
export function drawLostRecords(scenario: ResolvedScenario, seed: number): TargetedFaults {
  const draw = randomStream(seed, 'lostRecords');
  const groups = draw(2) === 0 ? (scenario.pods ?? []) : [];
  const makers = [salvageHost, leaveCorruptHosts, mountLate];
  const { faults, orders, parameters } = drawTargetedFaults(scenario, groups, 'pod-host', makers, draw);
  const isInRun = ({ atUs }: { readonly atUs: number }): boolean => atUs < scenario.durationUs;
  return { faults: faults.filter(isInRun), orders: orders.filter(isInRun), parameters };
}
