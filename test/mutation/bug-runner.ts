import { join } from 'node:path';
import { build, type Plugin } from 'esbuild';
import type { Piscina } from 'piscina';
import { loadScenario } from '../../sim/run/load.ts';
import { loadFederation } from '../../sim/fuzz/federations.ts';
import { openSeedPool, runOne } from '../../sim/fuzz/pool.ts';
import type { ResolvedScenario } from '../../sim/scenario/resolved.ts';
import { ROOT } from '../support/repository.ts';
import { GENERATED, type Bug } from './bugs.ts';
import type { Outcome } from './catalogue.ts';
import { combineBugs, isSwitchable, mutateSources } from './schemata.ts';
import type { BugTask, CheckedSeed } from './seed-worker.ts';

export interface Search {
  /** CPU time after which no further seed starts. The first seed always runs. */
  readonly seconds: number;
  /** If set, this number of seeds replaces the time limit. */
  readonly seeds?: number | undefined;
  /** A seed to try before seeds 1, 2, 3 and so on. */
  readonly firstSeed?: number | undefined;
  /** Checks whose failures do not count. */
  readonly without: readonly string[];
}

/** Errors from a patch that uses a name that no longer exists. The compiler would reject such a bug. */
export const OUTDATED_PATCH = /is not (defined|a function|a constructor)/;

/** Fuzzes one bug at a time. It measures the CPU time of the whole process, so each process has one runner. */
export class BugRunner {
  private readonly scratch: string;
  private bundles = 0;
  private readonly switchable: readonly Bug[];
  /** Runs the switchable bugs and the unmodified code. */
  private sharedPool: Piscina | null = null;
  /** Whether the unmodified code passes, by scenario and seed. */
  private readonly controls = new Map<string, boolean>();

  /**
   * @param scratch a folder inside the repository, so that bundles can import its packages
   * @param shared the bugs that may share a worker
   */
  constructor(scratch: string, shared: readonly Bug[]) {
    this.switchable = shared.filter(isSwitchable);
    this.scratch = scratch;
  }

  /** Searches for a seed that fails with the bug and passes without it. Throws if the bug cannot be tested. */
  async run(bug: Bug, { seconds, seeds, firstSeed, without }: Search): Promise<Outcome> {
    const first =
      bug.scenario === GENERATED ? loadFederation(1) : loadScenario(join(ROOT, 'scenarios', bug.scenario));
    const isShared = this.switchable.some(({ id }) => id === bug.id);
    const pool = await (isShared ? this.shared(first) : this.openPool(first, mutateSources(bug.mutations)));
    const warnings: string[] = [];
    let count = 0;
    let usedSeconds = 0;
    const effort = (): string => `seeds run: ${count}, CPU: ${usedSeconds.toFixed(1)} s`;
    try {
      for (const seed of seedOrder(firstSeed)) {
        const start = process.cpuUsage();
        const scenario = bug.scenario === GENERATED ? loadFederation(seed) : first;
        const task: BugTask = { seed, scenario, activeBug: bug.id };
        const result: CheckedSeed = await runOne(pool, task, 1);
        const { user, system } = process.cpuUsage(start);
        usedSeconds += (user + system) / 1e6;
        count++;
        const checks = failedChecksOf(result).filter((check) => !without.includes(check));
        if (checks.length > 0) {
          if (await this.passesUnmodified(bug.scenario, scenario, seed)) {
            const details = [
              `seed ${seed}: ${checks.join(', ')} (${effort()})`,
              result.reasons[0],
              ...warnings,
            ];
            return { status: 'detected', details, detection: { seed, checks } };
          }
          warnings.push(`seed ${seed} of ${bug.scenario} also fails without the bug`);
        }
        if (seeds === undefined ? usedSeconds >= seconds : count >= seeds) break;
      }
      return { status: 'missed', details: [`${bug.scenario} (${effort()})`, ...warnings] };
    } finally {
      if (!isShared) await pool.destroy();
    }
  }

  async close(): Promise<void> {
    await this.sharedPool?.destroy();
  }

  private async passesUnmodified(file: string, scenario: ResolvedScenario, seed: number): Promise<boolean> {
    const key = `${file} ${seed}`;
    const pool = await this.shared(scenario);
    if (!this.controls.has(key))
      this.controls.set(key, (await runOne(pool, { seed, scenario }, 1)).failure === null);
    return this.controls.get(key)!;
  }

  private async shared(scenario: ResolvedScenario): Promise<Piscina> {
    return (this.sharedPool ??= await this.openPool(scenario, combineBugs(this.switchable)));
  }

  /** Bundles the worker from the sources and starts it. */
  private async openPool(
    scenario: ResolvedScenario,
    replaced: ReadonlyMap<string, string>,
  ): Promise<Piscina> {
    const outfile = join(this.scratch, `worker-${this.bundles++}.mjs`);
    await bundleSources('test/mutation/seed-worker.ts', outfile, replaced);
    return openSeedPool(1, scenario, undefined, outfile);
  }
}

/** Bundles a module with the options of `cli/bundle.ts`, replacing the contents of the given files. */
export async function bundleSources(
  entry: string,
  outfile: string,
  replaced: ReadonlyMap<string, string>,
): Promise<void> {
  await build({
    entryPoints: [join(ROOT, entry)],
    outfile,
    bundle: true,
    packages: 'external',
    format: 'esm',
    platform: 'node',
    minifySyntax: true,
    logLevel: 'silent',
    plugins: [...replaced].map(([file, source]) => replaceFile(file, source)),
  });
}

function replaceFile(file: string, contents: string): Plugin {
  const filter = new RegExp(`^${join(ROOT, file).replace(/[\\^$.*+?()[\]{}|]/g, '\\$&')}$`);
  return { name: file, setup: (bundler) => bundler.onLoad({ filter }, () => ({ contents, loader: 'ts' })) };
}

function* seedOrder(first: number | undefined): Generator<number> {
  if (first !== undefined) yield first;
  for (let seed = 1; ; seed++) if (seed !== first) yield seed;
}

function failedChecksOf({ failure, failedChecks, reasons }: CheckedSeed): readonly string[] {
  if (failure === null) return [];
  if (failedChecks !== undefined) return failedChecks;
  if (OUTDATED_PATCH.test(reasons[0])) throw new Error(`${reasons[0]}; update the patch`);
  return [failure.startsWith('assertion:') ? 'exception' : 'run-limit'];
}
