import type { ResolvedPods } from '../../scenario/pods/resolved-pods.ts';

export interface PodName {
  readonly name: string;
  readonly cluster: string;
  readonly homeRegion: string;
}

const known = new WeakMap<readonly ResolvedPods[], readonly PodName[]>();

/** Returns the display names of a scenario's pods, in order. The core knows pods only by hash. */
export function podNamesOf(groups: readonly ResolvedPods[]): readonly PodName[] {
  let names = known.get(groups);
  if (names === undefined) {
    const ofEach = groups.flatMap((group) => Array.from({ length: group.people * group.each }, () => group));
    names = ofEach.map(({ cluster, homeRegion }, i) => ({ name: namePod(cluster, i), cluster, homeRegion }));
    known.set(groups, names);
  }
  return names;
}

/** Returns e.g. `france/pod-3`. Pods are numbered across all clusters. */
export function namePod(cluster: string, index: number): string {
  return `${cluster}/pod-${index + 1}`;
}
