/** The metrics that request traces record. A request counts for its user's home cluster, at the time when it ended. */
import { OPEN } from '../../words/outcomes.ts';
import type { RequestHead, View } from '../view.ts';
import { Intervals, meanOf, sumOf, type Metric, type MetricInfo } from './metric.ts';
import { quantile } from '../../../core/kernel/quantile.ts';

interface RequestMetric extends Omit<MetricInfo, 'group'> {
  /** Returns null or undefined if the request does not count. */
  of(request: RequestHead): number | null | undefined;
  reduce(values: number[], seconds: number): number | null;
}

const LEAST_PARTS = 20;
const REQUESTS_PER_PART = 5;

const perSecond = (values: number[], seconds: number): number => sumOf(values) / seconds;

/** Returns a function that takes a nearest-rank percentile of times in µs, and converts it to seconds. */
function secondsAt(share: number): RequestMetric['reduce'] {
  return (values) => (values.length === 0 ? null : quantile(values, share) / 1_000_000);
}

function timings(id: string, label: string, about: string, of: RequestMetric['of']): RequestMetric[] {
  return [
    { id, label: `${label}, median`, unit: 'seconds', about, of, reduce: secondsAt(0.5) },
    { id: `${id}-p95`, label: `${label}, p95`, unit: 'seconds', about, of, reduce: secondsAt(0.95) },
  ];
}

const METRICS: readonly RequestMetric[] = [
  {
    id: 'answered',
    label: 'Answered requests',
    unit: 'requests per second',
    about: 'Requests of the cluster’s users that were answered.',
    of: ({ outcome }) => Number(outcome === 'OK'),
    reduce: perSecond,
  },
  {
    id: 'failed',
    label: 'Failed requests',
    unit: 'requests per second',
    about: 'Requests of the cluster’s users that ended with an error.',
    of: ({ outcome }) => Number(outcome !== 'OK'),
    reduce: perSecond,
  },
  {
    id: 'success',
    label: 'Success rate',
    unit: '%',
    about: 'The share of the requests of the cluster’s users that were answered.',
    of: ({ outcome }) => (outcome === 'OK' ? 100 : 0),
    reduce: meanOf,
  },
  {
    id: 'abroad',
    label: 'Answered by other clusters',
    unit: '%',
    about: 'The share of the answers to the cluster’s users that another cluster computed.',
    of: ({ servedBy }) => (servedBy === null ? null : servedBy === 'federation' ? 100 : 0),
    reduce: meanOf,
  },
  ...timings('latency', 'Latency', 'The time until the cluster’s users had their whole answer.', (request) =>
    request.outcome === 'OK' ? request.endedUs - request.askedUs : null,
  ),
  ...timings(
    'first-token',
    'Time to first token',
    'The time until the cluster’s users received the first piece of a streamed answer.',
    ({ firstTokenUs }) => firstTokenUs,
  ),
  ...timings(
    'per-token',
    'Time per output token',
    'The mean time between the tokens of a streamed answer to the cluster’s users.',
    ({ perTokenUs }) => perTokenUs,
  ),
  ...timings(
    'waiting',
    'Queueing time',
    'The time that the requests of the cluster’s users waited for a slot.',
    ({ waitedUs }) => waitedUs,
  ),
];

export async function requestMetrics(view: View): Promise<Metric[]> {
  const requests = view.heads.filter(({ outcome }) => outcome !== OPEN);
  return METRICS.filter(({ of }) => requests.some((request) => typeof of(request) === 'number')).map(
    ({ of, reduce, ...info }) => ({
      info: { ...info, group: 'Requests' },
      read: (range) => {
        const counted = requests.filter((request) => typeof of(request) === 'number');
        const homes = new Set(counted.map(({ cluster }) => cluster));
        const visible = counted.filter(({ endedUs }) => endedUs >= range.fromUs && endedUs <= range.untilUs);
        // Shares and percentiles need several requests in each interval, so sparse traffic gets longer intervals.
        const filled = Math.max(LEAST_PARTS, visible.length / homes.size / REQUESTS_PER_PART);
        const parts = reduce === perSecond ? range.parts : Math.min(range.parts, filled);
        const clusters = view.header.clusters.filter(({ name }) => homes.has(name));
        const intervals = new Intervals({ ...range, parts }, clusters);
        for (const request of counted) intervals.add(request.cluster, request.endedUs, of(request)!);
        return intervals.lines(reduce);
      },
    }),
  );
}
