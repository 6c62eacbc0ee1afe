/** The pod metrics of a simulation, which are replayed from its facts. */
import { readFacts } from '../facts-file.ts';
import { Histories, replicationOf, type PodHistory } from '../histories.ts';
import { RunView } from '../run-view.ts';
import type { View } from '../view.ts';
import type { Lines, Metric, MetricInfo, Point, Range } from './metric.ts';

interface PodMetric extends Pick<MetricInfo, 'id' | 'label' | 'unit' | 'about'> {
  /** Returns how much one pod adds to its cluster's value. */
  of(pod: PodHistory, wantedReplicas: number): number;
}

const METRICS: readonly PodMetric[] = [
  {
    id: 'replicas',
    label: 'Replicas',
    unit: 'replicas',
    about: 'Replicas of the cluster’s pods, including those on the disks of hosts that are down.',
    of: ({ copies }) => copies.size,
  },
  {
    id: 'under-replicated',
    label: 'Under-replicated pods',
    unit: 'pods',
    about: 'Pods that have fewer replicas on their assigned hosts than they should have.',
    of: (pod, wanted) => Number(replicationOf(pod, wanted).isShort),
  },
  {
    id: 'deleting',
    label: 'Pending deletions',
    unit: 'pods',
    about: 'Pods whose deletion has begun and is not yet certified.',
    of: ({ deletionSinceUs, deletedUs }) => Number(deletionSinceUs !== null && deletedUs === null),
  },
];

export async function podMetrics(view: View): Promise<Metric[]> {
  if (!(view instanceof RunView) || !view.hasFacts || view.header.pods === undefined) return [];
  return METRICS.map(({ of, ...info }) => ({
    info: { ...info, group: 'Pods', isStep: true },
    read: (range) => replay(view, of, range),
  }));
}

async function replay(run: RunView, of: PodMetric['of'], { fromUs, untilUs, parts }: Range): Promise<Lines> {
  const { pods = [], copiesOfPods = 3 } = run.header;
  const facts = await readFacts(run);
  const lines = new Map<string, Point[]>(pods.map(({ cluster }) => [cluster, []]));
  const histories = new Histories();
  let next = 0;
  for (let part = 0; part <= parts; part++) {
    const timeUs = Math.round(fromUs + ((untilUs - fromUs) * part) / parts);
    while (next < facts.length && facts[next].timeUs <= timeUs) histories.take(facts[next++]);
    const sums = new Map<string, number>();
    for (const { name, cluster } of pods) {
      const pod = histories.pods.get(name);
      if (pod !== undefined) sums.set(cluster, (sums.get(cluster) ?? 0) + of(pod, copiesOfPods));
    }
    for (const [cluster, points] of lines) points.push([timeUs, sums.get(cluster) ?? 0]);
  }
  return lines;
}
