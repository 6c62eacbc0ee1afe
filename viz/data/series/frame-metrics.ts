/** The metrics that frames record. */
import type { Frame, FrameHeader } from '../../../sim/record/frame.ts';
import type { View } from '../view.ts';
import { Intervals, meanOf, type Lines, type Metric, type MetricInfo, type Range } from './metric.ts';

type Amounts = readonly (readonly [index: number, amount: number, ...rest: number[]])[];

interface FrameMetric extends MetricInfo {
  /** Returns amounts by node, or by cluster if `isByCluster` is set. Undefined if the frame does not record them. */
  of(frame: Frame): Amounts | undefined;
  readonly isByCluster?: true;
  /** True if the amounts count events since the previous frame. */
  readonly isRate?: true;
  /** Default: the last frame records the metric. */
  isOffered?(header: FrameHeader, last: Frame): boolean;
}

const hasCompute = ({ nodes }: FrameHeader): boolean => nodes.some(({ types }) => types.includes('compute'));
/** A simulation's replicas are in its facts instead (pod-metrics.ts). */
const hasLivePods = ({ source, nodes }: FrameHeader): boolean =>
  source === 'live' && nodes.some(({ types }) => types.includes('pod-host'));

const METRICS: readonly FrameMetric[] = [
  {
    id: 'queue',
    group: 'Load',
    label: 'Queue length',
    unit: 'requests',
    about: 'Requests that wait for a slot on the cluster’s compute nodes.',
    of: ({ queues }) => queues,
    isOffered: (header, { queues }) => hasCompute(header) && queues !== undefined,
  },
  {
    id: 'jobs',
    group: 'Load',
    label: 'Running and queued requests',
    unit: 'requests',
    about: 'Requests that the cluster’s compute nodes have accepted and not finished.',
    of: ({ loads }) => loads.map((load, node) => [node, load]),
    isOffered: hasCompute,
  },
  {
    id: 'nodes-up',
    group: 'Network',
    label: 'Nodes up',
    unit: 'nodes',
    about: 'Nodes that are running and ready.',
    of: ({ states }) => states.map((state, node) => [node, Number(state === 'up')]),
  },
  {
    id: 'suspected',
    group: 'Network',
    label: 'Nodes suspected or declared dead',
    unit: 'nodes',
    about: 'Nodes that the majority of their cluster suspects or has declared dead.',
    of: ({ regards }) => regards?.map(([node, view]) => [node, Number(view !== 'left')]),
  },
  {
    id: 'messages',
    group: 'Network',
    label: 'Messages sent',
    unit: 'messages per second',
    about: 'Messages that the cluster’s nodes sent to other nodes.',
    of: ({ traffic }) => traffic.map(([from, , sent]) => [from, sent]),
    isByCluster: true,
    isRate: true,
  },
  {
    id: 'lost',
    group: 'Network',
    label: 'Messages lost',
    unit: 'messages per second',
    about: 'Messages from the cluster’s nodes that the network dropped.',
    of: ({ traffic }) => traffic.map(([from, , , lost]) => [from, lost]),
    isByCluster: true,
    isRate: true,
  },
  {
    id: 'behind',
    group: 'Network',
    label: 'Nodes behind the decision log',
    unit: 'nodes',
    about: 'Running nodes that lack one of their cluster’s decisions.',
    of: ({ behind }) => behind?.map(([node]) => [node, 1]),
  },
  {
    id: 'replicas',
    group: 'Pods',
    label: 'Replicas',
    unit: 'replicas',
    about: 'Pod replicas on the cluster’s running hosts.',
    of: ({ pods }) => pods,
    isOffered: hasLivePods,
  },
  {
    id: 'under-replicated',
    group: 'Pods',
    label: 'Replicas of under-replicated pods',
    unit: 'replicas',
    about: 'Replicas whose pod has fewer replicas than it should have.',
    of: ({ pods }) => pods?.map(([node, , short]) => [node, short]),
    isOffered: hasLivePods,
  },
  {
    id: 'deleting',
    group: 'Pods',
    label: 'Pending deletions',
    unit: 'deletions',
    about: 'Deletions that await a confirmation, counted on each host.',
    of: ({ pods }) => pods?.map(([node, , , deleting]) => [node, deleting]),
    isOffered: hasLivePods,
  },
];

export async function frameMetrics(view: View): Promise<Metric[]> {
  const last = await lastFrameOf(view);
  if (last === null) return [];
  return METRICS.filter(({ isOffered, of }) => isOffered?.(view.header, last) ?? of(last) !== undefined).map(
    (metric) => {
      const { id, group, label, unit, about } = metric;
      return { info: { id, group, label, unit, about }, read: (range) => readFrames(view, metric, range) };
    },
  );
}

export async function lastFrameOf(view: View): Promise<Frame | null> {
  for await (const frame of view.frames({ fromUs: view.endUs, untilUs: Infinity, every: 1 })) return frame;
  return null;
}

async function readFrames(view: View, metric: FrameMetric, range: Range): Promise<Lines> {
  const { clusters, nodes, periodUs } = view.header;
  const places = new Map(clusters.map(({ name }, i) => [name, i]));
  const homes = nodes.map(({ cluster }) => places.get(cluster)!);
  const intervals = new Intervals(range, clusters);
  let previousUs: number | null = null;
  for await (const frame of view.frames({ fromUs: intervals.fromUs, untilUs: range.untilUs, every: 1 })) {
    const sums = clusters.map(() => 0);
    for (const [index, amount] of metric.of(frame) ?? [])
      sums[metric.isByCluster ? index : homes[index]] += amount;
    // Old frames of a live federation are merged, so a frame can cover more than one period.
    const seconds = (previousUs === null ? periodUs : frame.timeUs - previousUs) / 1_000_000;
    previousUs = frame.timeUs;
    clusters.forEach(({ name }, i) =>
      intervals.add(name, frame.timeUs, sums[i] / (metric.isRate ? seconds : 1)),
    );
  }
  const lines = [...intervals.lines(meanOf)];
  // An interval without a frame is no gap in the measurement.
  return new Map(lines.map(([cluster, points]) => [cluster, points.filter(([, value]) => value !== null)]));
}
