import { fileURLToPath } from 'node:url';
import { MessageChannel, type MessagePort } from 'node:worker_threads';
import { openThreads } from './threads.ts';
import type { ResolvedScenario } from '../scenario/resolved.ts';
import { checkParts, mergeDigests, type PartDigests } from '../world/partition.ts';
import type { Summary } from '../record/summary.ts';
import { TurnBarrier } from './part-turns.ts';
import { findEntryPoint } from '../base/entry-point.ts';

export interface PartTask {
  readonly scenario: ResolvedScenario;
  /** The partition of each cluster. */
  readonly partOf: readonly number[];
  readonly own: number;
  readonly untilUs: number;
  readonly shared: SharedArrayBuffer;
  /** A port to each other partition, and null at this partition's own index. */
  readonly ports: readonly (MessagePort | null)[];
}

export interface PartResult {
  readonly sums: PartDigests;
  readonly events: number;
  readonly requests: Summary['requests'];
}

/** The combined result of a run that was split across threads. */
export interface PartedRun {
  /** Equal to the digest of the same run in a single event loop. */
  readonly digest: string;
  readonly events: number;
  readonly requests: Summary['requests'];
}

/**
 * Runs the partitions of a scenario in parallel, one thread each. `PartitionedWorld` runs them sequentially. The
 * threads need the compiled build. No thread sees the whole world, so nothing is checked or recorded.
 * @param partOf the partition of each cluster, numbered from 0 without gaps
 * @throws RangeError if the scenario cannot be run in these partitions
 */
export async function runInThreads(
  scenario: ResolvedScenario,
  partOf: readonly number[],
  untilUs = scenario.durationUs,
): Promise<PartedRun> {
  checkParts(scenario, partOf);
  const count = Math.max(...partOf) + 1;
  const shared = new SharedArrayBuffer(TurnBarrier.sizeBytes(count));
  const ports = Array.from({ length: count }, () => new Array<MessagePort | null>(count).fill(null));
  for (let left = 0; left < count; left++)
    for (let right = left + 1; right < count; right++) {
      const { port1, port2 } = new MessageChannel();
      ports[left][right] = port1;
      ports[right][left] = port2;
    }
  // Each partition needs its own thread, because each waits for all the others.
  const pool = openThreads({
    filename: fileURLToPath(findEntryPoint('sim/run/part-thread')),
    minThreads: count,
    maxThreads: count,
  });
  try {
    const results = await Promise.all(
      ports.map((own, part) => {
        const task: PartTask = { scenario, partOf, own: part, untilUs, shared, ports: own };
        // @ts-expect-error Piscina takes a list, but derives its type from the wrong overload of `postMessage`.
        return pool.run(task, { transferList: own.filter((port) => port !== null) }) as Promise<PartResult>;
      }),
    );
    return {
      digest: mergeDigests(results.map(({ sums }) => sums)),
      events: results.reduce((sum, { events }) => sum + events, 0),
      requests: results.map(({ requests }) => requests).reduce(addRequests),
    };
  } finally {
    // If one thread fails, the others would wait for it forever.
    await pool.destroy();
  }
}

function addRequests(left: Summary['requests'], right: Summary['requests']): Summary['requests'] {
  const { errors, servedBy } = left;
  const codes = [...new Set([...Object.keys(errors), ...Object.keys(right.errors)])];
  return {
    total: left.total + right.total,
    ok: left.ok + right.ok,
    errors: Object.fromEntries(codes.map((code) => [code, (errors[code] ?? 0) + (right.errors[code] ?? 0)])),
    open: left.open + right.open,
    servedBy: {
      local: servedBy.local + right.servedBy.local,
      cluster: servedBy.cluster + right.servedBy.cluster,
      federation: servedBy.federation + right.servedBy.federation,
    },
  };
}
