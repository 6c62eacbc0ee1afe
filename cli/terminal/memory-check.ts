import { totalmem } from 'node:os';
import { getHeapStatistics } from 'node:v8';
import type { ResolvedScenario } from '../../sim/scenario/resolved.ts';

/** What a node takes to know another of its cluster: 1.3 GB were measured with eight clusters of 1,250, and some is to spare. */
const BYTES_TO_KNOW_ONE = 120;
/** At most so much of it is in the heap, for which Node has a limit of its own. */
const HEAP_BYTES = 50;

/** Why there is no room to run a scenario, or null. Members know one another, so memory grows with the square of a cluster. */
export function findWantOfRoom(
  { clusters, nodes }: Pick<ResolvedScenario, 'clusters' | 'nodes'>,
  machineBytes = Math.min(totalmem(), process.constrainedMemory() || Infinity),
): string | null {
  // Who only sends heartbeats knows nobody but index nodes.
  const swim = clusters.filter(({ detector }) => detector !== 'heartbeat');
  const sizes = new Map(swim.map(({ name }) => [name, 0]));
  for (const { cluster } of nodes) {
    const size = sizes.get(cluster);
    if (size !== undefined) sizes.set(cluster, size + 1);
  }
  const known = [...sizes.values()].reduce((sum, size) => sum + size * size, 0);
  const neededBytes = known * BYTES_TO_KNOW_ONE;
  const heapBytes = known * HEAP_BYTES;
  const mostHeapBytes = getHeapStatistics().heap_size_limit;
  if (neededBytes <= machineBytes && heapBytes <= mostHeapBytes) return null;
  const [largest, size] = [...sizes].reduce((best, one) => (one[1] > best[1] ? one : best));
  const gigabytes = (bytes: number): string => `${Math.ceil(bytes / 1e9)} GB`;
  const advice =
    neededBytes > machineBytes
      ? `and this machine has ${gigabytes(machineBytes)}: make smaller clusters`
      : `${gigabytes(heapBytes)} of it in the heap, where Node may use ${gigabytes(mostHeapBytes)}: make smaller clusters, or allow more by NODE_OPTIONS=--max-old-space-size=${Math.ceil(heapBytes / 1e6)}`;
  return `the nodes of a cluster know one another, and with ${size.toLocaleString('en')} in ${largest} that takes about ${gigabytes(neededBytes)} of memory, ${advice}`;
}
