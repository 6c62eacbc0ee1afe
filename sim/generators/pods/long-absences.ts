import { SECOND_US } from '../../../core/kernel/time.ts';
import type { ResolvedFault } from '../../scenario/faults/resolved-faults.ts';
import type { ResolvedScenario } from '../../scenario/resolved.ts';
import { randomStream } from '../base/random-streams.ts';
import { drawTargetedFaults, type FaultWindow, type TargetedFaults } from './targeted-faults.ts';

/**
 * Long absences and clock jumps of pod hosts (R6.2-2). A run lasts minutes, so the limit of 30 days is scaled down to seconds. Most
 * other crashes in the same run then become long absences too.
 */
const AWAY_US = 6 * SECOND_US;
/** The largest clock error that the other invariants allow for. */
const JUMP_US = 15 * SECOND_US;
const DAY_US = 86_400 * SECOND_US;

/** One host is away while a pod is deleted. */
function oneAway({ nodes, pods, atUs, untilUs, draw }: FaultWindow): Partial<TargetedFaults> {
  return {
    faults: [{ kind: 'crash', atUs, untilUs, nodes: [nodes[0]] }],
    orders: [{ kind: 'deletePods', atUs: atUs + SECOND_US, pods: [pods[draw(pods.length - 1)]] }],
  };
}

/** One host is suspended while a pod is deleted. It resumes without a restart, when it cannot reach another host. */
function oneSuspended({ nodes, pods, atUs, untilUs, draw }: FaultWindow): Partial<TargetedFaults> {
  const resumesUs = untilUs + SECOND_US;
  const other = { atUs: untilUs, untilUs: resumesUs + 2 * AWAY_US, nodes: nodes.slice(1, 2) };
  return {
    faults: [
      { kind: 'pause', atUs, untilUs: resumesUs, nodes: [nodes[0]] },
      ...(nodes.length < 2 ? [] : [{ kind: 'crash' as const, ...other }]),
    ],
    orders: [{ kind: 'deletePods', atUs: atUs + SECOND_US, pods: [pods[draw(pods.length - 1)]] }],
  };
}

/** All hosts are away, and one of them returns late. Meanwhile another restarts, and its operator may release it. */
function allAway({ nodes, pods, atUs, untilUs, draw }: FaultWindow): Partial<TargetedFaults> {
  const lateUs = untilUs + draw(1) * 3 * AWAY_US;
  const last = [nodes[nodes.length - 1]];
  const soonUs = (): number => untilUs + SECOND_US + draw(2 * AWAY_US);
  return {
    faults: [
      ...nodes.map((name, i): ResolvedFault => ({
        kind: 'crash',
        atUs,
        untilUs: i === 0 ? lateUs : untilUs,
        nodes: [name],
      })),
      { kind: 'restart', atUs: soonUs(), nodes: last },
    ],
    orders: [
      { kind: 'deletePods', atUs: soonUs(), pods: [pods[draw(pods.length - 1)]] },
      ...(draw(1) === 0 ? [{ kind: 'releasePods' as const, atUs: soonUs(), nodes: last }] : []),
    ],
  };
}

/** One host's clock jumps ahead, if possible just before a pod expires. */
function jumpClock(
  { pods = [] }: ResolvedScenario,
  { nodes, atUs, untilUs }: FaultWindow,
): Partial<TargetedFaults> {
  const [expiryUs] = pods.flatMap(({ policies: [policy], ageUs = 0 }) => {
    const endUs = (policy.retention.maxDays ?? Infinity) * DAY_US - ageUs;
    return endUs > 2 * JUMP_US && endUs < DAY_US / 24 ? [endUs] : [];
  });
  const jumpUs = expiryUs === undefined ? atUs : expiryUs - JUMP_US;
  const span = { atUs: jumpUs, untilUs: jumpUs + untilUs - atUs };
  return {
    faults: [{ kind: 'clock', ...span, nodes: [nodes[0]], driftPpm: 0, offsetUs: JUMP_US, stepUs: 0 }],
  };
}

/** In a third of the seeds, an operator releases a random pod host from quarantine. Usually it is not quarantined. */
function drawRelease({ nodes, durationUs }: ResolvedScenario, seed: number): TargetedFaults['orders'] {
  const draw = randomStream(seed, 'podReleases');
  const hosts = nodes.filter(({ types }) => types.includes('pod-host'));
  if (hosts.length === 0 || draw(2) > 0) return [];
  const atUs = Math.floor(durationUs / 10) + draw(Math.floor(durationUs / 3));
  return [{ kind: 'releasePods', atUs, nodes: [hosts[draw(hosts.length - 1)].name] }];
}

/** Samples a long absence or a clock jump in about a quarter of the seeds. */
export function drawPodAbsences(scenario: ResolvedScenario, seed: number): TargetedFaults {
  const { pods = [], durationUs } = scenario;
  const draw = randomStream(seed, 'podAbsences');
  const groups = draw(2) === 0 ? pods : [];
  const makers = [
    oneAway,
    oneSuspended,
    allAway,
    allAway,
    (scene: FaultWindow) => jumpClock(scenario, scene),
  ];
  const { faults, orders } = drawTargetedFaults(scenario, groups, 'pod-host', makers, draw);
  const isInRun = ({ atUs }: { readonly atUs: number }): boolean => atUs < durationUs;
  return {
    faults: faults.filter(isInRun),
    orders: [...orders, ...drawRelease(scenario, seed)].filter(isInRun),
    parameters: faults.length === 0 ? {} : { podAwayUs: AWAY_US },
  };
}
