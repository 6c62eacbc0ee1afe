import type { World } from '../world/world.ts';
import { isSteady } from '../invariants/fault-model/settled.ts';

/** The simulated seconds of a run, summed over its clusters, by whether the fault model demanded progress. */
export interface ProgressSeconds {
  all: number;
  /** The cluster was steady, so each request had to be served. */
  settled: number;
  /** It was not steady yet, but was in the recovery phase, whose deadlines were running. */
  recovering: number;
}

/** Counts the second that has just ended. */
export function countProgressSecond(world: World, seconds: ProgressSeconds): void {
  const { calm, clusters } = world.scenario;
  if (calm === undefined) return;
  seconds.all += clusters.length;
  if (world.faultModel.excesses.some(({ limit }) => limit === 'membership')) return;
  const isRecoveryPhase = world.nowUs >= (calm.fromUs ?? Infinity);
  clusters.forEach(({ name }, cluster) => {
    if (isSteady(world, cluster, world.nowUs)) seconds.settled++;
    else if (isRecoveryPhase && calm.clusters?.includes(name)) seconds.recovering++;
  });
}
