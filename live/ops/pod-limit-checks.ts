/** Warns before a cluster, or one of its members, reaches a limit on the number of pods or on their space. */
import { podShareOf } from '../../core/pods/base/fair-share.ts';
import { PARAMETERS } from '../../core/schema/parameters.ts';
import type { LimitUsage, SpaceUsage } from '../node/pod-usage.ts';
import type { ClusterView } from './cluster-view.ts';
import { error, warning, type Problem } from './problem.ts';
import { formatBytes, formatNumber } from '../../formats/quantity-text.ts';

const WARNING_SHARE = 0.8;
const NOUNS = { living: 'files', deleted: 'deleted files' } as const;

export function describeLimit({ counts, used, most }: LimitUsage): string {
  return `${formatNumber(used)} of at most ${formatNumber(most)} ${NOUNS[counts]}`;
}

export function describeSpace({ used, most }: SpaceUsage): string {
  return `${formatBytes(used)} of ${formatBytes(most)}`;
}

export function* checkPodLimits({ members }: ClusterView): Generator<Problem> {
  const hosts = members.flatMap(({ name, report }) => (report?.pods ? { name, ...report.pods.usage } : []));
  const limits = hosts.flatMap((host) => host.limits).sort((left, right) => right.used - left.used);
  // Every host counts the same pods, so each limit is reported once.
  for (const counts of Object.keys(NOUNS)) {
    const fullest = limits.find((limit) => limit.counts === counts);
    if (fullest !== undefined) yield* checkLimit(fullest, adviseRaise(fullest));
  }
  for (const { name, space } of hosts) yield* checkSpace(name, space);
  for (const { name, heapPercent } of hosts)
    if (heapPercent >= 100 * WARNING_SHARE)
      yield warning(
        'process',
        `The records of files take about ${heapPercent} % of the memory that Node allows ${name}. The node stops if that runs out.`,
        'Give its machine more memory, and raise --max-old-space-size in its NODE_OPTIONS.',
      );
}

function* checkLimit(limit: LimitUsage, remedy: string): Generator<Problem> {
  const { used, most, mostOfOneOwner } = limit;
  const share = podShareOf(most, used - mostOfOneOwner);
  const total = `The cluster has ${describeLimit(limit)}.`;
  if (used >= most) yield error('replicas', `${total} Members cannot add files.`, remedy);
  else if (mostOfOneOwner >= share)
    yield warning(
      'replicas',
      `${total} At least one member has used up their share, and cannot add files.`,
      remedy,
    );
  else if (mostOfOneOwner >= WARNING_SHARE * share) {
    const left = formatNumber(share - mostOfOneOwner);
    yield warning('replicas', `${total} One member's share has room for only ${left} more.`, remedy);
  } else if (used >= WARNING_SHARE * most)
    yield warning('replicas', `${total} At the limit, members cannot add files.`, remedy);
}

/** A full host is only a warning, because other hosts may have room. */
function* checkSpace(name: string, space: SpaceUsage): Generator<Problem> {
  const { used, most, mostOfOneOwner, maxPodBytes } = space;
  const share = Math.max(maxPodBytes, podShareOf(most, used - mostOfOneOwner));
  const warn = (effect: string): Problem =>
    warning(
      'replicas',
      `The pod storage of ${name} holds ${describeSpace(space)}. ${effect}`,
      'Raise `podStorage.size` in its node.yaml and restart it, or ask members to delete files.',
    );
  if (mostOfOneOwner >= share)
    yield warn('At least one member has used up their share, and cannot add files there.');
  else if (mostOfOneOwner >= WARNING_SHARE * share) {
    const left = Math.min(share - mostOfOneOwner, Math.max(0, most - used));
    yield warn(`One member's share has room for only ${formatBytes(left)} more.`);
  } else if (used >= WARNING_SHARE * most) yield warn('It refuses files that do not fit.');
}

/** Raises the limit by half until no warning remains. One step may not do, because a vote can set it below the usage. */
function sufficientLimit(limit: LimitUsage): number {
  const raised = { ...limit, most: Math.max(1, Math.ceil(1.5 * limit.most)) };
  return [...checkLimit(raised, '')].length === 0 ? raised.most : sufficientLimit(raised);
}

function adviseRaise(limit: LimitUsage): string {
  const { counts } = limit;
  const name = counts === 'living' ? 'maxPods' : 'maxTombstones';
  const value = Math.min(PARAMETERS[name].most, sufficientLimit(limit));
  return `Check that every pod host has the memory (see docs/reference/storage.md), then raise the limit by vote: watershed propose Room --set ${name}=${value}`;
}
