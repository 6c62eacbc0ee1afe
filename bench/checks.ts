import { fileURLToPath } from 'node:url';
import { parseArgs } from 'node:util';
import { withChecks, type Checks } from '../sim/checks/suspensions.ts';
import { loadScenario } from '../sim/run/load.ts';
import type { ResolvedScenario } from '../sim/scenario/resolved.ts';
import { executeRun } from '../sim/study/stored-run.ts';
import { wholeNumber } from './arguments.ts';
import { cpuSecondsOf, rounded } from './cpu-time.ts';
import type { BenchmarkResults } from './main.ts';

/** The scenarios of the example studies. */
const SCENARIOS = ['busy-neighbour', 'quorum-and-turnout', 'tariffs-and-incomes'].map((name) =>
  fileURLToPath(new URL(`../scenarios/${name}.yaml`, import.meta.url)),
);

/** Compares the CPU time of study runs, including their tables, with `--checks guarantees` and with all checks. */
export function measure(args: string[]): BenchmarkResults {
  const { values } = parseArgs({
    args,
    options: { scenario: { type: 'string', multiple: true }, seeds: { type: 'string', default: '5' } },
  });
  const seeds = wholeNumber('--seeds', values.seeds, 1, 10_000);
  const scenarios = (values.scenario ?? SCENARIOS).map((file) => loadScenario(file));
  return Object.fromEntries(scenarios.map((scenario) => [scenario.name, compare(scenario, seeds)]));
}

function compare(scenario: ResolvedScenario, seeds: number): BenchmarkResults {
  const seconds: Record<Checks, number> = { all: 0, guarantees: 0 };
  // Seed 0 only warms up the compiler. The settings alternate, so that both meet the same load on the machine.
  for (let seed = 0; seed <= seeds; seed++) {
    const digests = new Set<string>();
    for (const checks of ['all', 'guarantees'] as const) {
      const used = cpuSecondsOf(() =>
        digests.add(executeRun(withChecks({ ...scenario, seed }, checks)).digest),
      );
      if (seed > 0) seconds[checks] += used;
    }
    if (digests.size > 1) throw new Error(`${scenario.name}, seed ${seed}: --checks changed the digest`);
  }
  return {
    runsPerCpuSecondWithAll: rounded(seeds / seconds.all),
    runsPerCpuSecondWithGuarantees: rounded(seeds / seconds.guarantees),
    ratio: rounded(seconds.all / seconds.guarantees),
  };
}
