import type { LinkFaultBase } from '../../scenario/faults/resolved-link-faults.ts';

/**
 * Lists the links within and between clusters separately, because YAML cannot name a cluster on both sides. Each entry
 * needs its own fault, as in a scenario file, or the file that `shrink` writes would get other random samples.
 */
export function allLinksOf(clusters: readonly string[]): Pick<LinkFaultBase, 'from' | 'to' | 'bothWays'>[] {
  return clusters.flatMap((name) => {
    const others = clusters.filter((other) => other !== name);
    return [[name], others].flatMap((to) => (to.length === 0 ? [] : [{ from: [name], to, bothWays: false }]));
  });
}
