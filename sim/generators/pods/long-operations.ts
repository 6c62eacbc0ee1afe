import { SECOND_US } from '../../../core/kernel/time.ts';
import { podReadersOf } from '../../base/pod-sizes.ts';
import type { ResolvedSwarm } from '../../scenario/adversaries/resolved-swarm.ts';
import type { ResolvedScenario } from '../../scenario/resolved.ts';
import { randomStream } from '../base/random-streams.ts';
import { podsOf } from '../workload/orders.ts';
import type { TargetedFaults } from './targeted-faults.ts';

const NONE: TargetedFaults = { faults: [], orders: [], parameters: {} };
/** The time that owners need to write their pods and give the first consents. */
const CONSENTED_US = 10 * SECOND_US;

/**
 * In a quarter of the seeds, jobs that use pods run for many seconds. Meanwhile owners delete pods and withdraw consent,
 * and the hosts' replies about that consent may be lost.
 */
export function drawLongJobs(
  scenario: ResolvedScenario,
  window: Pick<ResolvedSwarm, 'fromUs' | 'untilUs'>,
  seed: number,
): TargetedFaults {
  const draw = randomStream(seed, 'longJobs');
  const [readers] = podReadersOf(scenario);
  if (readers === undefined || draw(3) > 0) return NONE;
  const { cluster } = readers;
  const atUs = Math.max(window.fromUs, readers.fromUs + CONSENTED_US);
  const untilUs = Math.min(window.untilUs, atUs + 40 * SECOND_US);
  const nodes = scenario.nodes.flatMap((one) =>
    one.cluster === cluster && one.compute !== null ? [one.name] : [],
  );
  if (untilUs <= atUs || nodes.length === 0) return NONE;
  const laterUs = (): number => atUs + draw(untilUs - atUs - 1);
  // A node that is also a pod host confirms its own jobs until it loses its lease.
  const links = {
    from: [cluster],
    to: [cluster],
    bothWays: false,
    only: ['ANNOUNCE/pod-check', 'RESPONSE/lease'],
  };
  return {
    faults: [
      { kind: 'slowAccelerator', atUs, untilUs, nodes, toPpm: (2 + draw(6)) * 10_000 },
      ...(draw(1) === 0
        ? [{ kind: 'cut' as const, atUs: Math.floor((atUs + laterUs()) / 2), untilUs, ...links }]
        : []),
    ],
    orders: podsOf(scenario)
      .filter((pod) => pod.cluster === cluster && draw(1) === 0)
      .slice(0, 8)
      .map(({ name }) => ({
        kind: draw(1) === 0 ? 'deletePods' : 'withdrawConsents',
        atUs: laterUs(),
        pods: [name],
      })),
    parameters: {},
  };
}

/** Where owners delete pods and no job reads them, two fifths of the seeds have so few slots that requests compete. */
export function drawFewSlots(scenario: ResolvedScenario, seed: number): TargetedFaults {
  const draw = randomStream(seed, 'podSlots');
  const isDeleting = (scenario.pods?.[0]?.deletesPpm ?? 0) > 0 && podReadersOf(scenario).length === 0;
  return isDeleting && draw(4) < 2 ? { ...NONE, parameters: { maxPodRequests: 2 + draw(2) } } : NONE;
}
