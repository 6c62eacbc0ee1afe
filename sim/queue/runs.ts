import type { SeedResult } from '../explore/fuzz.ts';
import type { ResolvedScenario } from '../scenario/resolved.ts';
import type { Part } from '../study/part.ts';
import type { MakeParts, Seeds } from '../study/study.ts';
import { submitRuns, type QueueConnection } from './submit.ts';
import { pack } from './keys.ts';

export function partsByWorkers(exchange: QueueConnection): MakeParts {
  return (scenarios, onPart, shouldStop) =>
    submitRuns(
      exchange,
      {
        count: scenarios.length,
        runAt: (at) => {
          const scenario = scenarios.at(at)!;
          return { kind: 'part', seed: scenario.seed, scenario: pack(scenario) };
        },
        onResult: (at, part) => onPart(at, part as Part),
      },
      shouldStop,
    );
}

/** Fuzzes seeds on remote workers and returns the number completed. Results come in seed order, so they form a prefix. */
export async function seedsByWorkers(
  exchange: QueueConnection,
  scenario: ResolvedScenario,
  seeds: Seeds,
  onResult: (result: SeedResult) => void,
  shouldStop: () => boolean,
): Promise<number> {
  const packed = pack(scenario);
  const early = new Map<number, SeedResult>();
  let done = 0;
  await submitRuns(
    exchange,
    {
      count: seeds.to - seeds.from + 1,
      runAt: (at) => ({ kind: 'storm', seed: seeds.from + at, scenario: packed }),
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
