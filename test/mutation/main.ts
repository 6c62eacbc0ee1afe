/** `npm run test:mutation`. See docs/internals/mutation-testing.md. */
import { fork, type ChildProcess } from 'node:child_process';
import { availableParallelism } from 'node:os';
import { Command, InvalidArgumentError, Option } from 'commander';
import { printLine } from '../../cli/terminal/lines.ts';
import { GENERATED } from './bugs.ts';
import { readBugPage, readCatalogue, selectMutants, type Mutant, type Outcome } from './catalogue.ts';
import { recordDetection } from './detections.ts';
import type { Task } from './job.ts';

interface Options {
  readonly check?: string[];
  readonly without?: string[];
  readonly page?: string;
  readonly seconds: number;
  readonly seeds?: number;
  readonly jobs: number;
  readonly fresh?: true;
  readonly generated?: true;
  readonly record?: true;
  readonly list?: true;
}

const EXIT_USAGE = 64;

const parseList = (text: string, earlier: string[] = []): string[] => [...earlier, ...text.split(',')];

const integerFrom =
  (least: number) =>
  (text: string): number => {
    if (/^\d+$/.test(text) && Number(text) >= least) return Number(text);
    throw new InvalidArgumentError(`Expected an integer of at least ${least}.`);
  };

const command: Command = new Command('npm run test:mutation --')
  .description('Insert bugs one at a time, and check that fuzzing or tests detect them.')
  .argument('[names...]', 'ids (D10, R4-4), pages (pods), "bugs" or "rules"')
  .option('--check <names>', 'select bugs whose record names one of these checks', parseList)
  .option('--without <names>', 'ignore failures of these checks', parseList)
  .option('--page <file>', 'read bugs from this file instead of the catalogue')
  .option('--seconds <n>', 'CPU seconds per bug; 0 runs one seed', integerFrom(0), 90)
  .addOption(
    new Option('--seeds <n>', 'run seeds 1 to n, with no time limit')
      .argParser(integerFrom(1))
      .conflicts('seconds'),
  )
  .option('--jobs <n>', 'mutants to run at once', integerFrom(1), availableParallelism())
  .option('--fresh', 'start each bug at seed 1 in a new worker, as fuzz does')
  .option('--generated', "fuzz generated federations instead of each bug's scenario")
  .addOption(new Option('--record', 'update detections.tsv').conflicts(['page', 'without', 'generated']))
  .option('--list', 'list the selected mutants without running them')
  .exitOverride(({ exitCode }) => process.exit(exitCode === 0 ? 0 : EXIT_USAGE))
  .parse();
const options = command.opts<Options>();

function select(): Mutant[] {
  try {
    const all = options.page === undefined ? readCatalogue() : readBugPage(options.page);
    const selected = selectMutants(all, command.args, options.check ?? []);
    if (selected.length === 0) throw new Error('no mutant matches; see --list');
    if (options.generated !== true) return selected;
    return selected.map((one) =>
      'bug' in one ? Object.assign({}, one, { bug: { ...one.bug, scenario: GENERATED } }) : one,
    );
  } catch (error) {
    command.error(`error: ${(error as Error).message}`);
  }
}

function runIn(job: ChildProcess, mutant: Mutant, shared: Task['shared']): Promise<Outcome> {
  const { seconds, seeds, without = [] } = options;
  const firstSeed = options.fresh || options.generated || seeds ? undefined : mutant.recorded?.seed;
  return new Promise((resolve) => {
    const onCrash = (): void => resolve({ status: 'error', details: ['the test process crashed'] });
    job.once('disconnect', onCrash).once('message', (outcome: Outcome) => {
      job.off('disconnect', onCrash);
      resolve(outcome);
    });
    job.send({ mutant, shared, search: { seconds, seeds, firstSeed, without } } satisfies Task);
  });
}

/** Prints each outcome as it arrives. Returns 0 if all mutants were detected, 2 after an error, and otherwise 1. */
async function runAll(mutants: readonly Mutant[]): Promise<number> {
  const ids: Record<Outcome['status'], string[]> = { detected: [], missed: [], error: [] };
  const isFresh = options.fresh === true || options.page !== undefined;
  const shared = isFresh ? [] : mutants.flatMap((one) => ('bug' in one ? [one.bug] : []));
  const queue = mutants.values();
  const work = async (): Promise<void> => {
    let job: ChildProcess | undefined;
    for (const mutant of queue) {
      if (job?.connected !== true) job = fork(new URL('./job.ts', import.meta.url));
      const { status, details, detection } = await runIn(job, mutant, shared);
      ids[status].push(mutant.id);
      printLine(`${mutant.id} ${status}: ${mutant.name}`);
      for (const line of details) printLine(`    ${line}`);
      if (options.record && 'bug' in mutant && status !== 'error') recordDetection(mutant.id, detection);
    }
    if (job?.connected === true) job.disconnect();
  };
  await Promise.all(Array.from({ length: options.jobs }, work));
  printLine(`${ids.detected.length} of ${mutants.length} detected`);
  if (ids.missed.length > 0) printLine(`missed: ${ids.missed.join(' ')}`);
  if (ids.error.length > 0) printLine(`not tested because of errors: ${ids.error.join(' ')}`);
  return ids.error.length > 0 ? 2 : Number(ids.missed.length > 0);
}

function list({ id, name, recorded }: Mutant): void {
  printLine(`${id} ${name}${recorded ? ` (seed ${recorded.seed}: ${recorded.checks.join(', ')})` : ''}`);
}

if (options.list) select().forEach(list);
else process.exitCode = await runAll(select());
