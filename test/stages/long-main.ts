/** `npm run test:long`. CONTRIBUTING.md describes it. */
import { availableParallelism } from 'node:os';
import { join } from 'node:path';
import { Command } from 'commander';
import { ROOT } from '../support/repository.ts';
import { mochaFilesOf } from './files.ts';
import { STAGES } from './list.ts';
import { findLongFiles, runLongFiles } from './long-run.ts';
import { selectShard } from './shards.ts';

const command = new Command('npm run test:long --')
  .description('Run the tests that the stages defer')
  .argument('[files...]', 'test files (default: all)')
  .option('--shard <i/n>', 'run only the i-th of n parts', '1/1')
  .option('--jobs <n>', 'number of files that run at once', Number, availableParallelism())
  .option('--list', 'print the files instead of running them')
  .parse();
const { shard, jobs, list } = command.opts<{ shard: string; jobs: number; list?: true }>();

async function main(): Promise<void> {
  if (!Number.isInteger(jobs) || jobs < 1) throw new Error('--jobs needs a whole number of at least 1');
  const stages = STAGES.filter(({ isManual, node }) => !isManual && node === undefined);
  const candidates = command.args.length > 0 ? command.args : stages.flatMap(mochaFilesOf);
  const files = selectShard(await findLongFiles(candidates), shard);
  if (files.length === 0)
    throw new Error('no long tests are selected; name other files, or use fewer shards');
  if (list) return console.log(files.join('\n'));
  const durations = join(ROOT, '.cache/long-durations.json');
  process.exitCode = (await runLongFiles(files, { jobs, durations, print: console.log })) ? 0 : 1;
}

await main().catch((error: Error) => command.error(error.message, { exitCode: 64 }));
