import type { SeedResult } from '../fuzz/fuzz.ts';
import type { FuzzSubject } from '../fuzz/pool.ts';
import { Batches, type Batch, type BatchResult, type RunExecutor } from '../study/batches.ts';
import type { Seeds } from '../study/variant.ts';
import { submitRuns, type QueueConnection } from './submit.ts';
import { pack } from './keys.ts';

export function runOnWorkers(exchange: QueueConnection): RunExecutor {
  return (scenarios, onPart, shouldStop) => {
    const batches = new Batches(scenarios);
    const jobs: Batch[] = [];
    return submitRuns(
      exchange,
      {
        has: (at) => {
          const batch = at < jobs.length ? null : batches.take();
          if (batch !== null) jobs.push(batch);
          return at < jobs.length;
        },
        nameOf: (at) => {
          const { first, size } = jobs[at];
          const seed = `seed ${scenarios.at(first)!.seed}`;
          return size === 1 ? seed : `the batch of ${size} runs from ${seed}`;
        },
        runAt: (at) => {
          const batch = batches.scenariosOf(jobs[at]);
          return { kind: 'part', seed: batch[0].seed, scenario: pack(batch) };
        },
        onResult: (at, result) => batches.finish(jobs[at], result as BatchResult, onPart),
      },
      shouldStop,
    );
  };
}

/** Fuzzes seeds on remote workers and returns the number completed. Results come in seed order, so they form a prefix. */
export async function fuzzOnWorkers(
  exchange: QueueConnection,
  subject: FuzzSubject,
  seeds: Seeds,
  onResult: (result: SeedResult) => void,
  shouldStop: () => boolean,
): Promise<number> {
  const shared = typeof subject === 'function' ? null : pack(subject);
  const packedOf = (seed: number): string => (typeof subject === 'function' ? pack(subject(seed)) : shared!);
  const early = new Map<number, SeedResult>();
  let done = 0;
  await submitRuns(
    exchange,
    {
      has: (at) => seeds.from + at <= seeds.to,
      nameOf: (at) => `seed ${seeds.from + at}`,
      runAt: (at) => ({ kind: 'storm', seed: seeds.from + at, scenario: packedOf(seeds.from + at) }),
      onResult: (at, result) => {
        early.set(at, result as SeedResult);
        for (let next; (next = early.get(done)) !== undefined; done++) {
          early.delete(done);
          onResult(next);
        }
      },
    },
    shouldStop,
  );
  return done;
}
