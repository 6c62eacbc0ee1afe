import { totalmem } from 'node:os';
import { getHeapStatistics } from 'node:v8';
import type { ResolvedScenario } from '../../sim/scenario/resolved.ts';
import { formatNumber } from '../../formats/quantity-text.ts';

/** Memory per membership entry, with some headroom. Eight clusters of 1,250 nodes were measured at 1.3 GB. */
const BYTES_PER_MEMBER = 120;
/** The part of an entry that is on the V8 heap, which has its own limit. */
const HEAP_BYTES = 50;

/** Returns an error message if the scenario needs too much memory, or null. Memory is quadratic in cluster size. */
export function findMemoryShortage(
  { clusters, nodes }: Pick<ResolvedScenario, 'clusters' | 'nodes'>,
  machineBytes = Math.min(totalmem(), process.constrainedMemory() || Infinity),
): string | null {
  // With the heartbeat detector, a node tracks only the index nodes.
  const swim = clusters.filter(({ detector }) => detector !== 'heartbeat');
  const sizes = new Map(swim.map(({ name }) => [name, 0]));
  for (const { cluster } of nodes) {
    const size = sizes.get(cluster);
    if (size !== undefined) sizes.set(cluster, size + 1);
  }
  const known = [...sizes.values()].reduce((sum, size) => sum + size * size, 0);
  const neededBytes = known * BYTES_PER_MEMBER;
  const heapBytes = known * HEAP_BYTES;
  const mostHeapBytes = getHeapStatistics().heap_size_limit;
  if (neededBytes <= machineBytes && heapBytes <= mostHeapBytes) return null;
  const [largest, size] = [...sizes].reduce((best, one) => (one[1] > best[1] ? one : best));
  const gigabytes = (bytes: number): string => `${Math.ceil(bytes / 1e9)} GB`;
  const advice =
    neededBytes > machineBytes
      ? `but this machine has ${gigabytes(machineBytes)}; use smaller clusters`
      : `including ${gigabytes(heapBytes)} of heap, but Node allows ${gigabytes(mostHeapBytes)}; use smaller clusters, or set NODE_OPTIONS=--max-old-space-size=${Math.ceil(heapBytes / 1e6)}`;
  return `each node tracks every member of its cluster, so with ${formatNumber(size)} nodes in ${largest} the run needs about ${gigabytes(neededBytes)} of memory, ${advice}`;
}
