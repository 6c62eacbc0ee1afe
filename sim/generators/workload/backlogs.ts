import { MS_US, SECOND_US } from '../../../core/kernel/time.ts';
import { VERIFIED } from '../../../core/trust/attestation.ts';
import { podReadersOf } from '../../base/pod-sizes.ts';
import type { ResolvedScenario, ResolvedSwarm } from '../../scenario/resolved.ts';
import type { BoundedSchedule, Episode } from '../base/bounds.ts';
import { randomStream } from '../base/random-streams.ts';
import { drawMoment, drawOne, drawUs } from '../base/sampling.ts';
import type { Storm } from '../fault-schedule.ts';

const DEADLINE_US = 8 * SECOND_US;
const LASTS_US = 15 * SECOND_US;
/** Each group of users gets a higher request rate, so many groups would make the run slow. */
const MAX_GROUPS = 3;
/** The mean gap between the requests of all groups during a flood. */
const FLOOD_GAP_US = 80 * MS_US;
/** Longer runs would be slow under a flood. */
const MAX_FLOOD_US = 120 * SECOND_US;

/**
 * In a sixth of the seeds, a cluster's accelerators suddenly slow down, so that jobs queue up. While they wait, one node
 * pauses until their deadlines have passed, is demoted, or loses its model. Returns the load and the queues that this needs.
 */
export function drawBacklog(
  { nodes, workloads }: ResolvedScenario,
  { fromUs, untilUs }: ResolvedSwarm,
  seed: number,
  schedule: BoundedSchedule,
): Partial<Storm> {
  const chance = { fromUs, untilUs, draw: randomStream(seed, 'backlogs') };
  if (workloads.length === 0 || workloads.length > MAX_GROUPS || chance.draw(5) > 0) return {};
  const { cluster } = drawOne(chance, workloads);
  const own = nodes.filter((one) => one.cluster === cluster && one.compute !== null);
  const atUs = drawMoment(chance);
  const endUs = atUs + LASTS_US;
  if (own.length === 0 || endUs > untilUs) return {};
  const { name, wantedModels = [] } = drawOne(chance, own);
  const hit = { atUs: atUs + drawUs(chance, 2, 4), nodes: [name] };
  const back = { ...hit, atUs: endUs };
  const { faults = [], orders = [] } = drawOne<Episode>(chance, [
    { faults: [{ kind: 'pause', ...hit, untilUs: hit.atUs + DEADLINE_US }] },
    {
      orders: [
        { kind: 'demote', ...hit, level: 1 },
        { kind: 'demote', ...back, level: VERIFIED },
      ],
    },
    ...wantedModels.map((model): Episode => ({
      orders: [
        { kind: 'remove', ...hit, model },
        { kind: 'pull', ...back, model },
      ],
    })),
  ]);
  const slow = { atUs, untilUs: endUs, nodes: own.map((one) => one.name), toPpm: 20_000 };
  if (!schedule.add({ faults: [{ kind: 'slowAccelerator', ...slow }, ...faults], orders })) return {};
  const meanGapUs = Math.min(400 * MS_US, ...workloads.map((one) => one.meanGapUs));
  return { room: { slots: 1, queueLimit: 4 }, askHabits: { meanGapUs, deadlineUs: DEADLINE_US } };
}

/** In half of the seeds, users flood nodes with several slots and long queues, which then only deadlines limit. */
export function drawDeepQueues(scenario: ResolvedScenario, seed: number): Partial<Storm> {
  const { workloads, durationUs } = scenario;
  const draw = randomStream(seed, 'deepQueues');
  const isCheap =
    workloads.length <= MAX_GROUPS && durationUs <= MAX_FLOOD_US && podReadersOf(scenario).length === 0;
  if (workloads.length === 0 || !isCheap || draw(1) > 0) return {};
  return {
    room: { slots: 4, queueLimit: 64 },
    askHabits: { meanGapUs: FLOOD_GAP_US * workloads.length, deadlineUs: 30 * SECOND_US },
  };
}

/** In half of the seeds that change the queues, one user of each group sends most of its requests. */
export function drawFlood({ workloads }: ResolvedScenario, { room }: Storm, seed: number): Partial<Storm> {
  const draw = randomStream(seed, 'floods');
  if (workloads.length === 0 || room === undefined || draw(1) > 0) return {};
  return { floodPpm: 100_000 * (6 + draw(3)) };
}
