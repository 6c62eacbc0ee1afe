/** Commander's `Command` with examples and hidden aliases, and the options and parsers that several commands share. */
import { Command, Help, InvalidArgumentError, Option } from 'commander';
import { DEFAULT_OWNER } from './usage.ts';

export class CliCommand extends Command {
  override createCommand(name?: string): CliCommand {
    return new CliCommand(name);
  }

  /** Lists subcommands by name only, and hides their former names. */
  override createHelp(): Help {
    const help = super.createHelp();
    const usageOf = help.commandUsage.bind(help);
    help.subcommandTerm = (command) => command.name();
    help.commandUsage = (command) => usageOf(command).replace(/\|[\w-]+/, '');
    return help;
  }

  /** Adds a subcommand. `summary` appears in the parent's list, and `details` only in the subcommand's own help. */
  add(usage: string, summary: string, details?: string): CliCommand {
    const command = this.command(usage).summary(summary);
    return command
      .description(details === undefined ? `${summary}.` : `${summary}. ${details}`)
      .showHelpAfterError(`Run "${commandLineOf(command)} --help" for usage and examples.`);
  }

  /** Ends the help with examples. Each line is given without the leading `watershed`. */
  examples(...lines: readonly string[]): this {
    return this.addHelpText(
      'after',
      ['\nExamples:', ...lines.map((line) => `  watershed ${line}`)].join('\n'),
    );
  }

  /** Adds an option that was released as `oldFlag`, which stays as a hidden alias. Both set the property named after `oldFlag`. */
  renamedOption(oldFlag: string, option: Option): this {
    const alias = new Option(option.flags.replace(option.long!, oldFlag)).hideHelp();
    if (option.parseArg !== undefined) alias.argParser(option.parseArg);
    option.attributeName = () => alias.attributeName();
    return this.addOption(option).addOption(alias);
  }
}

function commandLineOf(command: Command): string {
  return command.parent === null ? command.name() : `${commandLineOf(command.parent)} ${command.name()}`;
}

/** `places` says what the value may be. */
export function federationOption(value = 'dir', places = 'folder of a live federation'): Option {
  return new Option(`--federation <${value}>`, `${places} (default: the newest in runs/)`).env(
    'WATERSHED_AT',
  );
}

export function gatewaysOption(): Option {
  return federationOption('place', 'folder of a live federation, or comma-separated gateway URLs');
}

export function ownerOption(): Option {
  return new Option('--owner <dir>', 'folder with your key, pod list and receipts')
    .env('WATERSHED_OWNER')
    .default(DEFAULT_OWNER);
}

export const FORCE_HELP = 'overwrite the output file if it exists';
export const EXCEL_HELP = 'write CSV with a byte order mark, semicolons and decimal commas';
export const SEED_HELP = "random seed (default: the scenario's)";
export const JOBS_HELP = 'number of parallel runs (default: one per core)';
export const REDIS_HELP = 'send the runs to `watershed worker` processes through this Redis server';

export function wholeNumber(text: string): number {
  if (!/^\d{1,15}$/.test(text))
    throw new InvalidArgumentError('Expected a whole number of at most 15 digits.');
  return Number(text);
}

export function positiveNumber(text: string): number {
  if (!/^0*[1-9]\d{0,5}$/.test(text))
    throw new InvalidArgumentError('Expected a whole number from 1 to 999999.');
  return Number(text);
}

export function portNumber(text: string): number {
  const port = /^\d{1,5}$/.test(text) ? Number(text) : Infinity;
  if (port > 65_535) throw new InvalidArgumentError('Expected a port from 0 to 65535; 0 picks a free port.');
  return port;
}

/** Collects the values of an option that may be repeated. */
export function repeatable(text: string, before: readonly string[] = []): string[] {
  return [...before, text];
}
