/** Commander's `Command` with examples, and the options and parsers that several commands share. */
import { readFileSync } from 'node:fs';
import {
  Command,
  Help,
  InvalidArgumentError,
  Option,
  CommanderError,
  type ParseOptionsResult,
} from 'commander';
import { DEFAULT_OWNER } from './usage.ts';
import { acceptGatewayInvitation } from '../../live/base/gateway-invitation.ts';
import { commandLineOf, findSubcommand, requireSubcommand } from './command-tree.ts';
import { countAcceptedWrites } from '../../live/base/call-outcome.ts';

export class CliCommand extends Command {
  private isIdempotent = false;

  override createCommand(name?: string): CliCommand {
    return new CliCommand(name);
  }

  /** Runs the command, and turns an expected error into a message and an exit code. */
  override async parseAsync(...words: Parameters<Command['parseAsync']>): Promise<this> {
    const writesBefore = countAcceptedWrites();
    try {
      await super.parseAsync(...words);
    } catch (error) {
      if (error instanceof CommanderError) throw error;
      const { reportError } = await import('./failure.ts');
      process.exitCode = reportError(error, {
        isIdempotent: this.chosenCommand().isIdempotent,
        hasWritten: countAcceptedWrites() > writesBefore,
      });
    }
    return this;
  }

  private chosenCommand(): CliCommand {
    const below = findSubcommand(this, this.args[0]);
    return below instanceof CliCommand ? below.chosenCommand() : this;
  }

  /** Handles `help` and unknown subcommands, for which Commander looks only one level deep. */
  override parseOptions(words: string[]): ParseOptionsResult {
    const parsed = super.parseOptions(words);
    const [first, ...rest] = parsed.operands;
    if (first === undefined || this.commands.length === 0) return parsed;
    if (first === 'help')
      rest
        .filter((word) => word !== 'help' && !word.startsWith('-'))
        .reduce<Command>(
          (found, word) => (found.commands.length === 0 ? found : requireSubcommand(found, word)),
          this,
        )
        .help();
    requireSubcommand(this, first);
    return parsed;
  }

  /** Declares that a second run does no harm, so that an unknown outcome exits with 75 instead of 76. */
  idempotent(isIdempotent = true): this {
    this.isIdempotent = isIdempotent;
    return this;
  }

  yesOption(help = 'do not ask for confirmation'): this {
    return this.option('-y, --yes', help);
  }

  jsonOption(help = 'print JSON'): this {
    return this.option('--json', help);
  }

  /** Lists subcommands by name only. */
  override createHelp(): Help {
    const help = super.createHelp();
    help.subcommandTerm = (command) => command.name();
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

  /** Adds --gateway and --ca, with which a command reaches a cluster from any machine. */
  gatewayOptions(): this {
    const ca = new Option('--ca <file>', "certificate to trust, if the gateway's is private");
    return this.addOption(gatewayOption())
      .addOption(ca.env('WATERSHED_CA'))
      .hook('preAction', () => this.applyGatewayOptions());
  }

  /** Returns a promise only with --ca, so that `parse` otherwise runs the action at once. */
  private applyGatewayOptions(): Promise<void> | undefined {
    const { gateway, ca } = this.opts<{ gateway?: string; ca?: string }>();
    // --federation also accepts a gateway's URL. An option on the command line overrides the environment.
    if (gateway !== undefined && this.options.some(({ long }) => long === '--federation')) {
      const isTyped = (name: string): boolean => this.getOptionValueSource(name) === 'cli';
      if (!isTyped('federation')) this.setOptionValue('federation', gateway);
      else if (isTyped('gateway')) this.error('error: give either --gateway or --federation, not both');
    }
    return ca === undefined ? undefined : this.trust(ca);
  }

  private async trust(ca: string): Promise<void> {
    const { trustCertificates } = await import('../../live/base/http-client.ts');
    try {
      trustCertificates(readFileSync(ca, 'utf8'));
    } catch (error) {
      this.error(`error: --ca ${ca}: expected a PEM file with a certificate (${(error as Error).message})`);
    }
  }
}

export function gatewayOption(): Option {
  return new Option('--gateway <url>', 'HTTPS address or invitation of a gateway')
    .env('WATERSHED_GATEWAY')
    .argParser(gatewayUrl);
}

/** Parses one address, or several separated by commas. The default scheme is HTTPS. */
export function gatewayUrl(text: string): string {
  const urls = text
    .split(',')
    .map(addressIn)
    .map((one) => (one.includes('://') ? one.trim() : `https://${one.trim()}`));
  if (!urls.every((url) => /^https?:/i.test(url) && URL.canParse(url)))
    throw new InvalidArgumentError('Expected an address such as https://gateway.example.org:7443.');
  return urls.map((url) => new URL(url).href.replace(/\/+$/, '')).join(',');
}

function addressIn(text: string): string {
  try {
    return acceptGatewayInvitation(text);
  } catch (error) {
    throw new InvalidArgumentError((error as Error).message);
  }
}

/** `places` is the help text that lists the accepted values. */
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
/** `--checks`, for the commands that run scenarios. */
export function checksOption(byDefault = 'all'): Option {
  return new Option(
    '--checks <which>',
    `invariants to check (default: ${byDefault}); "guarantees" skips the internal checks, which is faster and gives the same metrics`,
  ).choices(['all', 'guarantees']);
}

export function fastOption(): Option {
  return new Option(
    '--fast',
    'omit most stream pieces, keep-alives and probes while no fault is near, and most checks; request metrics stay nearly the same',
  ).conflicts('checks');
}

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

/** Collects the values of a numeric option that may be repeated. */
export function positiveNumbers(text: string, before: readonly number[] = []): number[] {
  return [...before, positiveNumber(text)];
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
