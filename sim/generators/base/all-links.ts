import type { LinkFaultBase } from '../../scenario/faults/resolved-link-faults.ts';

/** Lists the links within and between clusters separately, because YAML cannot name a cluster on both sides. */
export function allLinksOf(
  clusters: readonly string[],
): Pick<LinkFaultBase, 'from' | 'to' | 'bothWays' | 'more'> {
  const [first, ...more] = clusters.flatMap((name) => {
    const others = clusters.filter((other) => other !== name);
    return [[name], others].flatMap((to) => (to.length === 0 ? [] : [{ from: [name], to }]));
  });
  return { ...first, bothWays: false, ...(more.length === 0 ? {} : { more }) };
}
