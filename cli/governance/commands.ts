/** What operators of a live cluster type, for the one table of commands. */
import { InvalidArgumentError, Option, type Command } from 'commander';
import { MAX_COMMENT_BYTES } from '../../core/governance/documents/documents.ts';
import { parseDuration } from '../../sim/scenario/units.ts';
import type { OperatorVerb } from './operator.ts';

/** Which cluster is meant. */
export function placed(command: Command): Command {
  return command
    .addOption(
      new Option('--dir <dir>', 'folder of a live federation; else the newest in runs/').env('WATERSHED_AT'),
    )
    .option('--node <node>', 'a node or a cluster by its name, or the URL of a node; else the first cluster');
}

/** And who says it. */
export function keyed(command: Command): Command {
  return placed(command).addOption(
    new Option('--key <key>', 'folder of your key; or its number, of those in the folder of the federation')
      .env('WATERSHED_KEY')
      .default('1'),
  );
}

export function run(verb: OperatorVerb) {
  return async (...words: readonly unknown[]): Promise<void> => {
    const { runOperatorVerb } = await import('./operator.ts');
    // Commander adds the command itself.
    process.exitCode = await runOperatorVerb(verb, ...words.slice(0, -1));
  };
}

export function addOperatorCommands(program: Command): void {
  const add = (usage: string, description: string): Command =>
    placed(program.command(usage).description(description));
  const signed = (usage: string, description: string): Command =>
    keyed(program.command(usage).description(description));

  signed('charter', 'let operators decide by votes: draft the charter, sign it, and bring it once all have')
    .argument('<file...>', 'the charter; and copies of it that others have signed')
    .option('--sign', 'sign it')
    .option('--ballot <time>', 'a new one: how long votes are cast, as 3d; 7d by default', duration)
    .option('--rule <rule>', 'a new one: another rule of a track, as policy.quorum=40%', together)
    .option('--teller <node>', 'a new one: which node counts for each operator, in their order', together)
    .action(run('charter'));
  signed('propose', 'propose to the operators of a cluster what they are to decide')
    .argument('<title>', 'in a few words')
    .option('--set <parameter=value>', 'a number of the protocol, as retries=5; or =default', together)
    .option('--admit <file>', 'a new operator, by what `apply` wrote', together)
    .option('--remove <operator>', 'by name or number', together)
    .option('--threshold <n>', 'so many operators together admit a node', count)
    .option('--rule <rule>', 'how is decided, as policy.ballot=3d', together)
    .option('--export <model=off>', 'whether a model is exported, on or off', together)
    .option('--peering <cluster=off>', 'whether a peering is in force, on or off', together)
    .option('--model <version=off>', 'whether a version may run, as my/model-v1@2=off', together)
    .option(
      '--join <chain=on>',
      'whether to follow a region or a council: its scope, @ and its charter',
      together,
    )
    .option('--confirm <decision>', 'what holds for a while stays for good, by number', together)
    .option('--track <track>', 'emergency, say; else the first that decides such things')
    .action(run('propose'));
  signed('vote', 'vote on a proposal, once')
    .argument('<proposal>', 'its title, or its first letters, as decisions shows them')
    .argument('<choice>', 'yes, no or abstain')
    .action(run('vote'));
  signed('discuss', 'comment on a proposal, for all operators to read')
    .argument('<proposal>', 'its title, or its first letters; what was decided lately also by its number')
    .argument('<text>', `what you have to say, in ${MAX_COMMENT_BYTES} bytes at most`)
    .action(run('discuss'));
  signed('delegate', 'let another operator vote for you where you do not')
    .argument('<operator>', 'by name or number; or nobody')
    .action(run('delegate'));
  signed('appoint', 'let another node count votes for you')
    .argument('<node>', 'its name or URL')
    .action(run('appoint'));
  signed('settle', 'of two decisions that contradict each other, choose which is to stand')
    .argument('<decision>', 'its first letters, as decisions shows them')
    .action(run('settle'));
  add('apply', 'write down who you are, for operators to admit you as one of them')
    .argument('<file>', 'where to')
    .requiredOption('--name <name>', 'what others are to call you')
    .requiredOption('--key <dir>', 'folder of your key; made if there is none')
    .option('--teller <node>', 'the node that counts for you; the first that counts for nobody by default')
    .action(run('apply'));
  add('decisions', 'what operators decide: who has voted, what came of it, and whether it holds')
    .argument('[which]', 'one of them, by its number, or its title')
    .option('--export <file>', 'write all of it to a file that anybody can check')
    .option('--force', 'replace the file if there is one')
    .option('--verify <file>', 'check such a file; nobody is asked')
    .option(
      '--genesis <file>',
      'with --verify: another such file, or the config.json of a node, of the cluster that you mean',
    )
    .action(run('decisions'));
  add('settings', 'what is in force at a node, by which decision, since when, and what it was before')
    .argument('[node]', 'by its name or URL')
    .option('--all', 'also what nobody has changed')
    .action(run('settings'));
}

/** An option that may be given several times. */
export function together(text: string, before: readonly string[] = []): string[] {
  return [...before, text];
}

function duration(text: string): number {
  const us = parseDuration(text);
  if (us === null || us < 1_000_000)
    throw new InvalidArgumentError('a time of a second or more is expected, as 3d or 12h');
  return us;
}

function count(text: string): number {
  if (!/^[1-9]\d?$/.test(text)) throw new InvalidArgumentError('a number of operators is expected');
  return Number(text);
}
