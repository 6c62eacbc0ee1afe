/** The options and the action that all operator commands share. */
import { Option } from 'commander';
import { federationOption, type CliCommand } from '../terminal/command.ts';
import type { OperatorVerb } from './run-operator-verb.ts';

export function withCluster(command: CliCommand): CliCommand {
  return command
    .renamedOption('--dir', federationOption())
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

/** Returns an action that loads its code on demand, so that other commands start quickly. */
export function operatorAction(load: () => Promise<OperatorVerb>) {
  return async (...words: readonly unknown[]): Promise<void> => {
    const { runOperatorVerb } = await import('./run-operator-verb.ts');
    // Commander passes the command itself as the last argument.
    process.exitCode = await runOperatorVerb(await load(), ...words.slice(0, -1));
  };
}

export function scopeOption(about = 'the body that decides'): Option {
  return new Option('--scope <scope>', `${about} (default: cluster)`).choices(['cluster', 'council']);
}
