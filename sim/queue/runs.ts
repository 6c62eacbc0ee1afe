import type { SeedResult } from '../explore/fuzz.ts';
import type { ResolvedScenario } from '../scenario/resolved.ts';
import type { Part } from '../study/part.ts';
import type { MakeParts, Seeds } from '../study/study.ts';
import { askWorkers, type Exchange } from './submit.ts';
import { pack } from './keys.ts';

/** Makes parts of a study on workers, wherever they are. */
export function partsByWorkers(exchange: Exchange): MakeParts {
  return (scenarios, onPart, shouldStop) =>
    askWorkers(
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

/**
 * Runs the seeds of a range on workers, each under its storm. Results are given in the order of seeds, so that a prefix of the range has been run
 * whenever it stops.
 * @returns how many seeds of the range were run
 */
export async function seedsByWorkers(
  exchange: Exchange,
  scenario: ResolvedScenario,
  seeds: Seeds,
  onResult: (result: SeedResult) => void,
  shouldStop: () => boolean,
): Promise<number> {
  const packed = pack(scenario);
  const early = new Map<number, SeedResult>();
  let done = 0;
  await askWorkers(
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
