/** A child process of `main.ts`. It receives one task at a time and replies with the outcome. */
import '../../cli/engine-flags.ts';
import type { BugRunner, Search } from './bug-runner.ts';
import type { Bug } from './bugs.ts';
import type { Mutant, Outcome } from './catalogue.ts';
import { killRuns } from './mocha-run.ts';
import type { RuleRunner } from './rule-runner.ts';
import { createScratch } from './scratch.ts';

export interface Task {
  readonly mutant: Mutant;
  readonly search: Search;
  /** The bugs that may share a worker. It is the same in every task. */
  readonly shared: readonly Bug[];
}

const scratch = createScratch();
// Both runners are slow to import, so each is loaded on first use.
let bugs: BugRunner | undefined;
let rules: RuleRunner | undefined;

async function run({ mutant, search, shared }: Task): Promise<Outcome> {
  try {
    if ('bug' in mutant) {
      bugs ??= new (await import('./bug-runner.ts')).BugRunner(scratch, shared);
      return await bugs.run(mutant.bug, search);
    }
    rules ??= new (await import('./rule-runner.ts')).RuleRunner(scratch);
    return await rules.run(mutant.rule, mutant.rule.mutations[mutant.index]);
  } catch (error) {
    return { status: 'error', details: (error as Error).message.split('\n') };
  }
}

// Worker threads run bundles, so they need not spend time on loading tsx.
process.execArgv = [];
process.on('exit', killRuns);
for (const event of ['disconnect', 'SIGINT', 'SIGTERM', 'SIGHUP']) process.on(event, () => process.exit());
process.on('message', (task: Task) => void run(task).then((outcome) => process.send!(outcome)));
