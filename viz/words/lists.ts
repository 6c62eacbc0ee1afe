/** Joins names as `a`, `a and b` or `a, b and c`. */
export function listOf(names: readonly string[]): string {
  if (names.length < 2) return names.join('');
  return `${names.slice(0, -1).join(', ')} and ${names[names.length - 1]}`;
}

/** Lists operators briefly and in the order of their numbers, e.g. `operators 1, 2 and 4 of france`. */
export function listOperators(names: readonly string[]): string {
  const byCluster = new Map<string, number[]>();
  for (const name of names) {
    const [, number, cluster = ''] = /^operator (\d+)( of .+)?$/.exec(name) ?? [];
    // The operators of a live federation choose their names.
    if (number === undefined) return listOf(names);
    byCluster.set(cluster, [...(byCluster.get(cluster) ?? []), Number(number)]);
  }
  const groups = [...byCluster].map(([cluster, numbers]) => {
    const sorted = numbers.sort((a, b) => a - b).map(String);
    return `${sorted.length === 1 ? 'operator' : 'operators'} ${listOf(sorted)}${cluster}`;
  });
  return groups.join('; ');
}
