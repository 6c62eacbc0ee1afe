import { createDuplicateCache } from '../../core/base/duplicate-cache.ts';
import { recordJob } from '../../core/inference/service-times.ts';
import type { Rig } from './rig.ts';

/** Makes a compute node believe that its recent jobs generated one token each, and took `tookUs`. */
export function setServiceTime(rig: Rig, name: string, tookUs: number): void {
  const node = rig.node(name);
  const { monoUs } = rig.nowOf(rig.station(name));
  // Nodes that have run no job share one frozen state.
  node.compute = {
    ...node.compute!,
    jobs: [...node.compute!.jobs],
    answered: createDuplicateCache(),
    times: [],
    changedUs: monoUs,
  };
  for (let i = 0; i < 64; i++)
    recordJob(node.compute.times, rig.want(), { generatedTokens: 1, tookUs, otherJobs: 0 });
}
