/**
 * Returns the files of a shard such as `2/8`. The result depends only on the files' names, so shards that run on
 * different machines together have each file once.
 */
export function selectShard(files: readonly string[], shard: string): string[] {
  const [index, count] = /^(\d+)\/(\d+)$/.exec(shard)?.slice(1).map(Number) ?? [0, 0];
  if (index < 1 || index > count)
    throw new Error(`there is no shard "${shard}"; write e.g. 2/8 for the second of eight`);
  return files.toSorted().filter((_, i) => i % count === index - 1);
}
