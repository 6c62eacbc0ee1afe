/** The options and the action that all operator commands share. */
import { Option } from 'commander';
import { federationOption, type CliCommand } from '../terminal/command.ts';

export function withCluster(command: CliCommand): CliCommand {
  return command
    .addOption(federationOption())
    .gatewayOptions()
    .option('--node <node>', 'node or cluster name, or a node URL (default: the first cluster)');
}

export function withOperatorKey(command: CliCommand): CliCommand {
  return withCluster(command).addOption(
    new Option(
      '--key <key>',
      'folder of your operator key, or the number of an operator key in the federation folder',
    )
      .env('WATERSHED_KEY')
      .default('1'),
  );
}

/** Implements an operator command. It takes the command's arguments and options, and returns the exit code. */
type OperatorVerb = (...words: never[]) => Promise<number>;

/** Returns an action that loads its code on demand, so that other commands start quickly. */
export function operatorAction(load: () => Promise<OperatorVerb>) {
  return async (...words: readonly unknown[]): Promise<void> => {
    const verb = await load();
    // Commander passes the command itself as the last argument.
    process.exitCode = await verb(...(words.slice(0, -1) as never[]));
  };
}

export function scopeOption(about = 'the body that decides'): Option {
  return new Option('--scope <scope>', `${about} (default: cluster)`).choices(['cluster', 'council']);
}
