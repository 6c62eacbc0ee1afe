/** The keys of a cluster that select policies: `routing` and `scaling`. */
import { countField, durationField, mapField } from '../../../formats/fields.ts';
import type { SourcePath } from '../../../formats/source.ts';
import { isScalable } from '../../base/topology.ts';
import { extensionUseField, resolveExtensionUse } from '../base/extension-use.ts';
import type { Problems } from '../problems.ts';
import type { ResolvedCluster, ResolvedNode, ResolvedScaling } from '../resolved.ts';
import type { Cluster } from '../schema.ts';
import type { WorkloadContext } from './workload-context.ts';

export const scalingSchema = mapField('Starts and stops the nodes whose only type is compute.', {
  policy: extensionUseField('The scaling policy: fixed, or one from an extension.'),
  every: durationField('Time between decisions. Default 10s.', 100_000).optional(),
  startup: durationField('Time from the decision to start a node until it boots. Default 1min.').optional(),
  initial: countField('Number of nodes that run at the start. Default: all.', 0, 1_000_000).optional(),
});

export function resolveClusterPolicies({ clusters, nodes, problems }: WorkloadContext) {
  const policies = new Map<string, Pick<ResolvedCluster, 'routing' | 'scaling'>>();
  for (const { name, place, value } of clusters.values()) {
    const { routing, scaling } = value ?? {};
    const own = nodes.get(name);
    policies.set(name, {
      ...(routing && {
        routing: resolveExtensionUse('routingPolicies', routing, place.at('routing'), problems),
      }),
      ...(scaling && own && { scaling: resolveScaling(scaling, place.at('scaling'), own, problems) }),
    });
  }
  return policies;
}

function resolveScaling(
  scaling: NonNullable<Cluster['scaling']>,
  place: SourcePath,
  nodes: readonly ResolvedNode[],
  problems: Problems,
): ResolvedScaling {
  const count = nodes.filter(isScalable).length;
  const { every: everyUs = 10_000_000, startup: startupUs = 60_000_000, initial = count } = scaling;
  if (count === 0)
    problems.add(
      place,
      'the cluster has no node to scale',
      'nodes with "types: [compute]" and without "joins" or "leaves"',
    );
  else if (initial > count)
    problems.add(
      place.at('initial'),
      `initial is ${initial}`,
      `at most ${count}, the number of nodes to scale`,
    );
  const policy = resolveExtensionUse('scalingPolicies', scaling.policy, place.at('policy'), problems);
  return { policy, everyUs, startupUs, initial };
}
